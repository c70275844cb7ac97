#include "actors/clients/access/admission.hpp"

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

admission::admission(const admission_options& how)
  : how_(how),
    guard_(how.guard),
    flapping_(how.flapping),
    table_(how.bans) {}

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
  return guard_.refused_for(x.login, now);
}

std::optional<auth::locked> admission::failed(const auth::identity& who,
                                              clock_time now) {
  const seen x{who};
  const std::lock_guard lock(mutex_);
  const auto made = guard_.failed(x.login, now);
  if (made == auth::locked::address && who.peer != nullptr)
    locked_last_ = *who.peer;
  return made;
}

void admission::retract(const auth::identity& who, clock_time now) {
  const seen x{who};
  const std::lock_guard lock(mutex_);
  guard_.retract(x.login, now);
}

void admission::succeeded(const auth::identity& who, clock_time now) {
  const seen x{who};
  const std::lock_guard lock(mutex_);
  guard_.succeeded(x.login, now);
}

auth::standing admission::standing_of(const auth::identity& who,
                                      clock_time now) {
  const seen x{who};
  const std::lock_guard lock(mutex_);
  return guard_.standing_of(x.login, now);
}

std::string admission::locked_address(clock_time now) {
  const std::lock_guard lock(mutex_);
  return guard_.is_locked(auth::address_key(locked_last_), now)
           ? auth::host_of(locked_last_)
           : std::string{};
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
