#include "actors/operations/session_replay.hpp"

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/node.hpp"
#include "actors/operations/one_client.hpp"
#include "actors/operations/shard_barrier.hpp"
#include "protocol/safe_text.hpp"

namespace troupe::actors {

namespace {

constexpr std::chrono::seconds replay_commit_timeout{5};

/// @returns why the session has not taken the message, or nothing.
std::string_view queue_replayed(session& to, const message_ptr& message) {
  if (!to.is_durable())
    return "has no durable session";
  if (to.is_full())
    return "has a full queue";
  if (to.recovering())
    return "is still resuming its session";
  // A dead letter does not tell for which of the subscriptions it was.
  const bool separates = separates_copies(to.link());
  bool is_queued = false;
  for (const auto& one : to.describe_subscriptions())
    if (one.options.maximum_qos != protocol::qos::at_most_once
        && (!is_queued || (separates && one.share_name.empty()))
        && protocol::matches(one.filter, message->topic())) {
      protocol::outbound copy;
      copy.message = message;
      copy.qos = one.options.maximum_qos;
      copy.subscription_identifier = one.identifier;
      if (is_too_large(to.link(), copy))
        return "has too small a Maximum Packet Size";
      const auto before = to.queued() + to.rules().in_flight_count();
      const to_member addressed{}; // The session's own record will keep it.
      to.deliver(message, nullptr, {}, pack(one.options), one.identifier,
                 &addressed);
      if (!is_queued && to.queued() + to.rules().in_flight_count() == before)
        return "may not receive the message";
      is_queued = true;
    }
  if (!is_queued)
    return "no longer subscribes to the topic with QoS 1 or 2";
  to.checkpoint();
  return {};
}

} // namespace

base::result<void> replay_to_session(node& of, const std::string& client_id,
                                     const protocol::message_ptr& message) {
  const auto failure = [&](base::error_kind kind, std::string_view why) {
    return base::error{kind, "the client " + protocol::printable(client_id)
                               + ' ' + std::string{why}};
  };
  const answer_box<std::optional<bool>> kept;
  std::string_view refusal;
  const auto give = [&](connection& client, session& to) {
    refusal = queue_replayed(to, message);
    if (!refusal.empty())
      return;
    auto& on = client.here();
    const auto asker =
      on.questions().add([&on, kept, who = to.self()](client_event&) {
        // The checkpoint of a connection that was taken over has no effect.
        kept.fill(0, on.clients().session_of(who) != nullptr);
        return false;
      });
    send_barrier(on, on.shard_of(client_id), asker);
  };
  if (!with_client(of, client_id, {}, give))
    return failure(base::error_kind::not_found, "is not connected");
  if (!refusal.empty())
    return failure(base::error_kind::conflict, refusal);
  const auto is_kept = kept.wait_one(of.shared(), {replay_commit_timeout});
  if (!is_kept.has_value())
    return base::error{base::error_kind::unavailable,
                       "the cluster has no majority"};
  if (!*is_kept)
    return failure(base::error_kind::conflict, "has disconnected again");
  return {};
}

} // namespace troupe::actors
