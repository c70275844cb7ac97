#include "actors/clients/access/shared_refusals.hpp"

#include "auth/address.hpp"
#include "auth/ban_file.hpp"
#include "base/secrets.hpp"

#include <charconv>
#include <chrono>

namespace troupe::actors {

namespace {

constexpr auto any = shard::put_record_command::any;
/// Strangers choose names, and each is in the log of all nodes.
constexpr std::size_t longest_name = 1'024;

/// Names may be longer than a key.
std::string hashed(std::string_view prefix, std::string_view what) {
  return std::string{prefix}
         + base::to_hex(base::view(base::sha256(what)).substr(0, 16));
}

/// Nothing: it came over a Unix socket, and is no address for other machines.
std::string host_of(const auth::identity& who) {
  if (who.peer == nullptr)
    return {};
  auto host = auth::host_of(*who.peer);
  return host == "unix" ? std::string{} : host;
}

/// @param lock  the value of its record
bool is_in_force(const std::string& lock, const client_shared& node) {
  std::int64_t until = 0;
  return std::from_chars(lock.data(), lock.data() + lock.size(), until).ec
           == std::errc{}
         && node.options.world.wall_ms() < until;
}

} // namespace

std::string shared_refusals::key_of(const auth::ban& x) {
  return hashed(bans, auth::to_deletion(x));
}

std::string shared_refusals::key_of(const std::string& host,
                                    std::optional<std::string_view> user_name) {
  return hashed(locks,
                user_name ? host + '\n' + std::string{*user_name} : host);
}

void shared_refusals::share(const auth::ban& made) {
  if (!node_.clustered())
    return;
  auth::ban_table one{{}}; // which has it in its shortest form
  one.add(made);
  one.snapshot()->for_each([&](const auth::ban& x) {
    node_.records.put(key_of(x), auth::to_text(x), any, {});
  });
}

void shared_refusals::share(auth::locked whom, const auth::identity& who) {
  const auto host = host_of(who);
  if (!node_.clustered() || host.empty())
    return;
  if (whom == auth::locked::address)
    lock(host, std::nullopt);
  else if (who.user_name)
    lock(host, who.user_name);
}

void shared_refusals::lock(const std::string& host,
                           std::optional<std::string_view> user_name) {
  if (user_name && user_name->size() > longest_name)
    return;
  const auto until =
    node_.options.world.wall_ms()
    + std::chrono::milliseconds{node_.options.admission.guard.lock}.count();
  // With the names, so that each node can lift it.
  auto what = std::to_string(until) + '\n' + host;
  if (user_name)
    what += '\n' + std::string{*user_name};
  node_.records.put(key_of(host, user_name), std::move(what), any, {});
}

bool shared_refusals::is_locked(
  const std::string& host, std::optional<std::string_view> user_name) const {
  const auto found = node_.records.find(key_of(host, user_name));
  return found && is_in_force(found->value, node_);
}

bool shared_refusals::refuse(const auth::identity& who) const {
  if (!node_.clustered() || !who.user_name || who.user_name->empty())
    return false;
  const auto host = host_of(who);
  return !host.empty() && is_locked(host, who.user_name)
         && node_.admission.standing_of(who, node_.options.world.now())
              != auth::standing::proven
         && !node_.admission.knows(who);
}

std::string shared_refusals::locked_address() const {
  for (const auto& record : node_.records.next(locks, {}))
    if (const auto& text = record.second.value; is_in_force(text, node_)) {
      const auto host = text.find('\n') + 1;
      return text.substr(host, text.find('\n', host) - host);
    }
  return {};
}

void shared_refusals::failed(const auth::identity& who) {
  if (!node_.clustered() || !who.user_name || who.user_name->empty())
    return;
  const auto host = host_of(who);
  if (!host.empty() && is_locked(host, std::nullopt))
    lock(host, who.user_name);
}

} // namespace troupe::actors
