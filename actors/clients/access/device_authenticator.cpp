#include "actors/clients/access/device_authenticator.hpp"

#include "actors/clients/client_shared.hpp"
#include "actors/devices/device_hub.hpp"
#include "actors/devices/device_store.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "auth/address_key.hpp"
#include "auth/hash_pool.hpp"
#include "auth/lockout_name.hpp"
#include "auth/password_hash.hpp"
#include "auth/tenant_name.hpp"
#include "auth/verified_cache.hpp"
#include "devices/credentials.hpp"
#include "devices/login_proof.hpp"
#include "devices/topics.hpp"

#include <algorithm>
#include <cassert>
#include <mutex>
#include <stdexcept>

namespace troupe::actors {

namespace {

using login_answer = auth::authentication_answer;

/// The proof borrows from `shown`.
devices::login_proof proof_in(const auth::credentials& shown) {
  devices::login_proof proof;
  if (shown.password)
    proof.password = *shown.password;
  if (shown.who.tls) {
    proof.common_name = shown.who.tls->common_name;
    proof.fingerprint = shown.who.tls->fingerprint;
  }
  if (shown.who.user_name)
    proof.signature =
      devices::parse_signed_login(shown.who.client_id, *shown.who.user_name);
  return proof;
}

auth::account account_of_device(const devices::device& known,
                                const compiled_kind& kind) {
  auth::account account;
  account.user_name = known.name;
  account.tenant = known.settings.tenant;
  account.login_acl = kind.acl;
  // An empty value still replaces one from `mqtt.client_attrs_init`.
  for (const auto& [name, value] : known.settings.attributes)
    if (!account.attributes.set(name, value))
      account.attributes.set(name, "");
  account.attributes.set("kind", known.settings.kind);
  account.attributes.set("group", known.settings.group);
  account.attributes.set(auth::tenant_attribute, known.settings.tenant);
  return account;
}

/// Only a client with a right credential learns that its device is disabled.
/// @param accepted_by  a fixed text; empty if no credential fits.
login_answer answer_for_device(auth::account account, bool is_enabled,
                               std::string_view accepted_by) {
  assert(accepted_by.empty() || account.device_login != 0);
  if (!accepted_by.empty() && is_enabled)
    return login_answer::allowed(std::move(account), accepted_by);
  auto refusal =
    accepted_by.empty()
      ? login_answer::wrong_password("no credential of the device fits")
      : login_answer::denied("the device is disabled");
  refusal.who.user_name = std::move(account.user_name); // for lockouts
  return refusal;
}

/// Whether the certificate could be that of a device with another name than the
/// Client Identifier.
bool has_other_device_name(const auth::client_facts& who) {
  return who.tls && who.tls->common_name != who.client_id
         && devices::is_device_name(who.tls->common_name);
}

class device_authenticator final : public auth::authenticator {
public:
  explicit device_authenticator(client_shared& node) : node_(node) {}

  std::string_view name() const noexcept override {
    return auth::device_registry_link;
  }
  std::optional<std::uint64_t> version_of(std::string_view) const override {
    return 0;
  }

  void authenticate(std::shared_ptr<const auth::credentials> what,
                    answered then) override {
    const auto signature = proof_in(*what).signature;
    const std::string device{signature ? signature->device
                                       : std::string_view{what->who.client_id}};
    const attempt login{std::move(what), std::move(then)};
    if (!devices::is_device_name(device))
      return check_certificate_name(login);
    find_device(node_, device, [this, login](const device_lookup& found) {
      decide(login, found);
    });
  }

private:
  struct attempt {
    std::shared_ptr<const auth::credentials> shown;
    answered then;
    std::string reserved_by{}; ///< as in `login_answer`
  };

  void finish(const attempt& login, login_answer answer) const {
    if (answer.what != login_answer::outcome::ignore)
      node_.devices->count(answer.what == login_answer::outcome::allow
                             ? devices::counter::logins
                             : devices::counter::logins_refused);
    answer.reserved_by = login.reserved_by;
    const auto& who = login.shown->who;
    if (answer.reserved_by.empty() || !has_other_device_name(who))
      return login.then(std::move(answer));
    // The certificate of another device must not reach `auth.certificate`.
    find_device(node_, who.tls->common_name,
                [login, answer](const device_lookup& found) {
                  auto checked = answer;
                  if (!found || *found)
                    checked.reserved_by.clear();
                  login.then(std::move(checked));
                });
  }

