#include "admin/pages.hpp"

#include "base/version.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <ranges>

namespace troupe::admin {

namespace {

/// Whether `query` has the parameter `name=value`.
bool has_parameter(std::string_view query, std::string_view wanted) {
  for (const auto parameter : std::views::split(query, '&'))
    if (std::string_view{parameter} == wanted)
      return true;
  return false;
}

page status_page(std::string_view query, const page_sources& from) {
  const bool stopping = from.stopping();
  const bool starting = !stopping && from.starting;
  const auto why = starting                    ? from.starting()
                   : stopping || !from.unready ? std::string{}
                                               : from.unready();
  page made;
  made.status = stopping || !why.empty() ? 503 : 200;
  if (has_parameter(query, "format=json")) {
    made.content_type = "application/json";
    boost::json::object all{
      {"node_name", from.node_name},
      {"broker_status", stopping   ? "stopping"
                        : starting ? "starting"
                                   : "started"},
      {"app_status", stopping || starting ? "not_running" : "running"},
      {"rel_vsn", TROUPE_VERSION}};
    if (!why.empty())
      all["unready"] = why;
    made.body = boost::json::serialize(all);
  } else if (starting) {
    made.body = "Node " + from.node_name + " is starting: " + why;
  } else if (!why.empty()) {
    made.body = "Node " + from.node_name + " takes no clients now: " + why;
  } else {
    made.body = "Node " + from.node_name
                + (stopping ? " is stopping\ntroupe is not running"
                            : " is started\ntroupe is running");
  }
  made.body += '\n';
  return made;
}

/// A load balancer that sees 404 sends no new clients, and keeps the existing
/// connections, which it may cut after a 503.
page ready_page(std::string_view, const page_sources& from) {
  if (!from.stopping() && from.standby && from.standby())
    return {404, page{}.content_type,
            "Node " + from.node_name
              + " is in the standby site; send clients to the active site\n"};
  auto made = status_page({}, from);
  if (made.status != 200)
    return made;
  const bool draining = from.draining && from.draining();
  made.status = draining ? 404 : 200;
  made.body = "Node " + from.node_name
              + (draining ? " is draining or rebalancing; send new clients to "
                            "other nodes\n"
                          : " is ready for clients\n");
  return made;
}

page starting_page() {
  return {503, page{}.content_type,
          "the node is starting; /status says what it waits for\n"};
}

page metrics_page(std::string_view, const page_sources& from) {
  page made;
  if (from.stopping()) {
    made.status = 503;
    made.body = "the node is stopping\n";
    return made;
  }
  if (from.starting)
    return starting_page();
  made.content_type = "text/plain; version=0.0.4; charset=utf-8";
  made.body = server::prometheus_text(from.observe());
  return made;
}

struct route {
  std::string_view path;
  page (*answer)(std::string_view query, const page_sources& from);
};
constexpr route routes[] = {{"/status", status_page},
                            {"/api/v5/status", status_page},
                            {"/ready", ready_page},
                            {"/metrics", metrics_page}};

} // namespace

bool is_page(std::string_view path) noexcept {
  return std::any_of(std::begin(routes), std::end(routes),
                     [&](const route& x) { return x.path == path; });
}

page answer_page(std::string_view method, std::string_view target,
                 const page_sources& from) {
  const auto mark = target.find('?');
  const auto path = target.substr(0, mark);
  const auto query = mark == std::string_view::npos ? std::string_view{}
                                                    : target.substr(mark + 1);
  for (const auto& x : routes) {
    if (x.path != path)
      continue;
    if (method != "GET" && method != "HEAD")
      return {405, page{}.content_type, "only GET and HEAD are served here\n"};
    return x.answer(query, from);
  }
  // A client repeats a request after 503, but takes 404 as final.
  if (from.starting && path.starts_with("/api/"))
    return {503, "application/json",
            R"({"code":"SERVICE_UNAVAILABLE","message":"the node is starting; )"
            R"(try again, or use another node"})"};
  if (from.starting)
    return starting_page();
  return {404, page{}.content_type,
          "no such page; there are /status and /metrics\n"};
}

} // namespace troupe::admin
