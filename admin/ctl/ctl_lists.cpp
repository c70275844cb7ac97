#include "admin/ctl/ctl_lists.hpp"

#include "server/text/json_fields.hpp"

#include <fmt/format.h>

namespace troupe::admin {

namespace json = boost::json;

std::string print_list(const server::table& rows, const json::value& answer) {
  auto text = rows.text();
  const auto& meta = answer.at("meta").as_object();
  if (!meta.at("hasnext").as_bool())
    return text;
  const auto shown = answer.at("data").as_array().size();
  if (meta.contains("count"))
    return text
           + fmt::format("… and {} more; --limit says how many to show\n",
                         server::number_in(meta, "count") - shown);
  return text + "… and more; --limit says how many to show\n";
}

} // namespace troupe::admin
