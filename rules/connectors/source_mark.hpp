#pragma once
// What a source notes in the origin of each message that it brings in, so that
// actions neither send the message back nor publish it a second time.

#include "rules/connectors/connector.hpp"

namespace troupe::rules::connectors {

/// Stored as the first word of `protocol::origin::rules`, which passes through
/// rules that republish; docs/formats/log.md has its bytes.
class source_mark {
public:
  /// @param server  the other broker, as `endpoint::text` names it.
  /// @param filter  of the source, if it cannot recognize what this cluster has
  ///                sent there; otherwise empty.
  static std::string encode(const arrival& what, std::string_view server,
                            std::string_view filter);
  /// Whether `protocol::origin::rules` begins with a mark.
  static bool leads(std::string_view rules) { return rules.starts_with('<'); }

  /// Borrows from the message of `made`, which may have no mark.
  explicit source_mark(const record& made);

  /// Whether the message came from this topic of `server`, or its source would
  /// bring it in again from there.
  bool returns_from(std::string_view server, std::string_view topic) const;
  /// Whether the source has published the message itself to this local topic,
  /// with at least this QoS, and retained if `retain` is set.
  bool was_published(std::string_view topic, unsigned qos, bool retain) const;

private:
  std::string_view text_;  ///< empty: the message has no mark
  bool is_direct_ = false; ///< no rule has republished the message
};

} // namespace troupe::rules::connectors
