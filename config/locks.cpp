#include "config/schema.hpp"

#include <algorithm>

namespace troupe::config {
namespace {

/// Only a login could show whether new values here still admit an operator.
constexpr std::string_view operator_access[] = {"https.", "dashboard.sso.",
                                                "api_key.", "ctl."};

/// These are harmless, although they are free text or stand beside a secret.
constexpr std::string_view harmless_keys[] = {
  "auth.users.hashed_with",           "backup.schedule",
  "devices.renewal.certificate_path", "devices.renewal.timeout",
  "devices.renewal.validity",         "mqtt.response_information"};

lock lock_of(const setting& one, bool is_beside_secret) {
  const auto key = one.key();
  if (one.when == reload::cold)
    return lock::restart;
  if (one.secret)
    return lock::secret;
  if (key.ends_with("file") || key.ends_with("_dir") || key.ends_with("command")
      || key == "listeners.unix.*.bind")
    return lock::file;
  if (std::ranges::any_of(operator_access,
                          [&](auto start) { return key.starts_with(start); }))
    return lock::lockout;
  if (key.starts_with("listeners.")
      || std::ranges::count(harmless_keys, key) != 0)
    return lock::none;
  if (is_beside_secret) // It may decide which server receives the secret.
    return lock::secret;
  // New free text could name a file, so it is locked until it is listed above.
  return one.shape.type == "string" || one.shape.type == "list of texts"
           ? lock::file
           : lock::none;
}

} // namespace

void set_locks(std::vector<setting>& all) {
  for (auto& one : all)
    one.locked = lock_of(one, std::ranges::any_of(all, [&](const setting& x) {
                           return x.secret && x.when == reload::hot
                                  && x.section == one.section;
                         }));
}

} // namespace troupe::config
