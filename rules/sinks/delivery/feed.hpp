#pragma once
// The messages of some shards for one sink, and its cursors there.

#include "rules/sinks/delivery/shard_port.hpp"
#include "rules/sinks/delivery/sink_inbox.hpp"
#include "rules/sinks/delivery/split_gate.hpp"
#include "rules/sinks/losses/delivery_ledger.hpp"

#include <deque>
#include <map>

namespace troupe::rules::sinks {

/// Reads only when all before is taken, and one page of a backlog at a time:
/// what waits for a target waits on the disk. One thread at a time.
class feed {
public:
  /// @param page_size  messages
  feed(shard_port& port, sink_inbox& inbox, delivery_ledger& ledger,
       const split_gate& gate, std::span<const std::uint16_t> shards,
       std::size_t page_size);
  ~feed();
  feed(const feed&) = delete;
  feed& operator=(const feed&) = delete;

  /// Asks the shards that have something, if nothing is left of the last time.
  void refill(const std::stop_token& stop);
  /// Nullopt: nothing more until `refill`.
  std::optional<item> next();
  /// The message that `next` has just given comes again.
  void put_back(item&& what);
  /// Returns some of the messages that `next` will give, and takes none.
  std::vector<item> peek(std::size_t most) const;
  /// Takes the message that was put back last, if it is still the next one.
  std::optional<item> take_back();
  /// Counts the times that shards were asked.
  std::uint64_t reads() const noexcept { return reads_; }
  /// Whether there is more than was taken, for which no word will come.
  bool has_more() const;
  /// Whether word has come since `refill` looked.
  bool has_news() const;
  /// Likewise, and of enough for a whole batch.
  bool has_batch() const;
  std::size_t size() const noexcept { return read_.size(); }
  /// Tells the inbox how far the shards have been read.
  void show_positions();

  /// The sink is done with all that `next` has given.
  void all_done();
  /// Everything that was taken is done, up to these sequences of these shards.
  void done_before(const std::map<std::uint16_t, std::uint64_t>& first_waiting);
  /// Whether the shards have yet to hear of that.
  bool is_ahead() const;
  void advance();

  /// Forgets what was read of shards that another node has led since.
  /// @returns these.
  std::vector<std::uint16_t> give_up_lost();
  /// Forgets what was read of a shard, and reads it again from this place.
  void rewind(const shard_port::place& to);

private:
  struct cursor {
    std::uint16_t shard = 0;
    // Sequences, each at most the one before it:
    std::uint64_t read = 0;
    std::uint64_t taken = 0;
    std::uint64_t done = 0;
    std::uint64_t advanced = 0;
    bool behind = true;     ///< more may wait than was read
    std::uint64_t term = 0; ///< in which it reads; see `shard_port::term_of`
  };
  /// Whether this node has led the shard since `give_up_lost` last looked.
  bool is_still_led(const cursor& x) const;
  cursor& cursor_of(std::uint16_t shard);
  std::optional<item> next_passing();

  shard_port& port_;
  sink_inbox& inbox_;
  delivery_ledger& ledger_;
  const split_gate& gate_;
  const std::size_t page_size_;
  std::vector<cursor> cursors_; ///< by shard, ascending
  std::deque<item> read_;
  std::optional<item> put_back_; ///< the last one, without its message
  std::uint64_t reads_ = 0;
  std::size_t backlog_turn_ = 0; ///< in `cursors_`
  std::size_t passing_turn_ = 0; ///< likewise
  bool may_pass_ = true;         ///< the inbox was not seen to be empty
  bool passing_is_next_ = false; ///< neither kind starves the other
};

} // namespace troupe::rules::sinks
