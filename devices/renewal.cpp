#include "devices/renewal.hpp"

#include "devices/rotation.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace troupe::devices {

namespace {

struct renewal_error {
  std::uint16_t status;
  const char* code;
};

renewal_error renewal_error_of(base::error_kind kind) noexcept {
  switch (kind) {
  case base::error_kind::invalid:
    return {400, "InvalidPayload"};
  case base::error_kind::forbidden:
  case base::error_kind::not_found:
    return {403, "Forbidden"};
  case base::error_kind::exhausted:
    return {429, "Throttled"};
  case base::error_kind::internal:
    return {502, "CertificateAuthorityError"};
  default:
    return {503, "ServiceUnavailable"};
  }
}

} // namespace

base::result<std::string> read_renewal_payload(std::string_view payload) {
  if (payload.size() > renewal_bytes_max)
    return base::error{base::error_kind::invalid,
                       "the request has more than "
                         + std::to_string(renewal_bytes_max) + " bytes"};
  boost::system::error_code error;
  // Firmware in C often sends the zero byte that ends its string.
  const auto parsed =
    boost::json::parse(payload.substr(0, payload.find('\0')), error);
  const auto* fields = parsed.if_object();
  const auto* csr = fields != nullptr
                      ? fields->if_contains("certificateSigningRequest")
                      : nullptr;
  if (csr == nullptr || !csr->is_string())
    return base::error{base::error_kind::invalid,
                       "the request has to be a JSON object with the text "
                       "certificateSigningRequest"};
  return std::string(csr->get_string().data(), csr->get_string().size());
}

base::result<void> check_renewal_right(const device& subject,
                                       std::uint64_t login_version,
                                       const net::peer_certificate& shown) {
  if (!is_valid_login(subject, login_version))
    return base::error{base::error_kind::forbidden,
                       "the device was changed after its login"};
  const auto& all = subject.settings.credentials;
  const auto fits = [&shown](const credential& one) {
    return one.type == credential_type::certificate
           && (one.value.empty() || one.value == shown.fingerprint);
  };
  if (shown.common_name != subject.name
      || (pins_certificate(subject.settings)
          && std::none_of(all.begin(), all.end(), fits)))
    return base::error{base::error_kind::forbidden,
                       "only a device that has connected with its own "
                       "certificate can renew it"};
  return {};
}

bool pins_certificate(const device_settings& settings) {
  return std::any_of(settings.credentials.begin(), settings.credentials.end(),
                     [](const credential& one) {
                       return one.type == credential_type::certificate
                              && !one.value.empty();
                     });
}

std::uint16_t renewal_status(const base::error& failure) noexcept {
  return renewal_error_of(failure.kind).status;
}

reply renewal_rejected(const base::error& failure) {
  const auto known = renewal_error_of(failure.kind);
  boost::json::object fields;
  fields["statusCode"] = known.status;
  fields["errorCode"] = known.code;
  fields["errorMessage"] = failure.message;
  return {.document = boost::json::serialize(fields),
          .topic = std::string{renewal_topic} + "/rejected"};
}

reply renewal_accepted(std::string_view fingerprint, std::string_view pem) {
  boost::json::object fields;
  fields["certificateId"] = fingerprint;
  fields["certificatePem"] = pem;
  // Firmware expects the member, although no further step needs a token here.
  fields["certificateOwnershipToken"] = fingerprint;
  return {.document = boost::json::serialize(fields),
          .topic = std::string{renewal_topic} + "/accepted"};
}

} // namespace troupe::devices
