#include "shard/devices/device_handler.hpp"

#include "base/replayed_features.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

namespace {

/// A replica with the previous program takes a dotted name for no device's.
bool knows_name_in(const devices::device_topic& topic,
                   const shard_context& context) {
  return !devices::is_dotted_name(topic.device)
         || context.has(base::features::dotted_names);
}

bool is_visible_to(const devices::device& subject, const std::string& tenant) {
  return tenant.empty() || subject.settings.tenant == tenant;
}

/// Whether the sender is the device or its gateway.
bool speaks_for(const devices::requester& sender,
                const devices::device& subject) {
  return !sender.device.empty() && subject.settings.tenant == sender.tenant
         && (sender.device == subject.name
             || sender.device == subject.settings.gateway);
}

/// @param subject  null: the device does not exist, which the sender is told.
bool may_request(const devices::requester& sender,
                 const devices::device* subject) {
  if (subject == nullptr)
    return sender.has_rule || !sender.device.empty();
  if (sender.has_rule && is_visible_to(*subject, sender.tenant))
    return true;
  return subject->settings.enabled && speaks_for(sender, *subject);
}

/// Addresses the refusal for a device that does not exist to the sender.
devices::device unknown_device(std::string_view name,
                               const devices::requester& sender) {
  devices::device unknown;
  unknown.name = name;
  unknown.settings.tenant = sender.tenant;
  unknown.settings.gateway = sender.device;
  return unknown;
}

devices::reply reply_of(devices::outcome outcome) {
  devices::reply reply;
  reply.outcomes.push_back(outcome);
  return reply;
}

} // namespace

void device_handler::want_shadow(const devices::device_topic& topic,
                                 row_wants& to) {
  if (shadows_.want(topic, to) && topic.subject.empty()
      && topic.kind != devices::topic_kind::shadow_get)
    executions_.want(topic.device, {}, to);
}

devices::shadow_result device_handler::handle_shadow(
  devices::device* subject, const devices::device_topic& topic,
  std::string_view payload, bool throttled, time_point now) {
  auto result = shadows_.handle(subject, topic, payload, throttled, now);
  if (subject != nullptr)
    executions_.follow_shadow(*subject, topic, result, now);
  return result;
}

// ---- requests over MQTT ----------------------------------------------------

void device_handler::want_request(const publish_command& request,
                                  row_wants& to) {
  const auto topic = devices::parse_topic(request.message->topic());
  if (!topic.is_request())
    return;
  publisher_.want_answers(request.message->topic(), to);
  if (topic.is_shadow_request())
    want_shadow(topic, to);
  else
    executions_.want(topic.device, execution_handler::job_of(topic), to);
}

void device_handler::on_request(const publish_command& request,
                                time_point now) {
  auto reason = protocol::reason_code::success;
  const bool is_repeated =
    request.inbound && inbound_.seen_before(*request.inbound);
  if (!is_repeated && !serve(request, now)) {
    reason = protocol::reason_code::not_authorized;
    context_.effects.count_for_devices(devices::counter::requests_denied);
    if (request.inbound) // A PUBREC that refuses frees the identifier.
      inbound_.forget(*request.inbound);
  }
  context_.effects.acknowledge(request.publisher, request.token, reason);
}

bool device_handler::serve(const publish_command& sent, time_point now) {
  const auto& request = *sent.message;
  const auto& sender = *sent.requester;
  const auto topic = devices::parse_topic(request.topic());
  if (!topic.is_request() || !context_.has(base::features::devices)
      || !knows_name_in(topic, context_))
    return false;
  auto found = table_.find(topic.device);
  auto* const subject = found ? &*found : nullptr;
  if (!may_request(sender, subject))
    return false;
  const std::string_view payload{
    reinterpret_cast<const char*>(request.payload().data()),
    request.payload().size()};
  const auto answers =
    topic.is_shadow_request()
      ? handle_shadow(subject, topic, payload, sender.throttled, now).answers
      : executions_.handle(
          subject, {topic, payload, sender.throttled, subject != nullptr}, now);
  if (!found)
    found = unknown_device(topic.device, sender);
  count_answer(answers);
  std::string_view rules;
  if (context_.has(base::features::device_requests)) {
    // A rule that turns an answer into a request again is stopped by these.
    rules = protocol::decode_origin(request.origin()).rules;
    publisher_.publish_request(request, now);
    if (!answers.empty())
      reply_to_sender(sent, *found, answers.front(), !rules.empty());
  }
  publisher_.publish(*found, request.topic(), answers, now, rules);
  return true;
}

