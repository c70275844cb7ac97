#include "admin/api/api_workers.hpp"

#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

namespace troupe::admin {

namespace {

/// Who looks at lists must not slow devices down: the calling thread gets a
/// processor that nobody else wants, from its first call on.
void give_way() {
  thread_local const bool done = [] {
    const sched_param none{};
    ::sched_setscheduler(0, SCHED_OTHER, &none);
    return ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), 10) == 0;
  }();
  static_cast<void>(done);
}

} // namespace

worker_pool& api_workers::pool_for(const api_call& route) {
  switch (route.pool) {
  case api_pool::lookups:
    return lookups_;
  case api_pool::lists:
    return lists_;
  case api_pool::exports:
    return exports_;
  case api_pool::uploads:
    return uploads_;
  case api_pool::probes:
    return probes_;
  case api_pool::logins:
    return logins_;
  case api_pool::directory_logins:
    return directory_logins_;
  case api_pool::provider_logins:
    return provider_logins_;
  case api_pool::changes:
  case api_pool::unset:
    break;
  }
  return changes_;
}

base::result<void> api_workers::submit(const api_call& route,
                                       std::function<void()> task) {
  return pool_for(route).submit([task = std::move(task)] {
    give_way();
    task();
  });
}

base::result<void> api_workers::submit_download(std::function<void()> task) {
  return downloads_.submit([task = std::move(task)] {
    give_way();
    task();
  });
}

void api_workers::join() {
  for (auto* pool :
       {&lookups_, &lists_, &exports_, &changes_, &uploads_, &downloads_,
        &probes_, &logins_, &directory_logins_, &provider_logins_})
    pool->join();
}

} // namespace troupe::admin
