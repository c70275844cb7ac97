#include "rules/connectors/rocketmq/broker_reader.hpp"

#include "rules/connectors/rocketmq/big_endian.hpp"

namespace troupe::rules::connectors::rocketmq {

using namespace net::drivers;

namespace {

/// How long a broker holds a pull for which it has no message.
constexpr std::chrono::milliseconds pull_hold{10'000};
/// Brokers look for expired pulls at this interval.
constexpr std::chrono::seconds hold_check_interval{5};
/// Keeps a broker that answers every pull at once from causing a busy loop.
constexpr std::chrono::milliseconds idle_pull_interval{100};

constexpr int commit_flag = 1;
constexpr int hold_flag = 2;
constexpr int subscription_flag = 4;
constexpr std::string_view reset_by_operator = "OFFSET_RESET";
/// 5.1.0. Earlier brokers may answer 0 for a group that has no offset.
constexpr std::int64_t version_with_true_zero = 433;

} // namespace

void broker_reader::follow(const broker_queues& broker) {
  if (broker.master != broker_.master || broker.readable != broker_.readable)
    close();
  broker_ = broker;
}

void broker_reader::open(start from, const std::stop_token& stop) {
  if (!broker_.master)
    throw unavailable(subject() + ": the broker has no master");
  channel_.emplace(*broker_.master, options_,
                   patience{options_.connect_timeout, stop});
  const auto committed = group_offsets(stop);
  // If the group has read here before the source, its other queues are unread.
  for (std::uint32_t id = 0; id < committed.size(); ++id)
    if (committed[id] && positions_.find(log_name(id)) == nullptr)
      from = start::oldest;
  std::vector<queue_state> opened(committed.size());
  for (std::uint32_t id = 0; id < opened.size(); ++id) {
    auto* cursor = positions_.resume(log_name(id), committed[id]);
    if (cursor == nullptr)
      cursor = &begin(id, from, stop);
    cursor->check();
    opened[id] = {cursor, cursor->take_seek().value_or(0)};
  }
  queues_ = std::move(opened);
}

std::vector<std::optional<group_offset>>
broker_reader::group_offsets(const std::stop_token& stop) {
  std::vector<std::optional<group_offset>> all(broker_.readable);
  for (std::uint32_t id = 0; id < all.size(); ++id) {
    const auto response = channel_->call(
      about(id, request_code::query_offset, {{"setZeroIfNotFound", "false"}}),
      {options_.connect_timeout, stop});
    if (response.code == response_code::no_offset)
      continue;
    if (response.code != response_code::success)
      throw response.refusal(subject());
    const auto offset = response.offset("offset");
    const auto* known = positions_.find(log_name(id));
    // With a known position, 0 may be an operator's rewind.
    if (offset != 0 || response.version >= version_with_true_zero
        || (known != nullptr && known->committable()))
      all[id] = group_offset{offset};
  }
  return all;
}

void broker_reader::close() {
  channel_.reset();
  for (auto& queue : queues_) {
    queue.request_id = 0;
    queue.has_answered = false;
  }
}

bool broker_reader::is_serving() const {
  return is_open() && std::ranges::all_of(queues_, &queue_state::has_answered);
}

read_cursor& broker_reader::begin(std::uint32_t queue, start from,
                                  const std::stop_token& stop) {
  const auto bounds = channel_->call(pull_request(queue, 0, 0, std::nullopt),
                                     {options_.request_timeout, stop});
  demand_pulled(bounds);
  if (from == start::oldest)
    return positions_.place(log_name(queue), {bounds.offset("minOffset")});
  return positions_.place_at_first_start(log_name(queue),
                                         bounds.offset("maxOffset"),
                                         from == start::first_start_late);
}

void broker_reader::pull(const std::stop_token& stop) {
  const auto now = clock::now();
  for (std::uint32_t id = 0; id < queues_.size(); ++id) {
    auto& queue = queues_[id];
    if (queue.request_id != 0
        || (queue.was_idle && now < queue.pulled_at + idle_pull_interval))
      continue;
    // The first pull is not held, so that a working broker shows itself soon.
    const int flags =
      queue.has_answered && queue.cursor->is_following() ? hold_flag : 0;
    queue.request_id = channel_->send(
      pull_request(id, queue.offset, flags, queue.cursor->committable()),
      {options_.request_timeout, stop});
    queue.pulled_at = now;
  }
}

void broker_reader::collect(const listener& to, const std::stop_token& stop) {
  // The listener may block, so the time is taken before the socket is read.
  const auto overdue_before =
    clock::now() - pull_hold - hold_check_interval - options_.request_timeout;
  while (const auto response = channel_->receive_if_any({{}, stop})) {
    const auto queue = std::ranges::find(queues_, response->request_id,
                                         &queue_state::request_id);
    if (queue == queues_.end() || queue->request_id == 0)
      throw malformed("response");
    queue->request_id = 0;
    handle(static_cast<std::uint32_t>(queue - queues_.begin()), *response, to);
  }
  for (const auto& queue : queues_)
    if (queue.request_id != 0 && queue.pulled_at < overdue_before)
      throw unavailable(subject() + ": the broker does not answer in time");
}

void broker_reader::handle(std::uint32_t queue, const frame& response,
                           const listener& to) {
  demand_pulled(response);
  auto& state = queues_[queue];
  auto& cursor = *state.cursor;
  const auto next = response.offset("nextBeginOffset");
  const auto asked = std::exchange(state.offset, next);
  state.end = response.offset("maxOffset");
  state.has_answered = true;
  state.was_idle = next == asked;
  if (response.remark == reset_by_operator) {
    positions_.place(
      log_name(queue),
      read_position::at(next, cursor.position().last.written_ms));
  } else if (response.code == response_code::success || next == asked) {
    for (const auto& message : read_messages(response.body)) {
      if (cursor.on_record(
            {.offset = message.offset,
             .hash = hash_of_record(message.body, message.stored_ms),
             .written_ms = message.stored_ms}))
        to.on_message(queue, message);
      if (obey_cursor(queue, to))
        return;
    }
    if (next >= state.end)
      cursor.on_end(state.end);
  } else if (!cursor.on_refusal(
               {next > asked ? next : response.offset("minOffset"),
                state.end})) {
    throw unavailable(subject() + ": the broker has refused the offset "
                      + std::to_string(asked));
  }
  obey_cursor(queue, to);
}

bool broker_reader::obey_cursor(std::uint32_t queue, const listener& to) {
  auto& state = queues_[queue];
  if (const auto gap = state.cursor->take_gap(); !gap.empty())
    to.on_gap(subject() + ", queue " + std::to_string(queue) + ": " + gap);
  const auto offset = state.cursor->take_seek();
  state.offset = offset.value_or(state.offset);
  return offset.has_value();
}

std::uint64_t broker_reader::backlog() const {
  std::uint64_t sum = 0;
  for (const auto& queue : queues_)
    sum += queue.cursor->behind({0, queue.end});
  return sum;
}

std::string broker_reader::log_name(std::uint32_t queue) const {
  return broker_.name + '/' + std::to_string(queue);
}

request broker_reader::about(std::uint32_t queue, request_code code,
                             header_fields fields) const {
  fields["consumerGroup"] = names_.group;
  fields["topic"] = names_.topic;
  fields["bname"] = broker_.name; // The proxy of RocketMQ 5 routes by it.
  fields["queueId"] = std::to_string(queue);
  return {code, std::move(fields)};
}

request broker_reader::pull_request(std::uint32_t queue, std::int64_t offset,
                                    int flags,
                                    std::optional<std::int64_t> commit) const {
  flags |= commit ? commit_flag : 0;
  return about(queue, request_code::pull,
               {{"queueOffset", std::to_string(offset)},
                {"commitOffset", std::to_string(commit.value_or(0))},
                {"maxMsgNums", "256"},
                {"sysFlag", std::to_string(flags | subscription_flag)},
                {"suspendTimeoutMillis", std::to_string(pull_hold.count())},
                {"subscription", "*"},
                {"subVersion", "0"}});
}

void broker_reader::demand_pulled(const frame& response) const {
  if (response.code != response_code::success
      && response.code != response_code::no_message
      && response.code != response_code::pull_again
      && response.code != response_code::offset_moved)
    throw response.refusal(subject());
}

std::string broker_reader::subject() const {
  return "topic " + cited(names_.topic) + " on " + cited(broker_.name);
}

} // namespace troupe::rules::connectors::rocketmq
