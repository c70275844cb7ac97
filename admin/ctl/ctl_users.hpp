#pragma once
// `troupe ctl`: people who log in to the dashboard.

#include "admin/ctl/ctl_commands.hpp"
#include "admin/operations/people.hpp"

#include <functional>

namespace troupe::admin {

/// Reads the password of `--password-file`, or makes one.
std::optional<ctl_failure> prepare_user(boost::json::object& with);
ctl_answer user_create(actors::node& of, const boost::json::object& with);
std::string print_created_user(const boost::json::value& answer);
ctl_answer user_list(actors::node& of, const boost::json::object& with);
std::string print_users(const boost::json::value& answer);
ctl_answer user_delete(actors::node& of, const boost::json::object& with);
std::string print_deleted_user(const boost::json::value& answer);

std::optional<person> find_user(actors::node& of, const std::string& name);
/// Changes a person by `change`, which may refuse with a text, and waits until
/// that is committed.
ctl_answer change_user(actors::node& of, const std::string& name,
                       const std::function<std::string(person&)>& change);

} // namespace troupe::admin
