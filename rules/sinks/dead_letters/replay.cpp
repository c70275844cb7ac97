#include "rules/sinks/dead_letters/replay.hpp"

#include "protocol/safe_text.hpp"
#include "rules/sinks/dead_letters/dead_letter_store.hpp"
#include "rules/sinks/delivery/batch.hpp"
#include "rules/sinks/delivery/built_in.hpp"
#include "rules/sinks/engine.hpp"
#include "rules/sinks/input/message_columns.hpp"
#include "rules/sinks/node_port.hpp"

namespace troupe::rules::sinks {

namespace {

using connectors::outcome;

constexpr std::size_t letters_per_replay_page = 500;

/// One call of `replay_dead_letters`.
///
/// Records are sent with the queue's own sink id and with the letter's id as
/// their sequence. An SQL target therefore keeps a cursor for the queue, and
/// writes a letter once however often its replay is interrupted.
class replay {
public:
  replay(node_port& port, engine& rules, dead_letter_queue& queue,
         std::string sink_id, const session_replayer& to_session,
         const std::stop_token& stop)
    : port_(port),
      engine_(rules),
      queue_(queue),
      sink_id_(std::move(sink_id)),
      to_session_(to_session),
      stop_(stop),
      world_(&rules.schemas()) {}

  base::result<replay_report> run(std::uint64_t up_to) {
    report_.up_to = std::min(up_to, queue_.stats().newest_id);
    while (!must_stop() && done_id_ < report_.up_to) {
      auto page = queue_.read(done_id_, letters_per_replay_page, stop_);
      if (!page)
        return page.error();
      std::erase_if(*page,
                    [&](const dead_letter& x) { return x.id > report_.up_to; });
      if (page->empty())
        break;
      deliver_all(*page);
      if (const auto removed = queue_.remove(done_id_, stop_); !removed)
        return removed.error();
    }
    if (error_) {
      error_->message =
        "the replay stopped after " + std::to_string(report_.replayed)
        + " dead letters, and the others stay stored: " + error_->message;
      return *error_;
    }
    report_.remaining = queue_.count_up_to(report_.up_to);
    return report_;
  }

private:
  /// A record that waits to be sent, and the letter that it comes from.
  struct source_of_record {
    const dead_letter* letter = nullptr;
    bool is_last = false; ///< of its letter
  };

  bool must_stop() const {
    return error_ || stop_.stop_requested() || clock::now() > deadline_;
  }

  void deliver_all(std::span<const dead_letter> letters) {
    for (const auto& letter : letters) {
      if (must_stop())
        break;
      if (!letter.key.empty() && !keys_.insert(letter.key).second) {
        if (flush()) // a duplicate of an earlier letter
          done_id_ = letter.id;
      } else if (letter.kind == dead_letter_kind::action) {
        add_outputs(letter);
      } else if (flush()) {
        hand_back(letter);
      }
    }
    flush();
  }

  /// Publishes a source's letter, or returns one to its group or session.
  void hand_back(const dead_letter& letter) {
    if (const auto wrong = wrong_with_topic(letter.message->topic());
        letter.kind == dead_letter_kind::source && !wrong.empty())
      return keep(letter, "its topic " + std::string{wrong});
    shard_port::publication again{letter.replayed_message(port_.now())};
    again.is_reply = again.may_rewrite = true;
    base::result<void> result;
    if (letter.kind == dead_letter_kind::group)
      result =
        port_.return_to_group(letter.name, letter.filter, again.message, stop_);
    else if (letter.kind == dead_letter_kind::session)
      result = to_session_(letter, again.message);
    else if (!port_.publish({&again, 1}, stop_).empty())
      result = base::error{base::error_kind::unavailable,
                           "the disk is full, or the cluster has no majority"};
    if (!again.unjudged.empty())
      keep(letter, again.unjudged);
    else if (result)
      finish(letter);
    else if (result.error().kind == base::error_kind::not_found
             || result.error().kind == base::error_kind::conflict)
      keep(letter, result.error().message);
    else
      error_ = result.error();
  }

