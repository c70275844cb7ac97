#pragma once
// Breaks a rule: a node acts on entries before they are committed.

#include "shard/log/raft_records.hpp"
#include "shard/log/replicated_log.hpp"
#include "shard/log_codec.hpp"
#include "storage/log_store.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <utility>

namespace troupe::simulator {

/// Reports what this node has on its own disk for committed.
class early_log final : public shard::replicated_log {
public:
  /// @param acts  whether it does so now, or waits as it should.
  early_log(std::uint16_t shard, storage::log_store& store,
            const shard::time_base& times, shard::log_index applied,
            shard::replicated_log::committed next, std::function<bool()> acts)
    : shard_(shard),
      store_(store),
      times_(times),
      told_(applied),
      next_(std::move(next)),
      acts_(std::move(acts)) {}

  void begin(std::unique_ptr<shard::replicated_log> log) {
    log_ = std::move(log);
  }
  /// For the log that is behind this one.
  void commit(shard::log_index index, const shard::entry_ptr& entry) {
    tell(index, entry);
  }

  bool leads() const noexcept override { return log_->leads(); }
  std::uint64_t term() const noexcept override { return log_->term(); }
  std::span<const shard::node_id> voters() const noexcept override {
    return log_->voters();
  }
  void append(const shard::entry_ptr& entry) override { log_->append(entry); }
  void settle(bool counted) noexcept override { log_->settle(counted); }
  void read_index(const read_done& done) override { log_->read_index(done); }
  std::size_t outstanding() const noexcept override {
    return log_->outstanding();
  }
  std::size_t take_size() noexcept override { return log_->take_size(); }
  shard::log_index propose(shard::entry_ptr entry) override {
    return log_->propose(std::move(entry));
  }
  void appended(shard::log_index index) override {
    log_->appended(index);
    if (index == 0 || !acts_())
      return;
    std::deque<std::pair<shard::log_index, shard::entry_ptr>> all;
    store_.read(shard_, told_ + 1,
                [&](std::uint64_t at, std::span<const std::uint8_t> in) {
                  if (at <= index)
                    all.emplace_back(at, read(in));
                  return at < index;
                });
    for (auto& [at, x] : all)
      tell(at, x);
  }

private:
  shard::entry_ptr read(std::span<const std::uint8_t> in) const {
    const auto x = shard::decode_raft_entry(in);
    if (x.bytes.empty() || x.type == shard::entry_type::members)
      return std::make_shared<shard::log_entry>();
    return std::make_shared<shard::log_entry>(
      shard::decode_entry(x.bytes, times_));
  }
  void tell(shard::log_index index, const shard::entry_ptr& entry) {
    if (index <= told_)
      return;
    told_ = index;
    next_(index, entry);
  }

  std::uint16_t shard_;
  storage::log_store& store_;
  const shard::time_base& times_;
  shard::log_index told_;
  shard::replicated_log::committed next_;
  std::function<bool()> acts_;
  std::unique_ptr<shard::replicated_log> log_;
};

} // namespace troupe::simulator
