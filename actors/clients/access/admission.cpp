#include "actors/clients/access/admission.hpp"

#include "actors/clients/access/known_logins.hpp"
#include "auth/address.hpp"
#include "auth/address_key.hpp"

namespace troupe::actors {

namespace {

/// A login as the guard sees it.
struct seen {
  explicit seen(const auth::identity& who)
    : address(who.peer != nullptr ? auth::address_key(*who.peer)
                                  : std::string{}),
      login{address, who.user_name.value_or(std::string_view{}),
            who.client_id} {}
  seen(const seen&) = delete;
  seen& operator=(const seen&) = delete;

  std::string address;
  auth::login login; ///< borrows `address`
};

} // namespace

admission::~admission() = default;

void admission::set_options(const admission_options& how) {
  const std::lock_guard lock(mutex_);
  // A reload for other reasons does not give whoever guesses a new start.
  if (how.guard != how_.guard)
    guard_.set_options(how.guard);
  how_ = how;
  flapping_.set_options(how.flapping);
}

void admission::listen(on_bans told) {
  const std::lock_guard lock(mutex_);
  told_ = std::move(told);
}

void admission::tell() {
  // Who tells last tells the newest list.
  const std::lock_guard one_by_one(telling_);
  on_bans told;
  std::shared_ptr<const auth::ban_list> now;
  {
    const std::lock_guard lock(mutex_);
    told = told_;
    now = table_.snapshot();
  }
  if (told)
    told(std::move(now));
}

std::optional<std::chrono::seconds>
admission::refused_for(const auth::identity& who, clock_time now) {
  const seen x{who};
  const std::lock_guard lock(mutex_);
  const auto left = guard_.refused_for(x.login, now);
  if (!left || !known_)
    return left;
  const bool is_known_client = known_->has_client(x.login);
  if (is_known_client || known_->has_user(x.login))
    guard_.remember(x.login, is_known_client);
  return guard_.refused_for(x.login, now);
}

bool admission::knows(const auth::identity& who) const {
  return known_ && known_->has_client(seen{who}.login);
}

void admission::vouch_for(const auth::identity& who) {
  if (known_)
    known_->vouch_for(seen{who}.login);
}

bool admission::is_new_guess(const auth::identity& who, std::uint64_t guess) {
  const seen x{who};
  const std::lock_guard lock(mutex_);
  return guard_.is_new_guess(x.login, guess);
}

std::optional<auth::locked> admission::failed(const auth::identity& who,
                                              clock_time now) {
  const seen x{who};
  const std::lock_guard lock(mutex_);
  const auto made = guard_.failed(x.login, now);
  if (!made || who.peer == nullptr)
    return made;
  constexpr std::size_t locks_max = 64;
  if (newest_locks_.size() == locks_max)
    newest_locks_.pop_front();
  newest_locks_.push_back({*who.peer, std::nullopt});
  if (made == auth::locked::user)
    newest_locks_.back().user_name = x.login.user_name;
  return made;
}

void admission::retract(const auth::identity& who, clock_time now) {
  const seen x{who};
  const std::lock_guard lock(mutex_);
  guard_.retract(x.login, now);
}

void admission::succeeded(const auth::identity& who, clock_time now,
                          bool has_secret) {
  const seen x{who};
  if (known_ && has_secret && !x.login.user_name.empty())
    known_->add(x.login);
  const std::lock_guard lock(mutex_);
  guard_.succeeded(x.login, now);
}

auth::standing admission::standing_of(const auth::identity& who,
                                      clock_time now) {
  const seen x{who};
  const std::lock_guard lock(mutex_);
  const auto found = guard_.standing_of(x.login, now);
  // Otherwise a full queue would refuse it for its neighbours' failures.
  return found == auth::standing::doubtful && knows(who)
           ? auth::standing::unknown
           : found;
}

std::string admission::locked_address(clock_time now) {
  const std::lock_guard lock(mutex_);
  for (; !newest_locks_.empty(); newest_locks_.pop_back())
    if (const auto& x = newest_locks_.back();
        guard_.is_locked(auth::address_key(x.address), now, x.user_name))
      return auth::host_of(x.address);
  return {};
}

bool admission::unlock(const std::optional<net::endpoint>& address,
                       std::optional<std::string_view> user_name,
                       clock_time now) {
  const std::lock_guard lock(mutex_);
  return guard_.unlock(address ? auth::address_key(*address) : std::string{},
                       user_name, now);
}

std::optional<auth::ban> admission::disconnected(const auth::identity& who,
                                                 clock_time now,
                                                 std::int64_t wall_ms) {
  std::optional<auth::ban> made;
  {
    const std::lock_guard lock(mutex_);
    if (!how_.flapping.enable || !flapping_.disconnected(who, now))
      return std::nullopt;
    made = flapping_.ban_of(who, wall_ms);
    table_.add(*made);
  }
  tell();
  return made;
}

std::string admission::ban(auth::ban what) {
  {
    const std::lock_guard lock(mutex_);
    if (auto wrong = table_.add(std::move(what)); !wrong.empty())
      return wrong;
  }
  tell();
  return {};
}

bool admission::unban(auth::ban_kind as, std::string_view who) {
  {
    const std::lock_guard lock(mutex_);
    if (!table_.remove(as, who))
      return false;
  }
  tell();
  return true;
}

void admission::expire(std::int64_t wall_ms) {
  {
    const std::lock_guard lock(mutex_);
    if (table_.expire(wall_ms).empty())
      return;
  }
  tell();
}

void admission::load(const std::function<void(auth::ban_table&)>& fill) {
  {
    const std::lock_guard lock(mutex_);
    fill(table_);
  }
  tell();
}

std::shared_ptr<const auth::ban_list> admission::bans() {
  const std::lock_guard lock(mutex_);
  return table_.snapshot();
}

} // namespace troupe::actors
