#pragma once
// The one place where the threads of sinks meet the reactors of their node.

#include "actors/routing/metadata/record_board.hpp"
#include "base/cluster_version.hpp"
#include "rules/sinks/delivery/shard_port.hpp"
#include "rules/sinks/losses/delivery_notes.hpp"

#include <atomic>
#include <map>
#include <memory>

namespace troupe::actors {
class alarm_board;
class node;
class rule_taps;
} // namespace troupe::actors

namespace troupe::rules::sinks {

class dead_letter_store;

class node_port final : public shard_port {
public:
  /// @param of  runs for as long as this is used.
  explicit node_port(actors::node& of);
  ~node_port() override;

  std::size_t shards() const override;
  const protocol::topic_keys& topic_keys() const override;
  std::optional<std::uint64_t> split_sequence() const override;
  bool leads(std::uint16_t shard) const override { return leads_[shard]; }
  std::uint64_t term_of(std::uint16_t shard) const override {
    return terms_[shard];
  }
  std::vector<page> read(const std::string& holder, std::span<const place> from,
                         std::size_t limit, std::stop_token stop) override;
  void advance(const std::string& holder, std::uint16_t shard,
               std::uint64_t sequence) override;
  void advance_as(shard::leader_term leader, const std::string& holder,
                  std::uint64_t sequence) override;
  std::vector<std::size_t> publish(std::span<publication> what,
                                   std::stop_token stop) override;
  base::result<void> store_dead_letters(std::span<const dead_letter> letters,
                                        const std::stop_token& stop) override;
  bool is_newest(const std::string& rule, std::uint64_t revision,
                 std::stop_token stop) override;
  protocol::time_point now() const override;
  protocol::time_point now_for(const protocol::message& of) const override;
  std::int64_t received_ms(const protocol::message& of) const override;
  protocol::origin new_origin() const override;
  void log(bool warning, std::string_view cause,
           std::string_view text) override;
  std::string device_group_path(std::string_view id) const override;
  bool is_of_full_tenant(std::string_view topic) const override;
  std::string size_refusal(const protocol::message& message) const override;
  waiting_limits limits_of_waiting() const override;
  base::cluster_history data_history() const override;
  bool is_standby() const override;
  delivery_notes* notes() override { return &notes_; }
  rule_trace trace_of(const std::string& rule) override;

  std::string_view node_name() const;
  bool clustered() const;
  base::result<void> require(const base::feature& needed) const;
  std::int64_t wall_ms() const;
  /// Now, as `received_ms` counts.
  std::int64_t shard_ms() const;
  actors::record_board& records();
  actors::alarm_board& alarms();
  dead_letter_store& dead_letters() { return *dead_letters_; }
  /// Stores a message for one durable group, and waits until that is committed.
  /// The error is `not_found` if the group is not durable or does not exist.
  base::result<void> return_to_group(const std::string& share_name,
                                     const std::string& filter,
                                     const protocol::message_ptr& message,
                                     const std::stop_token& stop);

  /// Waits until all shards refuse the publications of earlier leaders.
  /// Fails if `leader` has been superseded itself.
  base::result<void> fence_before(shard::leader_term leader,
                                  const std::stop_token& stop);
  bool fence_own_shard(shard::leader_term leader,
                       const std::stop_token& stop) override;
  bool is_disk_full() const;

  /// The number of shards of a split that is under way, or 0. No sink or source
  /// may run meanwhile, since it would address shards by two maps.
  std::size_t coming_shards() const;
  /// None runs any more, so the node may go on with the split. One thread.
  void allow_split();
  /// Finds out what `leads` and `term_of` answer. One thread.
  /// @returns the shards for which that has changed.
  std::vector<std::uint16_t> look_for_leaders();
  /// Waits until all reactors have them.
  void set_taps(const std::shared_ptr<const actors::rule_taps>& to);
  /// Proposes all writes at once, and returns their answers in the same order.
  std::vector<actors::record_board::answer>
  put_records(std::vector<shard::put_record_command> writes,
              const std::stop_token& stop);
  /// Waits until each shard has committed the holds that records have led to.
  /// @returns false if that takes more than a few seconds.
  bool await_holds(const std::stop_token& stop);
  /// The sequence of the newest message of each shard that answers in time.
  std::map<std::uint16_t, std::uint64_t> last_sequences();

private:
  actors::node& node_;
  std::vector<std::atomic<bool>> leads_;
  std::vector<std::atomic<std::uint64_t>> terms_;
  std::vector<std::atomic<std::uint64_t>> fenced_terms_;
  bool allows_split_ = false;
  delivery_notes notes_{*this};
  std::unique_ptr<dead_letter_store> dead_letters_; ///< last: it has a thread
};

} // namespace troupe::rules::sinks
