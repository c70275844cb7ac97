#include "admin/operations/audit/audit_queue.hpp"

#include "shard/audit/audit_format.hpp"
#include "shard/state/shared_records.hpp"

#include <algorithm>
#include <cassert>
#include <tuple>

namespace troupe::admin {

bool audit_queue::add(shard::audit_item&& item, std::uint64_t ticket) {
  assert(ticket != 0);
  auto& of_chain =
    bytes_by_chain_[shard::audit_chain_name(item.tenant, item.sort)];
  if (of_chain >= chain_max
      || (bytes_ >= frequent_max && !shard::is_administrative(item.sort)))
    return false;
  of_chain += item.bytes();
  bytes_ += item.bytes();
  waiting_.push_back({std::move(item), ticket});
  return true;
}

void audit_queue::add_earlier(std::vector<shard::audit_item> earlier) {
  assert(sent_ == 0);
  // A clock may have gone back, so the time orders only the writers.
  std::map<std::string, std::int64_t> writer_ms;
  for (const auto& item : earlier)
    writer_ms.try_emplace(item.writer, item.at_ms);
  const auto order = [&writer_ms](const shard::audit_item& item) {
    return std::tie(writer_ms[item.writer], item.writer, item.number,
                    item.is_from_record);
  };
  std::sort(earlier.begin(), earlier.end(),
            [&](const auto& a, const auto& b) { return order(b) < order(a); });
  for (auto& item : earlier)
    waiting_.push_front({std::move(item), 0});
}

void audit_queue::confirm(
  const std::function<bool(const shard::audit_item&)>& is_stored) {
  for (; !waiting_.empty() && is_stored(waiting_.front().item);
       waiting_.pop_front()) {
    if (sent_ != 0)
      --sent_;
    if (const auto& [item, ticket] = waiting_.front(); ticket != 0) {
      bytes_by_chain_[shard::audit_chain_name(item.tenant, item.sort)] -=
        item.bytes();
      bytes_ -= item.bytes();
    }
  }
}

std::vector<std::vector<shard::audit_item>> audit_queue::take_batches() {
  constexpr std::size_t batches_max = 4;
  constexpr auto batch_bytes = shard::shared_records::value_max - 1'024;
  std::vector<std::vector<shard::audit_item>> batches;
  if (is_sending())
    return batches;
  for (std::size_t room = 0; sent_ < waiting_.size(); ++sent_) {
    const auto& item = waiting_[sent_].item;
    assert(item.bytes() <= batch_bytes);
    if (batches.empty() || item.bytes() > room) {
      if (batches.size() == batches_max)
        break;
      batches.emplace_back();
      room = batch_bytes;
    }
    room -= item.bytes();
    batches.back().push_back(item);
  }
  return batches;
}

std::vector<const shard::audit_item*> audit_queue::items() const {
  std::vector<const shard::audit_item*> all;
  all.reserve(waiting_.size());
  for (const auto& one : waiting_)
    all.push_back(&one.item);
  return all;
}

} // namespace troupe::admin
