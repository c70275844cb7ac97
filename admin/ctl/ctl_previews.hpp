#pragma once
// `--dry-run`, which every command with a preview has.

#include "admin/ctl/ctl_commands.hpp"

namespace troupe::admin {

/// A dry run is sent as a command of its own, whose name ends with this text.
/// An older broker refuses that name, whereas it would ignore an argument.
inline constexpr std::string_view dry_run_suffix = " --dry-run";

/// Checks a request, and returns the request for its preview.
std::variant<ctl_request, ctl_failure> dry_run_of(const ctl_request& asked);

std::string print_impact(const boost::json::value& answer);

} // namespace troupe::admin
