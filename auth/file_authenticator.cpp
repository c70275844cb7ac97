#include "auth/file_authenticator.hpp"

#include "auth/address_key.hpp"

namespace troupe::auth {

namespace {

using outcome = authentication_answer::outcome;
using protocol::reason_code;

authentication_answer deny(reason_code reason, std::string_view cause) {
  authentication_answer made;
  made.reason = reason;
  made.cause = cause;
  return made;
}

authentication_answer allow(std::string_view name,
                            const user_table::record& as) {
  return authentication_answer::allowed(
    {std::string{name}, as.superuser, as.version, std::string{as.tenant}});
}

/// One round of a digest costs less than the way to the pool, whose queue would
/// refuse most of a returning fleet.
bool is_quick_to_compare(const user_table& table,
                         const std::optional<user_table::record>& found) {
  if (!found || found->hash == "*")
    return table.decoy() && table.decoy()->is_quick();
  const auto hash = password_hash::parse_stored(found->hash);
  return hash && hash.value().is_quick();
}

password_hash fixed_decoy(const hash_cost& cost) {
  auto made = password_hash::make(hash_algorithm::argon2id, cost, "");
  if (!made)
    throw std::invalid_argument(made.error());
  return made.value().decoy();
}

} // namespace

/// What a job needs: not the pool, which would be joined by its own thread if
/// a job were the last to hold it.
struct file_authenticator::checker {
  checker(const file_authenticator_options& from,
          std::shared_ptr<user_source> source)
    : options(from),
      users(std::move(source)),
      cache(from.cache),
      decoy(fixed_decoy(from.decoy)) {}

  authentication_answer unknown() const {
    auto made = authentication_answer::wrong_password("unknown user");
    if (options.unknown == unknown_user::ignore)
      made.what = outcome::ignore;
    return made;
  }

  bool remembers(std::string_view name, const user_table::record& as,
                 std::string_view password) {
    return cache.has(cache.mark_of(name, as.version, password));
  }

  /// Takes long.
  /// @param table  has the hash that is compared first.
  authentication_answer compare(std::shared_ptr<const user_table> table,
                                std::string_view name,
                                std::string_view password) {
    // The file may be replaced meanwhile: what was right must still be.
    for (int round = 0; round < 3; ++round, table = users->now()) {
      const auto found = table->find(name);
      if (!found || found->hash == "*") {
        (table->decoy() ? *table->decoy() : decoy).verify(password);
        return found ? authentication_answer::wrong_password() : unknown();
      }
      const auto mark = cache.mark_of(name, found->version, password);
      // One before it in the queue may have had the same.
      if (!cache.has(mark)) {
        const auto hash = password_hash::parse_stored(found->hash);
        if (!hash || !hash.value().verify(password))
          return authentication_answer::wrong_password();
        cache.add(mark);
      }
      if (users->version_of(name) == found->version)
        return allow(name, *found);
    }
    return deny(reason_code::server_busy,
                "the user list changed repeatedly during the login");
  }

  file_authenticator_options options;
  std::shared_ptr<user_source> users;
  verified_cache cache;
  password_hash decoy;
};

file_authenticator::file_authenticator(
  const file_authenticator_options& options, std::shared_ptr<user_source> users,
  std::shared_ptr<hash_pool> pool)
  : checker_(std::make_shared<checker>(options, std::move(users))),
    pool_(std::move(pool)) {}

void file_authenticator::authenticate(std::shared_ptr<const credentials> what,
                                      answered then) {
  if (!what->who.user_name) {
    authentication_answer made;
    made.what = outcome::ignore;
    return then(made);
  }
  const std::string_view name = *what->who.user_name;
  const auto table = checker_->users->now();
  const auto found = table->find(name);
  if (!what->password)
    return then(found ? authentication_answer::wrong_password("no password")
                      : checker_->unknown());
  if (!found && has_successor_
      && checker_->options.unknown == unknown_user::ignore)
    return then(checker_->unknown());
  if (found && checker_->remembers(name, *found, *what->password))
    return then(allow(name, *found));
  const auto from = address_key(what->who.peer);
  const bool is_quick = is_quick_to_compare(*table, found);
  const auto job = [what, then, in = checker_,
                    seen = is_quick ? table : nullptr](hash_pool::fate fate) {
    if (fate == hash_pool::fate::stopping)
      return then(deny(reason_code::server_unavailable, "shutting down"));
    if (fate == hash_pool::fate::too_late)
      return then(
        deny(reason_code::server_busy, "too many logins are waiting"));
    authentication_answer made;
    try {
      made = in->compare(seen ? seen : in->users->now(), *what->who.user_name,
                         *what->password);
    } catch (const std::exception&) { // there is no memory for a hash
      made = deny(reason_code::server_busy, "the hash cannot be computed");
    }
    then(std::move(made));
  };
  if (is_quick)
    job(hash_pool::fate::run);
  else if (!pool_->submit(from, job, what->known_as))
    then(deny(reason_code::server_busy, "too many logins are waiting"));
}

std::optional<std::uint64_t>
file_authenticator::version_of(std::string_view user_name) const {
  return checker_->users->version_of(user_name);
}

std::string file_authenticator::tenant_of(std::string_view user_name) const {
  const auto table = checker_->users->now();
  const auto found = table->find(user_name);
  return std::string{found ? found->tenant : ""};
}

} // namespace troupe::auth