  /// OpenSSL throws if it lacks an algorithm, and an exception on the shard's
  /// reactor would end the process.
  void decide(const attempt& login, const device_lookup& found) try {
    if (!found)
      finish(login, login_answer::failed(found.error().message));
    else if (*found)
      verify(login, **found);
    else if (enroll(*login.shown))
      finish(login, login_answer::denied(
                      "the device is enrolled, and has to be enabled"));
    else
      check_certificate_name(login);
  } catch (const std::runtime_error& failure) {
    finish(login, login_answer::failed(failure.what()));
  }

  /// Lockouts spare a device at the address of its last connection.
  void vouch_for(const auth::credentials& shown, const devices::device& known) {
    const auto& last = known.presence.address;
    if (!shown.password || last.empty() || last != shown.who.peer.address())
      return;
    auto who = shown.who.view();
    who.user_name = who.client_id = known.name;
    node_.admission.vouch_for(auth::lockout_identity{who, {}, name()}.view());
  }

  void verify(attempt login, const devices::device& known) {
    vouch_for(*login.shown, known);
    if (known.presence.status == devices::presence_status::never
        && known.name == login.shown->who.client_id)
      login.reserved_by = known.settings.tenant;
    const auto kind =
      node_.devices->catalog.find_compiled_kind(known.settings.kind);
    if (!kind)
      return finish(login,
                    login_answer::failed("this node does not know the kind "
                                         + known.settings.kind));
    auto checked =
      devices::check_proof(known, kind->kind, proof_in(*login.shown));
    auto account = account_of_device(known, *kind);
    account.device_login = checked.login_version;
    if (checked.slow_hashes.empty())
      return finish(login, answer_for_device(std::move(account),
                                             known.settings.enabled,
                                             checked.accepted_by));
    verify_slowly(login, std::move(checked.slow_hashes), std::move(account),
                  known.settings.enabled);
  }

  void verify_slowly(const attempt& login,
                     std::vector<devices::slow_hash> hashes,
                     auth::account account, bool is_enabled) {
    for (const auto& hash : hashes)
      if (verified().has(
            verified().mark_of(hash.text, 0, *login.shown->password))) {
        account.device_login = hash.login_version;
        return finish(
          login, answer_for_device(std::move(account), is_enabled, "secret"));
      }
    auto who = login.shown->who.view();
    who.user_name = account.user_name;
    const auto standing = node_.admission.standing_of(
      auth::lockout_identity{who, {}, name()}.view(),
      node_.options.world.now());
    const auto job = [this, login, is_enabled, stored = std::move(hashes),
                      client = std::move(account)](auth::hash_pool::fate fate) {
      const auto version =
        fate == auth::hash_pool::fate::run
          ? version_of_fitting(stored, *login.shown->password)
          : std::nullopt;
      if (!version)
        return finish(login, login_answer::busy());
      auto accepted = client;
      accepted.device_login = *version;
      finish(login, answer_for_device(std::move(accepted), is_enabled,
                                      *version != 0 ? "secret" : ""));
    };
    const auto& pool = node_.options.access->password_pool;
    if (!pool
        || !pool->submit(auth::address_key(login.shown->who.peer), job,
                         standing))
      finish(login, login_answer::busy());
  }

  /// @returns 0 if no hash fits, and nullopt if there is no memory for one.
  std::optional<std::uint64_t>
  version_of_fitting(const std::vector<devices::slow_hash>& hashes,
                     const std::string& password) try {
    for (const auto& one : hashes)
      if (const auto hash = auth::password_hash::parse(one.text);
          hash && hash.value().verify(password)) {
        verified().add(verified().mark_of(one.text, 0, password));
        return one.login_version;
      }
    return 0;
  } catch (const std::exception&) {
    return std::nullopt;
  }

