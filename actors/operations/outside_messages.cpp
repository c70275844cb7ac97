#include "actors/operations/outside_messages.hpp"

#include "actors/clients/delivery/publish_message.hpp"
#include "actors/clients/events/client_origins.hpp"
#include "actors/operations/outside_hooks.hpp"
#include "actors/routing/quota_exemptions.hpp"
#include "devices/changes.hpp"
#include "devices/requests.hpp"
#include "protocol/publish_rules.hpp"
#include "protocol/safe_text.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::actors {

using protocol::qos;
using protocol::reason_code;

namespace {

void count_outside_message(metrics& numbers, qos level) {
  count(numbers.messages_received);
  count(level == qos::at_most_once    ? numbers.qos0_received
        : level == qos::at_least_once ? numbers.qos1_received
                                      : numbers.qos2_received);
}

/// Adds the origin that rules or the message's receipt need.
message_ptr with_http_origin(reactor& on, message_ptr&& message,
                             const tracking_ptr& tracking, bool needs_origin) {
  const auto new_http_origin = [&on] {
    auto from = new_origin(on.shared(), on.now());
    from.client_id = http_publisher_id;
    return from;
  };
  if (tracking != nullptr && !tracking->client_id.empty())
    return protocol::with_receipt_mark(
      *message,
      message->origin().empty() ? new_http_origin()
                                : protocol::decode_origin(message->origin()),
      devices::receipt_mark(*tracking));
  if (needs_origin && message->origin().empty())
    return protocol::with_origin(*message, new_http_origin());
  return std::move(message);
}

/// Turns the proposal of a rule's message into a shadow or job request.
void make_rule_request(shard::publish_command& command) {
  auto made = command.message->parts();
  made.payload = devices::request_payload(made.payload);
  made.retain = false;
  command.message = protocol::message::make(made);
  command.requester = std::make_shared<const devices::requester>(
    devices::requester{.has_rule = true});
}

} // namespace

std::optional<validation_refusal>
refusal_by_validation(reactor& on, const protocol::message& message) {
  if (!on.validates(message.topic()))
    return {};
  auto refusal = validate_outside(on, message);
  if (!refusal)
    return {};
  count_outside_message(on.numbers(), message.qos());
  count(on.numbers().accepted_refused);
  return refusal;
}

outside_answer publish_outside(reactor& on, message_ptr&& message,
                               std::uint32_t delay_seconds, client_ref who,
                               std::uint32_t token, bool behind_others,
                               bool is_request, tracking_ptr tracking,
                               bool is_reply, shard::leader_term writer) {
  using way = protocol::publish_answer::way;
  assert((!is_reply && !writer) || tracking == nullptr);
  // A split has begun since its receipt got an identifier.
  if (tracking != nullptr && on.shared().layout.sequence() != 0
      && tracking->id.shard() != on.shard_of_topic(message->topic()))
    return {reason_code::server_busy};
  const auto& to = on.router().match(message->topic());
  const publisher_facts from{
    .retainer_enable = on.mqtt().retainer_enable,
    .is_behind_others = behind_others,
    .is_exempt = is_reply
                 && exempts_reply(on, message->topic(),
                                  message->payload().size()
                                    + message->properties().size()),
    .needs_log = tracking != nullptr,
    .writer = writer ? &writer : nullptr};
  count_outside_message(on.numbers(), message->qos());
  outside_answer said;
  said.filters = to.nodes.size() + to.groups.size();
  const auto answer = publish_message(
    on,
    {message->topic(), message->qos(), message->retain(), false, is_request,
     delay_seconds},
    from, to,
    [&](const auto&...) {
      return with_http_origin(on, std::move(message), tracking,
                              to.ruled || to.streamed || delay_seconds != 0);
    },
    [&](shard::publish_command& command, const auto&...) {
      command.publisher = who;
      command.token = token;
      command.tracking = std::move(tracking);
      if (is_request)
        make_rule_request(command);
    });
  if (answer.what == way::refuse)
    count(on.numbers().accepted_refused);
  if (answer.what == way::shard)
    said.committed = answer.logged;
  else
    said.reason = answer.reason;
  return said;
}

