#include "rules/connectors/kafka/transaction_pool.hpp"

namespace troupe::rules::connectors::kafka {

std::unique_ptr<transactional_producer>
transaction_pool::take(const std::string& name) {
  const std::lock_guard lock(mutex_);
  auto found = entries_.extract(name);
  return found ? std::move(found.mapped().idle) : nullptr;
}

void transaction_pool::put_back(const std::string& name,
                                std::unique_ptr<transactional_producer> used) {
  const std::lock_guard lock(mutex_);
  entries_[name] = {std::move(used), clock::now()};
}

void transaction_pool::close_unused_since(clock::time_point time) {
  const std::lock_guard lock(mutex_);
  std::erase_if(entries_,
                [&](const auto& one) { return one.second.used_at < time; });
}

} // namespace troupe::rules::connectors::kafka
