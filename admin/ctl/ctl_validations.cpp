#include "admin/ctl/ctl_validations.hpp"

#include "admin/ctl/ctl_files.hpp"
#include "protocol/safe_text.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"

namespace troupe::admin::ctl_validations {

using server::text_in;

std::optional<ctl_failure> prepare_file(boost::json::object& with) {
  return read_file_into(with, std::size_t{1} << 20);
}

base::result<ops::switch_validation>
read_disabling(const boost::json::object& with) {
  return ops::switch_validation{text_in(with, "name"), false};
}

std::string print_table(const boost::json::value& answer) {
  server::table rows({"name", "on failure", "matched", "failed", "topics", ""});
  for (const auto& one : answer.as_array()) {
    const auto& row = one.as_object();
    std::string topics;
    for (const auto& filter : row.at("topics").as_array())
      topics.append(topics.empty() ? "" : " ")
        .append(filter.as_string().c_str());
    rows.add({text_in(row, "name"), text_in(row, "failure_action"),
              text_in(row, "matched"), text_in(row, "failed"), topics,
              row.at("enable").as_bool() ? text_in(row, "status_reason")
                                         : "disabled"});
  }
  return rows.text();
}

std::string print_settings(const boost::json::value& answer) {
  return protocol::printable_json(boost::json::serialize(answer)) + '\n';
}

std::string print_saved(const boost::json::value& answer) {
  return "validation " + text_in(answer.as_object(), "name")
         + (answer.at("enable").as_bool() ? " is in force\n"
                                          : " is disabled\n");
}

std::string print_deleted(const boost::json::value& answer) {
  return "validation " + text_in(answer.as_object(), "name") + " is deleted\n";
}

} // namespace troupe::admin::ctl_validations
