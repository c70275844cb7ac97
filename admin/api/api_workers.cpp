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
  if (route.path == "/sso/login/ldap")
    return directory_logins_;
  if (route.path == "/devices/export")
    return exports_;
  if (route.streams_body())
    return uploads_;
  const bool is_public = route.access == api_access::anybody;
  if (route.method != api_method::get)
    return route.path.ends_with("_probe") || route.path.ends_with("/test")
             ? probes_
           : is_public ? logins_
                       : changes_;
  const bool names_object = route.path.find('{') != std::string_view::npos;
  return is_public || (names_object && !route.path.ends_with("/download"))
           ? lookups_
           : lists_;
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
  for (auto* pool : {&lookups_, &lists_, &exports_, &changes_, &uploads_,
                     &downloads_, &probes_, &logins_, &directory_logins_})
    pool->join();
}

} // namespace troupe::admin
