#include "server/monitoring/tenant_metrics.hpp"

namespace troupe::server {

void add_tenant_metrics(std::vector<metric>& to) {
  using actors::tenant_stats;
  using value = std::optional<std::uint64_t>;
  const auto add = [&](std::string_view name, metric_type type,
                       std::string_view help,
                       const std::function<value(const tenant_stats&)>& read) {
    to.push_back({"troupe_namespace_" + std::string{name}, type,
                  std::string{help}, "namespace",
                  [read](const observation& of, std::vector<sample>& out) {
                    for (const auto& tenant : of.tenants)
                      if (const auto number = read(tenant))
                        out.push_back({"namespace=" + label_value(tenant.name),
                                       static_cast<double>(*number)});
                  }});
  };
  add("sessions", metric_type::gauge,
      "The tenant's sessions in the whole cluster, connected or not",
      [](const tenant_stats& x) { return value{x.sessions}; });
  add("max_sessions", metric_type::gauge,
      "The tenant's limit of sessions, if it has one",
      [](const tenant_stats& x) { return x.max_sessions; });
  add("connections", metric_type::gauge,
      "The tenant's clients that are connected to this node",
      [](const tenant_stats& x) { return value{x.connections}; });
  constexpr std::array<std::string_view, actors::tenant_counter_names.size()>
    helps{"Messages that the tenant's clients and API keys have published",
          "Messages sent to the tenant's clients",
          "Payload bytes that the tenant has published",
          "Payload bytes sent to the tenant's clients",
          "Connections refused because the tenant has max_sessions sessions",
          "Times that a publisher had to wait for the tenant's rates"};
  for (std::size_t i = 0; i < helps.size(); ++i)
    add(actors::tenant_counter_names[i], metric_type::counter, helps[i],
        [i](const tenant_stats& x) { return value{x.counters[i]}; });
}

} // namespace troupe::server
