#include "rules/sinks/rule_service.hpp"

#include <algorithm>

namespace troupe::rules::sinks {

namespace {

using sinks::definition;

/// A file that was left out by mistake must not take messages with it.
constexpr auto keep_messages = sinks::catalog::waiting::refuse;
constexpr std::chrono::seconds again_after{10};

} // namespace

rule_service::rule_service(actors::node& of)
  : port_(of),
    engine_(port_),
    catalog_(port_, engine_, stopping()),
    thread_([this] { run(); }) {}

void rule_service::stop() {
  if (stop_.request_stop())
    thread_.join();
  engine_.stop();
}

bool rule_service::follow_file(std::vector<definition> all,
                               std::chrono::seconds patience) {
  std::unique_lock lock(mutex_);
  of_file_ = std::move(all);
  ++asked_;
  moved_.notify_all();
  return moved_.wait_for(lock, patience, [&] { return tried_ == asked_; })
         && done_;
}

void rule_service::run() {
  const auto is_asked = [&] { return tried_ != asked_; };
  for (std::unique_lock lock(mutex_);;) {
    if (done_)
      moved_.wait(lock, stopping(), is_asked);
    else
      moved_.wait_for(lock, stopping(), again_after, is_asked);
    if (stop_.stop_requested())
      return;
    const auto all = of_file_;
    const auto number = asked_;
    lock.unlock();
    const bool done = carry_out(all);
    lock.lock();
    done_ = done;
    tried_ = number;
    moved_.notify_all();
  }
}

bool rule_service::carry_out(const std::vector<definition>& all) {
  bool done = true;
  const auto attempt = [&](const std::string& what, const auto& f) {
    try {
      if (!stop_.stop_requested())
        f();
    } catch (const std::exception& e) {
      done = false;
      port_.log(true, "rules", what + " has to wait: " + e.what());
    }
  };
  attempt("an unfinished change", [&] { catalog_.undo_unfinished(); });
  for (const auto& x : all)
    attempt(x.title() + " of the configuration file", [&] { declare(x); });
  for (auto of = sinks::all_subjects.rbegin(); of != sinks::all_subjects.rend();
       ++of)
    for (const auto& x : catalog_.all(*of))
      if (std::none_of(all.begin(), all.end(), [&](const auto& y) {
            return y.of == x.of && y.id == x.id;
          }))
        attempt(x.title() + " of the configuration file", [&] { withdraw(x); });
  return done;
}

void rule_service::declare(definition x) {
  const auto before = catalog_.find(x.of, x.id);
  if (before)
    x.files = before->files;
  if (std::count(x.files.begin(), x.files.end(), port_.node_name()) == 0)
    x.files.emplace_back(port_.node_name());
  else if (before->settings == x.settings)
    return;
  for (const auto& text : x.warnings)
    port_.log(true, "config", x.title() + ": " + text);
  catalog_.put(std::move(x), before, keep_messages);
}

void rule_service::withdraw(const definition& x) {
  auto after = x;
  if (std::erase(after.files, port_.node_name()) == 0)
    return;
  if (after.files.empty())
    catalog_.remove(x, keep_messages);
  else
    catalog_.put(std::move(after), x, keep_messages);
}

} // namespace troupe::rules::sinks
