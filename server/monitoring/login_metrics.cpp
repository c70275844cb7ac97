#include "server/monitoring/login_metrics.hpp"

#include "server/monitoring/metrics.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <utility>

namespace troupe::server {

namespace {

constexpr std::array<std::string_view, 3> login_backends{"local", "ldap",
                                                         "oidc"};
constexpr std::array<std::string_view, 3> login_outcomes{"accepted", "refused",
                                                         "failed"};

std::atomic<std::uint64_t>& login_counter(std::string_view backend,
                                          std::size_t outcome) {
  using row = std::array<std::atomic<std::uint64_t>, login_outcomes.size()>;
  static std::array<row, login_backends.size()> counters;
  const auto index =
    std::ranges::find(login_backends, backend) - login_backends.begin();
  return counters.at(static_cast<std::size_t>(index)).at(outcome);
}

} // namespace

void count_dashboard_login(std::string_view backend, login_outcome outcome) {
  ++login_counter(backend, std::to_underlying(outcome));
}

void add_login_metrics(std::vector<metric>& to) {
  to.push_back(
    {"troupe_dashboard_logins_total", metric_type::counter,
     "Dashboard logins of the kinds `local`, `ldap` and `oidc`. The result "
     "is `accepted`, `refused`, or `failed` if the directory, the provider or "
     "the cluster was at fault",
     "kind, result", [](const observation&, std::vector<sample>& out) {
       for (const auto backend : login_backends)
         for (std::size_t i = 0; i < login_outcomes.size(); ++i)
           out.push_back({fmt::format(R"(kind="{}",result="{}")", backend,
                                      login_outcomes.at(i)),
                          static_cast<double>(login_counter(backend, i))});
     }});
}

} // namespace troupe::server
