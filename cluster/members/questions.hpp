#pragma once
// What nodes ask each other about themselves, beside their logs.

#include "cluster/members/letters.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

namespace troupe::cluster::members {

struct question_limits {
  std::size_t question_max = std::size_t{1} << 20; ///< bytes
  std::size_t answer_max = std::size_t{8} << 20;   ///< bytes
  /// Questions of one node that are being answered here; more are refused.
  /// It exceeds the number of threads with which a node asks.
  std::size_t at_once = 256;
};

struct node_answer {
  links::node_id from = links::node_id::none;
  bool came = false;
  std::string text; ///< the answer, or why there is none
};

/// Questions to other nodes, each with one answer or the reason why there is
/// none. Thread-safe; calls its owner on the thread that brought the news, and
/// under no lock. It has no clock: `expire` ends what takes too long.
class questions {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// Takes the answer to a question, on any thread, while this is alive.
  using reply = std::function<void(std::string answer)>;
  /// Answers what another node asks. Must not wait.
  using answerer =
    std::function<void(links::node_id from, std::string question, reply done)>;
  /// In the order in which nodes were named.
  using listener = std::function<void(std::vector<node_answer> all)>;

  /// @param out  outlives this.
  questions(post& out, answerer f, const question_limits& limits = {});

  /// Asks each of these nodes. `told` is called once, when all have answered or
  /// cannot any more, or after `until`; at once if none is connected.
  void ask(const std::vector<links::node_id>& whom, const std::string& text,
           time_point until, listener told);

  /// A letter of kind `question` or `reply`.
  /// @throws shard::record_error  if it is malformed.
  void take(links::node_id from, letter_kind kind, links::bytes_view bytes);
  void up(links::node_id peer);
  void down(links::node_id peer);
  /// To be called about ten times a second while `open`.
  void expire(time_point now);
  bool open() const;

private:
  struct pending {
    std::vector<node_answer> all;
    std::set<links::node_id> missing;
    time_point until;
    listener told;
  };

  void answer(links::node_id from, std::string_view text, std::uint64_t number);
  void settle(links::node_id from, std::uint64_t number, bool came,
              std::string text);
  void send(links::node_id to, letter_kind kind, std::string bytes);

  post& out_;
  answerer answer_;
  question_limits limits_;
  mutable std::mutex mutex_;
  std::set<links::node_id> up_;
  std::map<links::node_id, std::size_t> answering_;
  std::map<std::uint64_t, pending> pending_; ///< by number
  std::uint64_t last_ = 0;
};

} // namespace troupe::cluster::members
