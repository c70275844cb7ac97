#include "admin/ctl/ctl_shadows.hpp"

#include "server/text/text.hpp"

namespace troupe::admin {

std::string print_shadow(const boost::json::value& answer) {
  return server::printable_json(answer.at("document").as_string().subview())
         + '\n';
}

std::string print_shadow_names(const boost::json::value& answer) {
  std::string lines;
  for (const auto& name : answer.at("data").as_array())
    lines.append(name.as_string().c_str()).append(1, '\n');
  return lines;
}

} // namespace troupe::admin
