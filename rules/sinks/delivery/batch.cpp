#include "rules/sinks/delivery/batch.hpp"

#include "actors/routing/metadata/skipped_downtime.hpp"
#include "base/secrets.hpp"
#include "base/utf8.hpp"
#include "protocol/safe_text.hpp"
#include "rules/connectors/source_mark.hpp"
#include "rules/sinks/delivery/lookahead.hpp"
#include "rules/sql/json.hpp"
#include "shard/sink_names.hpp"

namespace troupe::rules::sinks {

namespace {

using sql::value;

/// Of all records of one message: FOREACH may repeat a large payload.
constexpr std::size_t message_bytes_max = std::size_t{64} << 20;

/// One large message does not stop a rule; so many in a row do.
constexpr unsigned most_at_bound = 20;

/// Rules that read each other's outputs multiply a message with each step.
constexpr std::ptrdiff_t longest_chain = 4;

/// Of one message.
constexpr std::size_t traced_outputs_max = 100;

/// In `origin::rules`, before one that has made a dead letter of the message.
constexpr std::string_view letter_mark = "!";

bool came_out_of(const protocol::origin& from, const std::string& rule) {
  return !from.rules.empty()
         && (' ' + std::string{from.rules}).find(' ' + rule + ' ')
              != std::string::npos;
}

std::ptrdiff_t rules_passed(const protocol::origin& from) {
  return std::ranges::count(from.rules, ' ')
         - (connectors::source_mark::leads(from.rules) ? 1 : 0);
}

/// Of a message that a rule makes of another one. As with EMQX, the rule is its
/// publisher.
std::string origin_behind(const protocol::origin& before,
                          const std::string& rule, const shard_port& node,
                          std::string_view mark = {}) {
  const auto rules = std::string{before.rules}.append(mark) + rule + ' ';
  auto made = node.new_origin();
  made.client_id = rule;
  made.rules = rules;
  return protocol::encode_origin(made);
}

std::string_view payload_of(const protocol::message& x) {
  return connectors::text_in(x.payload());
}

/// Hashes what chooses the message's shard, so that workers keep the same order
/// as shards. Slots are stored, and so must not depend on the topic keys.
std::uint32_t order_key_of(const sink_plan& plan, const shard_port& port,
                           const message_columns& input, sql::arena& memory) {
  auto key = input.message().topic();
  if (!input.from().subject.empty() && key == shard::own_topic(plan.rule->id)) {
    key = input.subject();
    if (key.starts_with("$events/")) {
      const auto client = input.get("clientid", memory);
      key = client.is_text() ? client.as_text() : std::string_view{};
    }
  }
  const auto hash = plan.action->stores_cursors
                      ? protocol::hash64(key)
                      : port.topic_keys().hash_of(key);
  return static_cast<std::uint32_t>(hash >> 16U);
}

} // namespace

connectors::record make_record(const sink_plan& plan, const shard_port& port,
                               const message_columns& input,
                               const sql::value& output,
                               const connectors::position& at,
                               std::int64_t latest_ms, sql::arena& memory) {
  const auto& action = *plan.action;
  const auto& rule = plan.rule->id;
  if (action.publishes && came_out_of(input.from(), rule))
    throw std::invalid_argument{
      "this rule has already processed the message, which would loop forever: "
      "publish to a topic that FROM does not match"};
  if (action.publishes && rules_passed(input.from()) >= longest_chain)
    throw std::invalid_argument{
      "the message has already passed through 4 rules, which is the limit"};
  connectors::record made{at, input.subject(), {}, latest_ms, &input.message()};
  bool is_withheld = false;
  if (const auto& message = input.message(); message.has_expiry()) {
    // A dead letter is a copy, which was made later than its message came.
    const std::chrono::milliseconds copied_after{
      std::max<std::int64_t>(0, port.received_ms(message) - at.received_ms)};
    const auto expires_at = message.expires_at() - copied_after;
    const auto now = port.now_for(message);
    made.expires_at = std::chrono::steady_clock::now() + (expires_at - now);
    is_withheld = expires_at <= now && port.now() < expires_at;
  }
  action.templates->render(output, memory, made);
  // Other targets get expired messages too.
  if (is_withheld && made.expires_at
      && (action.publishes || action.id.starts_with("mqtt:")))
    throw std::invalid_argument{std::string{actors::withheld_reason}};
  if (action.is_divisible())
    made.order_key = order_key_of(plan, port, input, memory);
  if (action.publishes)
    made.parts.emplace_back(origin_behind(input.from(), rule, port));
  return made;
}

bool batch::add(const item& what, evaluated_message* ready) {
  // Of the thread, so that sinks without work hold no memory.
  thread_local sql::arena memory;
  thread_local std::vector<value> outputs;
  auto& rule = *plan_.rule;
  const auto received = port_.received_ms(*what.message);
  const message_columns input{*what.message, rule.id, received, &port_};
  const connectors::position at{what.shard,
                                0,
                                what.stored ? what.number : 0,
                                received,
                                input.from().clock_lead_ms,
                                what.leader_term};
  if (what.stored)
    latest_ms_[at.shard] = std::max(latest_ms_[at.shard], at.later_ms());
  if (!rule.from.reads(input.kind(), input.subject()))
    return false;
  if (ready != nullptr) {
    conclude(what, ready->input, at, ready->result, ready->outputs,
             ready->memory);
    return true;
  }
  const auto done = rule.statement->evaluate(input, world_, memory, outputs);
  if (done.verdict == sql::verdict::postponed) {
    memory.reset();
    throw sql::not_at_hand{done.reason, done.postponed_as};
  }
  conclude(what, input, at, done, outputs, memory);
  memory.reset();
  return true;
}

void batch::conclude(const item& what, const message_columns& input,
                     const connectors::position& at,
                     const sql::evaluation& done,
                     std::span<const value> outputs, sql::arena& memory) {
  auto& rule = *plan_.rule;
  if (rule.counters->is_first(what.shard, what.stored, what.number))
    count(done, input);
  if (trace_)
    trace(what, input, done, outputs);
  if (!done.at_bound && rule.at_bound != 0)
    rule.at_bound = 0;
  if (done.verdict == sql::verdict::exceeded
      || (done.at_bound && ++rule.at_bound >= most_at_bound)) {
    rule.stop(done.reason);
    // Else this message would stop the rule each time that it is started.
    plan_.count(&delivery_counters::matched, 1);
    write_letter(what.message, at, dead_letter::all_items, done.reason);
  } else if (done.verdict == sql::verdict::passed && plan_.action->templates) {
    render(what, input, outputs, at, memory);
  } else if (done.verdict == sql::verdict::failed && plan_.action->templates) {
    add_letter(what.message, at, dead_letter::all_items, done.reason, true);
  }
}

void batch::count(const sql::evaluation& done, const message_columns& of) {
  auto& numbers = *plan_.rule->counters;
  if (done.verdict == sql::verdict::passed) {
    ++numbers.passed;
  } else if (done.verdict == sql::verdict::no_result) {
    ++numbers.no_result;
  } else {
    const auto topic = protocol::shortened(of.subject(), 200);
    port_.log(true, "rule.failed",
              "rule " + plan_.rule->id + " failed on " + topic
                + "; the rule's last_failure has the reason");
    numbers.last_failure.set(topic + ": " + done.reason);
    ++numbers.exception;
  }
}

void batch::trace(const item& what, const message_columns& input,
                  const sql::evaluation& done,
                  std::span<const value> outputs) const {
  const auto tell = [&](std::string_view event, std::string_view payload) {
    trace_({event, plan_.action->id, input.subject(), input.from().client_id,
            payload, done.reason});
  };
  if (done.verdict != sql::verdict::passed)
    return tell(done.verdict == sql::verdict::no_result ? "no result"
                                                        : "failed",
                payload_of(*what.message));
  tell("passed", payload_of(*what.message));
  try {
    for (const auto& x :
         outputs.first(std::min(outputs.size(), traced_outputs_max)))
      tell("output", to_json(x));
  } catch (const std::exception& e) { // a trace must not stop its rule
    trace_({.event = "output", .action = plan_.action->id, .cause = e.what()});
  }
}

void batch::trace_answer(std::size_t sent, const connectors::outcome& answer) {
  look_for_traces(); // a batch may wait for hours
  if (trace_)
    trace_({.event = answer.what == connectors::outcome::kind::done
                       ? "sent"
                       : "not sent",
            .action = plan_.action->id,
            .cause = answer.reason,
            .records = sent});
}

void batch::render(const item& what, const message_columns& input,
                   std::span<const value> outputs, connectors::position at,
                   sql::arena& memory) {
  plan_.count(&delivery_counters::matched, outputs.size());
  const auto bytes_before = bytes_;
  for (; at.item != outputs.size(); ++at.item)
    try {
      if (bytes_ - bytes_before > message_bytes_max) {
        plan_.count(&delivery_counters::failed, outputs.size() - at.item - 1);
        write_letter(what.message, at, dead_letter::all_items,
                     "its outputs exceed 64 MB: this output and the following "
                     "ones are not sent");
        return;
      }
      auto made = make_record(plan_, port_, input, outputs[at.item], at,
                              latest_ms_[at.shard], memory);
      made.writers = plan_.action->lineage.writers_of(at.shard, at.sequence);
      if (plan_.action->templates->is_echo(made, plan_.id)) {
        plan_.count(&delivery_counters::skipped, 1);
        continue;
      }
      bytes_ += made.bytes();
      records_.push_back(std::move(made));
      messages_.push_back(what);
    } catch (const std::exception& e) {
      write_letter(what.message, at, at.item, e.what());
    }
}

void batch::write_letter(const protocol::message_ptr& about,
                         const connectors::position& at,
                         std::uint32_t last_item, std::string_view reason,
                         std::string_view code) {
  const auto& rule = plan_.rule->id;
  const auto& action = *plan_.action;
  const message_columns input{*about, rule, at.received_ms};
  const auto& from = input.from();
  const auto text = action.id + " gave up a message of "
                    + protocol::shortened(input.subject(), 200);
  // The reason can quote the message.
  port_.log(true, "action.failed",
            "rule " + rule + ": " + text + (code.empty() ? "" : ": ")
              + std::string{code} + "; the dead letter has the reason");
  plan_.rule->counters->last_failure.set(text + ": "
                                         + protocol::printable(reason));
  plan_.count(&delivery_counters::failed, 1);
  if (trace_)
    trace_(
      {"given up", action.id, input.subject(), from.client_id, {}, reason});
  add_letter(about, at, last_item, reason, false);
}

void batch::add_letter(const protocol::message_ptr& about,
                       const connectors::position& at, std::uint32_t last_item,
                       std::string_view reason, bool is_sql_failure) {
  const auto& rule = plan_.rule->id;
  const auto& action = *plan_.action;
  const auto from = protocol::decode_origin(about->origin());
  // The rule has republished this message once already, so nothing is lost.
  if (action.publishes && came_out_of(from, rule))
    return;
  if (action.stores_dead_letters) {
    letters_.push_back({.name = action.id,
                        .reason = std::string{reason},
                        .message = about,
                        .rule = rule,
                        .sink = plan_.id,
                        .first_item = at.item,
                        .last_item = last_item,
                        .key = connectors::record_id(plan_.id, at),
                        .received_ms = at.received_ms,
                        .is_sql_failure = is_sql_failure});
    bytes_ += about->memory();
  }
  // A publication about a published dead letter might come back without end.
  if (from.rules.find(letter_mark) == std::string_view::npos)
    (is_sql_failure ? sql_publications_ : publications_)
      .push_back({make_publication(*about, at, reason)});
}

protocol::message_ptr batch::make_publication(const protocol::message& about,
                                              const connectors::position& at,
                                              std::string_view reason) {
  const auto& rule = plan_.rule->id;
  const auto& action = *plan_.action;
  const message_columns input{about, rule, at.received_ms};
  const auto& from = input.from();
  const auto payload = payload_of(about);
  const bool plain = base::is_utf8(payload);
  const auto encoded =
    plain ? std::string{} : base::to_base64(payload, base::base64::padded);
  sql::arena memory;
  const auto letter = to_json(make_map(
    memory,
    {{"rule", value::text(rule)},
     {"action", value::text(action.id)},
     {"reason", value::text(reason)},
     {"topic", value::text(input.subject())},
     {"clientid", value::text(from.client_id)},
     {"timestamp", value::integer(at.timestamp_ms())},
     {"item", value::integer(at.item + 1)},
     {"columns", parse_json(from.facts, memory).value_or(value::null())},
     {"payload_encoding", value::text(plain ? "plain" : "base64")},
     {"payload", value::text(plain ? payload : encoded)}}));
  bytes_ += letter.size();
  return protocol::message::make(
    {.topic = action.dead_letter_topic,
     .payload = connectors::bytes_in(letter),
     .qos = protocol::qos::at_least_once,
     .received_at = port_.now(),
     .origin = origin_behind(from, rule, port_, letter_mark)});
}

void batch::acknowledge(std::size_t count) {
  first_ += count;
  if (first_ != records_.size())
    return;
  records_.clear();
  messages_.clear();
  first_ = bytes_ = 0;
}

void batch::give_up(std::string_view reason, std::string_view code) {
  const auto& at = records_[first_].at;
  write_letter(messages_[first_].message, at, at.item, reason, code);
  acknowledge(1);
}

void batch::give_up(const item& what, std::string_view reason) {
  const connectors::position at{
    what.shard, 0, what.stored ? what.number : 0,
    port_.received_ms(*what.message),
    protocol::decode_origin(what.message->origin()).clock_lead_ms};
  if (what.stored)
    latest_ms_[at.shard] = std::max(latest_ms_[at.shard], at.later_ms());
  plan_.count(&delivery_counters::matched, 1);
  write_letter(what.message, at, dead_letter::all_items, reason);
}

sink_history::message_key batch::key_of(std::size_t place) const {
  const auto& message = messages_[first_ + place];
  return {message.shard, message.stored, message.number};
}

std::vector<std::size_t> batch::heads_of_others(bool by_slot) const {
  const auto all = records();
  std::vector<bool> seen(by_slot ? connectors::record::slots
                                 : latest_ms_.size());
  std::vector<std::size_t> heads;
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (i != 0 && all[i].awaits_cursor)
      continue;
    const auto owner = by_slot ? all[i].slot() : all[i].at.shard;
    if (i != 0 && !seen[owner])
      heads.push_back(i);
    seen[owner] = true;
  }
  return heads;
}

