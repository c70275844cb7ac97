#include "auth/backends/login_fields.hpp"

#include "auth/backends/acl_rules.hpp"
#include "auth/tenant_name.hpp"

#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include <charconv>
#include <cmath>

namespace troupe::auth::backends {

namespace json = boost::json;

namespace {

void read_tenant_member(const json::object& fields, account& who) {
  if (const auto* given = fields.if_contains(tenant_attribute))
    set_tenant(who, given->is_null() ? std::string{} : as_plain_text(*given));
}

} // namespace

std::string as_plain_text(const json::value& given) {
  if (const auto* text = given.if_string())
    return {text->data(), text->size()};
  return json::serialize(given);
}

std::optional<double> as_number(const json::value& given) {
  double number = 0;
  if (const auto* text = given.if_string()) {
    const auto [end, error] =
      std::from_chars(text->begin(), text->end(), number);
    if (error != std::errc{} || end != text->end())
      return std::nullopt;
  } else if (given.is_number()) {
    number = given.to_number<double>();
  } else {
    return std::nullopt;
  }
  return std::isfinite(number) ? std::optional{number} : std::nullopt;
}

const json::value* member_of(const json::object& fields,
                             std::string_view name) {
  const auto* found = fields.if_contains(name);
  return found != nullptr && !found->is_null() ? found : nullptr;
}

bool means_true(const json::value& given) {
  if (given.is_bool())
    return given.get_bool();
  if (given.is_string() && given.get_string() == "true")
    return true;
  return as_number(given).value_or(0) >= 1;
}

void set_attribute(account& who, std::string_view name,
                   std::string_view value) {
  if (name == tenant_attribute) {
    who.tenant = value;
    who.has_blank_tenant = value.empty();
    if (value == head_office) // Mountpoints and ACL rules see no tenant.
      value = {};
  }
  std::erase(who.path_attributes, name);
  // The empty value replaces one that the client has chosen for itself.
  if (!who.attributes.set(name, value))
    who.attributes.set(name, "");
  else if (name != tenant_attribute
           && (value.empty() || value.find('/') != value.npos))
    who.path_attributes.emplace_back(name);
}

void set_tenant(account& who, std::string_view name) {
  if (!name.empty() || who.tenant.empty())
    set_attribute(who, tenant_attribute, name);
}

std::string_view read_login_fields(const json::object& fields,
                                   std::string_view acl_name, account& who) {
  if (const auto* superuser = member_of(fields, "is_superuser"))
    who.superuser = means_true(*superuser);
  read_tenant_member(fields, who);
  if (const auto* attributes = member_of(fields, "client_attrs")) {
    if (!attributes->is_object())
      return "client_attrs is not an object";
    for (const auto& member : attributes->get_object())
      if (!member.value().is_null() && member.key() != "tns")
        set_attribute(who, member.key(), as_plain_text(member.value()));
    read_tenant_member(attributes->get_object(), who);
  }
  if (const auto* id = member_of(fields, "clientid_override")) {
    if (!id->is_string() && !id->is_int64())
      return "clientid_override is not text";
    who.client_id = as_plain_text(*id);
  }
  if (const auto* zone = member_of(fields, "zone_override"))
    who.zone = as_plain_text(*zone);
  if (const auto* given = member_of(fields, acl_name)) {
    auto rules = acl_from_login(*given);
    if (!rules)
      return "the ACL of the login is malformed";
    who.login_acl = std::move(*rules);
  }
  return {};
}

} // namespace troupe::auth::backends
