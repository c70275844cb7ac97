#include "devices/login_proof.hpp"

#include "base/ascii.hpp"
#include "base/secrets.hpp"
#include "devices/credentials.hpp"
#include "devices/rotation.hpp"
#include "devices/topics.hpp"

#include <algorithm>

namespace troupe::devices {

namespace {

std::optional<base::hmac_hash> signature_hash(std::string_view method) {
  const auto name = base::lower_case(method); // Some SDKs write hmacSha256.
  if (name == "hmacmd5")
    return base::hmac_hash::md5;
  if (name == "hmacsha1")
    return base::hmac_hash::sha1;
  if (name == "hmacsha256")
    return base::hmac_hash::sha256;
  return std::nullopt;
}

bool is_signed_with(const signed_login& login, std::string_view password,
                    std::string_view secret) {
  const auto hash = signature_hash(login.method);
  const auto signature = base::from_hex(password);
  if (!hash || !signature)
    return false;
  std::string text = "clientId";
  text.append(login.client_id).append("deviceName").append(login.device);
  text.append("productKey").append(login.kind);
  if (login.timestamp)
    text.append("timestamp").append(*login.timestamp);
  return base::equal_in_constant_time(base::hmac_of(*hash, secret, text),
                                      *signature);
}

} // namespace

std::optional<signed_login> parse_signed_login(std::string_view client_id,
                                               std::string_view user_name) {
  const auto bar = client_id.find('|');
  const auto ampersand = user_name.find('&');
  if (!client_id.ends_with('|') || bar + 1 == client_id.size()
      || ampersand == std::string_view::npos)
    return std::nullopt;
  signed_login login{.client_id = client_id.substr(0, bar),
                     .device = user_name.substr(0, ampersand),
                     .kind = user_name.substr(ampersand + 1)};
  if (!is_device_name(login.device) || !is_identifier(login.kind))
    return std::nullopt;
  auto rest = client_id.substr(bar + 1, client_id.size() - bar - 2);
  while (!rest.empty()) {
    const auto parameter = rest.substr(0, rest.find(','));
    rest.remove_prefix(std::min(parameter.size() + 1, rest.size()));
    const auto value = parameter.substr(parameter.find('=') + 1);
    if (parameter.starts_with("signmethod="))
      login.method = value;
    else if (parameter.starts_with("timestamp="))
      login.timestamp = value;
  }
  return login;
}

proof_result check_proof(const device& known, const device_kind& kind,
                         const login_proof& proof) {
  proof_result result;
  std::vector<const credential*> ordered;
  for (const auto& one : known.settings.credentials)
    ordered.insert(one.is_pending ? ordered.begin() : ordered.end(), &one);
  for (const auto* candidate : ordered) {
    const auto& stored = *candidate;
    const auto version = login_version_for(known, stored);
    if (stored.type == credential_type::certificate) {
      if (proof.common_name == known.name
          && (stored.value.empty() || stored.value == proof.fingerprint))
        return {"certificate", {}, version};
      continue;
    }
    if (!proof.password)
      continue;
    const bool is_readable = stored.type == credential_type::signing_secret;
    if (proof.signature) {
      if (is_readable && kind.signed_login && proof.signature->kind == kind.name
          && is_signed_with(*proof.signature, *proof.password, stored.value))
        return {"signature", {}, version};
      continue;
    }
    const auto matches =
      is_readable ? std::optional{base::equal_in_constant_time(stored.value,
                                                               *proof.password)}
                  : matches_fast_hash(stored.value, *proof.password);
    if (!matches)
      result.slow_hashes.push_back({stored.value, version});
    else if (*matches)
      return {"secret", {}, version};
  }
  return result;
}

bool has_organizational_unit(std::string_view subject, std::string_view unit) {
  const auto wanted = "OU=" + std::string{unit};
  std::size_t begin = 0;
  for (std::size_t at = 0; at <= subject.size(); ++at) {
    if (at < subject.size() && subject[at] == '\\') {
      ++at; // An escaped comma is a part of the value.
    } else if (at == subject.size() || subject[at] == ','
               || subject[at] == '+') {
      if (subject.substr(begin, at - begin) == wanted)
        return true;
      begin = at + 1;
    }
  }
  return false;
}

} // namespace troupe::devices
