#include "actors/feed/waiters.hpp"

#include "actors/routing/publish_token.hpp"
#include "shard/inbound_probe.hpp"

namespace troupe::actors {

namespace {

/// No node has a reactor with this index.
constexpr std::uint16_t command_reactor = 0xFFFF;

/// Tells an entry from its neighbours. A generation must not be 0.
std::uint16_t generation_of(const shard::log_entry& entry) noexcept {
  return static_cast<std::uint16_t>(entry.number % 0xFFFF + 1);
}

/// Null if the command has no waiter, or the log has it.
template <class Command>
auto* unlogged_waiter(Command& command) {
  if (auto* x = std::get_if<shard::publish_command>(&command))
    return &x->publisher;
  if (auto* x = std::get_if<shard::outbound_command>(&command))
    return &x->who;
  if (auto* x = std::get_if<shard::group_done_command>(&command))
    return &x->who;
  if (auto* x = std::get_if<shard::group_member_command>(&command))
    return &x->who;
  if (auto* x = std::get_if<shard::hold_command>(&command))
    return &x->who;
  if (auto* x = std::get_if<shard::device_command>(&command))
    return &x->who;
  auto* end = std::get_if<shard::inbound_end_command>(&command);
  return end == nullptr ? nullptr : &end->who;
}

template <class Command, class Event>
void restore_token(const shard::command& from, client_event& to) {
  const auto* command = std::get_if<Command>(&from);
  auto* event = std::get_if<Event>(&to);
  if (command != nullptr && event != nullptr)
    event->token = command->token;
}

} // namespace

void name_waiters(shard::log_entry& entry) {
  client_ref name{0, generation_of(entry), command_reactor, entry.from};
  for (auto& command : entry.commands) {
    if (auto* who = unlogged_waiter(command))
      *who = name;
    else if (auto* put = std::get_if<shard::put_record_command>(&command))
      put->token = name.slot + 1;
    ++name.slot;
  }
}

bool names_command(client_ref who) noexcept {
  return who.reactor == command_reactor;
}

bool resolve_waiter(const shard::log_entry& pending, client_answer& answer) {
  if (answer.who.generation != generation_of(pending)
      || answer.who.slot >= pending.commands.size())
    return false;
  const auto& command = pending.commands[answer.who.slot];
  const auto* who = unlogged_waiter(command);
  if (who == nullptr || !*who)
    return false;
  answer.who = *who;
  restore_token<shard::publish_command, publish_acked>(command, answer.what);
  restore_token<shard::hold_command, hold_committed>(command, answer.what);
  restore_token<shard::group_member_command, subscription_committed>(
    command, answer.what);
  if (const auto* done = std::get_if<shard::group_done_command>(&command))
    answer.what = group_taken{done->packet_identifier};
  return true;
}

std::vector<client_answer> implied_answers(const shard::log_entry& entry) {
  using protocol::reason_code;
  std::vector<client_answer> answers;
  bool may_refuse = false;
  for (const auto& command : entry.commands)
    if (const auto* limits = std::get_if<shard::limits_command>(&command)) {
      may_refuse =
        !limits->full_filters.empty() || shard::has_limit(limits->tenants);
    } else if (const auto* done =
                 std::get_if<shard::group_done_command>(&command);
               done != nullptr && done->who) {
      answers.push_back({done->who, group_taken{done->packet_identifier}});
    } else if (const auto* publish =
                 std::get_if<shard::publish_command>(&command);
               publish != nullptr && shard::is_inbound_survey(*publish)) {
      answers.push_back({publish->publisher, lost_in_gap});
    } else if (publish != nullptr && publish->publisher) {
      const bool may_miss_answer = publish->requester != nullptr
                                   || publish->tracking != nullptr
                                   || publish->writer;
      const bool is_doubted =
        may_miss_answer || publish->delay_seconds != 0 || may_refuse;
      // A client does not learn that a QoS 0 message was refused.
      const bool is_told = publish_token::unpack(publish->token).level
                           != protocol::qos::at_most_once;
      if (may_miss_answer || (is_doubted && is_told))
        answers.push_back({publish->publisher, lost_in_gap});
      answers.push_back(
        {publish->publisher,
         publish_acked{publish->token, is_doubted
                                         ? reason_code::unspecified_error
                                         : reason_code::success}});
    }
  return answers;
}

} // namespace troupe::actors
