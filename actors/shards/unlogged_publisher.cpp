#include "actors/shards/unlogged_publisher.hpp"

#include "actors/shards/local_delivery.hpp"
#include "actors/shards/proposal_pacer.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

/// Whether a client or a caller of the API has sent the message above QoS 0.
bool needs_order_across_topics(const shard::publish_command& x) {
  return x.message->qos() != protocol::qos::at_most_once
         && (x.message->publisher() != 0
             || (operator_questions::is_one(x.publisher) && !x.writer));
}

} // namespace

unlogged_publisher::unlogged_publisher(shard_access& access,
                                       proposer& proposals)
  : reactor_(access.here()),
    access_(access),
    proposer_(proposals),
    freed_(reactor_.dials().reactors) {}

// ---- choosing the way ------------------------------------------------------

bool unlogged_publisher::divert(command_batch& in) {
  // With a full disk, only the leader's word refuses a message.
  const bool trusts_cache =
    !reactor_.shared().disk_full.load(std::memory_order_relaxed);
  scratch_.swap(in.commands);
  diverting_ = &in;
  for (auto& command : scratch_) {
    auto* publish = std::get_if<shard::publish_command>(&command);
    if (publish == nullptr || proposer_.is_fenced(command)) {
      in.commands.push_back(std::move(command));
      continue;
    }
    const auto& message = *publish->message;
    if (!publish->logged && message.qos() != protocol::qos::at_most_once)
      publish->logged =
        trusts_cache && (prefers_log_ || stored_.expects(message.topic()));
    else if (!publish->logged && reactor_.keeps_qos0())
      publish->logged = stored_qos0_.contains(message.topic());
    const auto key = order_key(message, reactor_.order_keys());
    if (publish->publisher && message.qos() != protocol::qos::at_most_once)
      reactor_.pacer().note_request(key, reactor_.now());
    else if (publish->publisher)
      reactor_.pacer().note_message(message.publisher(), reactor_.now());
    // A reply that is exempt from a full disk takes no others into the log.
    const bool is_chained = reactor_.has_one_log()
                            && needs_order_across_topics(*publish)
                            && (trusts_cache || !publish->logged);
    order_.add({std::move(*publish), key, in.from, is_chained});
  }
  diverting_ = nullptr;
  scratch_.clear();
  return_credit();
  if (in.hurries)
    hurry();
  return std::exchange(is_due_, false);
}

std::uint64_t unlogged_publisher::relay(publication_order::publication&& what) {
  auto& command = what.command;
  auto& numbers = reactor_.numbers();
  count(numbers.unlogged_sent);
  count(numbers.uncommitted_bytes,
        static_cast<std::int64_t>(command.message->memory()));
  // The API and the rules wait for their QoS 0 messages too.
  const bool is_awaited = command.message->qos() != protocol::qos::at_most_once
                          || operator_questions::is_one(command.publisher);
  is_due_ = true;
  return sender_.add({std::move(command.message), command.publisher,
                      command.token, what.key, what.reactor, is_awaited,
                      what.is_chained});
}

void unlogged_publisher::log(publication_order::publication&& what) {
  if (diverting_ == nullptr) {
    proposer_.adopt(what.reactor, std::move(what.command));
    return;
  }
  if (what.reactor != diverting_->from) { // the proposer repays the batch's
    ++freed_[what.reactor];
    reactor_.shared().credits.to_shards(diverting_->from).use(1);
  }
  diverting_->commands.emplace_back(std::move(what.command));
}

void unlogged_publisher::hurry() {
  sender_.hurry();
  is_due_ = true;
}

bool unlogged_publisher::note_proposal() {
  // The rounds of refused entries are dropped here.
  proposed_rounds_.resize(
    std::max<std::size_t>(proposer_.entries_in_flight(), 1));
  proposed_rounds_.back() = proposer_.has_commands() ? 0 : order_.close_round();
  is_due_ = false;
  if (proposer_.pending() == nullptr)
    note_commit();
  return std::exchange(is_due_, false);
}

void unlogged_publisher::note_commit() {
  assert(!proposed_rounds_.empty());
  const auto round = proposed_rounds_.front();
  proposed_rounds_.erase(proposed_rounds_.begin());
  order_.set_committed(round);
}

// ---- batches ---------------------------------------------------------------

