#include "admin/ctl/ctl_api_keys.hpp"

#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

namespace troupe::admin {

namespace json = boost::json;

std::string print_created_api_key(const json::value& answer) {
  const auto& x = answer.as_object();
  return server::text_in(x, "api_key") + ':' + server::text_in(x, "api_secret")
         + '\n';
}

std::string print_api_keys(const json::value& answer) {
  server::table rows({"name", "key", "role", "until", "state", "file", "note"});
  for (const auto& one : answer.as_array()) {
    const auto& x = one.as_object();
    rows.add({server::text_in(x, "name"), server::text_in(x, "api_key"),
              server::text_in(x, "role"), server::text_in(x, "expired_at"),
              server::text_in(x, "expired") == "true"  ? "over"
              : server::text_in(x, "enable") == "true" ? "in force"
                                                       : "off",
              server::text_in(x, "file"), server::text_in(x, "desc")});
  }
  return rows.text();
}

std::string print_deleted_api_key(const json::value& answer) {
  return "the key \""
         + server::printable(server::text_in(answer.as_object(), "name"))
         + "\" is refused from now on\n";
}

} // namespace troupe::admin