  void add_outputs(const dead_letter& letter) {
    if (letter.sink != plan_sink_) {
      if (!flush())
        return;
      plan_sink_ = letter.sink;
      plan_ = engine_.plan_of(letter.rule, letter.sink, letter.name);
    }
    auto made = records_of(letter);
    if (!made) {
      if (!flush())
        return;
      if (made.error().kind == base::error_kind::unavailable)
        error_ = made.error();
      else
        keep(letter, made.error().message);
      return;
    }
    if (made->empty()) {
      if (flush())
        finish(letter);
      return;
    }
    for (auto& record : *made) {
      record.writers = plan_->action->lineage.writers_of(
        queue_.shard_of_letter(letter.id), letter.id);
      records_.push_back(std::move(record));
      sources_.push_back({&letter});
    }
    sources_.back().is_last = true;
  }

  /// Evaluates the current version of the rule.
  /// @returns no record if corrected SQL filters the message out.
  base::result<std::vector<connectors::record>>
  records_of(const dead_letter& letter) {
    const auto failure = [&](base::error_kind kind, const std::string& why) {
      return base::error{kind, "rule " + letter.rule + ": " + why};
    };
    const message_columns input{*letter.message, letter.rule,
                                letter.received_ms, &port_};
    connectors::position at{0, letter.first_item, letter.id, letter.received_ms,
                            input.from().clock_lead_ms};
    latest_ms_ = std::max(latest_ms_, at.later_ms());
    if (!plan_ || !plan_->rule->statement || !plan_->action->templates)
      return failure(base::error_kind::conflict, "the rule or its action "
                                                   + letter.name
                                                   + " is deleted or disabled");
    sql::arena memory;
    std::vector<sql::value> outputs;
    const auto done =
      plan_->rule->statement->evaluate(input, world_, memory, outputs);
    if (done.verdict == sql::verdict::postponed)
      return failure(base::error_kind::unavailable, done.reason);
    if (done.verdict == sql::verdict::no_result && queue_.has_sql_failures())
      return std::vector<connectors::record>{};
    if (done.verdict != sql::verdict::passed || at.item >= outputs.size())
      return failure(base::error_kind::invalid,
                     done.reason.empty()
                       ? "its SQL no longer has this output for the message"
                       : done.reason);
    std::vector<connectors::record> made;
    try {
      for (; at.item < outputs.size() && at.item <= letter.last_item; ++at.item)
        made.push_back(make_record(*plan_, port_, input, outputs[at.item], at,
                                   latest_ms_, memory));
    } catch (const std::exception& e) {
      return failure(base::error_kind::invalid, e.what());
    }
    return made;
  }

  /// Sends the records that wait. @returns false if the replay has to stop.
  bool flush() {
    std::size_t window = records_.empty() ? 0 : plan_->action->batch_size;
    bool is_repeat = false;
    for (next_ = 0; next_ < records_.size() && !error_;) {
      if (must_stop() && (next_ == 0 || sources_[next_ - 1].is_last))
        break;
      const auto& action = *plan_->action;
      const auto some = std::span{records_}.subspan(
        next_, std::min(window, records_.size() - next_));
      const auto answer =
        action.pool->send(*action.templates, sink_id_, some, stop_);
      const auto left = take_answer(some.size(), answer);
      if (left == 0) {
        window = std::min(action.batch_size, 2 * window);
        is_repeat = false;
      } else if (left > 1) {
        window = answer.what == outcome::kind::rejected ? left / 2 : 1;
      } else if (answer.what == outcome::kind::rejected || is_repeat) {
        give_up_next(answer);
        is_repeat = false;
      } else { // the target may have taken it, and the answer was lost
        window = 1;
        is_repeat = true;
      }
    }
    records_.clear();
    sources_.clear();
    return !must_stop();
  }

