#include "server/access/password_hasher.hpp"

#include "base/process_limits.hpp"

#include <cstdio>
#include <exception>
#include <mutex>
#include <thread>

namespace troupe::server {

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
  std::atomic<std::size_t> next{0};
  std::mutex mutex;
  std::exception_ptr failed;
  const auto work = [&] {
    try {
      for (auto i = next++; i < all.size(); i = next++) {
        if (!all[i].password)
          continue;
        auto problem = run(all[i].who, *all[i].password);
        const std::lock_guard guard(mutex);
        if (!problem.empty())
          problems.add(all[i].line, std::move(problem));
      }
    } catch (...) {
      const std::lock_guard guard(mutex);
      failed = std::current_exception();
      next = all.size();
    }
  };
  std::vector<std::thread> threads;
  for (auto cores = base::usable_cores(); cores > 1; --cores)
    threads.emplace_back(work);
  work();
  for (auto& x : threads)
    x.join();
  if (failed)
    std::rethrow_exception(failed);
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
