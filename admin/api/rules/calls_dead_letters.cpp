// Dead letters, and skipping the record that blocks an action.

#include "admin/api/api_server.hpp"
#include "admin/api/rules/calls.hpp"
#include "admin/operations/messages/dead_letters.hpp"

namespace troupe::admin {

namespace {
namespace dead_letter_routes {

constexpr auto id_max = std::numeric_limits<std::int64_t>::max();

constexpr api_field newest_id_field =
  integer("newest_id",
          "The id of the last dead letter. As up_to, it spares later ones")
    .must();
constexpr api_field queue_fields[] = {
  text("queue",
       "The id of an action, `source:` or `held:` and the id of a source, "
       "`group:` and the name of a group, or `sessions`")
    .must(),
  integer("count", "The number of dead letters").must(),
  integer("bytes", "Their size").must(),
  newest_id_field,
  text("oldest_at", "When the first one was stored").must(),
  text("newest_at", "When the last one was stored").must(),
};
constexpr api_field store_fields[] = {
  object("data", "The queues that are not empty", queue_fields).many().must(),
  integer("bytes", "The size of all dead letters").must(),
  integer("max_bytes",
          "The setting durable.dead_letter_max_bytes; 0 without a limit")
    .must(),
  boolean("full", "Whether the store is full, so that an action stalls when it "
                  "produces another dead letter")
    .must(),
};
constexpr api_field letter_fields[] = {
  integer("id", "The id, which increases within the queue and may have gaps")
    .must(),
  text("failed_at", "When the message became a dead letter").must(),
  text("received_at", "When the broker received the message").must(),
  text("reason", "The last error, for callers who may see payloads").must(),
  text("rule", "The rule, for an action's dead letter").or_null().must(),
  text("topic", "The topic of the message").must(),
  text("clientid", "The publisher, if it is known").or_null().must(),
  text("receiver",
       "The client that has not received a message of the queue sessions")
    .or_null()
    .must(),
  integer("qos", "The QoS of the message").must(),
  integer("item", "Which output of the rule failed, counted from 1").must(),
  integer("payload_bytes", "The size of the payload").must(),
  text("payload", "The payload, for callers who may see payloads"),
  text("payload_encoding", "base64 if the payload is not UTF-8")
    .one_of("plain|base64"),
};
constexpr api_field meta_fields[] = {
  integer("count", "The number of dead letters in the queue").must(),
  boolean("hasnext", "Whether there is another page").must(),
  integer("cursor", "The value of `after` for the next page").must(),
  newest_id_field,
};
constexpr api_field letter_page_fields[] = {
  object("data", "The dead letters, oldest first", letter_fields).many().must(),
  object("meta", "The position in the queue", meta_fields).must(),
};
constexpr api_field replay_fields[] = {
  integer("replayed", "Dead letters that were delivered and removed").must(),
  integer("failed", "Dead letters that failed again and were moved to the end")
    .must(),
  integer("remaining", "Dead letters that were not tried within five seconds")
    .must(),
  integer("up_to", "Send this with the next request while some remain").must(),
  text(
    "last_error",
    "The error of the last dead letter that failed again; empty if none failed")
    .must(),
};
constexpr api_field purge_fields[] = {
  integer("purged", "The number of deleted dead letters").must()};
constexpr api_field skip_fields[] = {
  integer("skipped", "Records that have become dead letters").must(),
  boolean("pending", "Whether the skip continues after this response").must(),
  text("node", "The node that had the records"),
};

constexpr api_field up_to_field =
  integer("up_to", "The id of the last dead letter; the default is all")
    .in(0, id_max);
constexpr api_field page_parameters[] = {
  integer("after", "Begin after the dead letter with this id").in(0, id_max),
  limit_parameter};
constexpr api_field purge_parameters[] = {up_to_field};
constexpr api_field replay_input[] = {up_to_field};
constexpr api_field skip_input[] = {
  integer("count", "Also skip the next records that fail, up to this many in "
                   "all; the default is 1")
    .in(1, ops::skip_records::count_max)};
constexpr api_field replay_body = object(replay_input);
constexpr api_field skip_body = object(skip_input);

std::optional<std::uint64_t> number_in_body(const api_request& request,
                                            std::string_view name) {
  const auto* body = request.body.if_object();
  const auto* value = body == nullptr ? nullptr : body->if_contains(name);
  if (value == nullptr)
    return std::nullopt;
  return value->to_number<std::uint64_t>();
}

api_result list_letters(api_server& api, const api_request& request) {
  return to_api(api.run(
    request, ops::list_dead_letters{request.parameter("queue"),
                                    request.number("after", 0), request.limit(),
                                    request.who.sees_payloads}));
}

api_result replay_letters(api_server& api, const api_request& request) {
  return to_api(api.run(
    request, ops::replay_dead_letters{request.parameter("queue"),
                                      number_in_body(request, "up_to")}));
}

api_result purge_letters(api_server& api, const api_request& request) {
  ops::purge_dead_letters purge{request.parameter("queue")};
  if (request.has("up_to"))
    purge.up_to = request.number("up_to", 0);
  return to_api(api.run(request, purge));
}

api_result skip_first_record(api_server& api, const api_request& request) {
  return to_api(api.run(
    request, ops::skip_records{request.parameter("id"),
                               number_in_body(request, "count").value_or(1)}));
}

constexpr api_outcome no_queue{404, "The queue has never had a dead letter"};
constexpr api_outcome no_quorum{503, "The cluster has no quorum"};
constexpr api_outcome queues_outcomes[] = {
  {200, "The queues and the size of the store", object(store_fields)}};
constexpr api_outcome letters_outcomes[] = {
  {200, "A page, which ends early after 1 MB of payloads",
   object(letter_page_fields)},
  no_queue,
  no_quorum};
constexpr api_outcome replay_outcomes[] = {
  {200, "The result of the replay", object(replay_fields)},
  no_queue,
  {409, "Another replay is running on this node"},
  {503, "The target is down, or the cluster has no quorum"}};
constexpr api_outcome purge_outcomes[] = {
  {200, "The dead letters are deleted", object(purge_fields)},
  no_queue,
  no_quorum};
constexpr api_outcome skip_outcomes[] = {
  {200, "The record is a dead letter, or will be", object(skip_fields)},
  {404, "There is no such action"},
  {409, "No record of the action is failing"},
  {503, "The node that has the record does not answer"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/dead_letters",
   .summary = "List the queues of dead letters",
   .access = api_access::read,
   .answer = &run_plain<ops::list_dead_letter_queues>,
   .outcomes = queues_outcomes,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/dead_letters/{queue}",
   .summary = "List the dead letters of a queue",
   .access = api_access::read,
   .answer = &list_letters,
   .parameters = page_parameters,
   .outcomes = letters_outcomes,
   .pool = api_pool::lookups,
   // The answer is a page of payloads.
   .audit = api_auditing::without_data,
   .strictness = api_strictness::lenient},
  {.method = api_method::del,
   .path = "/dead_letters/{queue}",
   .summary = "Delete the dead letters of a queue, oldest first",
   .access = api_access::change,
   .answer = &purge_letters,
   .parameters = purge_parameters,
   .outcomes = purge_outcomes},
  {.method = api_method::post,
   .path = "/dead_letters/{queue}/replay",
   .summary = "Deliver the dead letters of a queue again, oldest first",
   .access = api_access::change,
   .answer = &replay_letters,
   .outcomes = replay_outcomes,
   .body = &replay_body},
  {.method = api_method::post,
   .path = "/actions/{id}/skip",
   .summary = "Make a dead letter of the oldest failing record of an action",
   .access = api_access::change,
   .answer = &skip_first_record,
   .outcomes = skip_outcomes,
   .body = &skip_body,
   .strictness = api_strictness::lenient},
};

} // namespace dead_letter_routes
} // namespace

std::span<const api_call> dead_letter_calls() {
  return dead_letter_routes::calls;
}

} // namespace troupe::admin
