#pragma once
// `troupe ctl`: keys of the HTTP API.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/api_keys.hpp"

#include <functional>

namespace troupe::admin {

/// With its secret, `api_secret`, which is told this once.
ctl_answer api_key_create(actors::node& of, const boost::json::object& with);
std::string print_created_api_key(const boost::json::value& answer);
/// Those of `api_key.bootstrap_file`, too.
ctl_answer api_key_list(admin_service& service,
                        const boost::json::object& with);
std::string print_api_keys(const boost::json::value& answer);
ctl_answer api_key_delete(actors::node& of, const boost::json::object& with);
std::string print_deleted_api_key(const boost::json::value& answer);

/// Changes a key by `change` and waits until that is committed.
ctl_answer change_api_key(actors::node& of, const std::string& name,
                          const std::function<void(api_key&)>& change);

} // namespace troupe::admin
