#include "devices/file_link.hpp"

#include "base/secrets.hpp"
#include "net/number_text.hpp"
#include "protocol/safe_text.hpp"

#include <boost/url/encode.hpp>
#include <boost/url/pct_string_view.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>

#include <algorithm>

namespace troupe::devices {

namespace {

constexpr std::string_view file_url_folder = "/files/";

std::string file_url_signature(const file_link& file, std::string_view device,
                               std::int64_t expires_at_s) {
  const auto text =
    file.id + '\n' + std::to_string(expires_at_s) + '\n' + std::string{device};
  return base::to_hex(base::view(base::hmac_sha256(file.key, text)));
}

/// The value of the first parameter with this name; empty if there is none.
std::string_view file_url_parameter(std::string_view query,
                                    std::string_view name) {
  while (!query.empty()) {
    const auto pair = query.substr(0, query.find('&'));
    if (pair.size() > name.size() && pair.starts_with(name)
        && pair[name.size()] == '=')
      return pair.substr(name.size() + 1);
    query.remove_prefix(std::min(query.size(), pair.size() + 1));
  }
  return {};
}

std::string escaped_part(std::string_view text) {
  return boost::urls::encode(text, boost::urls::unreserved_chars);
}

/// Some HTTP clients also escape the `:` and `@` in a device's name.
/// @returns an empty text if an escape is malformed.
std::string unescaped_part(std::string_view text) {
  const auto escaped = boost::urls::make_pct_string_view(text);
  return escaped ? escaped->decode() : std::string{};
}

} // namespace

std::string signed_url(std::string_view base_url, const file_link& file,
                       std::string_view device, std::int64_t expires_at_s) {
  return std::string{base_url}
    .append(file_url_folder)
    .append(escaped_part(file.name))
    .append("?device=")
    .append(device)
    .append("&expires=")
    .append(std::to_string(expires_at_s))
    .append("&signature=")
    .append(file_url_signature(file, device, expires_at_s));
}

std::optional<file_url_claim> parse_signed_url(std::string_view target) {
  const auto mark = target.find('?');
  if (mark == std::string_view::npos)
    return std::nullopt;
  const auto path = target.substr(0, mark);
  const auto query = target.substr(mark + 1);
  const auto name_at = path.rfind('/') + 1;
  file_url_claim claim{
    .name = unescaped_part(path.substr(name_at)),
    .device = unescaped_part(file_url_parameter(query, "device")),
    .signature = std::string{file_url_parameter(query, "signature")}};
  if (!path.substr(0, name_at).ends_with(file_url_folder)
      || !is_file_name(claim.name) || claim.device.empty()
      || claim.signature.empty()
      || !net::read_number(file_url_parameter(query, "expires"),
                           claim.expires_at_s))
    return std::nullopt;
  return claim;
}

bool is_signed(const file_url_claim& claim, const file_link& file) {
  return claim.name == file.name
         && base::equal_in_constant_time(
           claim.signature,
           file_url_signature(file, claim.device, claim.expires_at_s));
}

bool is_file_name(std::string_view name) {
  constexpr std::size_t size_max = 128;
  return !name.empty() && name.size() <= size_max && name.front() != '.'
         && protocol::printable(name) == name
         && std::all_of(name.begin(), name.end(), [](char c) {
              return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
                     || (c >= '0' && c <= '9') || c == '.' || c == '_'
                     || c == '-' || static_cast<unsigned char>(c) >= 0x80;
            });
}

std::string attachment_named(std::string_view name) {
  const auto encoded = escaped_part(name);
  return encoded == name ? "attachment; filename=\"" + encoded + '"'
                         : "attachment; filename*=UTF-8''" + encoded;
}

} // namespace troupe::devices
