#include "actors/shards/due_wills.hpp"

#include "actors/clients/events/client_origins.hpp"
#include "actors/clients/events/hook_events.hpp"
#include "actors/clients/events/presence_reports.hpp"
#include "actors/hooks/hooked_message.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/shards/effect_output.hpp"
#include "protocol/origin.hpp"
#include "protocol/requested_will.hpp"
#include "shard/will_queue.hpp"

#include <cassert>

namespace troupe::actors {

namespace {

void describe_due_will(auth::hooks::hook_request& request) {
  request.is_will = true;
  request.is_patient = true;
  request.client.client_id =
    protocol::decode_origin(request.message->origin()).client_id;
}

} // namespace

void due_wills::add(const shard::forward_command& waiting) {
  assert(waiting.sequence != 0);
  proposed_ = std::min(proposed_, waiting.sequence - 1);
  const auto added =
    wills_.try_emplace(waiting.sequence, entry{waiting.what->what});
  if (added.second)
    ask(waiting.sequence, added.first->second);
  propose_results();
}

void due_wills::forget_up_to(std::uint64_t sequence) {
  wills_.erase(wills_.begin(), wills_.upper_bound(sequence));
}

void due_wills::ask(std::uint64_t sequence, entry& will) {
  auto& on = replica_.here();
  const auto* publish = std::get_if<shard::publish_command>(&will.what);
  auto* end = std::get_if<shard::presence_command>(&will.what);
  if (publish == nullptr && end == nullptr) // The ACL has denied it.
    return decide(will, {});
  // A node that starts has yet to learn its rules and hooks, and one that
  // stops might not commit the answer.
  if (!on.shared().takes_clients.load() || on.shared().stopping.load())
    return ask_again_later();
  if (end != nullptr) {
    will.now = stage::decided;
    return add_events_of_lost(on, output_.name_of_node(end->connection.node),
                              *end);
  }
  if (!on.access().hooks)
    return decide(will, publish->message);
  const auto hooked = std::make_shared<hooked_message>(
    on, publish->message,
    hooked_message::limits{
      on.mqtt(), protocol::hook_mark_of(*publish->message).value_or(0),
      publish->requester != nullptr});
  describe_due_will(hooked->request);
  will.now = stage::asked;
  hooked->start([weak = weak_from_this(), sequence](hooked_message& done) {
    if (const auto self = weak.lock())
      self->answered(sequence, done);
  });
}

void due_wills::answered(std::uint64_t sequence, const hooked_message& done) {
  const auto found = wills_.find(sequence);
  if (found == wills_.end() || found->second.now != stage::asked)
    return;
  if (done.is_undecided()) {
    found->second.now = stage::waiting;
    return ask_again_later();
  }
  decide(found->second, done.result() == hooked_message::outcome::accepted
                          ? done.request.message
                          : message_ptr{});
  propose_results();
}

void due_wills::decide(entry& will, message_ptr changed) {
  auto& on = replica_.here();
  will.now = stage::decided;
  if (!changed
      || (on.validates(changed->topic()) && validate_outside(on, *changed))) {
    will.what = shard::forwarded_command{};
    return;
  }
  auto& publish = std::get<shard::publish_command>(will.what);
  publish.message = std::move(changed);
  publish.will = nullptr; // The ACL is not asked about a new topic.
}

void due_wills::propose_results() {
  for (auto at = wills_.upper_bound(proposed_);
       at != wills_.end() && at->second.now == stage::decided; ++at) {
    auto result = std::make_shared<shard::boxed_command>();
    result->what = at->second.what;
    proposed_ = at->first;
    replica_.here().outboxes().to_shard(
      replica_.number(),
      shard::forward_command{shard::will_queue, at->first, std::move(result)});
  }
}

void due_wills::ask_again_later() {
  constexpr std::chrono::milliseconds pause{500};
  if (!armed())
    replica_.here().wheel().arm(*this, replica_.here().now() + pause);
}

void due_wills::on_timer() {
  if (!replica_.acts()) // The next leader has them, too.
    return wills_.clear();
  for (auto& one : wills_)
    if (one.second.now == stage::waiting)
      ask(one.first, one.second);
  propose_results();
}

void report_unmarked_will(reactor& on, const message_ptr& will) {
  if (!on.hooks_want(hook_point::message_publish)
      || protocol::hook_mark_of(*will))
    return;
  const auto call = std::make_shared<auth::hooks::hook_call>();
  call->request.point = hook_point::message_publish;
  call->request.payload_bytes_max = on.mqtt().max_packet_size;
  set_hook_message(on, will, call->request);
  describe_due_will(call->request);
  for (const auto& entry : on.access().hooks->servers)
    if (entry.wants_will(will->topic()))
      entry.server->submit(call);
}

} // namespace troupe::actors
