#include "admin/ctl/ctl_hops.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"

#include <fmt/format.h>

namespace troupe::admin {

namespace json = boost::json;

std::string print_hops(const json::value& answer) {
  server::table rows(
    {"hop", "count", "mean ms", "p50 ms", "p99 ms", "p99.9 ms", "max ms"});
  for (const auto& one : answer.as_array()) {
    const auto& x = one.as_object();
    const auto ms = [&](const char* name) {
      return fmt::format("{:.3f}",
                         static_cast<double>(server::number_in(x, name)) / 1e3);
    };
    rows.add({server::text_in(x, "hop"), server::text_in(x, "count"),
              ms("mean_us"), ms("p50_us"), ms("p99_us"), ms("p999_us"),
              ms("max_us")});
  }
  return rows.text();
}

std::string print_slow(const json::value& answer) {
  server::table rows({"client", "topic", "ms"});
  for (const auto& one : answer.as_array()) {
    const auto& x = one.as_object();
    rows.add({server::text_in(x, "clientid"), server::text_in(x, "topic"),
              server::text_in(x, "timespan")});
  }
  return rows.text();
}

} // namespace troupe::admin