outside_messages::outside_messages(node& of, std::function<void()> told)
  : shared_(of.shared()),
    answers_(std::make_shared<answers>()) {
  answers_->told = std::move(told);
  answers_->lines.resize(shared_.reactors.size());
}

std::size_t outside_messages::reactor_for(std::string_view topic) const {
  return shared_.shard_of_topic(topic) % shared_.reactors.size();
}

void outside_messages::send(std::size_t reactor,
                            std::shared_ptr<outside_batch> what) {
  auto& on = *shared_.reactors[reactor];
  on.post(
    [&on, what = std::move(what), to = answers_] { carry_out(on, what, to); });
}

std::vector<outside_messages::answer> outside_messages::fetch() {
  std::vector<answer> all;
  const std::lock_guard lock(answers_->mutex);
  all.swap(answers_->all);
  return all;
}

void outside_messages::answers::add(std::vector<answer>&& more) {
  if (more.empty())
    return;
  bool first = false;
  {
    const std::lock_guard lock(mutex);
    first = all.empty();
    if (first)
      all = std::move(more);
    else
      all.insert(all.end(), std::move_iterator{more.begin()},
                 std::move_iterator{more.end()});
  }
  if (first)
    told();
}

bool outside_messages::wait_for_hooks(
  reactor& on, const std::shared_ptr<outside_batch>& what,
  const std::shared_ptr<answers>& to, std::uint32_t index) {
  auto& lines = to->lines[on.index()];
  if (!lines && on.hooks_want(hook_point::message_publish))
    lines = std::make_shared<hook_lines>();
  if (!lines || !lines->takes(on, what->items[index]))
    return false;
  lines->add(on, what->items[index], [&on, what, to, index] {
    if (what->items[index].reason == reason_code::success)
      carry_out(on, what, to, index);
    else
      to->add({{what, index}});
  });
  return true;
}

void outside_messages::carry_out(reactor& on,
                                 const std::shared_ptr<outside_batch>& what,
                                 const std::shared_ptr<answers>& to,
                                 std::optional<std::uint32_t> hooked) {
  // One question stands for all that shards answer.
  const auto open = std::make_shared<std::size_t>(0);
  const auto who =
    on.questions().add([&on, what, to, open](client_event& event) {
      if (const auto* refusal = std::get_if<device_reply_ptr>(&event))
        on.log({.level = log_level::warning,
                .cause = "rule.request_rejected",
                .text = "a shadow or job request of a rule was rejected: "
                        + protocol::shortened((*refusal)->document, 300)});
      const auto* acked = std::get_if<publish_acked>(&event);
      if (acked == nullptr || acked->token >= what->items.size())
        return true;
      what->items[acked->token].reason = acked->reason;
      to->add({{what, acked->token}});
      return --*open != 0;
    });
  std::vector<answer> done;
  const auto first = hooked.value_or(0);
  const std::size_t end = hooked ? first + 1 : what->items.size();
  done.reserve(end - first);
  std::uint64_t origin = 0;
  std::vector<std::uint16_t> waits_in; ///< shards that have some of `origin`
  for (std::uint32_t i = first; i != end; ++i) {
    if (!hooked && wait_for_hooks(on, what, to, i))
      continue;
    auto& x = what->items[i];
    if (auto refusal = x.is_validated ? refusal_by_validation(on, *x.message)
                                      : std::nullopt) {
      x.refusal = std::move(refusal->text);
      x.is_judged = refusal->is_judged;
      x.reason = reason_code::payload_format_invalid;
      done.emplace_back(what, i);
      continue;
    }
    if (std::exchange(origin, x.origin) != x.origin)
      waits_in.clear();
    const auto shard = on.shard_of_topic(x.message->topic());
    const bool behind = std::ranges::contains(waits_in, shard);
    const auto said =
      publish_outside(on, std::move(x.message), x.delay_seconds, who, i,
                      behind || hooked.has_value(), x.is_request,
                      std::move(x.tracking), x.is_reply, x.writer);
    if (said.reason) {
      x.reason = *said.reason;
      done.emplace_back(what, i);
      continue;
    }
    ++*open;
    if (!behind)
      waits_in.push_back(shard);
  }
  if (*open == 0)
    on.questions().remove(who);
  to->add(std::move(done));
}

} // namespace troupe::actors
