#include "server/access/password_hasher.hpp"

#include "base/parallel_loop.hpp"
#include "base/process_limits.hpp"
#include "config/sections.hpp"

#include <cstdio>
#include <mutex>

namespace troupe::server {

namespace {

auth::hash_algorithm algorithm_of(config::password_algorithm chosen) {
  using enum auth::hash_algorithm;
  // A password itself is never stored, because `plain` gains nothing by it.
  constexpr std::array by_choice{argon2id,    salted_sha256, salted_md5,
                                 salted_sha1, salted_sha256, salted_sha512,
                                 bcrypt,      pbkdf2_sha256};
  static_assert(by_choice.size()
                == config::choices<config::password_algorithm>.size());
  return by_choice.at(static_cast<std::size_t>(chosen));
}

} // namespace

password_hasher::password_hasher(const config::auth_users& settings)
  : algorithm_(algorithm_of(settings.hash_algorithm)),
    cost_{.iterations = settings.pbkdf2_iterations,
          .bcrypt_log = settings.bcrypt_cost},
    // Unused keys would take most of the time and memory of a quicker hash.
    scram_(settings.scram || algorithm_ == auth::hash_algorithm::argon2id
             ? auth::scram_keys::iterations_default
             : 0) {}

std::string password_hasher::run(auth::user& into,
                                 const std::string& password) {
  auto hash = auth::password_hash::make(algorithm_, cost_, password);
  if (!hash)
    return std::move(hash).error();
  into.hash = hash.value().text();
  into.scram.clear();
  if (scram_ == 0)
    return {};
  if (!auth::scram_prepared(password) || !auth::scram_prepared(into.name)) {
    ++without_scram_;
    return {};
  }
  auto keys = auth::scram_keys::make(password, scram_);
  if (!keys)
    return std::move(keys).error();
  into.scram = keys.value().text();
  return {};
}

void password_hasher::run_all(std::vector<auth::imported_user>& all,
                              auth::user_problems& problems) {
  std::mutex mutex;
  base::for_each_in_parallel(all.size(), base::usable_cores(), [&](auto i) {
    if (!all[i].password)
      return true;
    auto problem = run(all[i].who, *all[i].password);
    const std::lock_guard guard(mutex);
    if (!problem.empty())
      problems.add(all[i].line, std::move(problem));
    return true;
  });
}

void password_hasher::tell() const {
  if (without_scram_ != 0)
    std::fprintf(
      stderr,
      "troupe: %zu user%s without SCRAM keys, because SCRAM needs a name and "
      "password in printable ASCII; pass --no-scram if you intend this\n",
      without_scram_.load(), without_scram_ == 1 ? "" : "s");
}

} // namespace troupe::server
