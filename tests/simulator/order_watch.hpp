#pragma once
// The order of messages across topics, connections and members of a group.

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace troupe::simulator {

class history;
struct arrival;
struct member;
struct publication;

/// Checks I13, I14 and I15 as messages arrive. Times are values of
/// `history::now`.
class order_watch {
public:
  /// Judges the first arrival of a message at an unshared subscriber.
  void check(history& seen, const member& to, const publication& x,
             const arrival& how);
  /// Judges the first arrival of a message at any member of a group.
  void check_shared(history& seen, const member& to, const publication& x);
  void session_ended(const member& who);

  /// @param count  how often the leaders have stopped waiting for a late node
  /// so far.
  void note_waivers(std::uint64_t count);
  /// @param count  how many messages the groups have recalled from nodes so
  /// far.
  void note_recalls(std::uint64_t count, std::uint64_t now);
  /// The nodes are healthy, and the connected members of the group stay and go
  /// on acknowledging, until `end_steady_work`. That leaves no cause for a
  /// recall.
  void begin_steady_work(const std::string& share, std::uint64_t now) {
    steady_since_[share] = now;
  }
  void end_steady_work() noexcept { steady_since_.clear(); }
  /// A node has missed acknowledgements, which then wait for no subscriber.
  void note_gap() noexcept { is_waived_ = true; }
  /// I13 promises nothing until `all_is_well`: a clock has stood still.
  void suspend() noexcept { ordered_since_ = UINT64_MAX; }
  /// All nodes have been prompt, and have heard from their peers, for over ten
  /// seconds.
  void all_is_well(std::uint64_t now) noexcept;

  bool hashes_topics = false; ///< The strategy of groups is `hash_topic`.
  /// I13 has no exception then, and needs no time between two messages.
  bool has_one_shard = false;

private:
  using stream = std::pair<std::size_t, std::string>; ///< publisher and topic
  struct receiver {
    const publication* sent_last = nullptr; ///< at QoS 1 or 2
    /// From the latest connection, or for a member of a group the last one
    /// sent.
    std::map<stream, const publication*> newest;
    /// Of a member of a group, by topic.
    std::map<std::string, const publication*> sent_last_on;
  };
  struct assignment {
    std::string member_name;
    std::uint64_t sent = 0; ///< of the last message that the member got
  };

  /// Whether a node has counted a recall that can explain this late message.
  bool use_recall(const history& seen, const member& to, const publication& x);

  std::map<std::string, receiver> receivers_; ///< by Client Identifier
  /// By group and topic.
  std::map<std::pair<std::string, std::string>, assignment> assignments_;
  std::map<std::string, std::uint64_t> steady_since_; ///< by group
  /// When each message was recalled that has not yet excused a late one.
  std::multiset<std::uint64_t> recalls_;
  std::uint64_t recalled_ = 0;
  std::uint64_t ordered_since_ = 0;
  std::uint64_t waivers_ = 0;
  bool is_waived_ = false;
};

} // namespace troupe::simulator
