#include "admin/start_desk.hpp"

#include "actors/observation/trace_event.hpp"
#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/cluster/sites.hpp"
#include "server/monitoring/log.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <utility>

namespace troupe::admin {

namespace {

using namespace std::chrono_literals;

constexpr auto look_again = 2s;
constexpr auto tell_again = 10s;

ctl_answer promote_while_starting(const server::start_wait::promoter& promote,
                                  const std::string& node_name,
                                  const boost::json::object& with) {
  const auto request = ops::read_promotion(with.contains("accept_loss"),
                                           server::text_in(with, "will_hold"));
  if (!request)
    return to_failure(request.error());
  const auto preview = promote(*request);
  if (!preview)
    return to_failure(preview.error());
  return ops::describe_promotion(node_name, *preview, request->accepts_loss);
}

/// What `site status` can add on a node that waits for the other site.
std::string promotion_hint(const server::start_wait::promoter& promote,
                           const std::string& node_name) {
  const auto preview = promote({.accepts_loss = false});
  if (!preview)
    return ". If the active site is lost, troupe ctl site promote says whether "
           "this node can be promoted";
  const auto described = ops::describe_promotion(node_name, *preview, false);
  return ". Its recovery point is "
         + server::text_in(described.as_object(), "recovery_point")
         + ". If the active site is lost, troupe ctl site promote works on "
           "this node";
}

} // namespace

start_desk::start_desk(const config::settings& settings, http_server* http,
                       ctl_server& ctl, const server::start_wait& wait,
                       server::log_writer& log)
  : settings_(settings),
    wait_(wait),
    log_(log),
    timer_(io_),
    pages_(io_, io_,
           {.node_name = settings.node.name,
            .stopping = [] { return false; },
            .observe = {},
            .starting = [this] { return now(); }}),
    http_(io_, settings.http.max_connections, pages_),
    ctl_(io_, settings.ctl.group_access,
         [this](std::string_view request, const std::string&,
                const ctl_server::reply& done) { done(answer(request)); }) {
  if (http != nullptr) {
    http_.share(*http);
    http_.start();
  }
  ctl_.share(ctl);
  ctl_.start();
  tell();
  thread_ = std::thread{[this] { io_.run(); }};
}

start_desk::~start_desk() {
  io_.stop();
  thread_.join();
}

std::string start_desk::now() const {
  const auto text = wait_.text();
  return text.empty() ? "reading its data" : text;
}

void start_desk::tell() {
  timer_.expires_after(look_again);
  timer_.async_wait([this](const boost::system::error_code&) {
    const auto at = std::chrono::steady_clock::now();
    if (auto text = wait_.text();
        !text.empty() && (text != told_ || at - told_at_ >= tell_again)) {
      log_.warning(settings_.cluster.enable ? "cluster" : "storage", text);
      told_ = std::move(text);
      told_at_ = at;
    }
    tell();
  });
}

std::string start_desk::answer(std::string_view request) const {
  auto read = read_ctl(request);
  if (auto* why = std::get_if<ctl_failure>(&read))
    return ctl_reply(std::move(*why));
  const auto text = "node " + settings_.node.name + " is starting: " + now();
  boost::json::array alarms;
  boost::json::array problems;
  for (const auto& alarm : wait_.alarms()) {
    boost::json::object details;
    for (const auto& [name, value] : alarm.details)
      details[name] = value;
    alarms.push_back(
      boost::json::object{{"name", alarm.name},
                          {"message", alarm.message},
                          {"details", std::move(details)},
                          {"activate_at", actors::utc_of(alarm.activated_ms)},
                          {"deactivate_at", nullptr}});
    problems.push_back(
      boost::json::object{{"name", alarm.name}, {"message", alarm.message}});
  }
  const auto& asked = std::get<ctl_request>(read);
  const auto command = asked.command->name;
  const auto& own_name = settings_.node.name;
  const bool is_local =
    !asked.all_nodes && (asked.node.empty() || asked.node == own_name);
  if (const auto rejoin = wait_.fail_back();
      rejoin && command == "site rejoin" && is_local) {
    const auto reply = ops::describe_rejoin(rejoin());
    return reply ? ctl_reply(*reply) : ctl_reply(to_failure(reply.error()));
  }
  if (const auto promote = wait_.promotion();
      promote && command == "site promote" && is_local)
    return ctl_reply(promote_while_starting(promote, own_name, asked.with));
  if (const auto promote = wait_.promotion();
      promote && command == "site status" && !settings_.cluster.site.empty())
    return ctl_reply(ctl_failure{server::exit_unavailable,
                                 text + promotion_hint(promote, own_name)});
  if (command == "alarms" && !alarms.empty())
    return ctl_reply(boost::json::value(std::move(alarms)));
  if (command != "cluster status")
    return ctl_reply(ctl_failure{server::exit_unavailable, text});
  return ctl_reply(boost::json::value{{"node", settings_.node.name},
                                      {"cluster", settings_.cluster.name},
                                      {"summary", text},
                                      {"problems", std::move(problems)},
                                      {"nodes", boost::json::array{}},
                                      {"shards", boost::json::array{}}});
}

} // namespace troupe::admin
