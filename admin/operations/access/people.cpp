#include "admin/operations/access/people.hpp"

#include "admin/operations/access/api_scopes.hpp"
#include "admin/operations/access/token_fields.hpp"
#include "auth/password_hash.hpp"
#include "base/secrets.hpp"
#include "base/utf8.hpp"
#include "base/wall_time.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace troupe::admin {

namespace json = boost::json;

namespace {

/// `a.b` of `a.b.signature`.
std::pair<std::string_view, std::string_view> cut(std::string_view token) {
  const auto dot = token.rfind('.');
  return dot == std::string_view::npos
           ? std::pair<std::string_view, std::string_view>{}
           : std::pair{token.substr(0, dot), token.substr(dot + 1)};
}

std::string token_digest(std::string_view token) {
  return base::to_hex(base::view(base::sha256(token)));
}

} // namespace

bool is_user_role(const scoped_role& role) {
  return role.role == api_role::administrator || role.role == api_role::viewer
         || role.role == api_role::auditor
         || (role.role == api_role::publisher && !role.tenant.empty());
}

bool is_user_name(std::string_view name) {
  return !name.empty() && name.size() <= person::name_max && base::is_utf8(name)
         && std::none_of(name.begin(), name.end(), [](char c) {
              return static_cast<unsigned char>(c) < 0x20 || c == 0x7F;
            });
}

devices::person_list persons_of(const person& user) {
  devices::person_list persons(1, "user " + user.name);
  for (const auto& sponsor : user.sponsors)
    if (sponsor != persons.front())
      persons.push_back(sponsor);
  return persons;
}

std::string_view backend_name(user_backend backend) {
  return backend == user_backend::ldap   ? "ldap"
         : backend == user_backend::oidc ? "oidc"
                                         : "local";
}

std::string provider_user_name(const std::string& issuer,
                               const std::string& subject) {
  // An issuer has no space. A login compares both parts with the stored ones.
  const auto digest = base::sha256(issuer + ' ' + subject);
  return std::string{person::provider_prefix}
         + base::to_hex(base::view(digest).substr(0, 8));
}

std::string to_record(const person& x) {
  json::object record{{"username", x.name},
                      {"hash", x.hash},
                      {"role", role_text(x.role, x.tenant)},
                      {"description", x.description},
                      {"version", x.version},
                      {"payloads", x.has_payloads_scope}};
  if (x.backend != user_backend::local)
    record["backend"] = backend_name(x.backend);
  if (x.backend == user_backend::oidc) {
    record["issuer"] = x.issuer;
    record["subject"] = x.subject;
    record["display_name"] = x.display_name;
  }
  if (x.password_set_ms != 0)
    record["password_set_at"] = x.password_set_ms;
  if (x.totp.required)
    record["totp_required"] = true;
  if (!x.totp.secret.empty()) {
    record["totp_secret"] = base::to_hex(x.totp.secret);
    record["totp_step"] = x.totp.used_step;
  }
  if (!x.sponsors.empty())
    record["sponsors"] = json::value_from(x.sponsors);
  if (!x.confirmation_code.empty())
    record["confirmation_code"] = x.confirmation_code;
  return json::serialize(record);
}

std::optional<person> person_from(std::string_view record) {
  boost::system::error_code error;
  const auto read = json::parse(record, error);
  const auto* x = error ? nullptr : read.if_object();
  const auto role =
    x == nullptr ? std::nullopt : scoped_role_from(server::text_in(*x, "role"));
  if (!role)
    return std::nullopt;
  const auto number = [&](std::string_view field) {
    return static_cast<std::int64_t>(server::number_in(*x, field));
  };
  const auto backend = server::text_in(*x, "backend");
  return person{
    .name = server::text_in(*x, "username"),
    .hash = server::text_in(*x, "hash"),
    .role = role->role,
    .description = server::text_in(*x, "description"),
    .version = server::text_in(*x, "version"),
    .has_payloads_scope = server::text_in(*x, "payloads") == "true",
    .backend = backend == "ldap"   ? user_backend::ldap
               : backend == "oidc" ? user_backend::oidc
                                   : user_backend::local,
    .password_set_ms = number("password_set_at"),
    .totp = {server::text_in(*x, "totp_required") == "true",
             base::from_hex(server::text_in(*x, "totp_secret")).value_or(""),
             number("totp_step")},
    .tenant = role->tenant,
    .sponsors = server::texts_in(*x, "sponsors"),
    .confirmation_code = server::text_in(*x, "confirmation_code"),
    .issuer = server::text_in(*x, "issuer"),
    .subject = server::text_in(*x, "subject"),
    .display_name = server::text_in(*x, "display_name")};
}

