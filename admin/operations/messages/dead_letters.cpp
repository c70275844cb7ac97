#include "admin/operations/messages/dead_letters.hpp"

#include "actors/clients/groups/suspect_table.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/operations/offline_sessions.hpp"
#include "actors/operations/session_replay.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/messages/rule_status.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/secrets.hpp"
#include "base/utf8.hpp"
#include "rules/sinks/delivery/skip_request.hpp"
#include "rules/sinks/rule_service.hpp"
#include "rules/sql/json.hpp"
#include "server/broker.hpp"

#include <thread>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

constexpr auto all_letters = ~std::uint64_t{0};
/// No further letter is added to a page with so many bytes of payloads.
constexpr std::size_t letter_page_bytes = std::size_t{1} << 20;
/// A skip that takes longer goes on after its reply.
constexpr std::chrono::seconds skip_timeout{5};

rules::sinks::rule_service& rule_service_of(const operation_context& context) {
  return *context.services.runner->on_control(
    [](server::broker& broker) { return &broker.rules(); });
}

json::value printable_or_null(std::string_view text) {
  return text.empty() ? json::value(nullptr)
                      : json::value(server::printable(text));
}

json::object row_of_letter(const rules::sinks::dead_letter& letter,
                           bool with_payload) {
  const auto& message = *letter.message;
  const auto from = protocol::decode_origin(message.origin());
  const std::string_view payload{
    reinterpret_cast<const char*>(message.payload().data()),
    message.payload().size()};
  json::object row{
    {"id", letter.id},
    {"failed_at", actors::utc_of(letter.failed_ms)},
    {"received_at", actors::utc_of(letter.received_ms + from.clock_lead_ms)},
    {"reason", with_payload
                 ? letter.reason
                 : "The reason may quote the payload, so it is shown "
                   "only to callers who may see payloads."},
    {"rule", printable_or_null(letter.rule)},
    {"topic",
     server::printable(from.subject.empty() ? message.topic() : from.subject)},
    {"clientid", printable_or_null(from.client_id)},
    {"receiver",
     printable_or_null(letter.kind == rules::sinks::dead_letter_kind::session
                         ? std::string_view{letter.name}
                         : std::string_view{})},
    {"qos", static_cast<int>(message.qos())},
    {"item", letter.first_item + 1},
    {"payload_bytes", payload.size()}};
  if (with_payload) {
    const bool plain = base::is_utf8(payload);
    row["payload"] = plain ? std::string{payload}
                           : base::to_base64(payload, base::base64::padded);
    row["payload_encoding"] = plain ? "plain" : "base64";
  }
  return row;
}

std::string range_text(const std::string& queue,
                       const std::optional<std::uint64_t>& up_to) {
  return log_word(queue) + (up_to ? " --up-to " + std::to_string(*up_to) : "");
}

base::error nothing_to_skip(const std::string& action) {
  return conflict("no record of the action " + in_quotes(action)
                  + " is failing, so there is nothing to skip: see troupe ctl "
                    "rules list");
}

} // namespace

operation_result
list_dead_letter_queues::run(const control_context& context) const {
  const auto now = context.broker.rules().dead_letters().stats();
  json::array rows;
  for (const auto& queue : now.queues)
    rows.push_back(
      json::object{{"queue", queue.name},
                   {"count", queue.count},
                   {"bytes", queue.bytes},
                   {"newest_id", queue.newest_id},
                   {"oldest_at", actors::utc_of(queue.oldest_ms)},
                   {"newest_at", actors::utc_of(queue.newest_ms)}});
  json::object reply{
    {"bytes", now.bytes}, {"max_bytes", now.max_bytes}, {"full", now.full()}};
  reply["data"] = std::move(rows);
  return json::value(std::move(reply));
}

operation_result
list_dead_letters::run(const operation_context& context) const {
  auto& service = rule_service_of(context);
  const auto opened = service.dead_letters().open(queue, service.stopping());
  if (!opened)
    return opened.error();
  const auto stats = (*opened)->stats();
  json::array rows;
  std::size_t bytes = 0;
  auto cursor = after;
  const auto has_room = [&] {
    return rows.size() < limit && bytes < letter_page_bytes;
  };
  bool has_next = stats.count != 0 && cursor < stats.newest_id;
  while (has_next && has_room()) {
    const auto letters =
      (*opened)->read(cursor, limit - rows.size(), service.stopping());
    if (!letters)
      return letters.error();
    for (auto at = letters->begin(); at != letters->end() && has_room(); ++at) {
      rows.push_back(row_of_letter(*at, payloads));
      bytes += at->message->payload().size();
      cursor = at->id;
    }
    has_next = !letters->empty() && cursor < stats.newest_id;
  }
  json::object reply;
  reply["data"] = std::move(rows);
  reply["meta"] = json::object{{"count", stats.count},
                               {"hasnext", has_next},
                               {"cursor", cursor},
                               {"newest_id", stats.newest_id}};
  return json::value(std::move(reply));
}

