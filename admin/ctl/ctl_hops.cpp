#include "admin/ctl/ctl_hops.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"

#include <fmt/format.h>

namespace troupe::admin {

namespace json = boost::json;

std::string print_hops(const json::value& answer) {
  const auto& hops = answer.as_array();
  const bool names_nodes =
    !hops.empty() && hops.front().as_object().contains("node");
  server::table total({"hop", "count", "mean ms", "p50 ms", "p99 ms",
                       "p99.9 ms", "max ms", names_nodes ? "node" : ""});
  auto recent = total;
  std::string slowest;
  for (const auto& one : hops) {
    const auto& x = one.as_object();
    const auto hop = server::text_in(x, "hop");
    const auto node = server::text_in(x, "node");
    const auto add = [&](server::table& to, const json::object& from) {
      const auto ms = [&](const char* name) {
        return fmt::format(
          "{:.3f}", static_cast<double>(server::number_in(from, name)) / 1e3);
      };
      to.add({hop, server::text_in(from, "count"), ms("mean_us"), ms("p50_us"),
              ms("p99_us"), ms("p999_us"), ms("max_us"), node});
    };
    add(total, x);
    add(recent, x.at("recent").as_object());
    if (x.at("slowest").as_bool())
      slowest += fmt::format("The slowest stage{}{} is {}.\n",
                             names_nodes ? " of " : "", node, hop);
  }
  return "Since the start:\n" + total.text() + "\nIn the last minute:\n"
         + recent.text() + slowest;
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
