#pragma once
// The definition of a back end, which is the JSON object of EMQX's API.

#include "base/result.hpp"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include <array>
#include <cstdint>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::auth::backends {

/// The chain that a back end belongs to. For a hook server, only `id_of` and
/// `is_enabled` apply; auth/hooks has the rest.
enum class purpose : std::uint8_t { authentication, authorization, exhook };

/// `jwt` or `mechanism:backend` for an authenticator, and `type` for an ACL
/// source. Empty if those members are missing. The type need not be supported.
std::string id_of(purpose used_for, const boost::json::object& definition);

/// False only if the member `enable` says so.
bool is_enabled(const boost::json::object& definition);

/// Checks all settings and templates, and reads the files that they name.
/// @returns the definition with its defaults and without the tuning fields that
///          have no meaning here. An error is `invalid`, begins with the name
///          of the setting, and repeats no secret.
base::result<boost::json::object>
validate(purpose used_for, const boost::json::object& definition);

/// The value of `name_claim` and `audience` with which nothing is checked.
inline constexpr std::string_view any_claim = "any";
inline constexpr std::array<std::string_view, 2> claim_settings{"name_claim",
                                                                "audience"};

/// Those of `claim_settings` that a JWT authenticator neither has nor covers in
/// `verify_claims`. A new definition must have none, and a stored or imported
/// one gets `any_claim` for them.
std::vector<std::string_view>
unsaid_claims(const boost::json::object& definition);

/// Says how a definition admits more clients than its author may think, and
/// what to do about it. Empty if it does not, or if it is disabled or invalid.
std::string warning_about(purpose used_for,
                          const boost::json::object& definition);

/// Replaces each secret with `******`. Of an unsupported type, only the members
/// that identify it are kept.
boost::json::object without_secrets(purpose used_for,
                                    boost::json::object definition);

/// Puts the secrets of `before` where `definition` has `******`.
boost::json::object with_secrets_of(purpose used_for,
                                    boost::json::object definition,
                                    const boost::json::object& before);

/// Connects once, and blocks for at most the definition's timeouts.
/// @returns `invalid` for a bad definition, and `unavailable` with the reason
///          if the back end cannot be used.
base::result<void> test_connection(purpose used_for,
                                   const boost::json::object& definition,
                                   const std::stop_token& stop = {});

/// The supported types for forms: `[{"id", "title", "fields"}]`. The fields are
/// those of `net::drivers::describe`, without the members that make up the id.
boost::json::array describe_types(purpose used_for);

} // namespace troupe::auth::backends
