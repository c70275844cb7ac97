#include "actors/shards/full_disks.hpp"

#include "actors/routing/reactor.hpp"

#include <optional>

namespace troupe::actors {

std::string full_disks::key_of(std::uint32_t node) {
  return prefix + std::to_string(node);
}

void full_disks::begin(shared_state& of) {
  of_ = &of;
  if (of.clustered())
    of.records.watch(prefix, [this](const std::string& key, const auto* now) {
      heard(key, now != nullptr);
    });
}

void full_disks::set_own(bool full) {
  const std::lock_guard lock(mutex_);
  own_ = full;
  decide();
  if (of_->clustered())
    tell();
}

void full_disks::tell() const {
  const auto node = shard::node_of(of_->options.life);
  of_->records.put(key_of(node),
                   own_ ? std::optional<std::string>{""} : std::nullopt,
                   shard::put_record_command::any, {});
}

void full_disks::heard(const std::string& key, bool full) {
  const bool is_own = key == key_of(shard::node_of(of_->options.life));
  const std::lock_guard lock(mutex_);
  if (is_own) {
    if (full != own_) // an earlier life has said so, or somebody else
      tell();
    return;
  }
  if (full)
    others_.insert(key);
  else
    others_.erase(key);
  decide();
}

void full_disks::decide() { of_->disk_full.store(own_ || !others_.empty()); }

} // namespace troupe::actors
