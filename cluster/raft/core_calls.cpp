#include "cluster/raft/core_calls.hpp"

#include <dlfcn.h>
#include <filesystem>
#include <stdexcept>
#include <string>
#include <sys/prctl.h>

namespace troupe::cluster {

namespace {

constexpr const char* file_name = "libtroupe_raft.so";

std::filesystem::path find_core() {
  std::error_code error;
  const auto here =
    std::filesystem::read_symlink("/proc/self/exe", error).parent_path();
  const auto beside = here / file_name;
  return std::filesystem::exists(beside, error)
           ? beside
           : here.parent_path() / "lib" / "troupe" / file_name;
}

[[noreturn]] void refuse() {
  const char* const why = ::dlerror();
  throw std::runtime_error(std::string{"the Raft library cannot be loaded: "}
                           + (why == nullptr ? file_name : why)
                           + "; install the whole package, or put " + file_name
                           + " beside the program");
}

template <class F>
void find(void* in, const char* name, F& to) {
  to = reinterpret_cast<F>(::dlsym(in, name));
  if (to == nullptr)
    refuse();
}

/// Go's runtime watches itself: after each call one of its threads wakes up
/// every 20 us for a while, which costs more than the call. Threads inherit how
/// late their timers may be, and these may be as late as the next interrupt.
class lazy_timers {
public:
  lazy_timers() {
    constexpr unsigned long ns = 10'000'000;
    ::prctl(PR_SET_TIMERSLACK, ns, 0, 0, 0);
  }
  ~lazy_timers() {
    if (before_ > 0)
      ::prctl(PR_SET_TIMERSLACK, static_cast<unsigned long>(before_), 0, 0, 0);
  }
  lazy_timers(const lazy_timers&) = delete;
  lazy_timers& operator=(const lazy_timers&) = delete;

private:
  const int before_ = ::prctl(PR_GET_TIMERSLACK, 0, 0, 0, 0);
};

core_calls load() {
  // Go's runtime cannot be unloaded.
  auto* const in = [] {
    const lazy_timers inherited;
    return ::dlopen(find_core().c_str(), RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
  }();
  if (in == nullptr)
    refuse();
  core_calls made{};
  find(in, "troupe_raft_new", made.make);
  find(in, "troupe_raft_delete", made.end);
  find(in, "troupe_raft_turn", made.turn);
  find(in, "troupe_raft_kept", made.kept);
  find(in, "troupe_raft_seed", made.seed);
  return made;
}

} // namespace

const core_calls& core() {
  static const core_calls made = load();
  return made;
}

} // namespace troupe::cluster
