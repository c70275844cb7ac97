#pragma once
// `troupe ctl device list`, `counts`, `import` and `export`.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/ctl/ctl_files.hpp"
#include "admin/operations/devices/device_imports.hpp"
#include "admin/operations/devices/device_lists.hpp"

#include <iterator>

namespace troupe::admin::ctl_device_lists {

/// The last two are only for the list.
inline constexpr ctl_argument list_options[] = {
  {"--group", "group", "The ID or path of a group, with the groups below it"},
  {"--kind", "kind", "Only the devices of this kind"},
  {"--namespace", "tenant", "Only the devices of this tenant"},
  {"--status", "status", "never, online, offline or missing"},
  {"--enabled", "enabled", "true or false"},
  {"--name", "name", "The beginning of the name"},
  {"--where", "where",
   "An SQL condition over attributes.X, reported.X, desired.X, and columns "
   "such as certificate_days_left"},
  {"--limit", "limit", "The most rows; 100 by default"},
  {"--cursor", "cursor", "Continue an earlier list"},
};
inline constexpr auto export_options =
  std::span<const ctl_argument>{list_options}.first(std::size(list_options)
                                                    - 2);
inline constexpr ctl_argument count_options[] = {
  list_options[0],
  list_options[1],
  list_options[2],
  {"--depth", "depth", "The levels of groups to show; 1 by default, 0 for all"},
};
inline constexpr ctl_argument import_places[] = {
  {"FILE", "file", "A CSV file with the columns name, kind, group and secret"},
  {"--dry-run", "dry_run", "Check and count the rows, and change nothing",
   ctl_argument::kind::flag},
  {"--replace-credentials", "replace_credentials",
   "Delete old credentials at once, and not when the new ones are used",
   ctl_argument::kind::flag},
  encoding_option,
  {"--namespace", "tenant", "The tenant that owns all devices of the file"},
};

base::result<ops::count_devices> read_count(const boost::json::object& with);
/// Starts an import, or shows the one that the key `id` names.
base::result<operation> translate_import(const boost::json::object& with);
inline constexpr ctl_handler import_handler{&ops::import_devices::traits,
                                            &translate_import};
/// Adds the bytes of the file, whose encoding the broker finds out.
std::optional<ctl_failure> prepare_import(boost::json::object& with);

std::string print_list(const boost::json::value& answer);
std::string print_counts(const boost::json::value& answer);
std::string print_import(const boost::json::value& answer);

/// Asks until the page is full, because a search may find nothing for a while.
int list_page(const ctl_exchange& ask, const boost::json::object& with,
              bool as_json);
/// Waits for the end, and shows the progress on a terminal.
int import_to_end(const ctl_exchange& ask, const boost::json::object& with,
                  bool as_json);
/// Writes the CSV file to the standard output.
int export_to_end(const ctl_exchange& ask, const boost::json::object& with,
                  bool as_json);

} // namespace troupe::admin::ctl_device_lists
