#pragma once
// What a durable session's record has to keep (ADR 62).

#include "actors/clients/session/catch_up.hpp"
#include "actors/clients/session/retained_reader.hpp"
#include "shard/command.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace troupe::actors {

/// A record owes its client the messages that it keeps itself, and then all
/// messages behind its cursors. A message that would hold a cursor back is
/// therefore *adopted*: it loses its position, and is copied into the record by
/// the command that moves the cursor past it. Not thread-safe.
class checkpoint_writer {
public:
  using in_flight = protocol::client_session::in_flight;

  /// The parts of a session, borrowed for one call.
  struct session_parts {
    protocol::client_session& delivery;
    catch_up& backlog;
    const retained_reader& retained;
    std::function<bool(std::string_view topic)> is_subscribed;
    std::function<bool(std::string_view topic)> keeps_qos0;
    std::function<void(const protocol::message_ptr&)> on_adopted;
  };
  struct released {
    std::shared_ptr<shard::session_record> record;
    std::uint64_t left_to_shards = 0;
    std::uint64_t dropped = 0; ///< at QoS 0
  };

  /// Passes the record's unsent messages to `queue`, which must drop none.
  /// @returns its messages in flight, oldest first.
  std::vector<in_flight>
  restore(const shard::session_record& from,
          const std::function<void(protocol::outbound&&)>& queue);

  /// The record may have a message or a read that it must not repeat behind a
  /// later QoS 2 message.
  void note_change() noexcept { has_changed_ = true; }
  /// Another command adds a message or a read to the record, which the next
  /// checkpoint has to replace.
  void note_addition() noexcept { has_content_ = true; }
  /// Whether the next QoS 2 states have to come with a checkpoint.
  bool is_behind(const protocol::client_session& delivery) const noexcept {
    return has_changed_ || delivery.has_qos1_news();
  }
  /// If so, all cursors go through the session's shard. Otherwise, one that
  /// went straight to its topic shard could overtake a change of the record.
  bool uses_record() const noexcept { return uses_record_; }

  /// The caller names the session in the result. Unless `uses_record`, it has
  /// only cursors.
  /// @param needs_record  the caller's own reason for `uses_record`.
  /// @returns nullopt if there is nothing to store.
  std::optional<shard::checkpoint_command> write(const session_parts& session,
                                                 bool needs_record);
  /// Moves all that the session still owes into a record.
  /// @param unrestored  see `qos2_journal::unrestored`.
  released release(const session_parts& session,
                   std::span<in_flight> unrestored) const;

private:
  void write_unsent(const session_parts& session,
                    shard::checkpoint_command& to);

  std::vector<protocol::outbound> unsent_; ///< that the record has, in order
  bool has_content_ = false; ///< The record may have messages or reads.
  bool has_changed_ = false;
  bool uses_record_ = false;
};

} // namespace troupe::actors