operation_result
replay_dead_letters::run(const operation_context& context) const {
  const auto to_session =
    [&](const rules::sinks::dead_letter& letter,
        const protocol::message_ptr& message) -> base::result<void> {
    const auto delivered = context.services.runner->run(
      deliver_dead_letter{letter.id}, context.caller);
    if (delivered)
      return {};
    if (delivered.error().kind != base::error_kind::not_found)
      return delivered.error();
    return actors::queue_for_offline(context.node.shared(), letter.name,
                                     message);
  };
  const auto report = rule_service_of(context).replay(
    queue, up_to.value_or(all_letters), to_session);
  if (!report)
    return report.error();
  return json::value(json::object{{"replayed", report->replayed},
                                  {"failed", report->failed},
                                  {"remaining", report->remaining},
                                  {"up_to", report->up_to},
                                  {"last_error", report->last_error}});
}

std::string replay_dead_letters::log_text() const {
  return range_text(queue, up_to);
}

operation_result
deliver_dead_letter::run(const operation_context& context) const {
  auto& service = rule_service_of(context);
  const auto opened = service.dead_letters().open(
    std::string{rules::sinks::session_letter_queue}, service.stopping());
  if (!opened)
    return opened.error();
  const auto letters = (*opened)->read(id - 1, 1, service.stopping());
  if (!letters)
    return letters.error();
  if (letters->empty() || letters->front().id != id)
    return not_found("there is no dead letter " + std::to_string(id));
  const auto& letter = letters->front();
  const auto delivered = actors::replay_to_session(
    context.node, letter.name,
    letter.replayed_message(
      context.node.shared().message_time(std::chrono::steady_clock::now())));
  if (!delivered)
    return delivered.error();
  return json::value(json::object{});
}

operation_result add_dead_letter::run(const operation_context& context) const {
  auto& node = context.node.shared();
  const auto who = node.suspects->failing().find(id);
  if (!who)
    return not_found("no receiver is failing on the message " + in_quotes(id)
                     + ": see receiver_failing in troupe ctl alarms");
  node.suspects->condemn(*who->message, node.options.world.now());
  return json::value(json::object{{"receiver", server::printable(who->name)},
                                  {"topic", who->topic}});
}

std::string add_dead_letter::log_text() const { return log_word(id); }

operation_result
purge_dead_letters::run(const operation_context& context) const {
  auto& service = rule_service_of(context);
  const auto purged = service.dead_letters().purge(
    queue, up_to.value_or(all_letters), service.stopping());
  if (!purged)
    return purged.error();
  json::object reply;
  reply["purged"] = *purged;
  return json::value(std::move(reply));
}

std::string purge_dead_letters::log_text() const {
  return range_text(queue, up_to);
}

operation_result skip_records::run(const operation_context& context) const {
  if (count == 0 || count > count_max)
    return invalid("the count has to be from 1 to "
                   + std::to_string(count_max));
  auto& runner = *context.services.runner;
  bool exists = false;
  std::multimap<double, std::string, std::greater<>> nodes_by_lag;
  for (const auto& reply : runner.gather(list_rules{}, context.caller)) {
    if (!reply.result)
      continue;
    for (const auto& row : reply.result->as_array())
      if (row.at("kind") == "action" && row.at("id").as_string() == action) {
        exists = true;
        // An action that parks records is connected, but has a reason.
        if (row.at("status") == "disconnected" || row.at("reason") != "")
          nodes_by_lag.emplace(
            row.at("metrics").at("lag_seconds").to_number<double>(),
            reply.node);
      }
  }
  if (!exists)
    return not_found("there is no action " + in_quotes(action)
                     + ": see troupe ctl rules list");
  for (const auto& candidate : nodes_by_lag)
    if (auto skipped = runner.run_on(
          candidate.second, skip_local_records{action, count}, context.caller);
        skipped || skipped.error().kind != base::error_kind::conflict)
      return skipped;
  return nothing_to_skip(action);
}

std::string skip_records::log_text() const {
  return log_word(action) + " --count " + std::to_string(count);
}

operation_result
skip_local_records::run(const operation_context& context) const {
  auto& service = rule_service_of(context);
  const auto request = std::make_shared<rules::sinks::skip_request>(count);
  if (!service.engine().skip(action, request))
    return nothing_to_skip(action);
  const auto deadline = std::chrono::steady_clock::now() + skip_timeout;
  while (!request->done && !service.stopping().stop_requested()
         && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
  const bool pending = !request->done;
  return json::value(
    json::object{{"skipped", request->skipped.load()}, {"pending", pending}});
}

std::string skip_local_records::log_text() const {
  return log_word(action) + " --count " + std::to_string(count);
}

operation_list dead_letter_operations() {
  return entries_of<skip_records, skip_local_records, list_dead_letter_queues,
                    list_dead_letters, replay_dead_letters, deliver_dead_letter,
                    add_dead_letter, purge_dead_letters>;
}

} // namespace troupe::admin::ops
