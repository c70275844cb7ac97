// Traces: what a client does, and what becomes of messages.

#include "actors/node.hpp"
#include "actors/observation/trace_rules.hpp"
#include "admin/api/all_nodes.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/api/trace_input.hpp"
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
  text("name", "The name of the trace and of its file").must().in(1, 256),
  text("type", "The kind of object that is traced")
    .one_of("clientid|topic|ip_address|ruleid")
    .must(),
  text("clientid", "The client to follow, if the type is clientid"),
  text("topic", "The topic filter to follow, if the type is topic"),
  text("ip_address", "The address to follow, if the type is ip_address"),
  text("ruleid", "The rule to follow, if the type is ruleid"),
  any(
    "start_at",
    "When the trace begins, in RFC 3339 or seconds since 1970; now by default"),
  any("end_at", "When the trace ends; after ten minutes by default"),
  text("payload_encode", "How payloads are written").one_of("text|hex|hidden"),
  integer("payload_limit", "The most bytes of each payload that are written")
    .in(0, 1'048'576),
  text("formatter", "Ignored; the lines are always JSON").outdated(),
};
constexpr api_field new_trace = object(new_fields);
constexpr api_field trace_fields[] = {
  text("name", "The name of the trace and of its file").must(),
  text("type", "The kind of object that is traced").must(),
  text("follows", "The client, topic filter, address, user or rule"),
  text("clientid", "The client, if the type is clientid"),
  text("topic", "The topic filter, if the type is topic"),
  text("ip_address", "The address, if the type is ip_address"),
  text("user", "The user name, if the type is user"),
  text("ruleid", "The rule, if the type is ruleid"),
  text("status", "waiting, running or stopped").must(),
  text("start_at", "When the trace begins; missing once it has stopped"),
  text("end_at", "When the trace ends; missing once it has stopped"),
  integer("bytes", "The total size of its files"),
  any("log_size", "The size of its file on each node"),
  integer("lines_lost",
          "Lines that were dropped because the disk was too slow"),
  integer("seconds_left", "Seconds until the trace ends"),
  text("ended", "The reason why the trace ended"),
};
constexpr api_field log_meta_fields[] = {
  integer("position", "Where the next request should begin").must(),
  integer("bytes", "The size of items").must(),
  boolean("running", "Whether more lines may follow").must(),
};
constexpr api_field log_fields[] = {
  text("items", "The lines of the trace, each a JSON object").must(),
  object("meta", "The position in the trace", log_meta_fields).must(),
};
constexpr api_field node_parameter =
  text("node", "Only on this node; on all by default");
constexpr api_field file_fields[] = {
  text("node", "The node that has the file").must(),
  integer("size", "Bytes").must(),
};
constexpr api_field log_parameters[] = {
  integer("position", "The byte offset at which to begin").in(0, 1LL << 50),
  integer("bytes", "The maximum size of the lines to return, up to 256 KB; at "
                   "least one whole line is returned")
    .in(0, 1LL << 31),
  text("node",
       "The node whose lines are read; by default the one that answers"),
};

/// The files of the traces that a request is about: each node has its own.
node_rows files_of(api_server& api, const api_request& request,
                   const std::string& name = {}) {
  auto all = ask_node_or_all(api, request, ops::list_traces{},
                             request.parameter("node"));
  if (name.empty() || all.failure)
    return all;
  all.rows.erase(std::remove_if(all.rows.begin(), all.rows.end(),
                                [&](const json::value& x) {
                                  return server::text_in(x.as_object(), "name")
                                         != name;
                                }),
                 all.rows.end());
  if (all.rows.empty())
    all.failure =
      absent_from(all, "there is no such trace; GET /trace lists all traces");
  return all;
}

std::string node_of(const json::value& file) {
  return server::text_in(file.as_object(), "node");
}

/// Traces that wait. @param name  empty: all.
std::vector<trace_plan> plans_of(api_server& api, const api_request& request,
                                 const std::string& name = {}) {
  const auto& node = request.parameter("node");
  auto all = trace_plans(api.node());
  std::erase_if(all, [&](const trace_plan& x) {
    return (!name.empty() && x.trace.name != name)
           || (!node.empty() && !x.node.empty() && x.node != node);
  });
  return all;
}

api_result list_traces(api_server& api, const api_request& request) {
  auto files = files_of(api, request);
  if (files.failure)
    return to_api(*files.failure);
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
    all.try_emplace(x.trace.name, plan_object(x, "waiting"));
  json::array rows;
  for (auto& [name, x] : all)
    rows.push_back(std::move(x));
  return naming_missing(json::value(std::move(rows)), files);
}

api_result start_trace(api_server& api, const api_request& request) {
  auto read = read_plan(request.body.as_object());
  if (!read)
    return to_api(read.error());
  auto& plan = *read;
  plan.node = request.parameter("node");
  auto known = list_traces(api, request);
  if (known.status != 200)
    return known;
  for (const auto& x : known.body->as_array())
    if (server::text_in(x.as_object(), "name") == plan.trace.name)
      return api_result::failure(409, "ALREADY_EXISTS",
                                 "a trace with this name exists already");
  if (known.body->as_array().size() >= actors::trace_set::most)
    return api_result::failure(
      400, "EXCEED_LIMIT",
      "the limit on the number of traces is reached: delete a trace first");
  if (!plan.is_due()) {
    if (const auto kept = keep_plan(api.node(), plan); !kept)
      return to_api(kept.error());
    return json::value(plan_object(plan, "waiting"));
  }
  auto said = start_on_nodes(api.runner(), plan, caller_of(request));
  if (said)
    for (const auto& field : plan_object(plan, "running"))
      said->as_object()[field.key()] = field.value();
  return to_api(std::move(said));
}

