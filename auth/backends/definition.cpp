#include "auth/backends/definition.hpp"

#include "auth/backends/backend_types.hpp"
#include "auth/backends/emqx4_dialect.hpp"
#include "auth/backends/jwt_token.hpp"
#include "auth/backends/login_fields.hpp"
#include "net/drivers/failure.hpp"

#include <boost/json/serialize.hpp>

#include <algorithm>
#include <array>

namespace troupe::auth::backends {

namespace json = boost::json;
namespace drivers = net::drivers;

namespace {

constexpr auto common_settings = drivers::joined(
  std::to_array<drivers::setting>({
    {"enable", drivers::setting::kind::boolean,
     "Whether the back end is asked.", "true"},
    {"on_error", drivers::setting::kind::text,
     "After a failure, deny refuses the client, and ignore asks the next link. "
     "A failure never leads to anonymous access or to no_match.",
     R"("deny")", false, "deny|ignore"},
    {"pool_size", drivers::setting::kind::integer,
     "The number of requests that each node sends at once.", "8", false, "", 1,
     256},
    {"queue_max", drivers::setting::kind::integer,
     "The most clients that wait for the back end on each node.", "50000",
     false, "", 1, 10'000'000},
  }),
  drivers::ignored("id", "precondition", "resource_opts"));

/// A type with all its settings, except for the members that make up its id.
struct known_type {
  backend_type type;
  std::vector<drivers::setting> settings;
};

std::vector<known_type> collect_types() {
  auto types = database_types();
  types.insert(types.begin(),
               {http_authenticator_type(), http_source_type(), jwt_type()});
  std::vector<known_type> all;
  all.reserve(types.size());
  for (const auto& type : types) {
    std::vector<drivers::setting> settings;
    for (const auto& one : type.settings)
      if (!std::ranges::contains(common_settings, one.name,
                                 &drivers::setting::name))
        settings.push_back(one);
    settings.append_range(common_settings);
    all.push_back({type, std::move(settings)});
  }
  return all;
}

const std::vector<known_type>& known_types() {
  static const auto all = collect_types();
  return all;
}

const known_type* find_type(purpose used_for, const json::object& definition) {
  const auto id = id_of(used_for, definition);
  for (const auto& one : known_types())
    if (one.type.used_for == used_for && one.type.id == id)
      return &one;
  return nullptr;
}

std::vector<std::string_view> id_members(purpose used_for) {
  if (used_for == purpose::authorization)
    return {"type"};
  return {"mechanism", "backend"};
}

json::object id_part(purpose used_for, const json::object& definition) {
  json::object part;
  for (const auto name : id_members(used_for))
    if (const auto text = drivers::text_of(definition, name); !text.empty())
      part[name] = text;
  return part;
}

std::string unsupported_type(purpose used_for, const json::object& definition) {
  std::string supported;
  for (const auto& one : known_types())
    if (one.type.used_for == used_for)
      supported.append(supported.empty() ? "" : ", ").append(one.type.id);
  const auto id = id_of(used_for, definition);
  return (used_for == purpose::authorization ? "type: "
                                             : "mechanism, backend: ")
         + (id.empty() ? std::string{"must be given"}
                       : drivers::cited(id) + " is not supported")
         + "; the back ends in this build are " + supported;
}

/// Ignoring a precondition would apply the back end to other clients.
void refuse_precondition(const json::object& definition) {
  const auto* given = member_of(definition, "precondition");
  if (given != nullptr && !as_plain_text(*given).empty())
    throw drivers::bad_setting{
      "precondition: is not supported; let the back end ignore the clients "
      "that it is not meant for"};
}

/// A definition that was copied from an answer of the API lacks its secrets.
void refuse_masks(const json::object& settings, const std::string& prefix) {
  const std::string mask{drivers::hidden};
  for (const auto& member : settings) {
    const auto name = prefix + std::string{member.key()};
    if (member.value().is_object())
      refuse_masks(member.value().get_object(), name + ".");
    if (!member.value().is_string())
      continue;
    const auto text = as_plain_text(member.value());
    if (text == mask || text.find("=" + mask) != std::string::npos)
      throw drivers::bad_setting{name + ": has ****** in place of a secret; "
                                 + "give the secret itself"};
  }
}

bool is_only_placeholder(std::string_view text) {
  return text.starts_with("${") && text.find('}') == text.size() - 1;
}

/// A header or URL parameter such as `${password}` has no secret to mask.
void show_placeholders(json::object& shown, const json::object& definition) {
  for (const auto& [name, value] : drivers::map_of(definition, "headers"))
    if (is_only_placeholder(value))
      shown["headers"].as_object()[name] = value;
  const auto url = drivers::text_of(definition, "url");
  const auto credentials = drivers::credentials_in(url);
  if (!credentials.empty()
      && std::all_of(credentials.begin(), credentials.end(), [](const auto& x) {
           return is_only_placeholder(x.second);
         }))
    shown["url"] = url;
}

/// Masks the constants in an HTTP body that are named like credentials.
void hide_in_body(json::value& body, bool is_credential) {
  if (body.is_object()) {
    for (auto& member : body.get_object())
      hide_in_body(member.value(),
                   is_credential || drivers::names_credential(member.key()));
  } else if (body.is_array()) {
    for (auto& item : body.get_array())
      hide_in_body(item, is_credential);
  } else if (is_credential && !is_only_placeholder(as_plain_text(body))) {
    body = drivers::hidden;
  }
}

void restore_in_body(json::value& body, const json::value& before) {
  if (body.is_object() && before.is_object()) {
    for (auto& member : body.get_object())
      if (const auto* old = before.get_object().if_contains(member.key()))
        restore_in_body(member.value(), *old);
  } else if (body.is_array() && before.is_array()) {
    auto& items = body.get_array();
    const auto& old = before.get_array();
    for (std::size_t i = 0; i < std::min(items.size(), old.size()); ++i)
      restore_in_body(items[i], old[i]);
  } else if (as_plain_text(body) == drivers::hidden) {
    body = before;
  }
}

/// The member `super_req` if it is an object, and otherwise null.
template <class Object>
auto superuser_request(Object& definition) -> decltype(&definition) {
  auto* request = definition.if_contains("super_req");
  return request != nullptr ? request->if_object() : nullptr;
}

void hide_body(json::object* request) {
  if (auto* body = request != nullptr ? request->if_contains("body") : nullptr)
    hide_in_body(*body, false);
}

void restore_body(json::object* request, const json::object* before) {
  if (request == nullptr || before == nullptr)
    return;
  auto* body = request->if_contains("body");
  const auto* old = before->if_contains("body");
  if (body != nullptr && old != nullptr)
    restore_in_body(*body, *old);
}

/// A login's request that is the same for all clients cannot tell them apart.
base::result<void> demand_placeholder(const json::object& settings) {
  std::string names;
  for (const auto* name :
       {"query", "cmd", "base_dn", "filter", "url", "headers", "body"}) {
    const auto* given = member_of(settings, name);
    if (given == nullptr)
      continue;
    const auto text = as_plain_text(*given);
    for (auto at = text.find("${"); at != text.npos;
         at = text.find("${", at + 1))
      if (text.compare(at, 4, "${$}") != 0)
        return {};
    names.append(names.empty() ? "" : ", ").append(name);
  }
  return base::error{base::error_kind::invalid,
                     names
                       + ": there is no placeholder, so all clients would get "
                         "the same account; add one such as ${username}"};
}

} // namespace

std::string id_of(purpose used_for, const json::object& definition) {
  if (used_for == purpose::exhook)
    return drivers::text_of(definition, "name");
  if (used_for == purpose::authorization)
    return drivers::text_of(definition, "type");
  const auto mechanism = drivers::text_of(definition, "mechanism");
  const auto name = drivers::text_of(definition, "backend");
  return mechanism.empty() || name.empty() ? mechanism : mechanism + ":" + name;
}

bool is_enabled(const json::object& definition) {
  const auto* enable = member_of(definition, "enable");
  return enable == nullptr || as_plain_text(*enable) != "false";
}

base::result<parsed_definition>
parse_definition(purpose used_for, const json::object& definition) {
  const auto* known = find_type(used_for, definition);
  if (known == nullptr)
    return base::error{base::error_kind::invalid,
                       unsupported_type(used_for, definition)};
  try {
    refuse_precondition(definition);
    auto given = definition;
    for (const auto name : id_members(used_for))
      given.erase(name);
    auto settings = id_part(used_for, definition);
    const auto checked = drivers::checked(given, known->settings);
    for (const auto& member : checked)
      settings[member.key()] = member.value();
    refuse_masks(settings, "");
    check_dialect(settings);
    std::shared_ptr<const backend> target = known->type.make(settings);
    if (is_emqx4(settings))
      target = with_emqx4_values(std::move(target), settings);
    return parsed_definition{std::move(settings), std::move(target)};
  } catch (const std::exception& wrong) {
    return base::error{base::error_kind::invalid, wrong.what()};
  }
}

base::result<json::object> validate(purpose used_for,
                                    const json::object& definition) {
  auto parsed = parse_definition(used_for, definition);
  if (!parsed)
    return parsed.error();
  std::string missing;
  for (const auto name : unsaid_claims(parsed->settings))
    missing.append(missing.empty() ? "" : ", ").append(name);
  if (!missing.empty())
    return base::error{
      base::error_kind::invalid,
      missing
        + R"(: must be given, such as name_claim = "sub" and audience = "mqtt"; "any" checks nothing)"};
  return std::move(parsed->settings);
}

std::vector<std::string_view> unsaid_claims(const json::object& definition) {
  if (drivers::text_of(definition, "mechanism") != jwt_type().id)
    return {};
  const auto* claims = member_of(definition, "verify_claims");
  const auto checks = claims != nullptr ? json::serialize(*claims) : "";
  // The claims are an object, or a list of names and values.
  const std::array is_covered{checks.contains("${username}"),
                              checks.contains(R"("aud":)")
                                || checks.contains(R"("name":"aud")")};
  std::vector<std::string_view> unsaid;
  for (std::size_t i = 0; i < claim_settings.size(); ++i)
    if (!is_covered.at(i)
        && drivers::text_of(definition, claim_settings.at(i)).empty())
      unsaid.push_back(claim_settings.at(i));
  return unsaid;
}

std::string warning_about(purpose used_for, const json::object& definition) {
  if (id_of(used_for, definition) != jwt_type().id || !is_enabled(definition))
    return {};
  try {
    if (claims_policy{definition}.checks_audience())
      return {};
  } catch (const drivers::bad_setting&) {
    return {}; // The back end's status has the error.
  }
  return "no audience is checked, so a token that the issuer made for another "
         "service is accepted too: set audience";
}

json::object without_secrets(purpose used_for, json::object definition) {
  const auto* known = find_type(used_for, definition);
  if (known == nullptr) {
    auto shown = id_part(used_for, definition);
    shown["enable"] = is_enabled(definition);
    return shown;
  }
  const auto given = definition;
  drivers::hide_secrets(definition, known->settings);
  show_placeholders(definition, given);
  hide_body(&definition);
  hide_body(superuser_request(definition));
  return definition;
}

json::object with_secrets_of(purpose used_for, json::object definition,
                             const json::object& before) {
  if (const auto* known = find_type(used_for, definition))
    drivers::keep_secrets(definition, before, known->settings);
  restore_body(&definition, &before);
  restore_body(superuser_request(definition), superuser_request(before));
  return definition;
}

base::result<void> test_connection(purpose used_for,
                                   const json::object& definition,
                                   const std::stop_token& stop) {
  const auto parsed = parse_definition(used_for, definition);
  if (!parsed)
    return parsed.error();
  const auto& target = *parsed->target;
  const auto secrets = target.secrets();
  const auto tried =
    drivers::attempt([&] { target.connect(stop)->test(stop); }, secrets);
  if (tried.what != drivers::outcome::kind::done)
    return base::error{base::error_kind::unavailable, tried.reason};
  if (used_for == purpose::authentication
      && id_of(used_for, definition) != jwt_type().id)
    return demand_placeholder(parsed->settings);
  return {};
}

json::array describe_types(purpose used_for) {
  json::array all;
  for (const auto& one : known_types()) {
    if (one.type.used_for != used_for)
      continue;
    json::object row;
    row["id"] = one.type.id;
    row["title"] = one.type.title;
    row["fields"] = drivers::describe(one.settings);
    all.push_back(std::move(row));
  }
  return all;
}

} // namespace troupe::auth::backends
