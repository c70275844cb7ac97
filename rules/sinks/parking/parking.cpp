#include "rules/sinks/parking/parking.hpp"

#include "rules/sinks/delivery/lane.hpp"

namespace troupe::rules::sinks {
namespace {

using connectors::outcome;
using routing = connectors::action::routing;

/// After sending from a queue for so long, the worker turns to its batch.
constexpr std::chrono::milliseconds longest_turn{50};
/// Failing retries take at most a tenth of a worker's time.
constexpr int pause_factor = 9;
constexpr std::chrono::milliseconds shortest_pause{20};
constexpr std::chrono::minutes longest_pause{2};

/// Another worker may not have sent an earlier record for the same partition
/// yet. The queue has to begin there, or later records of that record's topic
/// could leave the queue before it.
const connectors::record& first_like(const connectors::record& blocked,
                                     std::uint32_t partitions,
                                     std::span<const connectors::record> all,
                                     const connectors::action& action) {
  const auto destination = action.destination_of(blocked);
  const auto partition = action.partition_hash(blocked) % partitions;
  return *std::ranges::find_if(all, [&](const connectors::record& one) {
    return &one == &blocked
           || (one.at.shard == blocked.at.shard
               && (one.at.sequence == 0) == (blocked.at.sequence == 0)
               && action.partition_hash(one) % partitions == partition
               && action.destination_of(one) == destination);
  });
}

} // namespace

parking::parking(const sink_plan& plan, sink_history& history, shard_port& port,
                 sql::context& world, std::span<const std::uint16_t> shards,
                 std::size_t workers, std::stop_token stop)
  : plan_(plan),
    history_(history),
    port_(port),
    stop_(std::move(stop)),
    sender_(plan, history, port, world, workers, stop_) {
  if (std::ranges::count(plan.rule->parking, plan.id) != 0)
    shards_.assign(shards.begin(), shards.end());
}

bool parking::follow_leaders() {
  for (const auto number : shards_) {
    const bool is_led = port_.leads(number);
    const shard::leader_term leader{number, port_.term_of(number)};
    if (const auto known = logs_.find(number);
        known != logs_.end()
        && (!is_led || known->second.term() != leader.term))
      logs_.erase(known);
    if (is_led
        && !logs_.try_emplace(number, plan_, port_, leader, stop_)
              .first->second.load())
      return false;
  }
  return true;
}

base::result<void> parking::divert(batch& from) {
  if (shards_.empty())
    return {};
  if (!follow_leaders())
    return base::error{base::error_kind::unavailable,
                       "a shard does not answer"};
  struct addition {
    std::vector<parked_output> outputs;
    std::vector<std::size_t> places;
  };
  std::map<parked_queue*, addition> additions;
  std::vector<std::size_t> gone;
  const auto records = from.records();
  for (std::size_t place = 0; place < records.size(); ++place) {
    const auto& at = records[place].at;
    const auto log = logs_.find(at.shard);
    if (at.sequence != 0
        && (log == logs_.end() || log->second.term() != at.leader_term))
      return base::error{base::error_kind::unavailable,
                         "a shard has changed its leader"};
    if (log == logs_.end())
      continue;
    if (log->second.has(at)) {
      gone.push_back(place);
    } else if (auto* queue = log->second.queue_for(records[place])) {
      additions[queue].outputs.push_back({from.message_of(place), at});
      additions[queue].places.push_back(place);
    }
  }
  const auto log_of = [&](const addition& added) -> parking_log& {
    return logs_.at(added.outputs.front().at.shard);
  };
  std::vector<shard_port::publication> entries;
  entries.reserve(additions.size());
  for (const auto& [queue, added] : additions)
    entries.push_back(log_of(added).entry_for(*queue, added.outputs));
  std::vector<std::size_t> failed;
  if (!entries.empty())
    failed = port_.publish(entries, stop_);
  std::size_t index = 0;
  for (const auto& [queue, added] : additions)
    if (!std::ranges::binary_search(failed, index++)) {
      log_of(added).note_added(*queue, added.outputs);
      gone.insert(gone.end(), added.places.begin(), added.places.end());
    }
  from.remove(std::move(gone));
  is_diverting_ = !failed.empty();
  if (is_diverting_)
    return base::error{base::error_kind::exhausted,
                       "failing records cannot be parked: the disk is full, or "
                       "the cluster has no majority"};
  return {};
}

std::uint64_t parking::waiting_for(std::uint64_t destination) const {
  std::uint64_t sum = 0;
  for (const auto& [number, log] : logs_)
    for (const auto& queue : log.queues())
      sum += queue.label.destination == destination ? queue.waiting : 0;
  return sum;
}

blockage_watch::choices
parking::choices_for(const connectors::record& failed) const {
  blockage_watch::choices possible{parks_topics(), infers_destinations()};
  const auto destination = destination_hash(*plan_.action->templates, failed);
  for (const auto& [number, log] : logs_)
    for (const auto& queue : log.queues())
      if (queue.label.destination == destination && queue.waiting != 0) {
        possible.parked_topics += queue.label.topic ? 1 : 0;
        possible.is_destination_parked |= !queue.label.topic;
      }
  return possible;
}

// The batch's first record is the oldest of its topic that the target lacks.
bool parking::open_topic_queue(const batch& failed) {
  const auto& first = failed.records().front();
  const auto log = logs_.find(first.at.shard);
  auto* queue =
    log == logs_.end() ? nullptr : log->second.open_for_topic(first);
  if (queue == nullptr)
    return false;
  queue->retries.suspect();
  history_.excuse(failed.key_of(0));
  return true;
}

bool parking::open_queues(const batch& failed, std::size_t left,
                          outcome::kind answer,
                          const retry_policy::evidence& seen) {
  const auto& action = *plan_.action->templates;
  // The failed records of several workers are not all at the front.
  const auto records = failed.records();
  const bool may_park =
    !shards_.empty() && seen.reachable && answer != outcome::kind::rejected;
  if (may_park && uses_probes() && records.front().blocked_among == 0
      && (left == 1 || seen.partial_outage)) {
    const auto scope = watch_.failed(failed.key_of(0), answer, seen,
                                     choices_for(records.front()));
    if (scope == blockage_watch::scope::topic && open_topic_queue(failed))
      return true;
    if (scope == blockage_watch::scope::destination)
      records.front().blocked_among = 1;
  }
  bool has_opened = false;
  std::set<std::uint16_t> closed; // A later record must not begin the queue.
  for (const auto& one : records) {
    const auto partitions = std::exchange(one.blocked_among, 0);
    const auto log = logs_.find(one.at.shard);
    if (!may_park || partitions == 0 || log == logs_.end()
        || closed.contains(one.at.shard)
        || log->second.queue_for(one) != nullptr)
      continue;
    const auto& first = plan_.action->stores_cursors
                          ? one
                          : first_like(one, partitions, records, action);
    if (log->second.open(first, partitions) != nullptr)
      has_opened = true;
    else
      closed.insert(one.at.shard);
  }
  return has_opened;
}

bool parking::infers_destinations() const {
  return !shards_.empty()
         && plan_.action->templates->destinations() == routing::inferred;
}

// A single worker keeps the order of its whole shard. A target with cursors
// may have committed the record that seems to fail.
bool parking::parks_topics() const {
  return !shards_.empty() && plan_.action->workers > 1
         && !plan_.action->stores_cursors;
}

bool parking::must_go_first() const {
  return std::ranges::any_of(logs_, [](const auto& entry) {
    return std::ranges::any_of(entry.second.queues(),
                               &parked_queue::goes_first);
  });
}

std::uint64_t parking::subject_of(const connectors::record& probe) const {
  return infers_destinations()
           ? destination_hash(*plan_.action->templates, probe)
           : probe.order_key;
}

std::vector<std::size_t>
parking::probes_in(const batch& waiting,
                   const std::set<std::uint64_t>& failed) const {
  const bool has_topics = parks_topics();
  std::vector<std::size_t> others;
  std::vector<std::size_t> siblings;
  std::set<std::uint32_t> topics;
  std::set<std::uint64_t> subjects;
  std::uint64_t first_subject = 0;
  const auto records = waiting.records();
  for (std::size_t place = 0; place < records.size(); ++place) {
    const auto subject = subject_of(records[place]);
    const bool leads_topic = topics.insert(records[place].order_key).second;
    const bool leads_subject = subjects.insert(subject).second;
    if (place == 0)
      first_subject = subject;
    else if (!leads_topic || failed.contains(subject))
      continue;
    else if (has_topics && subject == first_subject)
      siblings.push_back(place);
    else if (has_topics || leads_subject)
      others.push_back(place);
  }
  // Only a sibling tells a failing topic from a failing destination.
  return others.empty() || (!siblings.empty() && !watch_.has_good_sibling())
           ? siblings
           : others;
}

template <class Value>
parking::choice parking::lowest(Value value_of) {
  choice best;
  for (auto& [number, log] : logs_)
    for (auto& queue : log.queues())
      if (best.queue == nullptr || value_of(queue) < value_of(*best.queue))
        best = {&log, &queue};
  return best;
}

bool parking::send_page(choice from, skip_request* skip) {
  auto& queue = *from.queue;
  const auto page = from.log->read(queue);
  if (!page)
    return false;
  const std::span outputs{page->outputs};
  const bool is_stray = (queue.label.topic && !infers_destinations())
                        || waiting_for(queue.label.destination) == 1;
  const auto until = clock::now() + longest_turn;
  std::size_t done = 0;
  while (done < outputs.size()) {
    const auto count =
      sender_.send(queue, outputs.subspan(done), is_stray, skip);
    done += count;
    if (count == 0 || skip != nullptr || clock::now() >= until)
      break;
  }
  const bool has_rest = done < outputs.size();
  queue.read_after = has_rest ? page->found_after[done] : page->up_to;
  queue.served_at = clock::now();
  if (has_rest)
    queue.oldest_ms = outputs[done].at.received_ms;
  if (done != 0)
    queue.delivered = outputs[done - 1].key;
  // Retention may have removed entries, so only the shard knows the end. An
  // entry whose commit is in doubt may still follow it.
  const bool is_empty = !has_rest && page->is_complete;
  queue.goes_first = queue.goes_first && !is_empty;
  queue.waiting = is_empty && !is_diverting_
                    ? 0
                    : std::max<std::uint64_t>(queue.waiting, done + 1) - done;
  if (done != 0 || queue.waiting == 0)
    return from.log->store_progress(queue);
  return !has_rest && !is_empty;
}

bool parking::serve(bool is_idle) {
  if (logs_.empty() || !std::ranges::all_of(logs_, [](const auto& entry) {
        return entry.second.is_loaded();
      }))
    return false;
  const auto start = clock::now();
  if (start >= trim_at_) {
    trim_at_ = start + lane::advance_interval;
    for (auto& [number, log] : logs_)
      if (log.needs_trim())
        log.trim();
  }
  const auto next = lowest([](const parked_queue& queue) {
    return queue.goes_first ? clock::time_point::min()
                            : std::max(queue.retries.due_at(), queue.served_at);
  });
  if (next.queue == nullptr || plan_.rule->stopped)
    return false;
  const bool goes_first = next.queue->goes_first;
  if (!goes_first
      && (start < std::max(next.queue->retries.due_at(), pause_until_)
          || (!is_idle && start < yield_until_)))
    return false;
  const bool has_moved = send_page(next, nullptr);
  const auto end = clock::now();
  yield_until_ = end + (end - start);
  if (!has_moved)
    pause_until_ = end
                   + std::clamp<clock::duration>(pause_factor * (end - start),
                                                 shortest_pause, longest_pause);
  return goes_first;
}

void parking::skip(skip_request& request) {
  const auto oldest = lowest([](const parked_queue& queue) {
    return std::pair{queue.trouble.empty(), queue.oldest_ms};
  });
  if (oldest.queue == nullptr || plan_.rule->stopped)
    return;
  const auto queues = oldest.log->queues().size();
  while (request.skipped < request.count
         && oldest.log->queues().size() == queues
         && !oldest.queue->trouble.empty())
    if (!send_page(oldest, &request))
      return;
}

clock::time_point parking::due_at() const {
  auto due = worker_pool::never;
  for (const auto& [number, log] : logs_) {
    if (!log.is_loaded())
      return worker_pool::never;
    if (log.needs_trim())
      due = std::min(due, trim_at_);
    if (!plan_.rule->stopped)
      for (const auto& queue : log.queues())
        due = std::min(due, std::max(queue.retries.due_at(), pause_until_));
  }
  // An earlier time would put this worker before all others of its pool.
  return due == worker_pool::never ? due : std::max(due, clock::now());
}

progress parking::look() const {
  progress sum;
  const parked_queue* worst = nullptr;
  for (const auto& [number, log] : logs_)
    for (const auto& queue : log.queues()) {
      sum.add({.queuing = queue.waiting, .oldest_ms = queue.oldest_ms});
      if (!queue.trouble.empty()
          && (worst == nullptr || queue.alarm_at < worst->alarm_at))
        worst = &queue;
    }
  if (worst != nullptr) {
    sum.trouble = std::string{"the records for a failing "}
                  + (worst->label.topic ? "topic" : "destination")
                  + " are parked, and the others are sent; " + worst->trouble;
    sum.alarm_at = worst->alarm_at;
  }
  return sum;
}

} // namespace troupe::rules::sinks
