#include "auth/scram_keys.hpp"

#include <algorithm>

namespace troupe::auth {

namespace {

constexpr std::string_view head = "SCRAM-SHA-256$";
constexpr std::size_t salt_size = 16;

std::optional<base::digest> key_of(std::string_view text) {
  const auto bytes = base::from_base64(text, base::base64::padded);
  base::digest made{};
  if (!bytes || bytes->size() != made.size())
    return std::nullopt;
  std::copy(bytes->begin(), bytes->end(), made.begin());
  return made;
}

} // namespace

base::parsed<scram_keys> scram_keys::parse(std::string_view text) {
  const auto wrong = [](std::string_view what) {
    return std::unexpected{
      std::string{what}
      + "; SCRAM keys are "
        "SCRAM-SHA-256$iterations:salt$StoredKey:ServerKey, make them "
        "with troupe passwd add"};
  };
  // A space for what is missing, so that nothing more can be right.
  const auto next = [&text](char until) {
    const auto end = text.find(until);
    const auto part = end == text.npos ? " " : text.substr(0, end);
    text.remove_prefix(end == text.npos ? text.size() : end + 1);
    return part;
  };
  if (!text.starts_with(head))
    return wrong("these are not SCRAM-SHA-256 keys");
  text.remove_prefix(head.size());
  scram_keys made;
  const auto iterations = base::to_number(next(':'));
  auto salt = base::from_base64(next('$'), base::base64::padded);
  const auto stored = key_of(next(':'));
  const auto server = key_of(text);
  if (!iterations || *iterations < iterations_min
      || *iterations > iterations_max)
    return wrong("SCRAM's iterations must be from "
                 + std::to_string(iterations_min) + " to "
                 + std::to_string(iterations_max));
  if (!salt || salt->size() < 8 || salt->size() > 64)
    return wrong("SCRAM's salt must be base64 of 8 to 64 bytes");
  if (!stored || !server)
    return wrong("SCRAM's StoredKey and ServerKey must be base64 of 32 bytes");
  made.iterations = *iterations;
  made.salt = std::move(*salt);
  made.stored_key = *stored;
  made.server_key = *server;
  return made;
}

scram_keys scram_keys::derive(std::string_view password, std::string salt,
                              std::uint32_t iterations) {
  scram_keys made;
  auto salted =
    base::pbkdf2(base::hmac_hash::sha256, password, salt, iterations, 32);
  made.iterations = iterations;
  made.salt = std::move(salt);
  made.stored_key =
    base::sha256(base::view(base::hmac_sha256(salted, "Client Key")));
  made.server_key = base::hmac_sha256(salted, "Server Key");
  base::wipe(salted);
  return made;
}

base::parsed<scram_keys> scram_keys::make(std::string_view password,
                                          std::uint32_t iterations) {
  if (!scram_prepared(password))
    return std::unexpected{
      "SCRAM supports only passwords in printable ASCII here: "
      "use such a password, or omit the SCRAM keys"};
  if (iterations < iterations_min || iterations > iterations_max)
    return std::unexpected{"SCRAM's iterations must be from "
                           + std::to_string(iterations_min) + " to "
                           + std::to_string(iterations_max)};
  return derive(password, base::random_bytes(salt_size), iterations);
}

std::string scram_keys::text() const {
  return std::string{head} + std::to_string(iterations) + ":"
         + base::to_base64(salt, base::base64::padded) + "$"
         + base::to_base64(base::view(stored_key), base::base64::padded) + ":"
         + base::to_base64(base::view(server_key), base::base64::padded);
}

bool scram_prepared(std::string_view text) noexcept {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char c) {
    return c >= ' ' && c <= '~';
  });
}

} // namespace troupe::auth