std::optional<publication_batch>
unlogged_publisher::next_batch(std::uint64_t stream) {
  // A client may have moved here from a dead node, whose messages must not
  // follow those of this one.
  if (stream == 0 || sender_.empty() || !proposer_.has_ended_incarnations())
    return std::nullopt;
  const auto finished_before = sender_.finished();
  auto batch = sender_.next_batch(stream, reactor_.now());
  if (sender_.finished() != finished_before)
    order_.set_finished(sender_.finished());
  return_credit();
  if (!batch)
    return batch;
  batch->life = access_.life();
  batch->fences = proposer_.fences();
  batch->floor = order_.is_committed(pinned_round_)
                   ? sender_.finished()
                   : std::min(sender_.finished(), pinned_floor_);
  for (const auto& one : batch->messages) {
    if (one.number > batch->repeated)
      break;
    count(reactor_.numbers().unlogged_repeated);
  }
  return batch;
}

void unlogged_publisher::left_backlog(const unlogged_publication& what) {
  ++freed_[what.reactor];
  count(reactor_.numbers().uncommitted_bytes,
        -static_cast<std::int64_t>(what.message->memory()));
}

void unlogged_publisher::return_credit() {
  auto& node = reactor_.shared();
  for (std::size_t from = 0; from < freed_.size(); ++from)
    if (freed_[from] != 0
        && node.credits.to_shards(from).give_back(
          std::exchange(freed_[from], 0)))
      node.reactors[from]->wake();
}

void unlogged_publisher::tick() {
  sender_.tick(reactor_.now());
  order_.trim();
}

// ---- outcomes --------------------------------------------------------------

void unlogged_publisher::finish(const publications_finished& report) {
  sender_.finish(report, reactor_.now(),
                 !reactor_.shared().disk_full.load(std::memory_order_relaxed));
  order_.set_finished(sender_.finished());
  return_credit();
}

void unlogged_publisher::finished(unlogged_publication&& what,
                                  publication_sender::outcome how,
                                  std::uint64_t repeated) {
  using outcome = publication_sender::outcome;
  using protocol::reason_code;
  if (how != outcome::returned
      && what.message->qos() != protocol::qos::at_most_once)
    stored_.remove(what.message->topic());
  if (how == outcome::unmatched && reactor_.tracing())
    reactor_.trace_message("unmatched", *what.message, {},
                           "no subscriber matches");
  if (how != outcome::returned)
    acknowledge(what, how == outcome::unmatched
                        ? reason_code::no_matching_subscribers
                        : reason_code::success);
  else if (reactor_.shared().disk_full.load(std::memory_order_relaxed))
    acknowledge(what, reason_code::quota_exceeded);
  else
    log_returned(std::move(what), repeated);
}

void unlogged_publisher::acknowledge(const unlogged_publication& what,
                                     protocol::reason_code reason) {
  if (what.publisher)
    acknowledge_publish(reactor_, what.publisher, {what.token, reason});
}

void unlogged_publisher::log_returned(unlogged_publication&& what,
                                      std::uint64_t repeated) {
  count(reactor_.numbers().unlogged_returned);
  if (what.message->qos() != protocol::qos::at_most_once)
    stored_.add(what.message->topic());
  else if (reactor_.keeps_qos0())
    stored_qos0_.add(what.message->topic());
  if (repeated != 0) {
    pinned_floor_ = order_.is_committed(pinned_round_)
                      ? repeated - 1
                      : std::min(pinned_floor_, repeated - 1);
    pinned_round_ = order_.open_round();
  }
  order_.note_returned(what.key, what.is_chained
                                   ? std::optional{chain_key(*what.message)}
                                   : std::nullopt);
  shard::publish_command command;
  command.message = std::move(what.message);
  command.publisher = what.publisher;
  command.token = what.token;
  command.relayed_as = repeated;
  reactor_.shared().credits.to_shards(what.reactor).use(1);
  proposer_.adopt(what.reactor, std::move(command));
}

// ---- fences ----------------------------------------------------------------

void unlogged_publisher::drop(
  const std::function<bool(client_ref)>& is_fenced) {
  const auto dropped = static_cast<std::uint64_t>(sender_.fence(is_fenced));
  order_.drop([&](const publication_order::publication& x) {
    if (!is_fenced(x.command.publisher))
      return false;
    ++freed_[x.reactor];
    proposer_.count_too_late(x.command);
    return true;
  });
  order_.set_finished(sender_.finished());
  count(reactor_.numbers().accepted_too_late, dropped);
  return_credit();
}

void unlogged_publisher::fence(client_ref former) {
  drop([former](client_ref who) { return who == former; });
}

void unlogged_publisher::reconcile_with_gap() {
  drop([](client_ref who) { return static_cast<bool>(who); });
}

} // namespace troupe::actors
