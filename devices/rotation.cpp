#include "devices/rotation.hpp"

#include "protocol/hash.hpp"

#include <algorithm>
#include <utility>

namespace troupe::devices {

namespace {

const credential* pending_with_version(const device& subject,
                                       std::uint64_t login_version) {
  for (const auto& one : subject.settings.credentials)
    if (one.is_pending && login_version_for(subject, one) == login_version)
      return &one;
  return nullptr;
}

} // namespace

bool is_same_family(const credential& a, const credential& b) noexcept {
  return (a.type == credential_type::certificate)
         == (b.type == credential_type::certificate);
}

std::size_t settled_count(const std::vector<credential>& all) {
  std::size_t total = 0;
  for (auto at = all.begin(); at != all.end(); ++at)
    if (!at->is_pending
        || std::none_of(all.begin(), at, [at](const credential& earlier) {
             return is_same_family(earlier, *at);
           }))
      ++total;
  return total;
}

void rotate_credential(std::vector<credential>& all, credential next) {
  const auto is_related = [&next](const credential& one) {
    return is_same_family(one, next);
  };
  const auto is_rival = [&is_related](const credential& one) {
    return one.is_pending && is_related(one);
  };
  next.is_pending = std::any_of(all.begin(), all.end(), is_related);
  const std::size_t most =
    next.type == credential_type::certificate ? pending_certificates_max : 1;
  if (std::cmp_greater_equal(std::count_if(all.begin(), all.end(), is_rival),
                             most))
    all.erase(std::find_if(all.begin(), all.end(), is_rival));
  all.push_back(std::move(next));
}

std::uint64_t login_version_for(const device& subject, const credential& used) {
  // The versions that a shard counts never reach this bit.
  constexpr auto derived = std::uint64_t{1} << 63U;
  return used.is_pending
           ? protocol::hash64(used.id + std::to_string(subject.login_version))
               | derived
           : subject.login_version;
}

bool is_valid_login(const device& subject, std::uint64_t login_version) {
  return subject.login_version == login_version
         || pending_with_version(subject, login_version) != nullptr;
}

bool settle_credential(device& subject, std::uint64_t login_version) {
  const auto* used = pending_with_version(subject, login_version);
  if (used == nullptr)
    return false;
  std::vector<credential> kept;
  for (const auto& one : subject.settings.credentials)
    if (&one == used)
      kept.emplace_back(one).is_pending = false;
    // A later one may be on its way to the device.
    else if (&one > used || !is_same_family(one, *used))
      kept.push_back(one);
  subject.settings.credentials = std::move(kept);
  subject.login_version = login_version;
  return true;
}

bool invalidates_logins(const device_settings& before,
                        const device_settings& after) {
  const auto is_lost = [&after](const credential& one) {
    return !one.is_pending
           && std::find(after.credentials.begin(), after.credentials.end(), one)
                == after.credentials.end();
  };
  return (before.enabled && !after.enabled) || before.kind != after.kind
         || before.group != after.group || before.tenant != after.tenant
         || std::any_of(before.credentials.begin(), before.credentials.end(),
                        is_lost);
}

} // namespace troupe::devices
