#pragma once
// A hook server as a link of the authentication and authorization chains.

#include "auth/authenticator.hpp"
#include "auth/hooks/hook_call.hpp"

namespace troupe::auth::hooks {

// Clients keep these links, which must not keep a removed server running.

std::shared_ptr<authenticator>
make_hook_authenticator(std::weak_ptr<hook_server> server,
                        const std::string& name);

/// @param valid_for  how long a connection may reuse an answer
std::shared_ptr<authorizer>
make_hook_authorizer(std::weak_ptr<hook_server> server, const std::string& name,
                     validity valid_for);

} // namespace troupe::auth::hooks