/// Of the trace in the path; of all if there is none.
template <class Op>
api_result for_each_file(api_server& api, const api_request& request,
                         api_result done) {
  const auto& name = request.parameter("name");
  const auto plans = plans_of(api, request, name);
  for (const auto& x : plans)
    if (const auto dropped = drop_plan(api.node(), x); !dropped)
      return to_api(dropped.error());
  if (!name.empty() && !plans.empty())
    return done;
  auto files = files_of(api, request, name);
  for (const auto& x : files.rows) {
    const auto said = api.run_on(node_of(x), request,
                                 Op{server::text_in(x.as_object(), "name")});
    // A trace that has ended on its own is not found.
    if (!said && said.error().kind != base::error_kind::not_found)
      files.failure = said.error();
  }
  return files.failure ? to_api(*files.failure)
                       : naming_missing(std::move(done), files);
}

api_result stop_trace(api_server& api, const api_request& request) {
  return for_each_file<ops::stop_trace>(
    api, request,
    json::value{{"enable", false}, {"name", request.parameter("name")}});
}

api_result delete_trace(api_server& api, const api_request& request) {
  return for_each_file<ops::delete_trace>(api, request, api_result::nothing());
}

api_result list_files(api_server& api, const api_request& request) {
  auto files = files_of(api, request, request.parameter("name"));
  if (files.failure)
    return to_api(*files.failure);
  for (auto& x : files.rows)
    x = json::object{{"node", x.at("node")}, {"size", x.at("bytes")}};
  return naming_missing(json::value(files.rows), files);
}

/// As far as the file went when it was listed.
base::result<void> read_file(api_server& api, const api_request& request,
                             const json::value& file, std::string& into) {
  while (into.size() < server::number_in(file.as_object(), "bytes")) {
    const auto said = api.run_on(
      node_of(file), request,
      ops::show_trace{server::text_in(file.as_object(), "name"), into.size()});
    if (!said)
      return said.error();
    const auto part = server::text_in(said->as_object(), "text");
    if (part.empty())
      break;
    into += part;
  }
  return {};
}

api_result download_trace(api_server& api, const api_request& request) {
  constexpr std::size_t size_max = std::size_t{64} << 20; // it is in memory
  const auto& name = request.parameter("name");
  auto files = files_of(api, request, name);
  if (files.failure)
    return to_api(*files.failure);
  zip_archive archive;
  for (const auto& x : files.rows) {
    if (archive.size() + server::number_in(x.as_object(), "bytes") > size_max)
      return api_result::failure(400, "BAD_REQUEST",
                                 "the trace has more than 64MB: GET "
                                 "/trace/{name}/log reads it in parts");
    std::string content;
    if (const auto read = read_file(api, request, x, content); !read)
      return to_api(read.error());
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
  const auto& node = request.parameter("node");
  const auto said =
    api.run_on(node.empty() ? api.node().options().name : node, request,
               ops::show_trace{request.parameter("name"), from,
                               request.number("bytes", 1U << 31)});
  if (!said)
    return to_api(said.error());
  const auto& got = said->as_object();
  const auto text = server::text_in(got, "text");
  return json::value{{"items", text},
                     {"meta", json::object{{"position", got.at("next")},
                                           {"bytes", text.size()},
                                           {"running", got.at("running")}}}};
}

constexpr api_outcome all[] = {
  {200, "All traces", object(trace_fields).many()}};
constexpr api_outcome started[] = {
  {200, "The trace runs, or waits for its start time", any({}, "")},
  {409, "A trace with this name exists"}};
constexpr api_outcome stopped[] = {
  {200, "The trace has stopped, and its file is kept", any({}, "")},
  {404, "The trace does not exist"}};
constexpr api_outcome deleted[] = {{204, "The trace and its file were deleted"},
                                   {404, "The trace does not exist"}};
constexpr api_outcome none_left[] = {
  {204, "All traces and their files were deleted"}};
constexpr api_outcome sizes[] = {
  {200, "A file for each node", object(file_fields).many()},
  {404, "The trace does not exist"}};
constexpr api_outcome zipped[] = {
  api_outcome{200, "A ZIP archive with a file for each node"}.sent_as(
    "application/x-zip"),
  {400, "The files have more than 64MB"},
  {404, "The trace does not exist"}};
constexpr api_outcome lines[] = {{200, "The next lines", object(log_fields)},
                                 {404, "The trace does not exist"}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/trace",
   .summary = "List the traces",
   .access = api_access::read,
   .answer = &list_traces,
   .parameters = {&node_parameter, 1},
   .outcomes = all,
   .strictness = api_strictness::lenient},
  {.method = api_method::post,
   .path = "/trace",
   .summary = "Start a trace of a client, a topic, an address or a rule",
   .access = api_access::change,
   .answer = &start_trace,
   .parameters = {&node_parameter, 1},
   .outcomes = started,
   .body = &new_trace,
   .strictness = api_strictness::lenient},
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
   .outcomes = lines,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/trace/{name}/log_detail",
   .summary = "List the files of a trace",
   .access = api_access::read,
   .answer = &list_files,
   .parameters = {&node_parameter, 1},
   .outcomes = sizes,
   .pool = api_pool::lookups,
   .strictness = api_strictness::lenient},
  {.method = api_method::get,
   .path = "/trace/{name}/download",
   .summary = "Download the files of a trace",
   .access = api_access::change,
   .answer = &download_trace,
   .parameters = {&node_parameter, 1},
   .outcomes = zipped,
   .strictness = api_strictness::lenient},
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