void device_handler::reply_to_sender(const publish_command& sent,
                                     const devices::device& subject,
                                     const devices::answer& answer,
                                     bool is_from_rule) {
  const auto topic = sent.message->topic();
  devices::reply reply;
  // AWS IoT answers job requests in this way, and its C libraries rely on it.
  if (!devices::parse_topic(topic).is_shadow_request()
      && speaks_for(*sent.requester, subject))
    reply.topic = devices::answer_topic(subject.name, topic, answer.kind);
  else if (!is_from_rule || answer.kind != devices::answer_kind::rejected)
    return;
  reply.document = answer.payload;
  context_.effects.device_replied(sent.publisher, std::move(reply));
}

void device_handler::count_answer(const std::vector<devices::answer>& answers) {
  const bool is_accepted =
    !answers.empty() && answers.front().kind == devices::answer_kind::accepted;
  context_.effects.count_for_devices(is_accepted
                                       ? devices::counter::requests_accepted
                                       : devices::counter::requests_rejected);
}

// ---- changes ---------------------------------------------------------------

struct device_handler::wanter {
  device_handler& of;
  row_wants& to;

  void operator()(const devices::put_devices& x) const {
    of.registry_.want(x, to);
  }
  void operator()(const devices::delete_devices& x) const {
    of.registry_.want(x, to);
  }
  void operator()(const devices::put_kind& x) const { of.kinds_.want(x, to); }
  void operator()(const devices::report_presence& x) const {
    of.presence_.want_events(to);
    for (const auto& item : x.items)
      if (const auto device = of.presence_.want(item.name, to);
          device && item.online)
        of.executions_.want_canceled(*device, to);
  }
  void operator()(const devices::release_lost& x) const {
    of.presence_.want_events(to);
    for (const auto& name : x.names)
      of.presence_.want(name, to);
  }
  void operator()(const devices::call_shadow& x) const {
    if (const auto topic = devices::parse_topic(x.topic);
        topic.is_shadow_request()) {
      of.publisher_.want_answers(x.topic, to);
      of.want_shadow(topic, to);
    }
  }
  void operator()(const devices::put_job& x) const {
    of.execution_rows_.want(x, to);
  }
  void operator()(const devices::queue_executions& x) const {
    executions(x.job, x.names);
    if (x.sets_desired)
      for (const auto& name : x.names)
        of.executions_.want_desired(name, to);
  }
  void operator()(const devices::update_executions& x) const {
    executions(x.job, x.names);
  }
  void operator()(const devices::update_roster& x) const {
    of.execution_rows_.want_job(x.job, to);
  }
  void operator()(const devices::erase_job& x) const {
    of.execution_rows_.want_job(x.job, to);
  }
  void operator()(const devices::mirror_holds& x) const {
    for (const auto& item : x.items)
      of.mirror_.want(item, to);
  }
  void operator()(const devices::note_events& x) const {
    for (const auto& item : x.items)
      of.timeline_.want(item, to);
  }
  void operator()(const devices::report_receipts& x) const {
    of.receipts_.want(x, to);
  }
  void operator()(const devices::erase_receipts& x) const {
    of.receipts_.want(x, to);
  }
  void operator()(const devices::put_file_part&) const {}
  void operator()(const devices::set_clock_lead&) const {}

  void executions(const std::string& job,
                  const std::vector<std::string>& names) const {
    of.execution_rows_.want_job(job, to);
    for (const auto& name : names) {
      of.execution_rows_.want(name, job, to);
      of.executions_.want(name, {}, to);
    }
  }
};

struct device_handler::change_applier {
  device_handler& of;
  time_point now;

