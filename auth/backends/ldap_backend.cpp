// The authenticator and the ACL source of LDAP.
#include "auth/backends/ldap_acl.hpp"
#include "auth/backends/ldap_lookup.hpp"
#include "auth/backends/login_fields.hpp"
#include "auth/tenant_name.hpp"
#include "base/ascii.hpp"
#include "base/wall_time.hpp"

namespace troupe::auth::backends {
namespace {

constexpr auto ldap_login_settings = net::drivers::joined(
  ldap_lookup_settings,
  std::to_array<net::drivers::setting>({
    {"method.type", net::drivers::setting::kind::text,
     "Whether the password is verified by a bind as the entry, or by the "
     "entry's hash.",
     R"("hash")", false, "bind|hash"},
    {"method.bind_password", net::drivers::setting::kind::secret,
     "The template of the password for a bind, if it is not ${password}."},
    {"method.password_attribute", net::drivers::setting::kind::text,
     "The attribute with the hash.", R"("userPassword")"},
    {"method.is_superuser_attribute", net::drivers::setting::kind::text,
     "The attribute that marks a superuser.", R"("isSuperuser")"},
    {"method.clientid_override_attribute", net::drivers::setting::kind::text,
     "The attribute that replaces the Client Identifier, if it is not "
     "clientIdOverride."},
    {"publish_attribute", net::drivers::setting::kind::text,
     "The attribute with the topics that the login may publish to."},
    {"subscribe_attribute", net::drivers::setting::kind::text,
     "The attribute with the topics that the login may subscribe to."},
    {"all_attribute", net::drivers::setting::kind::text,
     "The attribute with the topics for both."},
    {"acl_rule_attribute", net::drivers::setting::kind::text,
     "The attribute with the login's ACL rules in JSON."},
    {"acl_ttl_attribute", net::drivers::setting::kind::text,
     "The attribute with the time after which a login with ACL rules expires."},
  }));

constexpr auto ldap_source_settings = net::drivers::joined(
  ldap_lookup_settings,
  std::to_array<net::drivers::setting>({
    {"publish_attribute", net::drivers::setting::kind::text,
     "The attribute with the topics that a client may publish to.",
     R"("mqttPublishTopic")"},
    {"subscribe_attribute", net::drivers::setting::kind::text,
     "The attribute with the topics that a client may subscribe to.",
     R"("mqttSubscriptionTopic")"},
    {"all_attribute", net::drivers::setting::kind::text,
     "The attribute with the topics for both.", R"("mqttPubSubTopic")"},
    {"acl_rule_attribute", net::drivers::setting::kind::text,
     "The attribute with ACL rules in JSON, if it is not mqttAclRule."},
  }));

/// The first value in lower case, because LDAP writes `TRUE` and `FALSE`.
std::string ldap_flag(const net::drivers::ldap_entry& entry,
                      std::string_view name) {
  const auto values = entry.values(name);
  return values.empty() ? std::string{} : base::lower_case(values.front());
}

/// Without the case and the spaces that directories ignore in names.
std::string folded_name(std::string_view name) {
  auto folded = base::lower_case(name);
  std::erase(folded, ' ');
  return folded;
}

/// The directory's spelling of the name that a client gave; empty if unknown.
std::string spelling_of(std::string_view given,
                        const net::drivers::ldap_entry& entry,
                        const std::vector<std::string>& name_attributes) {
  if (const auto named = entry.values("username"); !named.empty())
    return named.front();
  std::string first;
  for (const auto& attribute : name_attributes)
    for (const auto& value : entry.values(attribute)) {
      if (folded_name(value) == folded_name(given))
        return value;
      if (first.empty())
        first = value;
    }
  return first; // Directories also fold characters beyond ASCII.
}

/// EMQX 4 reads a single value in Base64, and only SHA-1 with a salt.
bool is_emqx4_password(std::span<const std::string> values) {
  if (values.size() != 1)
    return false;
  const auto stored = base::lower_case(values.front());
  return stored.starts_with("{ssha}")
         || ((stored.starts_with("{sha") || stored.starts_with("{md5}"))
             && !base::from_hex(stored.substr(stored.find('}') + 1)));
}

/// Searches as the service account, and has `Backend::judge` read the entry.
template <class Backend>
class ldap_connection final : public backend_connection {
public:
  ldap_connection(const Backend& owner, const std::stop_token& stop)
    : owner_{owner},
      for_searches_{owner.lookup.connect(stop)} {
    owner.lookup.bind_service(*for_searches_, stop);
  }

  void check(const std::stop_token& stop) override {
    owner_.lookup.bind_service(*for_searches_, stop);
  }

