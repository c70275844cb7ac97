#include "rules/sinks/delivery/connection_pool.hpp"

namespace troupe::rules::sinks {

namespace {

using connectors::outcome;

/// So soon a target is checked that is away, or seems to be.
constexpr std::chrono::milliseconds in_doubt{2'000};

} // namespace

connection_pool::connection_pool(std::unique_ptr<connectors::connector> of,
                                 std::size_t size,
                                 std::chrono::milliseconds check_interval)
  : connector_(std::move(of)),
    check_interval_(check_interval),
    workers_(size) {
  workers_.schedule(*this, clock::now());
}

connection_pool::~connection_pool() {
  stop_.request_stop();
  workers_.retire(*this);
}

template <class F>
outcome connection_pool::with_connection(F&& f) try {
  std::unique_ptr<connectors::connection> one;
  if (const std::lock_guard lock(mutex_); !idle_.empty()) {
    one = std::move(idle_.back());
    idle_.pop_back();
  }
  if (!one)
    one = connector_->open();
  auto answer = f(*one);
  const std::lock_guard lock(mutex_);
  idle_.push_back(std::move(one));
  return answer;
} catch (const std::exception& e) {
  return {outcome::kind::unavailable, e.what()};
}

outcome connection_pool::send(const connectors::action& how,
                              std::string_view sink,
                              std::span<const connectors::record> what,
                              const std::stop_token& stop) {
  auto answer = gate_.pass(sink, what, stop, [&] {
    return with_connection([&](connectors::connection& to) {
      return to.send(how, sink, what, stop);
    });
  });
  if (answer.what == outcome::kind::unavailable)
    workers_.schedule(*this, clock::now() + in_doubt);
  return answer;
}

outcome connection_pool::check(const connectors::action& of,
                               const std::stop_token& stop) {
  return with_connection(
    [&](connectors::connection& to) { return to.check(of, stop); });
}

outcome connection_pool::compare_cursors(
  const connectors::action& of, std::string_view sink,
  std::span<const connectors::record> last, const std::stop_token& stop) {
  return with_connection([&](connectors::connection& to) {
    return to.compare_cursors(of, sink, last, stop);
  });
}

std::optional<outcome> connection_pool::health() const {
  const std::lock_guard lock(mutex_);
  return health_;
}

clock::time_point connection_pool::run() noexcept {
  auto now = with_connection(
    [&](connectors::connection& to) { return to.check(stop_.get_token()); });
  const bool away = now.what == outcome::kind::unavailable;
  const std::lock_guard lock(mutex_);
  if (now.what == outcome::kind::done && health_ && health_->what != now.what)
    ++recoveries_;
  health_ = std::move(now);
  return clock::now()
         + (away ? std::min(in_doubt, check_interval_) : check_interval_);
}

} // namespace troupe::rules::sinks
