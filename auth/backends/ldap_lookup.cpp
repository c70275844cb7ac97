#include "auth/backends/ldap_lookup.hpp"

#include "net/drivers/ldap_text.hpp"
#include "net/drivers/server_error.hpp"

namespace troupe::auth::backends {
namespace {

/// The template with a number in the place of each placeholder. A number is a
/// valid value, but no name of an attribute in a DN.
std::string example_of(const request_template& source) {
  std::string example;
  for (const auto& part : source.parts())
    example += part.placeholder ? std::string{"1"} : part.text;
  return example;
}

/// Adds NAME for each `NAME=${username}` that is a whole value in `source`.
void add_name_attributes(std::string_view source,
                         std::vector<std::string>& names) {
  constexpr std::string_view comparison = "=${username}";
  for (auto at = source.find(comparison); at != std::string_view::npos;
       at = source.find(comparison, at + 1)) {
    const auto after = source.substr(at + comparison.size(), 1);
    const auto before = source.substr(0, at);
    if (after.empty() || after == "," || after == ")" || after == "+")
      names.emplace_back(before.substr(before.find_last_of("(,+ ") + 1));
  }
}

} // namespace

ldap_lookup::ldap_lookup(const boost::json::object& checked,
                         template_scope scope)
  : server_{net::drivers::ldap_options_of(checked)},
    timeouts_{checked},
    base_dn_{net::drivers::text_of(checked, "base_dn"), scope, "base_dn"},
    filter_{net::drivers::text_of(checked, "filter"), scope, "filter"},
    sends_password_{has_password_placeholder(checked, "base_dn")
                    || has_password_placeholder(checked, "filter")},
    has_fixed_base_{net::drivers::text_of(checked, "base_dn").find("${")
                    == std::string::npos} {
  if (!net::drivers::is_ldap_dn(example_of(base_dn_)))
    throw net::drivers::bad_setting{
      "base_dn: must be a distinguished name, such as "
      "uid=${username},ou=devices,dc=example,dc=org"};
  if (!net::drivers::is_ldap_filter(example_of(filter_)))
    throw net::drivers::bad_setting{
      "filter: must be an LDAP filter, such as "
      "(&(objectClass=mqttUser)(uid=${username}))"};
  add_name_attributes(net::drivers::text_of(checked, "base_dn"),
                      name_attributes_);
  add_name_attributes(net::drivers::text_of(checked, "filter"),
                      name_attributes_);
}

std::vector<std::string>
ldap_lookup::render(const client_values& client) const {
  return {base_dn_.render(client, net::drivers::escape_dn_value),
          filter_.render(client, net::drivers::escape_filter_value)};
}

std::unique_ptr<net::drivers::ldap_client>
ldap_lookup::connect(const std::stop_token& stop) const {
  return std::make_unique<net::drivers::ldap_client>(
    server_, net::drivers::patience{timeouts_.connect, stop});
}

void ldap_lookup::bind_service(net::drivers::ldap_client& client,
                               const std::stop_token& stop) const {
  client.bind_service(server_, {timeouts_.connect, stop});
}

std::optional<net::drivers::ldap_entry>
ldap_lookup::find(net::drivers::ldap_client& client,
                  const std::vector<std::string>& values,
                  const std::vector<std::string>& attributes,
                  const std::stop_token& stop) const {
  auto entries = net::drivers::without_echo(sends_password_, [&] {
    return client.search(
      {values.at(0), values.at(1), attributes, 2, has_fixed_base_},
      request_limit(stop));
  });
  if (entries.size() > 1)
    throw net::drivers::rejected(
      "the search finds more than one entry; narrow base_dn or filter");
  if (entries.empty())
    return std::nullopt;
  return std::move(entries.front());
}

} // namespace troupe::auth::backends