void batch::acknowledge(std::size_t count, std::span<const std::size_t> but) {
  // Those that stay move behind the others, in their order.
  auto to = first_ + count;
  for (auto i = but.size(); i-- != 0;) {
    --to;
    std::swap(records_[first_ + but[i]], records_[to]);
    std::swap(messages_[first_ + but[i]], messages_[to]);
  }
  acknowledge(count - but.size());
}

void batch::remove(std::vector<std::size_t> places) {
  if (places.empty())
    return;
  if (!std::ranges::is_sorted(places))
    std::ranges::sort(places);
  std::vector<std::size_t> others;
  for (std::size_t i = 0; i < places.back(); ++i)
    if (places[i - others.size()] != i)
      others.push_back(i);
  acknowledge(places.back() + 1, others);
}

void batch::forget(std::uint16_t shard) {
  const auto all = records();
  std::vector<std::size_t> others;
  for (std::size_t i = 0; i < all.size(); ++i)
    if (all[i].at.shard != shard || all[i].at.sequence == 0)
      others.push_back(i);
  acknowledge(all.size(), others);
}

void batch::give_back(sink_inbox& to) const {
  for (auto i = records_.size(); i-- > first_;)
    if (records_[i].at.sequence == 0
        && (i == first_
            || messages_[i].message.get() != messages_[i - 1].message.get()))
      to.put_back(item{messages_[i]});
}

base::result<void> batch::hand_over_dead_letters(const std::stop_token& stop) {
  if (!letters_.empty())
    if (auto stored = port_.store_dead_letters(letters_, stop); !stored)
      return stored;
  letters_.clear();
  for (auto& x : publications_)
    x.is_reply = true;
  port_.publish_from(publications_, stop);
  for (auto& x : sql_publications_)
    x.is_reply = !plan_.action->stores_dead_letters;
  if (!sql_publications_.empty())
    port_.publish_from(sql_publications_, stop);
  // Without the store, the topic has the only copy, so the action waits.
  if (plan_.action->stores_dead_letters)
    std::erase_if(sql_publications_,
                  [](const auto& x) { return x.lacks_room; });
  if (has_dead_letters())
    return base::error{base::error_kind::unavailable,
                       "a dead letter cannot be published: the disk is full, "
                       "or the cluster has no majority"};
  if (empty())
    bytes_ = 0;
  return {};
}

} // namespace troupe::rules::sinks