  /// @returns how many of the records that were sent are still undecided.
  std::size_t take_answer(std::size_t sent, const outcome& answer) {
    // A failure of all records may hide a commit, so they are tried again.
    const bool is_in_doubt =
      answer.what != outcome::kind::rejected && answer.culprits.size() == sent;
    const auto culprits =
      is_in_doubt ? std::span<const std::size_t>{} : std::span{answer.culprits};
    const auto decided = answer.what == outcome::kind::done || !culprits.empty()
                           ? sent
                           : std::min(answer.taken, sent - 1);
    for (std::size_t i = 0; i < decided && !error_; ++i)
      if (std::binary_search(culprits.begin(), culprits.end(), i)) {
        give_up_next(answer);
      } else {
        plan_->count(&delivery_counters::matched, 1);
        plan_->count_taken(1, records_[next_].has_expired ? 1 : 0);
        pass_next();
      }
    return sent - decided;
  }

  /// Stores the next record as a letter again, unless the target is down.
  void give_up_next(const outcome& answer) {
    const auto& action = *plan_->action;
    if (answer.what != outcome::kind::rejected
        && action.pool->check(*action.templates, stop_).what
             != outcome::kind::done) {
      error_ = {base::error_kind::unavailable, answer.reason};
      return;
    }
    auto again = *sources_[next_].letter;
    const auto item = records_[next_].at.item;
    again.first_item = again.last_item = item;
    if (store_again(std::move(again), answer.reason))
      pass_next();
  }

  void pass_next() {
    if (const auto& source = sources_[next_++]; source.is_last)
      finish(*source.letter);
  }

  /// Keeps a letter that cannot be sent at all.
  void keep(const dead_letter& letter, const std::string& why) {
    if (store_again(letter, why))
      finish(letter);
  }

  /// The size limit does not apply, or a full store could not be replayed.
  bool store_again(dead_letter letter, const std::string& why) {
    letter.failed_ms = port_.wall_ms();
    letter.reason = why;
    // After an interruption an SQL target's cursor may pass over the original,
    // so the copy must not count as its duplicate.
    if (!letter.key.empty())
      letter.key = sink_id_ + '@' + std::to_string(letter.id) + '/'
                   + std::to_string(letter.first_item);
    if (const auto stored = queue_.append({&letter, 1}, stop_); !stored) {
      error_ = stored.error();
      return false;
    }
    failed_id_ = letter.id;
    report_.last_error = protocol::printable(protocol::shortened(why, 500));
    return true;
  }

  void finish(const dead_letter& letter) {
    ++(letter.id == failed_id_ ? report_.failed : report_.replayed);
    done_id_ = letter.id;
  }

  node_port& port_;
  engine& engine_;
  dead_letter_queue& queue_;
  const std::string sink_id_;
  const session_replayer& to_session_;
  const std::stop_token& stop_;
  sql::system_context world_;
  const clock::time_point deadline_ = clock::now() + replay_time_limit;
  replay_report report_;
  std::optional<base::error> error_;
  std::uint64_t done_id_ = 0;   ///< letters up to this one may be removed
  std::uint64_t failed_id_ = 0; ///< the last letter that was stored again
  std::int64_t latest_ms_ = 0;  ///< for `record::latest_ms`
  std::set<std::string> keys_;
  std::string plan_sink_;
  std::optional<sink_plan> plan_;
  std::vector<connectors::record> records_;
  std::vector<source_of_record> sources_;
  std::size_t next_ = 0; ///< the first undecided one of `records_`
};

} // namespace

base::result<replay_report>
replay_dead_letters(node_port& port, engine& rules, const std::string& queue,
                    std::uint64_t up_to, const session_replayer& to_session,
                    const std::stop_token& stop) {
  if (queue.starts_with(held_queue_prefix))
    return base::error{base::error_kind::conflict,
                       "held messages cannot be replayed: their source "
                       "publishes them in order when the receiver has room"};
  auto& store = port.dead_letters();
  const std::unique_lock lock(store.replay_mutex(), std::try_to_lock);
  if (!lock)
    return base::error{base::error_kind::conflict,
                       "another replay is running on this node: try again when "
                       "it has ended"};
  const auto opened = store.open(queue, stop);
  if (!opened)
    return opened.error();
  return replay{port, rules, **opened, store.replay_id(queue), to_session, stop}
    .run(up_to);
}

} // namespace troupe::rules::sinks
