#include "sinks/delivery/batch.hpp"

#include "actors/rules/origins.hpp"
#include "auth/secrets.hpp"
#include "protocol/safe_text.hpp"
#include "sinks/input/message_columns.hpp"
#include "sql/json.hpp"

namespace troupe::sinks {

namespace {

using sql::value;

/// Of all records of one message: FOREACH may repeat a large payload.
constexpr std::size_t message_bytes_max = std::size_t{64} << 20;

/// One large message does not stop a rule; so many in a row do.
constexpr unsigned most_at_bound = 20;

bool came_out_of(const protocol::origin& from, const std::string& rule) {
  return !from.rules.empty()
         && (' ' + std::string{from.rules}).find(' ' + rule + ' ')
              != std::string::npos;
}

/// Of a message that a rule makes of another one. As with EMQX, the rule is its
/// publisher.
std::string origin_behind(const protocol::origin& before,
                          const std::string& rule, std::string_view node) {
  const auto rules = std::string{before.rules} + rule + ' ';
  return protocol::encode_origin({.client_id = rule,
                                  .node = node,
                                  .serial = actors::next_serial(),
                                  .rules = rules});
}

} // namespace

void batch::add(const item& what) {
  // Of the thread, so that sinks without work hold no memory.
  thread_local sql::arena memory;
  thread_local std::vector<value> outputs;
  auto& rule = *plan_.rule;
  const connectors::position at{what.shard, 0, what.stored ? what.number : 0,
                                port_.received_ms(*what.message)};
  const message_columns input{*what.message, rule.id, at.received_ms};
  if (!rule.from.reads(input.kind(), input.subject()))
    return; // it was stored for another FROM
  const auto done = rule.statement->evaluate(input, world_, memory, outputs);
  if (rule.counters->is_first(what.shard, what.stored, what.number))
    count(done, input);
  if (!done.at_bound && rule.at_bound != 0)
    rule.at_bound = 0;
  if (done.verdict == sql::verdict::exceeded
      || (done.at_bound && ++rule.at_bound >= most_at_bound)) {
    rule.stop(done.reason);
    // Else this message would stop the rule each time that it is started.
    plan_.count(&delivery_counters::matched, 1);
    write_letter(*what.message, at, done.reason);
  } else if (done.verdict == sql::verdict::passed && plan_.action->templates) {
    render(what, input, outputs, at, memory);
  }
  memory.reset();
}

void batch::count(const sql::evaluation& done, const message_columns& of) {
  auto& numbers = *plan_.rule->counters;
  if (done.verdict == sql::verdict::passed) {
    ++numbers.passed;
  } else if (done.verdict == sql::verdict::no_result) {
    ++numbers.no_result;
  } else {
    auto text = protocol::shortened(of.subject(), 200) + ": " + done.reason;
    port_.log(true, "rule.failed",
              "rule " + plan_.rule->id + " failed on " + text);
    numbers.last_failure.set(std::move(text));
    ++numbers.exception;
  }
}

void batch::render(const item& what, const message_columns& input,
                   std::span<const value> outputs, connectors::position at,
                   sql::arena& memory) {
  const auto& action = *plan_.action;
  const auto& rule = plan_.rule->id;
  plan_.count(&delivery_counters::matched, outputs.size());
  for (; at.item != outputs.size(); ++at.item)
    try {
      if (bytes_ > message_bytes_max) {
        plan_.count(&delivery_counters::failed, outputs.size() - at.item - 1);
        write_letter(*what.message, at,
                     "its outputs are more than 64 MB: this one and those "
                     "behind it are not sent");
        return;
      }
      if (action.publishes && came_out_of(input.from(), rule))
        throw std::invalid_argument{
          "it has come out of this rule already, and would go round for ever: "
          "publish to a topic that FROM does not match"};
      connectors::record made{at, input.subject(), {}};
      action.templates->render(outputs[at.item], memory, made);
      if (action.publishes)
        made.parts.emplace_back(
          origin_behind(input.from(), rule, port_.node_name()));
      for (const auto& part : made.parts)
        bytes_ += part ? part->size() : 0;
      records_.push_back(std::move(made));
      messages_.push_back(what.message);
    } catch (const std::exception& e) {
      write_letter(*what.message, at, e.what());
    }
}

void batch::write_letter(const protocol::message& about,
                         const connectors::position& at,
                         std::string_view reason) {
  const auto& rule = plan_.rule->id;
  const auto& action = *plan_.action;
  const message_columns input{about, rule, at.received_ms};
  const auto& from = input.from();
  auto text = action.id + " gave up a message of "
              + protocol::shortened(input.subject(), 200) + ": "
              + protocol::printable(reason);
  port_.log(true, "action.failed", "rule " + rule + ": " + text);
  plan_.rule->counters->last_failure.set(std::move(text));
  plan_.count(&delivery_counters::failed, 1);
  if (came_out_of(from, rule))
    return; // its letter might come back here as well

  const std::string_view payload{
    reinterpret_cast<const char*>(about.payload().data()),
    about.payload().size()};
  const bool plain = sql::is_utf8(payload);
  const auto encoded =
    plain ? std::string{} : auth::to_base64(payload, auth::base64::padded);
  sql::arena memory;
  const auto letter = to_json(make_map(
    memory,
    {{"rule", value::text(rule)},
     {"action", value::text(action.id)},
     {"reason", value::text(reason)},
     {"topic", value::text(input.subject())},
     {"clientid", value::text(from.client_id)},
     {"timestamp", value::integer(at.received_ms)},
     {"item", value::integer(at.item + 1)},
     {"columns", parse_json(from.facts, memory).value_or(value::null())},
     {"payload_encoding", value::text(plain ? "plain" : "base64")},
     {"payload", value::text(plain ? payload : encoded)}}));
  bytes_ += letter.size();
  letters_.push_back({protocol::message::make(
    {.topic = action.dead_letter_topic,
     .payload = {reinterpret_cast<const std::uint8_t*>(letter.data()),
                 letter.size()},
     .qos = protocol::qos::at_least_once,
     .received_at = port_.now(),
     .origin = origin_behind(from, rule, port_.node_name())})});
}

void batch::acknowledge(std::size_t count) {
  first_ += count;
  if (first_ != records_.size())
    return;
  records_.clear();
  messages_.clear();
  first_ = bytes_ = 0;
}

void batch::give_up(std::string_view reason) {
  write_letter(*messages_[first_], records_[first_].at, reason);
  acknowledge(1);
}

void batch::forget(std::uint16_t shard) {
  // Those that stay move to the end, in their order.
  auto to = records_.size();
  for (auto i = to; i-- > first_;)
    if (records_[i].at.shard != shard || records_[i].at.sequence == 0) {
      --to;
      std::swap(records_[i], records_[to]);
      std::swap(messages_[i], messages_[to]);
    }
  acknowledge(to - first_);
}

void batch::published(std::size_t letters) {
  letters_.erase(letters_.begin(),
                 letters_.begin() + static_cast<std::ptrdiff_t>(letters));
  if (empty())
    bytes_ = 0;
}

} // namespace troupe::sinks
