#include "actors/shards/forwarder.hpp"

#include "actors/shards/due_wills.hpp"
#include "actors/tenants/topic_mount.hpp"
#include "protocol/requested_will.hpp"
#include "shard/will_queue.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace troupe::actors {

void forwarder::forward(std::uint16_t to, shard::forward_command&& what,
                        bool is_new) {
  // `forward_again` sends it, also to the shards of a split that is new here.
  if (!replica_.acts()
      || (to >= reactor_.dials().shards && to != shard::will_queue))
    return;
  if (const auto* publish =
        std::get_if<shard::publish_command>(&what.what->what);
      publish != nullptr && publish->will != nullptr
      && is_denied(*publish->will, *publish->message)) {
    // In its place, for the sake of those behind it: a command without effect,
    // as nothing has the sequence 0.
    what.what = std::make_shared<shard::boxed_command>();
    what.what->what = shard::forwarded_command{};
  } else if (publish != nullptr && is_new) {
    report_unmarked_will(reactor_, publish->message);
  }
  if (to != shard::will_queue)
    return reactor_.outboxes().to_shard(to, std::move(what));
  if (!wills_)
    wills_ = std::make_shared<due_wills>(replica_, output_);
  wills_->add(what);
}

void forwarder::note_applied(std::uint16_t from, std::uint64_t sequence) {
  if (from != shard::will_queue) {
    // A repetition may follow later commands.
    auto& last = shard::sequence_of(to_confirm_, from);
    last = std::max(last, sequence);
  } else if (wills_) {
    wills_->forget_up_to(sequence);
  }
}

/// Whether a Will may not be published any more, though its CONNECT was let in.
/// Sources that may answer later are not asked, and a failure is no denial: in
/// both cases, the decision at CONNECT holds.
bool forwarder::is_denied(const shard::publish_command::will_source& of,
                          const protocol::message& message) {
  const auto& access = reactor_.access();
  if (access.authorization == nullptr)
    return false;
  auth::identity who;
  who.client_id = of.client_id;
  std::string_view topic = message.topic();
  if (of.user != nullptr) {
    if (!of.user->name.empty())
      who.user_name = of.user->name;
    topic = topic_mount{of.user->mountpoint}.remove(topic);
  }
  const auto asked = protocol::requested_will_of(message).value_or(
    protocol::requested_will{topic, message.qos()});
  const auto peer =
    net::endpoint::parse(of.author->address.find(':') == std::string::npos
                           ? of.author->address + ":0"
                           : '[' + of.author->address + "]:0");
  who.peer = peer ? &*peer : nullptr;
  who.listener = of.author->listener;
  if (const auto* listener = reactor_.find_scope(who.listener))
    who.zone = listener->options().zone;
  const auth::certificate certificate{
    of.author->certificate_subject, of.author->certificate_name, {}};
  if (!certificate.subject.empty() || !certificate.common_name.empty())
    who.tls = &certificate;
  const auto said = access.authorization->authorize(
    who, false,
    {auth::action::publish, asked.topic, asked.qos, message.retain()}, {});
  if (said.what != auth::decision::deny)
    return false;
  count(reactor_.numbers().authorization_denied_publish);
  reactor_.log(
    {.level = log_level::info,
     .cause = "will.denied",
     .text = "the Will is not published: the client may not publish "
             "to its topic any more",
     .client = of.client_id,
     .user = of.user ? std::string_view{of.user->name} : std::string_view{},
     .topic = asked.topic});
  return true;
}

void forwarder::forward_again() {
  replica_.state().for_each_forward(
    [&](std::uint16_t to, const shard::forward_command& x) {
      forward(to, shard::forward_command{x});
    });
}

void forwarder::retry_stalled() {
  const auto now = reactor_.now();
  if (!retry_.is_check_due(now))
    return;
  std::optional<std::uint16_t> target;
  std::uint64_t end = 0;
  replica_.state().for_each_forward(
    [&](std::uint16_t to, const shard::forward_command& x) {
      if (std::exchange(target, to) != to) // the oldest one for this shard
        end = retry_.end_of_repetition({to, x.sequence}, now);
      if (x.sequence < end)
        forward(to, shard::forward_command{x});
    });
}

void forwarder::send_confirmations() {
  for (const auto& x : std::exchange(to_confirm_, {}))
    if (output_.confirm_forwarded(x) && x.shard < reactor_.dials().shards)
      reactor_.outboxes().to_shard(
        x.shard, shard::forwarded_command{replica_.number(), x.sequence});
}

} // namespace troupe::actors
