// The main function of every test program.

#define BOOST_TEST_MODULE troupe
#include <boost/test/unit_test.hpp>

#include <csignal>

// Boost.Test removes the thread's signal stack after each case. From Go 1.21
// on, the Raft core keeps using that stack, and would abort at its next signal.
// Go makes the system call itself, so this keeps only Boost.Test from doing so.
extern "C" __attribute__((no_sanitize("address", "thread", "undefined"))) int
sigaltstack(const stack_t* /*wanted*/, stack_t* previous) noexcept {
  if (previous != nullptr)
    *previous = {.ss_sp = nullptr, .ss_flags = SS_DISABLE, .ss_size = 0};
  return 0;
}
