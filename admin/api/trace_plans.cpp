#include "admin/api/trace_plans.hpp"

#include "actors/node.hpp"
#include "admin/api/all_nodes.hpp"
#include "admin/api/api_time.hpp"
#include "admin/ctl/ctl_trace.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// As `troupe ctl` names them, and as EMQX does.
constexpr std::pair<std::string_view, std::string_view> types[] = {
  {"client", "clientid"},
  {"topic", "topic"},
  {"address", "ip_address"},
  {"rule", "ruleid"}};

/// @returns what is wrong, or nothing.
std::string read_times(const json::object& body, trace_plan& into) {
  constexpr std::int64_t usual_ms = 600'000;
  constexpr std::int64_t week_ms = 604'800'000;
  for (const auto* name : {"start_at", "end_at"})
    if (body.contains(name) && !read_api_time(server::text_in(body, name)))
      return std::string{name} + " has to be a time such as "
             + base::print_time(base::wall_ms() + usual_ms)
             + ", or seconds since 1970";
  into.start_ms =
    std::max(base::wall_ms(),
             read_api_time(server::text_in(body, "start_at")).value_or(0));
  into.end_ms = read_api_time(server::text_in(body, "end_at"))
                  .value_or(into.start_ms + usual_ms);
  if (into.end_ms <= into.start_ms || into.end_ms > into.start_ms + week_ms)
    return "end_at has to be within seven days after "
           + base::print_time(into.start_ms);
  // It may begin early, and no node traces for longer.
  into.end_ms =
    std::min(into.end_ms, into.start_ms + week_ms - trace_plan_step.count());
  return {};
}

std::optional<ctl_failure> put(api_server& api, const trace_plan& what,
                               std::optional<std::string> record) {
  using outcome = actors::record_board::outcome;
  const auto said = api.node().shared().records.put_and_wait(
    std::string{trace_plan_records} + what.name, std::move(record),
    what.revision);
  if (said.what == outcome::done)
    return std::nullopt;
  return ctl_failure{server::exit_unavailable,
                     said.what == outcome::no_majority
                       ? "no majority of the cluster's nodes answers"
                       : "the trace has changed just now: try again"};
}

} // namespace

std::string_view api_trace_type(std::string_view kind) {
  for (const auto& [ours, theirs] : types)
    if (kind == ours)
      return theirs;
  return kind;
}

json::object object_of(const trace_plan& x, std::string_view status) {
  json::object made{{"name", x.name},
                    {"status", status},
                    {"start_at", base::print_time(x.start_ms)},
                    {"end_at", base::print_time(x.end_ms)}};
  for (const auto& [ours, theirs] : types)
    if (const auto* follows = x.with.if_contains(ours)) {
      made["type"] = theirs;
      made["follows"] = *follows;
      made[theirs] = *follows;
    }
  return made;
}

std::string read_plan(const json::object& body, trace_plan& into) {
  constexpr std::size_t follows_max = 32'768; // escaped, it fits a record
  const auto type = server::text_in(body, "type");
  const auto follows = server::text_in(body, type);
  if (follows.empty())
    return type + " is missing: it says what is followed";
  if (follows.size() > follows_max)
    return type + " may have 32KB";
  into.with["name"] = into.name;
  for (const auto& [ours, theirs] : types)
    if (type == theirs)
      into.with[ours] = follows;
  if (body.contains("payload_limit"))
    into.with["payload_limit"] = server::text_in(body, "payload_limit");
  if (const auto how = server::text_in(body, "payload_encode"); !how.empty())
    into.with["payload"] = how == "hidden" ? "none" : how;
  const auto wrong = check_trace(into.with);
  return wrong ? wrong->text : read_times(body, into);
}

bool trace_plan::is_due() const {
  return start_ms <= base::wall_ms() + trace_plan_step.count();
}

ctl_answer start_on_nodes(api_server& api, const api_request& by,
                          const trace_plan& what) {
  auto with = what.with;
  with["for"] =
    std::to_string((what.end_ms - base::wall_ms() + 999) / 1'000) + 's';
  ctl_answer best = ctl_failure{};
  json::array missing;
  for (const auto& node :
       what.node.empty() ? node_names(api) : std::vector{what.node}) {
    auto said = api.ask(by, "trace start", with, node);
    if (const auto* why = std::get_if<ctl_failure>(&said))
      missing.push_back(json::object{{"node", node}, {"reason", why->text}});
    if (std::holds_alternative<ctl_failure>(best))
      best = std::move(said);
  }
  if (auto* x = std::get_if<json::value>(&best);
      x != nullptr && !missing.empty())
    x->as_object()["missing"] = std::move(missing);
  return best;
}

std::vector<trace_plan> trace_plans(api_server& api) {
  std::vector<trace_plan> all;
  for (const auto& [key, record] :
       api.node().shared().records.all(trace_plan_records)) {
    const auto x = json::parse(record.value);
    all.push_back(
      {key.substr(trace_plan_records.size()), x.at("with").as_object(),
       server::text_in(x.as_object(), "node"), x.at("start_at").as_int64(),
       x.at("end_at").as_int64(), record.revision});
  }
  return all;
}

std::optional<ctl_failure> keep_plan(api_server& api, const trace_plan& what) {
  return put(api, what,
             json::serialize(json::object{{"with", what.with},
                                          {"node", what.node},
                                          {"start_at", what.start_ms},
                                          {"end_at", what.end_ms}}));
}

std::optional<ctl_failure> drop_plan(api_server& api, const trace_plan& what) {
  return put(api, what, std::nullopt);
}

void start_due_traces(api_server& api) {
  api_request by;
  by.from = "the planned time";
  for (const auto& x : trace_plans(api)) {
    // Of all nodes, the one that takes the record away starts the trace.
    if (!x.is_due() || drop_plan(api, x).has_value())
      continue;
    const auto said = x.end_ms > base::wall_ms()
                        ? start_on_nodes(api, by, x)
                        : ctl_failure{server::exit_failure, "its time is over"};
    if (const auto* why = std::get_if<ctl_failure>(&said))
      api.node().shared().log(
        {actors::log_level::warning, "api",
         "the trace " + x.name + " has not begun: " + why->text});
  }
}

} // namespace troupe::admin
