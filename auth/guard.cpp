#include "auth/guard.hpp"

#include <cstring>

namespace troupe::auth {

namespace {

std::chrono::seconds left(protocol::time_point until,
                          protocol::time_point now) {
  return std::chrono::ceil<std::chrono::seconds>(until - now);
}

/// @param key  of `key_of`: a hash
std::uint64_t mark_of(const std::string& key) {
  std::uint64_t mark = 0;
  std::memcpy(&mark, key.data(), sizeof mark);
  return mark | 1U; // never 0
}

} // namespace

guard::guard(const guard_options& options)
  : seed_(base::random_bytes(16)),
    options_(options),
    known_(options.marks_max),
    guesses_(options.entries_max) {}

void guard::set_options(const guard_options& options) {
  if (options.marks_max != options_.marks_max)
    known_ = recent_marks{options.marks_max};
  options_ = options;
  addresses_.clear();
  pairs_.clear();
  clients_.clear();
}

std::string guard::key_of(const login& who, bool with_client) const {
  // A name may have 64 KiB: what is kept is of one size. The lengths stand
  // before the names, so that no two logins make the same text.
  std::string text{seed_};
  for (const auto part : {who.address, who.user_name,
                          with_client ? who.client_id : std::string_view{}}) {
    const auto size = static_cast<std::uint32_t>(part.size());
    text.append(reinterpret_cast<const char*>(&size), sizeof size);
    text += part;
  }
  text += with_client ? 'c' : 'u';
  return std::string{base::view(base::sha256(text)).substr(0, 16)};
}

std::optional<std::chrono::seconds> guard::refused_for(const login& who,
                                                       time_point now) const {
  if (who.user_name.empty() || size() == 0)
    return std::nullopt;
  const auto pair = key_of(who, false);
  const auto* user = pairs_.find(pair);
  if (user != nullptr && user->is_locked(now)) {
    const auto client = key_of(who, true);
    const auto* its = clients_.find(client);
    const bool tried = its != nullptr && its->tried_until == user->locked_until;
    if (tried || !known_.has(mark_of(client)))
      return left(user->locked_until, now);
    return std::nullopt;
  }
  const auto* place = addresses_.find(std::string{who.address});
  if (place == nullptr || !place->is_locked(now) || known_.has(mark_of(pair)))
    return std::nullopt;
  const bool tried =
    user != nullptr && user->tried_until == place->locked_until;
  if (tried || place->failures >= options_.address_failures_max)
    return left(place->locked_until, now);
  return std::nullopt;
}

bool guard::count(entry& of, std::uint32_t failures_max, time_point now) const {
  const bool lock_is_over = of.locked_until != time_point{};
  if (lock_is_over || now - of.since > options_.window) {
    of.since = now;
    of.failures = 0;
    of.locked_until = {};
  }
  if (++of.failures < failures_max)
    return false;
  of.failures = 0;
  of.locked_until = now + options_.lock;
  return true;
}

bool guard::is_new_guess(const login& who, std::uint64_t guess) {
  const auto mark =
    mark_of(key_of({who.address, who.user_name, std::to_string(guess)}, true));
  const bool is_new = !guesses_.has(mark);
  guesses_.add(mark);
  return is_new;
}

std::optional<locked> guard::failed(const login& who, time_point now) {
  const auto most = options_.entries_max;
  if (most == 0)
    return std::nullopt;
  const auto pair = who.user_name.empty() ? std::string{} : key_of(who, false);
  time_point tried_until{};
  if (options_.address_failures_max != 0) {
    auto& place = addresses_.touch(std::string{who.address}, most);
    if (!place.is_locked(now)) {
      // A login makes one lock at most, so that each is told.
      if (count(place, options_.address_failures_max, now))
        return locked::address;
    } else if (pair.empty() || !known_.has(mark_of(pair))) {
      ++place.failures;
      tried_until = place.locked_until;
    }
  }
  if (pair.empty()
      || (options_.failures_max == 0 && tried_until == time_point{}))
    return std::nullopt;
  auto& user = pairs_.touch(pair, most);
  if (user.is_locked(now)) {
    // It was under way when the lock came, or the client is known.
    if (const auto client = key_of(who, true); known_.has(mark_of(client)))
      clients_.touch(client, most).tried_until = user.locked_until;
    return std::nullopt;
  }
  user.tried_until = tried_until;
  if (options_.failures_max != 0 && count(user, options_.failures_max, now))
    return locked::user;
  return std::nullopt;
}

void guard::retract(const login& who, time_point now) {
  const auto lower = [&](table& entries, const std::string& key) {
    if (const auto* found = entries.find(key);
        found != nullptr && found->failures != 0 && !found->is_locked(now))
      --entries.touch(key, options_.entries_max).failures;
  };
  lower(addresses_, std::string{who.address});
  lower(pairs_, key_of(who, false));
}

void guard::succeeded(const login& who, time_point now) {
  known_.add(mark_of(key_of({who.address, {}, {}}, false)));
  if (who.user_name.empty())
    return;
  remember(who, true);
  const auto pair = key_of(who, false);
  if (const auto* user = pairs_.find(pair); user && !user->is_locked(now))
    pairs_.erase(pair);
}

void guard::remember(const login& who, bool with_client) {
  known_.add(mark_of(key_of(who, false)));
  if (with_client)
    known_.add(mark_of(key_of(who, true)));
}

standing guard::standing_of(const login& who, time_point now) const {
  if (!who.user_name.empty() && known_.has(mark_of(key_of(who, false))))
    return standing::proven;
  const auto* place = addresses_.find(std::string{who.address});
  const bool failed =
    place != nullptr
    && (place->is_locked(now) || now - place->since <= options_.window);
  return failed && !known_.has(mark_of(key_of({who.address, {}, {}}, false)))
           ? standing::doubtful
           : standing::unknown;
}

bool guard::is_locked(std::string_view address, time_point now,
                      std::optional<std::string_view> user_name) const {
  const auto* found = user_name
                        ? pairs_.find(key_of({address, *user_name, {}}, false))
                        : addresses_.find(std::string{address});
  return found != nullptr && found->is_locked(now);
}

bool guard::unlock(std::string_view address,
                   std::optional<std::string_view> user_name, time_point now) {
  if (!user_name) {
    const bool was = is_locked(address, now);
    if (was)
      addresses_.erase(std::string{address});
    return was;
  }
  const auto pair = key_of({address, *user_name, {}}, false);
  const auto* user = pairs_.find(pair);
  const auto* place = addresses_.find(std::string{address});
  const bool tried = user != nullptr && place != nullptr
                     && place->is_locked(now)
                     && user->tried_until == place->locked_until;
  const bool was = tried || (user != nullptr && user->is_locked(now));
  if (was)
    pairs_.erase(pair);
  return was;
}

const guard::entry* guard::table::find(const std::string& key) const {
  const auto at = by_key_.find(key);
  return at == by_key_.end() ? nullptr : &*at->second;
}

guard::entry& guard::table::touch(const std::string& key,
                                  std::size_t entries_max) {
  if (const auto at = by_key_.find(key); at != by_key_.end()) {
    oldest_first_.splice(oldest_first_.end(), oldest_first_, at->second);
    return *at->second;
  }
  if (by_key_.size() >= entries_max)
    erase(std::string{oldest_first_.front().key});
  oldest_first_.emplace_back().key = key;
  const auto place = std::prev(oldest_first_.end());
  by_key_.emplace(place->key, place);
  return *place;
}

void guard::table::erase(const std::string& key) {
  const auto at = by_key_.find(key);
  if (at == by_key_.end())
    return;
  const auto place = at->second; // whose key the map borrows
  by_key_.erase(at);
  oldest_first_.erase(place);
}

void guard::table::clear() {
  by_key_.clear();
  oldest_first_.clear();
}

} // namespace troupe::auth
