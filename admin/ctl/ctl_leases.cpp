#include "admin/ctl/ctl_leases.hpp"

#include "base/secrets.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/text.hpp"

#include <boost/algorithm/string/split.hpp>

namespace troupe::admin {

namespace json = boost::json;

base::result<ops::settle_leases> read_settlement(const json::object& with) {
  ops::settle_leases request;
  const auto ids = server::text_in(with, "ids");
  boost::algorithm::split(request.ids, ids, [](char c) { return c == ','; });
  const auto as = server::text_in(with, "as");
  request.returned = as == "returned";
  if (!as.empty() && as != "done" && !request.returned) {
    const auto seconds = base::to_number(as);
    if (!seconds || *seconds == 0)
      return base::error{
        base::error_kind::invalid,
        "--as " + server::printable(as)
          + ": has to be done, returned, or a number of seconds"};
    request.extend_s = *seconds;
  }
  return request;
}

std::string print_settled(const json::value& answer) {
  std::string text;
  for (const auto& x : answer.at("unknown").as_array())
    text += "this node has no lease for the message, or the lease has ended: "
            + server::printable(std::string{x.as_string()}) + '\n';
  return text.empty() ? "done\n" : text;
}

} // namespace troupe::admin