  reply ask(const query& question, const std::stop_token& stop) override {
    const auto entry = owner_.lookup.find(*for_searches_, question.values,
                                          owner_.attributes, stop);
    const auto bind = [&](std::string_view password) {
      if (!for_binds_)
        for_binds_ = owner_.lookup.connect(stop);
      return for_binds_->bind(entry->dn, password,
                              owner_.lookup.request_limit(stop));
    };
    return entry ? owner_.judge(*entry, question, bind) : reply{};
  }

private:
  const Backend& owner_;
  std::unique_ptr<net::drivers::ldap_client> for_searches_;
  /// A bind as a user would take the service account's rights from searches.
  std::unique_ptr<net::drivers::ldap_client> for_binds_;
};

/// Binds as the entry that was found. @returns whether the password is right.
using bind_as_entry = std::function<bool(std::string_view password)>;

std::string bind_password_of(const boost::json::object& checked) {
  const auto given = net::drivers::secret_of(checked, "method.bind_password");
  if (!given.empty() && given.find("${") == std::string::npos)
    throw net::drivers::bad_setting{
      "method.bind_password: must have a placeholder, such as ${password}"};
  return given.empty() ? "${password}" : given;
}

class ldap_authenticator final : public backend {
public:
  explicit ldap_authenticator(const boost::json::object& checked)
    : lookup{checked, template_scope::login},
      attributes{lookup.name_attributes()},
      binds_{net::drivers::text_of(checked, "method.type") == "bind"},
      is_emqx4_{is_emqx4(checked)},
      bind_password_{bind_password_of(checked), template_scope::login,
                     "method.bind_password"},
      password_attribute_{
        net::drivers::text_of(checked, "method.password_attribute")},
      superuser_attribute_{
        net::drivers::text_of(checked, "method.is_superuser_attribute")},
      client_id_attribute_{
        net::drivers::text_of(checked, "method.clientid_override_attribute")},
      acl_{checked, purpose::authentication} {
    if (client_id_attribute_.empty())
      client_id_attribute_ = "clientIdOverride";
    attributes.push_back(client_id_attribute_);
    attributes.append_range(acl_.attributes());
    attributes.insert(attributes.end(),
                      {"username", "isEnabled", std::string{tenant_attribute},
                       superuser_attribute_});
    if (!binds_)
      attributes.push_back(password_attribute_);
  }

  /// The base DN, the filter, the user name and the password for a bind.
  std::vector<std::string> render(const client_values& client) const override {
    auto values = lookup.render(client);
    values.push_back(user_name_.value(client));
    values.push_back(binds_ ? bind_password_.render(client) : std::string{});
    return values;
  }
  bool checks_password() const noexcept override { return true; }
  std::unique_ptr<backend_connection>
  connect(const std::stop_token& stop) const override {
    return std::make_unique<ldap_connection<ldap_authenticator>>(*this, stop);
  }
  std::vector<std::string> secrets() const override {
    return {lookup.service_password()};
  }

  reply judge(const net::drivers::ldap_entry& entry, const query& question,
              const bind_as_entry& bind) const {
    if (const auto enabled = ldap_flag(entry, "isEnabled");
        is_emqx4_ ? !enabled.empty() && enabled != "true" : enabled == "false")
      return {.what = decision::deny,
              .cause = "the entry is disabled",
              .wrong_password = false};
    auto match = password_match::unreadable;
    if (binds_)
      match = bind(question.values.at(3)) ? password_match::right
                                          : password_match::wrong;
    else if (!is_emqx4_ || is_emqx4_password(entry.values(password_attribute_)))
      // An entry may have several passwords. The best match counts.
      for (const auto& stored : entry.values(password_attribute_))
        match =
          std::min(match, compare_ldap_password(question.password, stored));
    auto made = reply_of(match);
    // A wrong password counts towards the lockout of this name, too.
    if (!is_emqx4_ || match != password_match::right)
      made.who.user_name =
        spelling_of(question.values.at(2), entry, lookup.name_attributes());
    if (match != password_match::right)
      return made;
    if (const auto cause = acl_.read_login(entry, base::wall_ms(), made.who);
        !cause.empty())
      return {.what = decision::deny, .cause = cause, .wrong_password = false};
    if (is_emqx4_) // It keeps the client's names, and has no superusers.
      return made;
    if (const auto ids = entry.values(client_id_attribute_); !ids.empty())
      made.who.client_id = ids.front();
    const auto superuser = ldap_flag(entry, superuser_attribute_);
    made.who.superuser =
      means_true(boost::json::value(std::string_view{superuser}));
    if (const auto tenants = entry.values(tenant_attribute); !tenants.empty())
      set_attribute(made.who, tenant_attribute, tenants.front());
    return made;
  }

  ldap_lookup lookup;
  std::vector<std::string> attributes; ///< those that a search asks for

private:
  bool binds_;
  bool is_emqx4_;
  request_template bind_password_;
  std::string password_attribute_;
  std::string superuser_attribute_;
  std::string client_id_attribute_;
  ldap_acl acl_;
  variable user_name_{"username", template_scope::login, "base_dn"};
};

class ldap_source final : public backend {
public:
  explicit ldap_source(const boost::json::object& checked)
    : lookup{checked, template_scope::client},
      acl_{checked, purpose::authorization} {
    attributes = acl_.attributes();
  }

  std::vector<std::string> render(const client_values& client) const override {
    return lookup.render(client);
  }
  std::unique_ptr<backend_connection>
  connect(const std::stop_token& stop) const override {
    return std::make_unique<ldap_connection<ldap_source>>(*this, stop);
  }
  std::vector<std::string> secrets() const override {
    return {lookup.service_password()};
  }

  reply judge(const net::drivers::ldap_entry& entry, const query&,
              const bind_as_entry&) const {
    return acl_reply(acl_.rules_of(entry));
  }

  ldap_lookup lookup;
  std::vector<std::string> attributes; ///< those that a search asks for

private:
  ldap_acl acl_;
};

template <class Backend>
std::unique_ptr<backend> make_ldap_backend(const boost::json::object& checked) {
  return std::make_unique<Backend>(checked);
}

} // namespace

void add_ldap_types(std::vector<backend_type>& all) {
  all.push_back({purpose::authentication, "password_based:ldap", "LDAP",
                 ldap_login_settings, make_ldap_backend<ldap_authenticator>});
  all.push_back({purpose::authorization, "ldap", "LDAP", ldap_source_settings,
                 make_ldap_backend<ldap_source>});
}

} // namespace troupe::auth::backends
