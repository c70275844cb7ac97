#include "server/process/start_resources.hpp"

#include "server/process/exit_codes.hpp"

#include <cstdio>
#include <cstdlib>
#include <new>
#include <sys/resource.h>
#include <system_error>

namespace troupe::server {

namespace {

/// ", of 200 MB of address space (ulimit -v)", or nothing.
std::string limit_text(decltype(RLIMIT_AS) which, rlim_t unit,
                       const char* what) {
  rlimit limit{};
  if (::getrlimit(which, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY)
    return {};
  return ", " + std::to_string(limit.rlim_cur / unit) + what;
}

std::string want() {
  return "the broker cannot get more memory or threads from the system"
         + limit_text(RLIMIT_AS, 1U << 20U, " MB of address space (ulimit -v)")
         + limit_text(RLIMIT_NPROC, 1,
                      " processes and threads of this user (ulimit -u)")
         + ": raise these limits, or MemoryMax and TasksMax of its service or "
           "container";
}

bool is_shortage(const std::exception& why) {
  if (dynamic_cast<const std::bad_alloc*>(&why) != nullptr)
    return true;
  const auto* const of_system = dynamic_cast<const std::system_error*>(&why);
  return of_system != nullptr
         && (of_system->code() == std::errc::resource_unavailable_try_again
             || of_system->code() == std::errc::not_enough_memory);
}

/// The first call makes the text, while there is still memory for it.
const char* shortage_text() {
  static const std::string text = want();
  return text.c_str();
}

[[noreturn]] void say_and_end() {
  const char* text = shortage_text();
  try {
    if (std::current_exception())
      throw;
  } catch (const std::exception& why) {
    if (!is_shortage(why))
      text = why.what(); // The handler that has called this keeps it alive.
  } catch (...) {
    text = "an unknown exception";
  }
  std::fprintf(stderr, "troupe: %s\n", text);
  std::_Exit(exit_unavailable);
}

} // namespace

std::string text_of_failure(const std::exception* why) {
  return why == nullptr || is_shortage(*why) ? shortage_text() : why->what();
}

start_resources::start_resources() : before_(std::set_terminate(say_and_end)) {
  shortage_text();
}

start_resources::~start_resources() { std::set_terminate(before_); }

} // namespace troupe::server
