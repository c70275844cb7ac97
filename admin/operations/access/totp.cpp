#include "admin/operations/access/totp.hpp"

#include "base/secrets.hpp"
#include "net/drivers/url.hpp"

#include <openssl/evp.h>

#include <array>
#include <stdexcept>

namespace troupe::admin::totp {

std::string code_at(std::string_view secret, std::int64_t step) {
  std::array<unsigned char, 8> counter{};
  for (std::size_t i = 0; i < counter.size(); ++i)
    counter[i] = static_cast<unsigned char>(step >> (56 - 8 * i));
  std::array<unsigned char, 20> mac{};
  std::size_t mac_size = 0;
  if (EVP_Q_mac(nullptr, "HMAC", nullptr, "SHA1", nullptr, secret.data(),
                secret.size(), counter.data(), counter.size(), mac.data(),
                mac.size(), &mac_size)
      == nullptr)
    throw std::runtime_error("OpenSSL cannot compute HMAC-SHA-1");
  // The dynamic truncation of RFC 4226, section 5.3.
  const std::size_t offset = mac.back() & 0x0FU;
  std::uint32_t number = 0;
  for (std::size_t i = 0; i < 4; ++i)
    number = (number << 8U) | mac[offset + i];
  const auto digits = std::to_string((number & 0x7FFF'FFFFU) % 1'000'000);
  return std::string(6 - digits.size(), '0') + digits;
}

std::optional<std::int64_t> verify(std::string_view secret,
                                   std::string_view code, std::int64_t now_ms,
                                   std::int64_t used_step) {
  if (secret.empty())
    return std::nullopt;
  // The latest step comes first, so a code that two steps share counts once.
  const auto current = now_ms / step_ms;
  for (auto step = current + 1; step >= current - 1 && step > used_step; --step)
    if (base::equal_in_constant_time(code_at(secret, step), code))
      return step;
  return std::nullopt;
}

std::string to_base32(std::string_view secret) {
  constexpr std::string_view alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
  std::string text;
  std::uint32_t buffer = 0;
  unsigned bits = 0;
  for (const char byte : secret) {
    buffer = (buffer << 8U) | static_cast<unsigned char>(byte);
    for (bits += 8; bits >= 5; bits -= 5)
      text += alphabet[(buffer >> (bits - 5)) & 0x1FU];
  }
  if (bits > 0)
    text += alphabet[(buffer << (5 - bits)) & 0x1FU];
  return text;
}

std::string enrolment_uri(std::string_view user_name, std::string_view secret) {
  return "otpauth://totp/Troupe:" + net::drivers::percent_encoded(user_name)
         + "?secret=" + to_base32(secret) + "&issuer=Troupe";
}

} // namespace troupe::admin::totp
