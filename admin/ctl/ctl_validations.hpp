#pragma once
// `troupe ctl validation`: its arguments and its output.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/ctl/ctl_files.hpp"
#include "admin/operations/messages/validations.hpp"

namespace troupe::admin::ctl_validations {

inline constexpr ctl_argument name_place[] = {
  {"NAME", "name", "The name of the validation"},
};
inline constexpr ctl_argument file_place[] = {
  {"FILE", "file", "A JSON file, as POST /schema_validations takes it"},
  encoding_option,
};

std::optional<ctl_failure> prepare_file(boost::json::object& with);
base::result<ops::switch_validation>
read_disabling(const boost::json::object& with);

std::string print_table(const boost::json::value& answer);
/// Prints the settings as JSON, which `validation set` takes.
std::string print_settings(const boost::json::value& answer);
std::string print_saved(const boost::json::value& answer);
std::string print_deleted(const boost::json::value& answer);

} // namespace troupe::admin::ctl_validations
