#pragma once
// Binds and searches in an LDAP directory. libldap writes and reads the bytes,
// and our stream carries them, with its TLS and its deadlines.

#include "base/ascii.hpp"
#include "net/drivers/endpoint.hpp"
#include "net/drivers/login_gate.hpp"
#include "net/drivers/tls.hpp"

#include <map>

namespace troupe::net::drivers {

inline constexpr auto ldap_settings = joined(
  std::to_array<setting>({
    {"server", setting::kind::text,
     "HOST or HOST:PORT. The default port is 389, or 636 with TLS.", "", true},
    {"username", setting::kind::text,
     "The DN of the account that searches; without one, searches are "
     "anonymous."},
    {"password", setting::kind::secret, "The password of that account."},
  }),
  tls_settings);

struct ldap_options {
  endpoint server{};
  std::string username{}; ///< a DN; empty: searches are anonymous
  std::string password{};
  tls_options tls{}; ///< from the first byte on, as with `ldaps://`
  login_gate gate{};
};

/// @param checked  by `ldap_settings`.
/// @throws bad_setting  also in a build without libldap.
ldap_options ldap_options_of(const boost::json::object& checked);

/// Whether `text` is a distinguished name by RFC 4514.
bool is_ldap_dn(const std::string& text);
/// Whether `text` is a search filter by RFC 4515.
bool is_ldap_filter(const std::string& text);

/// A search of a whole subtree. Values in the DN and the filter must be escaped
/// with the functions of ldap_text.hpp.
struct ldap_search {
  std::string base_dn{};
  std::string filter{};
  std::vector<std::string> attributes{}; ///< empty: none
  int entries_max = 2;                   ///< further entries are left out
  /// Otherwise a missing base means that nothing is found.
  bool base_must_exist = false;
  /// Reads only the base entry. One that is on another server is not found.
  bool base_only = false;
};

struct ldap_entry {
  std::string dn{};
  /// By their names in lower case.
  std::map<std::string, std::vector<std::string>> attributes{};

  /// Empty if the entry lacks the attribute. The name's case does not matter.
  std::span<const std::string> values(std::string_view name) const {
    const auto found = attributes.find(base::lower_case(name));
    if (found == attributes.end())
      return {};
    return found->second;
  }
};

/// A connection, which follows no referral and no alias. One thread at a time.
/// All calls throw `failure`, after which the connection is of no use.
class ldap_client {
public:
  /// Connects without binding.
  ldap_client(const ldap_options& options, const patience& limit);
  ~ldap_client();

  /// Binds as the account of `options`, or anonymously if it has none.
  /// A refusal is a failure of the kind `misconfigured`, and closes the gate.
  void bind_service(const ldap_options& options, const patience& limit);
  /// Whether the directory accepts the password. An empty DN or password is
  /// refused without asking, because servers take it for an anonymous bind.
  bool bind(const std::string& dn, std::string_view password,
            const patience& limit);
  /// A base DN that does not exist gives no entries, and so does one that
  /// cannot exist, such as `uid=,dc=org`.
  std::vector<ldap_entry> search(const ldap_search& request,
                                 const patience& limit);

private:
  class session;
  std::unique_ptr<session> session_;
};

} // namespace troupe::net::drivers
