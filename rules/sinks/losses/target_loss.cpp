#include "rules/sinks/losses/target_loss.hpp"

#include "base/time_text.hpp"

#include <algorithm>
#include <sstream>

namespace troupe::rules::sinks {

void lost_period::add(const lost_period& other) {
  if (other.to_ms == 0)
    return;
  from_ms = to_ms == 0 ? other.from_ms : std::min(from_ms, other.from_ms);
  to_ms = std::max(to_ms, other.to_ms);
}

std::string lost_period::text() const {
  return (from_ms == 0 ? "up to "
                       : "between " + base::print_time(from_ms) + " and ")
         + base::print_time(to_ms + 999);
}

target_loss target_loss::from_record(const std::string& record) {
  target_loss loss;
  std::istringstream in{record};
  in >> loss.connector >> loss.found >> loss.written >> loss.lost.from_ms
    >> loss.lost.to_ms >> loss.unkept.from_ms >> loss.unkept.to_ms
    >> loss.is_sent_again;
  return loss;
}

std::string target_loss::to_record() const {
  std::ostringstream out;
  out << connector << ' ' << found << ' ' << written << ' ' << lost.from_ms
      << ' ' << lost.to_ms << ' ' << unkept.from_ms << ' ' << unkept.to_ms
      << ' ' << is_sent_again;
  return out.str();
}

void target_loss::add(const target_loss& other) {
  lost.add(other.lost);
  unkept.add(other.unkept);
  is_sent_again = is_sent_again || other.is_sent_again;
}

std::string target_loss::describe() const {
  auto text = "a cursor in the target has gone back, as after a fail-over to a "
              "standby that lacks commits: records of messages received "
              + lost.text() + " may be missing";
  if (unkept.to_ms == 0)
    text += ". All of these messages were kept, and are sent again";
  else if (is_sent_again)
    text += ". The kept messages are sent again. Recover those received "
            + unkept.text() + " from the former primary";
  else
    text += ", and are not sent again, because the action's keep_delivered "
            "does not cover them. Recover them from the former primary";
  return text + ". To clear this alarm, disable and enable the connector";
}

delivery_times::delivery_times(const std::string& record) {
  std::istringstream in{record};
  for (entry next; in >> next.sequence >> next.at_ms;)
    entries_.push_back(next);
}

std::string delivery_times::to_record() const {
  std::string record;
  for (const auto& one : entries_)
    record +=
      std::to_string(one.sequence) + ' ' + std::to_string(one.at_ms) + '\n';
  return record;
}

void delivery_times::note(std::uint64_t sequence, std::int64_t now_ms,
                          std::int64_t keep_ms) {
  // After a recovery, a shard can be behind the notes in shard 0.
  std::erase_if(entries_,
                [&](const entry& one) { return one.sequence > sequence; });
  if (entries_.empty()
      || (sequence > entries_.back().sequence
          && now_ms >= entries_.back().at_ms + keep_ms / 4))
    entries_.push_back({sequence, now_ms});
}

std::uint64_t delivery_times::take_expired(std::int64_t now_ms,
                                           std::int64_t keep_ms) {
  std::uint64_t sequence = 0;
  while (!entries_.empty() && entries_.front().at_ms + keep_ms <= now_ms) {
    sequence = entries_.front().sequence;
    entries_.erase(entries_.begin());
  }
  return sequence;
}

} // namespace troupe::rules::sinks
