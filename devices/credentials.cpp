#include "devices/credentials.hpp"

#include "base/secrets.hpp"
#include "devices/rotation.hpp"
#include "devices/topics.hpp"
#include "protocol/safe_text.hpp"
#include "protocol/topic.hpp"

#include <algorithm>

namespace troupe::devices {

namespace {

constexpr std::size_t attribute_name_bytes_max = 64;
constexpr std::string_view device_name_help =
  "it has to have 1 to 128 ASCII letters, digits, ':', '_', '-', '.' or '@'";

base::error invalid_setting(std::string message) {
  return {base::error_kind::invalid, std::move(message)};
}

credential new_credential(credential_type type, std::string value,
                          std::int64_t now_ms) {
  return {base::to_hex(base::random_bytes(4)), type, std::move(value), now_ms};
}

/// Removes the text up to the next `$` and that sign, and returns the text.
std::string_view take_hash_part(std::string_view& hash) noexcept {
  const auto part = hash.substr(0, hash.find('$'));
  hash.remove_prefix(std::min(part.size() + 1, hash.size()));
  return part;
}

base::hmac_hash digest_for(secret_hash hash) noexcept {
  return hash == secret_hash::sm3 ? base::hmac_hash::sm3
                                  : base::hmac_hash::sha256;
}

} // namespace

std::string new_secret() { return base::to_hex(base::random_bytes(16)); }

bool is_password_hash(std::string_view secret) noexcept {
  constexpr std::string_view beginnings[] = {
    "$sha256$", "$sm3$", "$sha512$", "$argon2", "$pbkdf2-",
    "$2a$",     "$2b$",  "$2y$",     "$6$",     "$7$"};
  return std::any_of(std::begin(beginnings), std::end(beginnings),
                     [secret](std::string_view beginning) {
                       return secret.starts_with(beginning);
                     });
}

base::result<credential> secret_credential(std::string_view secret,
                                           bool readable, std::int64_t now_ms,
                                           secret_hash hash) {
  if (secret.empty() || secret.size() > secret_bytes_max)
    return invalid_setting("a secret has to have 1 to "
                           + std::to_string(secret_bytes_max) + " bytes");
  if (is_password_hash(secret))
    return new_credential(credential_type::secret, std::string{secret}, now_ms);
  if (readable)
    return new_credential(credential_type::signing_secret, std::string{secret},
                          now_ms);
  const auto salt = base::random_bytes(12);
  const auto digest =
    base::digest_of(digest_for(hash), salt + std::string{secret});
  return new_credential(credential_type::secret,
                        '$' + std::string{name_of(hash)} + "$prefix$"
                          + base::to_base64(salt, base::base64::padded) + '$'
                          + base::to_base64(digest, base::base64::padded),
                        now_ms);
}

base::result<credential> certificate_credential(std::string_view fingerprint,
                                                std::int64_t now_ms) {
  std::string digits{fingerprint};
  std::erase(digits, ':');
  const auto bytes = base::from_hex(digits);
  if (!bytes || (!fingerprint.empty() && bytes->size() != 32))
    return invalid_setting(
      "the fingerprint " + quoted_value(fingerprint)
      + " is not valid: it has to be the certificate's SHA-256 as 64 "
        "hexadecimal digits");
  return new_credential(credential_type::certificate, base::to_hex(*bytes),
                        now_ms);
}

std::optional<bool> matches_fast_hash(std::string_view hash,
                                      std::string_view password) {
  if (!take_hash_part(hash).empty())
    return std::nullopt;
  const auto algorithm = take_hash_part(hash);
  const auto with = algorithm == "sm3" ? secret_hash::sm3 : secret_hash::sha256;
  const auto place = take_hash_part(hash);
  const auto salt =
    base::from_base64(take_hash_part(hash), base::base64::padded);
  const auto digest = base::from_base64(hash, base::base64::padded);
  if (algorithm != name_of(with) || (place != "prefix" && place != "suffix")
      || !salt || !digest || digest->size() != 32)
    return std::nullopt;
  const auto salted = place == "prefix" ? *salt + std::string{password}
                                        : std::string{password} + *salt;
  return base::equal_in_constant_time(base::digest_of(digest_for(with), salted),
                                      *digest);
}

bool is_credential_of(const credential& stored, std::string_view secret) {
  return stored.type != credential_type::certificate
         && (base::equal_in_constant_time(stored.value, secret)
             || matches_fast_hash(stored.value, secret).value_or(false));
}

base::result<void> check_attributes(const text_map& attributes) {
  if (attributes.size() > attributes_max)
    return invalid_setting("the device has " + std::to_string(attributes.size())
                           + " attributes, and the limit is "
                           + std::to_string(attributes_max));
  std::size_t bytes = 0;
  for (const auto& [name, value] : attributes) {
    if (name.empty() || name.size() > attribute_name_bytes_max
        || protocol::printable(name) != name)
      return invalid_setting(
        quoted_value(name)
        + " is not a valid name of an attribute: it has to have 1 to 64 bytes, "
          "without invisible characters");
    if (name == "kind" || name == "group" || name == "tns")
      return invalid_setting("the attribute " + name
                             + " is set by the broker; choose another name");
    if (!protocol::is_valid_utf8(value))
      return invalid_setting("the attribute " + quoted_value(name)
                             + " has to be UTF-8 text without NUL");
    bytes += name.size() + value.size();
  }
  if (bytes > device_settings::attribute_bytes_max)
    return invalid_setting(
      "the attributes have " + std::to_string(bytes)
      + " bytes with their names, and the limit is "
      + std::to_string(device_settings::attribute_bytes_max));
  return {};
}

base::result<void> check_device(std::string_view name,
                                const device_settings& settings) {
  if (!is_device_name(name))
    return invalid_setting(quoted_value(name)
                           + " is not a valid name of a device: "
                           + std::string{device_name_help});
  if (name == "export")
    return invalid_setting("a device cannot have the name export, because "
                           "/devices/export is a route of the HTTP API");
  if (name == "." || name == "..")
    return invalid_setting("a device cannot have the name " + std::string{name}
                           + ", because HTTP clients remove it from a path");
  if (!is_identifier(settings.kind))
    return invalid_setting(quoted_value(settings.kind)
                           + " is not a valid name of a kind");
  if (!settings.gateway.empty() && !is_device_name(settings.gateway))
    return invalid_setting(quoted_value(settings.gateway)
                           + " is not a valid name of a gateway: "
                           + std::string{device_name_help});
  if (settings.gateway == name)
    return invalid_setting("a device cannot be its own gateway");
  if (settled_count(settings.credentials) > device_settings::credentials_max)
    return invalid_setting(
      "a device has at most two credentials; delete one first");
  return check_attributes(settings.attributes);
}

} // namespace troupe::devices
