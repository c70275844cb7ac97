// The LDAP client of a build without libldap, which refuses to be configured.
#include "net/drivers/failure.hpp"
#include "net/drivers/ldap_client.hpp"

namespace troupe::net::drivers {
namespace {

constexpr auto without_ldap =
  "this program was built without LDAP; build it with -DTROUPE_LDAP=ON";

} // namespace

class ldap_client::session {};

ldap_options ldap_options_of(const boost::json::object&) {
  throw bad_setting{without_ldap};
}

bool is_ldap_dn(const std::string&) { throw bad_setting{without_ldap}; }

bool is_ldap_filter(const std::string&) { throw bad_setting{without_ldap}; }

ldap_client::ldap_client(const ldap_options&, const patience&) {
  throw misconfigured(without_ldap);
}

ldap_client::~ldap_client() = default;

void ldap_client::bind_service(const ldap_options&, const patience&) {
  throw misconfigured(without_ldap);
}

bool ldap_client::bind(const std::string&, std::string_view, const patience&) {
  throw misconfigured(without_ldap);
}

std::vector<ldap_entry> ldap_client::search(const ldap_search&,
                                            const patience&) {
  throw misconfigured(without_ldap);
}

} // namespace troupe::net::drivers
