#pragma once
// Whether the shards agree on the commands that they forward to each other.

#include "shard/state/row_codec.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe::cli {

/// A shard applies forwarded commands by their numbers, without a gap. Shards
/// of different moments either wait for a command that no outbox has, or ignore
/// new commands as repetitions. No I/O.
class outbox_check {
public:
  void add_position(std::uint16_t shard, const shard::applied_row& position);
  /// A command in the outbox of `from`.
  void add_command(std::uint16_t from, std::uint16_t to,
                   std::uint64_t sequence);
  /// The shard's log has entries that its rows lack. It may therefore have sent
  /// and applied more than its rows say.
  void set_unfinished(std::uint16_t shard) { unfinished_.insert(shard); }
  /// The shard is on other nodes, so nothing can be compared with it.
  void set_absent(std::uint16_t shard) { absent_.insert(shard); }

  /// A sentence for each pair of shards that does not fit.
  std::vector<std::string> problems() const;
  bool has_unfinished_shard() const noexcept { return !unfinished_.empty(); }
  /// Whether each shard has applied exactly the commands that were sent to it.
  bool is_at_rest() const;

private:
  struct channel {
    std::uint64_t sent = 0;    ///< according to the sender
    std::uint64_t applied = 0; ///< according to the receiver
    std::uint64_t kept = 0;    ///< the number of commands in the outbox
    std::uint64_t oldest = ~std::uint64_t{0}; ///< in the outbox
  };
  /// By sender and receiver.
  std::map<std::pair<std::uint16_t, std::uint16_t>, channel> channels_;
  std::set<std::uint16_t> unfinished_;
  std::set<std::uint16_t> absent_;
};

/// Passes the rows of the families `applied` and `outbox` to an `outbox_check`.
class outbox_rows final : public shard::row_target {
public:
  outbox_rows(outbox_check& check, std::uint16_t shard)
    : check_(check),
      shard_(shard) {}
  void load(const shard::applied_row& x) override {
    check_.add_position(shard_, x);
  }
  void load_outbox(std::uint16_t to, shard::forward_command&& x) override {
    check_.add_command(shard_, to, x.sequence);
  }

private:
  outbox_check& check_;
  std::uint16_t shard_;
};

} // namespace troupe::cli