actors::record_table<person> person_table(actors::record_board& records) {
  return {
    records, "api/user/",
    [](std::string_view, std::string_view text) { return person_from(text); },
    &to_record};
}

json::object person_object(const person& x) {
  json::object shown{{"username", x.name},
                     {"role", role_text(x.role, x.tenant)},
                     {"description", x.description},
                     {"backend", backend_name(x.backend)},
                     {"mfa", x.totp.is_enrolled() ? "totp"
                             : x.totp.required    ? "pending"
                                                  : "none"}};
  if (x.backend == user_backend::oidc) {
    shown["display_name"] = x.display_name;
    shown["subject"] = x.subject;
  }
  if (x.has_payloads_scope)
    shown["scopes"].emplace_array().emplace_back(payloads_scope);
  if (auto others = persons_of(x); others.size() > 1) {
    others.erase(others.begin());
    shown["counts_as"] = json::value_from(others);
  }
  return shown;
}

void end_logins(person& user) {
  user.confirmation_code.clear();
  user.version = base::to_hex(base::random_bytes(8));
}

std::string set_password(person& of, std::string_view password) {
  if (password.size() < person::password_min)
    return "a password has to have at least "
           + std::to_string(person::password_min) + " bytes";
  auto made =
    auth::password_hash::make(auth::hash_algorithm::argon2id, {}, password);
  if (!made)
    return made.error();
  of.hash = made.value().text();
  of.password_set_ms = base::wall_ms();
  end_logins(of);
  return {};
}

void offer_confirmation(person& user) {
  if (persons_of(user).size() > 1)
    user.confirmation_code = base::to_hex(base::random_bytes(6));
}

bool has_password(const person& of, std::string_view password) {
  const auto its = auth::password_hash::parse(of.hash);
  return its && its.value().verify(password);
}

// ---- tokens
// ------------------------------------------------------------------

login_tokens::login_tokens(actors::record_board& records)
  : users_(person_table(records)),
    signing_key_(records, "api/token_key"),
    ended_(records, "api/ended_token/") {}

std::string login_tokens::key(bool make_one) {
  // If another node is faster, its key counts.
  if (make_one && !signing_key_.contains({}))
    static_cast<void>(
      signing_key_.put({}, base::to_hex(base::random_bytes(32)), 0));
  return signing_key_.find({}).value_or("");
}

std::string login_tokens::sign(std::string_view text,
                               std::string_view with) const {
  return base::to_hex(base::view(base::hmac_sha256(with, text)));
}

std::string login_tokens::make(const person& of, std::int64_t now_ms,
                               std::chrono::milliseconds valid_for) {
  const auto with = key(true);
  if (with.empty())
    return {};
  const auto ends = now_ms + valid_for.count();
  std::uint64_t user_revision = 0;
  std::uint64_t key_revision = 0;
  static_cast<void>(users_.find(of.name, &user_revision));
  static_cast<void>(signing_key_.find({}, &key_revision));
  const auto text = base::to_hex(of.name) + '.' + of.version + '.'
                    + std::to_string(ends) + '.'
                    + base::to_hex(base::random_bytes(8)) + '.'
                    + std::to_string(std::max(user_revision, key_revision));
  return text + '.' + sign(text, with);
}

std::optional<person> login_tokens::check(std::string_view token,
                                          std::int64_t now_ms) {
  const auto [text, signature] = cut(token);
  const auto with = key(false);
  if (text.empty() || with.empty()
      || !base::equal_in_constant_time(sign(text, with), signature))
    return std::nullopt;
  const auto name = base::from_hex(text_in_token(text, token_field::name));
  const auto ends = number_in_token(text, token_field::ends_ms);
  if (!name || std::cmp_less_equal(ends, now_ms)
      || ended_.contains(token_digest(token)))
    return std::nullopt;
  auto whose = users_.find(*name);
  if (!whose || whose->version != text_in_token(text, token_field::version))
    return std::nullopt;
  return whose;
}

bool login_tokens::end(std::string_view token, std::int64_t now_ms) {
  for (const auto& ended : ended_.all())
    if (std::strtoll(ended.value.c_str(), nullptr, 10) <= now_ms)
      ended_.propose(ended.name, std::nullopt, ended.revision);
  const auto ends =
    now_ms
    + std::chrono::duration_cast<std::chrono::milliseconds>(lifetime).count();
  return static_cast<bool>(ended_.put(token_digest(token), std::to_string(ends),
                                      actors::any_revision));
}

} // namespace troupe::admin
