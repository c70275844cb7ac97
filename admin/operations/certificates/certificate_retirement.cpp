#include "admin/operations/certificates/certificate_retirement.hpp"

#include "server/access/tenant_records.hpp"
#include "server/broker.hpp"

#include <algorithm>

namespace troupe::admin::ops {

certificate_retirement certificate_retirement::of(server::broker& broker) {
  const auto& certificates = broker.settings().auth_certificate;
  return {broker.node().shared(),
          certificates.enable && !certificates.user_must_exist};
}

base::result<void> certificate_retirement::of_devices(
  const std::vector<devices::device>& all) const {
  const auto is_certificate = [](const devices::credential& one) {
    return one.type == devices::credential_type::certificate;
  };
  std::vector<std::string> names;
  for (const auto& device : all)
    if (const auto& credentials = device.settings.credentials;
        admits_unlisted_
        || std::any_of(credentials.begin(), credentials.end(), is_certificate))
      names.push_back(device.name);
  return server::retire_certificates(*node_, names);
}

base::result<void>
certificate_retirement::of_users(const std::vector<std::string>& names) const {
  if (!admits_unlisted_)
    return {};
  return server::retire_certificates(*node_, names);
}

} // namespace troupe::admin::ops