  devices::reply operator()(const devices::put_devices& x) const {
    return each_device(x.items);
  }
  devices::reply operator()(const devices::delete_devices& x) const {
    return each_device(x.items);
  }
  devices::reply operator()(const devices::put_kind& x) const {
    return reply_of(of.kinds_.apply(x));
  }
  devices::reply operator()(const devices::report_presence& x) const {
    auto reply = reply_of(devices::outcome::done);
    for (const auto& item : x.items) {
      if (!of.presence_.report(item, now))
        continue;
      ++reply.changed;
      if (auto device = item.online ? of.table_.find(item.name) : std::nullopt)
        of.executions_.end_canceled(*device, now);
    }
    return reply;
  }
  devices::reply operator()(const devices::release_lost& x) const {
    auto reply = reply_of(devices::outcome::done);
    for (const auto& name : x.names)
      reply.changed += of.presence_.release_if_lost(name, now) ? 1 : 0;
    return reply;
  }
  devices::reply operator()(const devices::call_shadow& x) const {
    return of.call_shadow(x, now);
  }
  devices::reply operator()(const devices::put_job& x) const {
    return reply_of(of.execution_rows_.put_plan(x, now));
  }
  devices::reply operator()(const devices::queue_executions& x) const {
    return of.executions_.apply(x, now);
  }
  devices::reply operator()(const devices::update_executions& x) const {
    return of.executions_.apply(x, now);
  }
  devices::reply operator()(const devices::update_roster& x) const {
    return reply_of(of.execution_rows_.update_roster(x));
  }
  devices::reply operator()(const devices::erase_job& x) const {
    return reply_of(of.execution_rows_.erase_job(x.job));
  }
  devices::reply operator()(const devices::put_file_part& x) const {
    const auto key = devices::file_part_key(x.file, x.index);
    if (x.bytes)
      of.rows_.overwrite(key, encode_device_row(file_part{*x.bytes}));
    else
      of.rows_.erase_unread(key);
    return reply_of(devices::outcome::done);
  }
  devices::reply operator()(const devices::mirror_holds& x) const {
    for (const auto& item : x.items)
      of.mirror_.mirror(item);
    return reply_of(devices::outcome::done);
  }
  devices::reply operator()(const devices::note_events& x) const {
    auto reply = reply_of(devices::outcome::done);
    for (const auto& item : x.items)
      reply.changed += of.timeline_.apply(item, now) ? 1 : 0;
    return reply;
  }
  devices::reply operator()(const devices::report_receipts& x) const {
    of.receipts_.apply(x, now);
    return reply_of(devices::outcome::done);
  }
  devices::reply operator()(const devices::erase_receipts& x) const {
    of.receipts_.apply(x);
    return reply_of(devices::outcome::done);
  }
  devices::reply operator()(const devices::set_clock_lead& x) const {
    constexpr auto most = devices::set_clock_lead::lead_max_ms;
    of.rows_.change_totals().clock_lead_ms = std::clamp(x.lead_ms, -most, most);
    return reply_of(devices::outcome::done);
  }

  template <class Item>
  devices::reply each_device(const std::vector<Item>& items) const {
    devices::reply reply;
    reply.outcomes.reserve(items.size());
    for (const auto& item : items) {
      reply.outcomes.push_back(of.registry_.apply(item, now));
      reply.changed += reply.outcomes.back() == devices::outcome::done ? 1 : 0;
    }
    return reply;
  }
};

void device_handler::want(const devices::change& change, row_wants& to) {
  std::visit(wanter{*this, to}, change.what);
}

void device_handler::on(device_command& given, time_point now) {
  auto reply = context_.has(base::features::devices)
                 ? std::visit(change_applier{*this, now}, given.change->what)
                 : reply_of(devices::outcome::conflict);
  table_.save_counts();
  context_.effects.device_replied(given.who, std::move(reply));
}

devices::reply device_handler::call_shadow(const devices::call_shadow& call,
                                           time_point now) {
  const auto topic = devices::parse_topic(call.topic);
  if (!topic.is_shadow_request() || !knows_name_in(topic, context_))
    return reply_of(devices::outcome::not_found);
  auto subject = table_.find(topic.device);
  if (subject && !is_visible_to(*subject, call.tenant))
    subject.reset();
  auto result = handle_shadow(subject ? &*subject : nullptr, topic,
                              call.payload, call.throttled, now);
  count_answer(result.answers);
  const bool has_changed = subject && (result.updated || result.deleted);
  if (has_changed)
    publisher_.publish(*subject, call.topic, result.answers, now);
  auto reply = reply_of(has_changed ? devices::outcome::done
                                    : devices::outcome::unchanged);
  reply.code = result.code;
  if (!result.answers.empty())
    reply.document = std::move(result.answers.front().payload);
  return reply;
}

// ---- timers and memory -----------------------------------------------------

void device_handler::want(const timer_key& due, row_wants& to) {
  if (due.kind == timer_kind::missing) {
    publisher_.want_event(devices::device_event::missing, to);
    presence_.want(due.of, to);
  } else {
    const auto name = execution_of(due);
    executions_.want(name.device, name.job, to);
  }
}

void device_handler::time_passed(const timer_key& due, time_point now) {
  if (due.kind == timer_kind::missing)
    presence_.time_passed(due, now);
  else
    executions_.time_passed(due, now);
  table_.save_counts();
}

void device_handler::evict(std::uint64_t stored) {
  rows_.evict(stored);
  execution_rows_.evict();
}

} // namespace troupe::shard
