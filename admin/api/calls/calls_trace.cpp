// Traces: what a client does, and what becomes of messages.

#include "actors/observation/trace_rules.hpp"
#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/trace_plans.hpp"
#include "admin/api/zip_archive.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <map>

namespace troupe::admin {

namespace json = boost::json;

namespace {
namespace trace_routes {

constexpr api_field new_fields[] = {
  text("name", "Of the trace and its file").must().in(1, 256),
  text("type", "What is followed")
    .one_of("clientid|topic|ip_address|ruleid")
    .must(),
  text("clientid", "With this type: whom"),
  text("topic", "With this type: which filter"),
  text("ip_address", "With this type: where from"),
  text("ruleid", "With this type: which data rule"),
  any("start_at", "When it begins, RFC 3339 or since 1970; now by default"),
  any("end_at", "When it ends; after ten minutes unless said otherwise"),
  text("payload_encode", "How payloads are written").one_of("text|hex|hidden"),
  integer("payload_limit", "Bytes of each").in(0, 1'048'576),
  text("formatter", "Passed over: lines are JSON").outdated(),
};
constexpr api_field new_trace = object(new_fields);
constexpr api_field trace_fields[] = {
  text("name", "Of the trace and its file").must(),
  text("type", "What is followed").must(),
  text("follows", "Whom or what"),
  text("clientid", "Likewise, with this type"),
  text("topic", "Likewise"),
  text("ip_address", "Likewise"),
  text("user", "Likewise"),
  text("ruleid", "Likewise"),
  text("status", "waiting, running or stopped").must(),
  text("start_at", "Unless it has stopped"),
  text("end_at", "Likewise"),
  integer("bytes", "Of its files"),
  any("log_size", "Likewise, by node"),
  integer("lines_lost", "Which came faster than the disk takes them"),
  integer("seconds_left", "Until it ends by itself"),
  text("ended", "Why, if it has"),
};
constexpr api_field log_fields[] = {
  text("items", "Lines, a JSON object each").must(),
  any("meta", "position: where to read on; running: more may come"),
};
constexpr api_field node_parameter =
  text("node", "Only on this node; on all by default");
constexpr api_field file_fields[] = {
  text("node", "Which has it").must(),
  integer("size", "Bytes").must(),
};
constexpr api_field log_parameters[] = {
  integer("position", "Bytes to leave out").in(0, 1LL << 50),
  integer("bytes", "Whole lines up to this size, or 256 KB; one line at least")
    .in(0, 1LL << 31),
  text("node", "Whose lines; by default those of the node that answers"),
};

/// The files of the traces that a request is about: each node has its own.
node_rows files_of(api_server& api, const api_request& request,
                   const std::string& name = {}) {
  auto all =
    ask_node_or_all(api, request, "trace list", {}, request.parameter("node"));
  if (name.empty() || all.failure)
    return all;
  all.rows.erase(std::remove_if(all.rows.begin(), all.rows.end(),
                                [&](const json::value& x) {
                                  return server::text_in(x.as_object(), "name")
                                         != name;
                                }),
                 all.rows.end());
  if (all.rows.empty())
    all.failure = {server::exit_failure,
                   "there is no such trace; GET /trace has all"};
  return all;
}

ctl_answer ask_about(api_server& api, const api_request& request,
                     const json::value& file, std::string_view command,
                     json::object with = {}) {
  with["name"] = file.at("name");
  return api.ask(request, command, std::move(with),
                 server::text_in(file.as_object(), "node"));
}

/// Traces that wait. @param name  empty: all.
std::vector<trace_plan> plans_of(api_server& api, const api_request& request,
                                 const std::string& name = {}) {
  const auto& node = request.parameter("node");
  auto all = trace_plans(api);
  std::erase_if(all, [&](const trace_plan& x) {
    return (!name.empty() && x.name != name)
           || (!node.empty() && !x.node.empty() && x.node != node);
  });
  return all;
}

api_result list_traces(api_server& api, const api_request& request) {
  auto files = files_of(api, request);
  if (files.failure)
    return from_ctl(std::move(*files.failure));
  std::map<std::string, json::object> all;
  for (const auto& file : files.rows) {
    const auto& x = file.as_object();
    const auto [at, is_new] = all.try_emplace(server::text_in(x, "name"), x);
    auto& to = at->second;
    if (is_new) {
      const std::string type{api_trace_type(server::text_in(x, "type"))};
      to.erase("node");
      to["type"] = type;
      if (!type.empty())
        to[type] = x.at("follows");
      to["status"] = "stopped";
      to["log_size"].emplace_object();
    } else {
      for (const auto* key : {"bytes", "lines_lost"})
        to[key] = server::number_in(to, key) + server::number_in(x, key);
    }
    if (server::text_in(x, "status") == "running")
      to["status"] = "running";
    to["log_size"].as_object()[server::text_in(x, "node")] = x.at("bytes");
  }
  for (const auto& x : plans_of(api, request))
    all.try_emplace(x.name, object_of(x, "waiting"));
  json::array rows;
  for (auto& [name, x] : all)
    rows.push_back(std::move(x));
  return naming_missing(json::value(std::move(rows)), files);
}

api_result start_trace(api_server& api, const api_request& request) {
  const auto& body = request.body.as_object();
  trace_plan plan{.name = server::text_in(body, "name"),
                  .node = request.parameter("node")};
  if (const auto wrong = read_plan(body, plan); !wrong.empty())
    return api_result::failure(400, "BAD_REQUEST", wrong);
  auto known = list_traces(api, request);
  if (known.status != 200)
    return known;
  for (const auto& x : known.body->as_array())
    if (server::text_in(x.as_object(), "name") == plan.name)
      return api_result::failure(409, "ALREADY_EXISTS",
                                 "there is a trace of this name");
  if (known.body->as_array().size() >= actors::trace_set::most)
    return api_result::failure(400, "EXCEED_LIMIT",
                               "there is no room for more traces: DELETE one");
  if (!plan.is_due()) {
    if (auto why = keep_plan(api, plan))
      return from_ctl(std::move(*why));
    return json::value(object_of(plan, "waiting"));
  }
  auto said = start_on_nodes(api, request, plan);
  if (auto* x = std::get_if<json::value>(&said))
    for (const auto& field : object_of(plan, "running"))
      x->as_object()[field.key()] = field.value();
  return from_ctl(std::move(said));
}

/// Of the trace in the path; of all if there is none.
api_result for_each_file(api_server& api, const api_request& request,
                         std::string_view command, api_result done) {
  const auto& name = request.parameter("name");
  const auto plans = plans_of(api, request, name);
  for (const auto& x : plans)
    if (auto why = drop_plan(api, x))
      return from_ctl(std::move(*why));
  if (!name.empty() && !plans.empty())
    return done;
  auto files = files_of(api, request, name);
  for (const auto& x : files.rows) {
    auto said = ask_about(api, request, x, command);
    if (auto* why = std::get_if<ctl_failure>(&said);
        why != nullptr
        && why->code != server::exit_failure) // that one: it had ended
      files.failure = std::move(*why);
  }
  return files.failure ? from_ctl(std::move(*files.failure))
                       : naming_missing(std::move(done), files);
}

api_result stop_trace(api_server& api, const api_request& request) {
  return for_each_file(
    api, request, "trace stop",
    json::value{{"enable", false}, {"name", request.parameter("name")}});
}

api_result delete_trace(api_server& api, const api_request& request) {
  return for_each_file(api, request, "trace delete", api_result::nothing());
}

api_result list_files(api_server& api, const api_request& request) {
  auto files = files_of(api, request, request.parameter("name"));
  if (files.failure)
    return from_ctl(std::move(*files.failure));
  for (auto& x : files.rows)
    x = json::object{{"node", x.at("node")}, {"size", x.at("bytes")}};
  return naming_missing(json::value(files.rows), files);
}

/// As far as the file went when it was listed.
std::optional<ctl_failure> read_file(api_server& api,
                                     const api_request& request,
                                     const json::value& file,
                                     std::string& into) {
  while (into.size() < server::number_in(file.as_object(), "bytes")) {
    auto said = ask_about(api, request, file, "trace show",
                          {{"from", std::to_string(into.size())}});
    if (auto* why = std::get_if<ctl_failure>(&said))
      return std::move(*why);
    const auto part =
      server::text_in(std::get<json::value>(said).as_object(), "text");
    if (part.empty())
      break;
    into += part;
  }
  return std::nullopt;
}

api_result download_trace(api_server& api, const api_request& request) {
  constexpr std::size_t size_max = std::size_t{64} << 20; // it is in memory
  const auto& name = request.parameter("name");
  auto files = files_of(api, request, name);
  if (files.failure)
    return from_ctl(std::move(*files.failure));
  zip_archive archive;
  for (const auto& x : files.rows) {
    if (archive.size() + server::number_in(x.as_object(), "bytes") > size_max)
      return api_result::failure(400, "BAD_REQUEST",
                                 "the trace has more than 64MB: GET "
                                 "/trace/{name}/log reads it in parts");
    std::string content;
    if (auto why = read_file(api, request, x, content))
      return from_ctl(std::move(*why));
    archive.add(server::text_in(x.as_object(), "node") + '-' + name + ".log",
                content);
  }
  auto made =
    api_result::bytes("application/x-zip", std::move(archive).finish());
  made.headers.emplace_back("Content-Disposition",
                            "attachment; filename=trace.zip");
  return naming_missing(std::move(made), files);
}

api_result read_trace(api_server& api, const api_request& request) {
  const auto from = request.number("position", 0);
  if (!plans_of(api, request, request.parameter("name")).empty())
    return json::value{
      {"items", ""},
      {"meta",
       json::object{{"position", from}, {"bytes", 0}, {"running", true}}}};
  auto said = api.ask(request, "trace show",
                      {{"name", request.parameter("name")},
                       {"from", std::to_string(from)},
                       {"bytes", request.number("bytes", 1U << 31)}},
                      request.parameter("node"));
  auto* x = std::get_if<json::value>(&said);
  if (x == nullptr)
    return from_ctl(std::move(said));
  const auto& got = x->as_object();
  const auto text = server::text_in(got, "text");
  return json::value{{"items", text},
                     {"meta", json::object{{"position", got.at("next")},
                                           {"bytes", text.size()},
                                           {"running", got.at("running")}}}};
}

constexpr api_outcome all[] = {
  {200, "All traces", object(trace_fields).many()}};
constexpr api_outcome started[] = {{200, "It runs, or waits", any({}, "")},
                                   {409, "There is one of this name"}};
constexpr api_outcome stopped[] = {{200, "Its file is kept", any({}, "")},
                                   {404, "There is none"}};
constexpr api_outcome deleted[] = {{204, "It and its file are gone"},
                                   {404, "There is none"}};
constexpr api_outcome none_left[] = {{204, "They and their files are gone"}};
constexpr api_outcome sizes[] = {
  {200, "A file for each node", object(file_fields).many()},
  {404, "There is none"}};
constexpr api_outcome zipped[] = {
  {200, "A ZIP archive with a file for each node"},
  {400, "It has more than 64MB"},
  {404, "There is none"}};
constexpr api_outcome lines[] = {{200, "The next lines", object(log_fields)},
                                 {404, "There is none"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/trace",
   .summary = "List the traces",
   .access = api_access::read,
   .answer = &list_traces,
   .parameters = {&node_parameter, 1},
   .outcomes = all},
  {.method = api_method::post,
   .path = "/trace",
   .summary = "Write what a client does, or what becomes of messages",
   .access = api_access::change,
   .answer = &start_trace,
   .parameters = {&node_parameter, 1},
   .outcomes = started,
   .body = &new_trace},
  {.method = api_method::put,
   .path = "/trace/{name}/stop",
   .summary = "End a trace and keep its file",
   .access = api_access::change,
   .answer = &stop_trace,
   .parameters = {&node_parameter, 1},
   .outcomes = stopped},
  {.method = api_method::del,
   .path = "/trace/{name}",
   .summary = "End a trace and delete its file",
   .access = api_access::change,
   .answer = &delete_trace,
   .parameters = {&node_parameter, 1},
   .outcomes = deleted},
  {.method = api_method::get,
   .path = "/trace/{name}/log",
   .summary = "Read the lines of a trace",
   .access = api_access::change,
   .answer = &read_trace,
   .parameters = log_parameters,
   .outcomes = lines},
  {.method = api_method::get,
   .path = "/trace/{name}/log_detail",
   .summary = "List the files of a trace",
   .access = api_access::read,
   .answer = &list_files,
   .parameters = {&node_parameter, 1},
   .outcomes = sizes},
  {.method = api_method::get,
   .path = "/trace/{name}/download",
   .summary = "Download the files of a trace",
   .access = api_access::change,
   .answer = &download_trace,
   .parameters = {&node_parameter, 1},
   .outcomes = zipped},
  {.method = api_method::del,
   .path = "/trace",
   .summary = "End all traces and delete their files",
   .access = api_access::change,
   .answer = &delete_trace,
   .parameters = {&node_parameter, 1},
   .outcomes = none_left},
};

} // namespace trace_routes
} // namespace

std::span<const api_call> trace_calls() { return trace_routes::calls; }

} // namespace troupe::admin
