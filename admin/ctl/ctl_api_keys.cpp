#include "admin/ctl/ctl_api_keys.hpp"

#include "config/text.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <fmt/format.h>

namespace troupe::admin {

namespace json = boost::json;

namespace {

std::string comma_list(const json::object& key, std::string_view field) {
  return fmt::to_string(fmt::join(server::texts_in(key, field), ","));
}

} // namespace

base::result<ops::create_key> read_new_api_key(const json::object& with) {
  auto fields = with;
  for (const std::string name : {"topics", "groups"}) {
    if (!with.contains(name))
      continue;
    const auto list = config::read_text_list(server::text_in(with, name)).texts;
    if (list.empty()) // an empty shell variable must not give an unbound key
      return base::error{base::error_kind::invalid,
                         "--" + name + " needs at least one entry"};
    fields[name] = field_codec::encode(list);
  }
  return read_fields<ops::create_key>(fields);
}

std::string print_created_api_key(const json::value& answer) {
  const auto& x = answer.as_object();
  return server::text_in(x, "api_key") + ':' + server::text_in(x, "api_secret")
         + '\n';
}

std::string print_api_keys(const json::value& answer) {
  server::table rows({"name", "key", "role", "until", "state", "file", "note",
                      "scopes", "topics", "groups"});
  for (const auto& one : answer.as_array()) {
    const auto& x = one.as_object();
    rows.add({server::text_in(x, "name"), server::text_in(x, "api_key"),
              server::text_in(x, "role"), server::text_in(x, "expired_at"),
              server::text_in(x, "expired") == "true"  ? "over"
              : server::text_in(x, "enable") == "true" ? "in force"
                                                       : "off",
              server::text_in(x, "file"), server::text_in(x, "desc"),
              comma_list(x, "scopes"), comma_list(x, "topics"),
              comma_list(x, "groups")});
  }
  return rows.text();
}

std::string print_deleted_api_key(const json::value& answer) {
  return "the key \""
         + server::printable(server::text_in(answer.as_object(), "name"))
         + "\" is refused from now on\n";
}

} // namespace troupe::admin