  /// Only a registry with imported hashes pays for the cache's memory.
  auth::verified_cache& verified() {
    std::call_once(has_cache_,
                   [this] { cache_.emplace(auth::verified_cache_options{}); });
    return *cache_;
  }

  /// Under another Client Identifier, `auth.certificate` would admit the
  /// certificate of a disabled device.
  void check_certificate_name(const attempt& login) {
    const auto& who = login.shown->who;
    if (!has_other_device_name(who))
      return finish(login, login_answer::ignored("unknown device"));
    find_device(
      node_, who.tls->common_name, [this, login](const device_lookup& found) {
        if (!found)
          finish(login, login_answer::failed(found.error().message));
        else if (*found)
          finish(login, login_answer::denied(
                          "the certificate is a registered device's, so the "
                          "Client Identifier has to be its common name"));
        else
          finish(login, login_answer::ignored("unknown device"));
      });
  }

  /// Registers an unknown device as disabled, if a kind takes its certificate.
  bool enroll(const auth::credentials& shown) const {
    const auto& who = shown.who;
    if (shown.password || !who.tls || who.tls->common_name != who.client_id)
      return false;
    const bool is_dotted = devices::is_dotted_name(who.client_id);
    auto settings = settings_for_enrollment(who.tls->subject, is_dotted);
    if (!settings || !devices::check_device(who.client_id, *settings))
      return false;
    if (node_.disk_full.load(std::memory_order_relaxed))
      return true; // The device is registered at a later attempt.
    devices::put_devices put;
    put.items.push_back(
      {.name = who.client_id, .settings = std::move(*settings)});
    propose_device_change(node_, device_store{node_}.shard_of(who.client_id),
                          devices::change{std::move(put)});
    node_.devices->count(devices::counter::enrolled);
    return true;
  }

  /// A kind that names the organizational unit precedes one that takes any.
  /// Only the former takes a dotted name, because servers have such names too.
  std::optional<devices::device_settings>
  settings_for_enrollment(std::string_view subject, bool is_dotted) const {
    const auto& catalog = node_.devices->catalog;
    auto kinds = catalog.enrolling_kinds();
    std::stable_partition(kinds.begin(), kinds.end(), [](const auto& entry) {
      return !entry->kind.enroll_unit.empty();
    });
    for (const auto& entry : kinds) {
      const auto& kind = entry->kind;
      const auto group = catalog.find_group(kind.enroll_group);
      if ((!kind.enroll_group.empty() && !group)
          || (is_dotted && kind.enroll_unit.empty())
          || (!kind.enroll_unit.empty()
              && !devices::has_organizational_unit(subject, kind.enroll_unit)))
        continue;
      return devices::device_settings{
        .kind = kind.name,
        .group = kind.enroll_group,
        .tenant = group ? group->tenant : std::string{},
        .enabled = false,
        .credentials = {
          *devices::certificate_credential({}, node_.options.world.wall_ms())}};
    }
    return std::nullopt;
  }

  client_shared& node_;
  std::once_flag has_cache_;
  std::optional<auth::verified_cache> cache_;
};

} // namespace

std::shared_ptr<auth::authenticator>
make_device_authenticator(client_shared& node) {
  return std::make_shared<device_authenticator>(node);
}

base::result<devices::credential>
make_secret_credential(const devices::device_kind& kind,
                       std::string_view secret, std::int64_t now_ms) {
  if (devices::is_password_hash(secret)
      && !devices::matches_fast_hash(secret, {}).has_value()) {
    const auto hash = auth::password_hash::parse(secret);
    if (!hash)
      return base::error{base::error_kind::invalid,
                         "the secret begins like a password hash, but is not a "
                         "valid one: "
                           + hash.error()};
    // A tenant can import hashes, and all logins share the hashing threads.
    if (!hash.value().has_moderate_cost())
      return base::error{
        base::error_kind::invalid,
        "the password hash needs more than 256 MB or about a second for each "
        "login; give the device a new secret"};
  }
  return devices::secret_credential(secret, kind.signed_login, now_ms,
                                    kind.hash);
}

} // namespace troupe::actors
