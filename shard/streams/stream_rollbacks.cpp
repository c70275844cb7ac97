#include "shard/streams/stream_rollbacks.hpp"

#include <algorithm>
#include <sstream>

namespace troupe::shard {

stream_rollbacks::stream_rollbacks(std::string_view record) {
  if (record.empty())
    return;
  std::istringstream lines{std::string{record}};
  for (rollback one; lines >> one.id >> one.last_position;)
    all_.push_back(one);
}

std::string stream_rollbacks::to_record() const {
  std::string text;
  for (const auto& one : all_)
    text +=
      std::to_string(one.id) + ' ' + std::to_string(one.last_position) + '\n';
  return text;
}

void stream_rollbacks::add(std::uint64_t wall_ms, std::uint64_t last_position) {
  // The time tells two restores of one backup apart.
  all_.push_back({std::max(wall_ms, latest() + 1), last_position});
}

std::uint64_t stream_rollbacks::latest() const noexcept {
  return all_.empty() ? 0 : all_.back().id;
}

std::uint64_t stream_rollbacks::position_max(std::uint64_t id) const noexcept {
  const auto seen =
    std::find_if(all_.begin(), all_.end(),
                 [id](const rollback& one) { return one.id == id; });
  const auto unseen = seen == all_.end() ? all_.begin() : seen + 1;
  return unseen == all_.end() ? ~std::uint64_t{0} : unseen->last_position;
}

std::vector<std::uint64_t> stream_rollbacks::positions() const {
  std::vector<std::uint64_t> found;
  found.reserve(all_.size());
  for (const auto& one : all_)
    found.push_back(one.last_position);
  return found;
}

} // namespace troupe::shard
