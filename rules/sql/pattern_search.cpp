#include "rules/sql/pattern_search.hpp"

#include <cassert>

namespace troupe::rules::sql {

namespace {

/// The search that this thread is running. RE2 calls its hooks before it does
/// the costly work, and holds only scoped locks then, so the hooks may throw.
class running_search {
public:
  running_search(budget& limits, std::size_t steps_without_cache) noexcept
    : limits_(limits),
      steps_without_cache_(steps_without_cache) {
    assert(current == nullptr);
    current = this;
  }
  ~running_search() { current = nullptr; }
  running_search(const running_search&) = delete;
  running_search& operator=(const running_search&) = delete;

  /// The automaton has filled its cache, and is about to fill it again.
  static void on_cache_reset(const re2::hooks::DFAStateCacheReset& cache) {
    if (current != nullptr)
      current->limits_.spend(static_cast<std::size_t>(cache.state_budget));
  }
  /// RE2 gives the automaton up, and may run each instruction for each byte.
  static void on_failure(const re2::hooks::DFASearchFailure&) {
    if (current != nullptr)
      current->limits_.spend(current->steps_without_cache_);
  }

private:
  static inline thread_local running_search* current = nullptr;

  budget& limits_;
  std::size_t steps_without_cache_;
};

} // namespace

bool search_within(budget& limits, const RE2& pattern, std::string_view text) {
  [[maybe_unused]] static const bool has_hooks = [] {
    re2::hooks::SetDFAStateCacheResetHook(&running_search::on_cache_reset);
    re2::hooks::SetDFASearchFailureHook(&running_search::on_failure);
    return true;
  }();
  limits.spend(text.size());
  const running_search running{limits, text.size() * pattern.ProgramSize()};
  return RE2::PartialMatch({text.data(), text.size()}, pattern);
}

} // namespace troupe::rules::sql
