#include "admin/ctl/ctl_leases.hpp"

#include "admin/admin_service.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/group_consumers.hpp"
#include "admin/http_service.hpp"
#include "base/secrets.hpp"
#include "server/broker.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/algorithm/string/join.hpp>
#include <boost/algorithm/string/split.hpp>

#include <algorithm>
#include <future>

namespace troupe::admin {

namespace json = boost::json;

namespace {

constexpr std::string_view done = "done";
constexpr std::string_view returned = "returned";

std::vector<std::string> settle(group_consumers& at, const lease_change& x) {
  if (x.extended)
    return at.extend(x.ids, *x.extended);
  return at.end(x.ids, x.returned ? group_consumers::ending::returned
                                  : group_consumers::ending::done);
}

} // namespace

json::object to_arguments(const lease_change& x) {
  return {{"ids", boost::algorithm::join(x.ids, ",")},
          {"as", x.extended   ? std::to_string(x.extended->count())
                 : x.returned ? std::string{returned}
                              : std::string{done}}};
}

ctl_answer groups_settle(admin_service& service, const json::object& with) {
  lease_change x;
  const auto ids = server::text_in(with, "ids");
  boost::algorithm::split(x.ids, ids, [](char c) { return c == ','; });
  const auto as = server::text_in(with, "as");
  x.returned = as == returned;
  if (!as.empty() && as != done && !x.returned) {
    const auto seconds = base::to_number(as);
    if (!seconds || *seconds == 0)
      return ctl_failure{server::exit_usage,
                         "--as " + server::printable(as)
                           + ": it is done, returned, or a number of seconds"};
    x.extended = std::chrono::seconds{*seconds};
  }
  json::array unknown;
  if (!service.broker()
         .settings()
         .serves_http()) { // nobody has fetched anything here
    for (const auto& id : x.ids)
      unknown.emplace_back(id);
    return json::value(json::object{{"unknown", std::move(unknown)}});
  }
  auto& api = service.http().api();
  std::promise<std::vector<std::string>> answer;
  api.later([&] { answer.set_value(settle(api.consumers(), x)); });
  for (const auto& id : answer.get_future().get())
    unknown.emplace_back(id);
  return json::value(json::object{{"unknown", std::move(unknown)}});
}

std::string print_settled(const json::value& answer) {
  std::string text;
  for (const auto& x : answer.at("unknown").as_array())
    text += "not leased here, or not any more: "
            + server::printable(std::string{x.as_string()}) + '\n';
  return text.empty() ? "done\n" : text;
}

} // namespace troupe::admin
