#pragma once
// What a source stores in the cluster metadata; see docs/formats/state.md.

#include "base/result.hpp"

#include <cstdint>
#include <map>
#include <stop_token>
#include <string>

namespace troupe::rules::sinks {

class node_port;

/// Each write is a compare-and-swap, so only the run that has taken the record
/// over last can change it. One thread; calls block.
class source_record {
public:
  struct content {
    /// Stands for the source's creation, servers, topic and group. The next two
    /// members begin anew when it changes.
    std::string scope{};
    std::int64_t started_ms = 0;
    std::string notes{}; ///< see `source_host::remember`
    /// By destination, the id of the last held message that is published.
    std::map<std::uint64_t, std::uint64_t> released{};

    bool operator==(const content&) const = default;
  };

  /// @param first  the content at a first start.
  source_record(node_port& port, const std::string& source_id, content first);

  /// Call it when the source is deleted. The record stays while the source has
  /// held messages, for a new source with the same name.
  static void erase(node_port& port, const std::string& source_id,
                    const std::stop_token& stop);

  base::result<void> take_over(const std::stop_token& stop);
  /// False before `take_over`, and after `save` has failed.
  bool is_owned() const { return is_owned_; }
  /// Whether `take_over` has found an earlier run with the same scope.
  bool has_predecessor() const { return has_predecessor_; }
  const content& get() const { return content_; }
  base::result<void> save(content next, const std::stop_token& stop);

private:
  void read(const std::string& value);
  base::result<void> write(const std::stop_token& stop);

  node_port& port_;
  const std::string key_;
  content content_;
  std::uint64_t revision_ = 0; ///< 0: the record is not stored
  bool is_owned_ = false;
  bool has_predecessor_ = false;
};

} // namespace troupe::rules::sinks
