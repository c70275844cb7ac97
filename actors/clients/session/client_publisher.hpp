#pragma once
// The half of a session that takes the client's PUBLISH and PUBREL packets.

#include "actors/clients/session/inbound_messages.hpp"
#include "actors/devices/topic_access.hpp"
#include "actors/routing/messages.hpp"
#include "protocol/publish_rules.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace troupe::actors {

class client_reactor;
class session;
struct validation_refusal;

/// Checks a client's messages, gives them to `publish_message`, and carries out
/// the steps of `inbound_messages`, which it has only while it needs them. A
/// result other than success ends the connection with that Reason Code. Belongs
/// to its reactor's thread.
class client_publisher {
public:
  /// @param is_resumed  `restore` will follow.
  client_publisher(inbound_limits limits, bool is_resumed) noexcept
    : limits_(limits),
      is_resumed_(is_resumed),
      is_in_doubt_(is_resumed) {}

  void restore(session& owner, const shard::session_record& from);
  /// @param former  the session's owners whose publications may come late.
  void follow(session& owner, std::vector<client_ref> former);
  /// Call this before the session's release.
  /// @param to  the record of a session that goes on; otherwise null.
  void close(session& owner, shard::session_record* to);
  void switch_shards(std::uint16_t count) noexcept {
    if (inbound_)
      inbound_->switch_shards(count);
  }
  /// Gives memory back. No caller up the stack may be in this object.
  void shrink() noexcept;

  // ---- from the client -----------------------------------------------------

  /// Whether the packet, and all behind it, must wait for
  /// `client_link::publications_committed`. Asks the shards what that takes.
  bool holds_back(session& owner, const protocol::frame& in) {
    return (in.first_byte & 0xF4) == 0x34 // PUBLISH at QoS 2
           && (inbound_ ? inbound_->may_be_too_early() : is_in_doubt_)
           && waits_for_identifier(owner, in);
  }
  /// @param as_read  where `in` lies.
  /// @param allowed  false: by the rules about who may do what.
  /// @param hooked  the message as hooks have left it, for its QoS and origin.
  protocol::reason_code on_publish(session& owner,
                                   const protocol::publish_packet& in,
                                   const protocol::frame& as_read, bool allowed,
                                   device_publication device,
                                   const protocol::message* hooked);
  void on_pubrel(session& owner, std::uint16_t id);
  /// Whether `on_publish` is sure to take the direct path.
  bool needs_no_shard(session& owner, const protocol::publish_packet& in) const;
  /// Whether the message is published already.
  bool is_repeated(const protocol::publish_packet& in) const;

  // ---- from shards ---------------------------------------------------------

  void handle(session& owner, const publish_acked& in);
  void handle(session& owner, const inbound_surveyed& in);
  /// @returns whether `ask_again` has to be called after a while.
  bool handle(session& owner, const inbound_noted& in);
  void ask_again(session& owner);
  /// Somebody waits for the messages. A cluster finishes QoS 0 at leisure.
  void hurry(session& owner);

  // ---- questions -----------------------------------------------------------

  /// The shards in which messages of the client wait.
  std::span<const pending_publications::in_shard> shards() const noexcept {
    if (!inbound_)
      return {};
    return inbound_->pending().shards();
  }
  std::size_t uncommitted_bytes() const noexcept {
    return inbound_ ? inbound_->pending().bytes() : 0;
  }
  /// Whether messages of the client may wait in the reactor's inbox.
  bool has_deferred() const noexcept { return has_deferred_; }
  /// Whether a packet that `holds_back` has stopped is still waiting.
  bool has_waiter() const noexcept {
    return inbound_ && inbound_->has_waiter();
  }
  bool has_releases() const noexcept {
    return inbound_ && inbound_->has_releases();
  }
  std::size_t awaiting_release() const noexcept {
    return inbound_ ? inbound_->open() : 0;
  }
  /// See `connection::awaited_answer`.
  std::optional<std::uint64_t> awaited_answer() const noexcept {
    if (!inbound_ || !inbound_->awaits_shards())
      return std::nullopt;
    return answers_;
  }

private:
  inbound_messages& inbound(session& owner);
  bool waits_for_identifier(session& owner, const protocol::frame& in);
  /// @returns the result of `on_publish`, unless the message is a fresh one.
  std::optional<protocol::reason_code>
  check_identifier(session& owner, const protocol::publish_packet& in);
  protocol::reason_code publish(session& owner,
                                const protocol::publish_packet& in,
                                const protocol::publish_answer& checked,
                                const protocol::frame& as_read,
                                bool is_unmounted,
                                const protocol::message* hooked);
  /// Sends a shadow or job request to the shard of its device.
  protocol::reason_code request(session& owner,
                                const protocol::publish_packet& in,
                                const protocol::publish_answer& checked,
                                bool has_rule);
  /// Makes the client the one that waits for `command`.
  void await(session& owner, const protocol::publish_packet& in,
             shard::publish_command& command, bool once, std::uint16_t shard);
  void acknowledge(session& owner, const protocol::publish_packet& in,
                   protocol::reason_code reason);
  /// @param closes  A validation ends the connection after the answer.
  protocol::reason_code refuse(session& owner,
                               const protocol::publish_packet& in,
                               protocol::reason_code reason,
                               bool closes = false);
  /// Refuses a message that may be accepted when it comes again.
  protocol::reason_code refuse_unstored(session& owner,
                                        const protocol::publish_packet& in,
                                        protocol::reason_code reason);
  protocol::reason_code refuse_invalid(session& owner,
                                       const protocol::publish_packet& in,
                                       const validation_refusal& why);
  /// Sends the fences that `shard` needs before the command.
  void send_fences(session& owner, shard::publish_command& before,
                   std::uint16_t shard);
  void send_survey(session& owner, std::uint16_t shard);
  void carry_out(session& owner, const inbound_steps& steps);

  std::unique_ptr<inbound_messages> inbound_;
  inbound_limits limits_;
  std::uint32_t answers_ = 0; ///< of shards, about QoS 1 and 2 messages
  bool is_resumed_;
  bool is_in_doubt_; ///< `options::needs_survey` while there is no `inbound_`
  bool has_deferred_ = false;
};

} // namespace troupe::actors
