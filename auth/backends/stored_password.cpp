#include "auth/backends/stored_password.hpp"

#include "auth/password_hash.hpp"
#include "base/ascii.hpp"

namespace troupe::auth::backends {
namespace {

std::optional<base::hmac_hash> digest_named(std::string_view name) {
  constexpr std::pair<std::string_view, base::hmac_hash> digests[] = {
    {"md5", base::hmac_hash::md5},       {"sha", base::hmac_hash::sha1},
    {"sha224", base::hmac_hash::sha224}, {"sha256", base::hmac_hash::sha256},
    {"sha384", base::hmac_hash::sha384}, {"sha512", base::hmac_hash::sha512},
    {"sm3", base::hmac_hash::sm3}};
  for (const auto& [known, digest] : digests)
    if (known == name)
      return digest;
  return std::nullopt;
}

password_match match_of(std::string_view computed, std::string_view stored) {
  return base::equal_in_constant_time(computed, stored) ? password_match::right
                                                        : password_match::wrong;
}

password_match compare_bcrypt(std::string_view password,
                              std::string_view stored) {
  const auto hash = password_hash::parse(stored);
  if (!hash || hash.value().algorithm() != hash_algorithm::bcrypt)
    return password_match::unreadable;
  return hash.value().verify(password) ? password_match::right
                                       : password_match::wrong;
}

} // namespace

hash_scheme::hash_scheme(const boost::json::object& checked)
  : salt_position_{
      net::drivers::text_of(checked, "password_hash_algorithm.salt_position")} {
  const auto name =
    net::drivers::text_of(checked, "password_hash_algorithm.name");
  if (const auto simple = digest_named(name)) {
    digest_ = *simple;
    size_ = base::digest_size(digest_);
    return;
  }
  if (name != "pbkdf2") {
    method_ = name == "plain" ? method::plain : method::bcrypt;
    return;
  }
  const auto mac = digest_named(
    net::drivers::text_of(checked, "password_hash_algorithm.mac_fun"));
  iterations_ = static_cast<std::uint32_t>(
    net::drivers::integer_of(checked, "password_hash_algorithm.iterations"));
  if (!mac || iterations_ == 0)
    throw net::drivers::bad_setting{
      "password_hash_algorithm: pbkdf2 needs mac_fun and iterations, such as "
      "sha256 and 4096"};
  method_ = method::pbkdf2;
  digest_ = *mac;
  size_ = static_cast<std::size_t>(
    net::drivers::integer_of(checked, "password_hash_algorithm.dk_length"));
  if (size_ == 0)
    size_ = base::digest_size(digest_);
}

std::string hash_scheme::salted(std::string_view password,
                                std::string_view salt) const {
  if (salt_position_ == "prefix")
    return std::string{salt}.append(password);
  return std::string{password}.append(salt_position_ == "suffix" ? salt : "");
}

password_match hash_scheme::compare(std::string_view password,
                                    std::string_view stored,
                                    std::string_view salt) const {
  if (stored.empty())
    return password_match::unreadable;
  if (method_ == method::bcrypt)
    return compare_bcrypt(password, stored);
  // Comparing digests keeps the time from revealing the password's length.
  if (method_ == method::plain)
    return match_of(base::sha512(salted(password, salt)), base::sha512(stored));
  const auto bytes = base::from_hex(base::lower_case(stored));
  if (!bytes || bytes->size() != size_)
    return password_match::unreadable;
  return match_of(method_ == method::pbkdf2
                    ? base::pbkdf2(digest_, password, salt, iterations_, size_)
                    : base::digest_of(digest_, salted(password, salt)),
                  *bytes);
}

bool hash_scheme::fits_emqx4(std::string_view stored,
                             const std::string* salt) const {
  if ((salt != nullptr)
      != (method_ == method::pbkdf2 || salt_position_ != "disable"))
    return false;
  // The 29th character of a bcrypt salt has bits that do not count.
  if (method_ == method::bcrypt)
    return salt == nullptr || salt->starts_with(stored.substr(0, 28));
  return method_ == method::plain || base::lower_case(stored) == stored;
}

password_match compare_ldap_password(std::string_view password,
                                     std::string_view stored) {
  // EMQX also reads a whole value in Base64, as an LDIF file shows it.
  const auto unwrapped = base::from_base64(stored, base::base64::padded);
  if (unwrapped)
    stored = *unwrapped;
  const auto end = stored.find('}');
  if (!stored.starts_with('{') || end == std::string_view::npos)
    return password_match::unreadable;
  const auto scheme = base::lower_case(stored.substr(1, end - 1));
  const auto encoded = stored.substr(end + 1);
  auto digest = digest_named(scheme);
  const bool is_salted = !digest && scheme.starts_with('s');
  if (is_salted)
    digest = digest_named(std::string_view{scheme}.substr(1));
  if (!digest)
    return password_match::unreadable;
  const auto size = base::digest_size(*digest);
  const auto bytes = !is_salted && encoded.size() == 2 * size
                       ? base::from_hex(base::lower_case(encoded))
                       : base::from_base64(encoded, base::base64::padded);
  if (!bytes || bytes->size() < size || (!is_salted && bytes->size() > size))
    return password_match::unreadable;
  return match_of(
    base::digest_of(*digest, std::string{password} + bytes->substr(size)),
    bytes->substr(0, size));
}

} // namespace troupe::auth::backends
