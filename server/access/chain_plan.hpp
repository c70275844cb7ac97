#pragma once
// The links of the chains of authenticators, ACL sources and hook servers, and
// their order. Plain logic, without threads or I/O.

#include "auth/backends/definition.hpp"

#include <boost/json/object.hpp>

#include <array>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::server {

using chain_kind = auth::backends::purpose;

inline constexpr std::array chain_kinds{
  chain_kind::authentication, chain_kind::authorization, chain_kind::exhook};

/// `authentication`, `authorization` or `exhook`.
std::string_view chain_name(chain_kind kind);
/// The key of its tables in the configuration file.
std::string chain_section(chain_kind kind);
/// As `auth::backends::validate`, for any chain.
base::result<boost::json::object>
validate_link(chain_kind kind, const boost::json::object& definition);

/// One value for each chain.
template <class T>
struct per_chain {
  T authentication{};
  T authorization{};
  T exhook{};

  T& operator[](chain_kind kind) {
    if (kind == chain_kind::exhook)
      return exhook;
    return kind == chain_kind::authentication ? authentication : authorization;
  }
  const T& operator[](chain_kind kind) const {
    if (kind == chain_kind::exhook)
      return exhook;
    return kind == chain_kind::authentication ? authentication : authorization;
  }
};

// The ids of the links that every chain has, and that have no definition.
inline constexpr std::string_view built_in_users_id =
  "password_based:built_in_database";
inline constexpr std::string_view built_in_acl_id = "built_in_database";
inline constexpr std::string_view acl_file_id = "file";

bool is_built_in(chain_kind kind, std::string_view id);

struct chain_link {
  std::string id;
  boost::json::object definition{}; ///< empty for a built-in link
  bool from_file = false; ///< The configuration file defines or places it.
};
using chain_links = std::vector<chain_link>;

/// @returns null if there is no such link.
const chain_link* find_link(const chain_links& links, std::string_view id);

/// The part of a chain that was set over the API, which is one metadata record.
struct stored_chain {
  chain_links links{};
  std::vector<std::string> order{}; ///< ids; empty until a link is moved
  std::string no_match{};           ///< `allow`, `deny` or empty

  /// An unreadable record gives one link of an unknown type, which fails every
  /// request.
  static stored_chain parse(chain_kind kind, std::string_view record);
  std::string to_record() const;
};

/// All links in the order in which they are asked: the built-in ones unless the
/// file places them, those of the file, and those of the API. A stored order
/// overrides this, but keeps the file's links in the file's order. The file's
/// definition hides a stored one with the same id.
chain_links assemble_chain(chain_kind kind, const chain_links& of_file,
                           const stored_chain& stored);

/// The ids of `links` after one of them has moved.
/// @param position  `front`, `rear`, `before:ID` or `after:ID`
base::result<std::vector<std::string>> moved_order(const chain_links& links,
                                                   const std::string& id,
                                                   std::string_view position);

} // namespace troupe::server
