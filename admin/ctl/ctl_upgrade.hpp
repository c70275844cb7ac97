#pragma once
// `troupe ctl cluster version` and `verify`.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/cluster/verification.hpp"

namespace troupe::admin {

std::string print_cluster_version(const boost::json::value& answer);

/// Returns the operation that starts a verification, or with `--last` the one
/// that shows it.
base::result<operation> translate_verify(const boost::json::object& with);
inline constexpr ctl_handler verify_handler{&ops::start_verification::traits,
                                            &translate_verify};
/// Waits for the result. The exit code is 0 if all replicas are equal, 1 if
/// some differ, and 4 if that is not known.
int follow_verification(const ctl_exchange& ask,
                        const boost::json::object& with, bool as_json);
std::string print_verification(const boost::json::value& answer);

} // namespace troupe::admin
