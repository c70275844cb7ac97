#pragma once
// Why a copy of a message may wait for its client, and what ends the wait.

#include "actors/clients/connection/wait_table.hpp"
#include "protocol/types.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace troupe::actors {

enum class copy_kind : std::uint8_t {
  fresh,    ///< It has just arrived, and is not in the queue.
  queued,   ///< It is the first one in the queue.
  repeated, ///< It has a Packet Identifier, and is not out on this connection.
  overdue,  ///< `mqtt.retry_interval` has passed without an answer.
  witness,  ///< The `poison_watch` sends it ahead of a suspect.
};

/// Each has a row of `send_table`.
enum class send_reason : std::uint8_t {
  backlog,  ///< The copy waits in its shard, or in the `backlog_merger`.
  retained, ///< The copy waits in the `retained_reader`.
  earlier,
  socket,
  quota,
  recovery,
  commit,
  unsubscribe,
  acl,
  trial,
  bundle,
};
using send_reasons = small_set<send_reason>;

/// The other reasons are facts that the session reads anew at each `pump`.
enum class send_event : std::uint8_t {
  acl_answered, ///< It ends the reason `acl`.
  bundle_sent,  ///< It ends the reason `bundle`.
  acl_changed,  ///< It ends no wait, but the queue has to be checked.
};

enum class held_copies : std::uint8_t { none, above_qos0, all };

struct send_row {
  send_reason reason;
  std::array<held_copies, 5> holds; ///< by `copy_kind`
  std::string_view text;            ///< for traces
};

inline constexpr auto send_table = [] {
  using why = send_reason;
  constexpr auto no = held_copies::none;
  constexpr auto qos = held_copies::above_qos0;
  constexpr auto all = held_copies::all;
  // - An overdue copy has been sent on this connection, so it has its quota,
  //   its right and its committed state.
  // - A repeated copy has its state too, and no UNSUBSCRIBE takes it back. A
  //   crash that undoes an UNSUBSCRIBE brings back older messages (I13).
  // - QoS 0 has no order with stored messages, so a fresh copy need not wait
  //   for them. The queue keeps its order, and therefore waits as a whole.
  // - The ACL's open question is about another copy. A fresh copy waits behind
  //   that one only if it is `earlier`.
  // clang-format off
  return std::to_array<send_row>({
    //                  fresh     repeated  witness
    //                       queued    overdue
    {why::backlog,     {all, no,  no,  no,  no},  "the queue is full, or earlier messages are still being read from storage"},
    {why::retained,    {all, no,  no,  no,  no},  "retained messages are being read"},
    {why::earlier,     {all, all, all, no,  no},  "earlier messages are queued"},
    {why::socket,      {all, all, all, all, all}, "the socket's buffer is full"},
    {why::quota,       {qos, qos, all, no,  all}, "the send quota is used up"},
    {why::recovery,    {qos, all, all, no,  all}, "the QoS 2 messages from before a crash are being read"},
    {why::commit,      {all, all, no,  no,  all}, "many QoS 2 states are not committed yet"},
    {why::unsubscribe, {qos, all, no,  no,  all}, "an UNSUBSCRIBE is not committed yet"},
    {why::acl,         {no,  all, all, no,  all}, "the ACL has not answered yet"},
    {why::trial,       {all, all, all, no,  no},  "a possible poison message is being tested"},
    {why::bundle,      {no,  all, all, no,  all}, "the copies of an earlier message are being sent"},
  });
  // clang-format on
}();

/// The columns of `send_table`, for QoS 0 and for the other levels.
inline constexpr auto send_columns = [] {
  std::array<std::array<send_reasons, 2>, 5> columns{};
  for (const auto& row : send_table)
    for (std::size_t kind = 0; kind < columns.size(); ++kind) {
      auto& column = columns[kind];
      if (row.holds[kind] == held_copies::all)
        column[0] = column[0] | send_reasons{row.reason};
      if (row.holds[kind] != held_copies::none)
        column[1] = column[1] | send_reasons{row.reason};
    }
  return columns;
}();

constexpr send_reasons reasons_that_hold(copy_kind kind,
                                         protocol::qos level) noexcept {
  const auto& column = send_columns[static_cast<std::size_t>(kind)];
  return level == protocol::qos::at_most_once ? column[0] : column[1];
}

/// The text of the first one.
constexpr std::string_view trace_text_of(send_reasons reasons) noexcept {
  for (const auto& row : send_table)
    if (reasons.contains(row.reason))
      return row.text;
  return {};
}

/// What the `poison_watch` says about a copy.
enum class trial_verdict : std::uint8_t {
  send,
  wait,
  skip, ///< The message is a committed dead letter now.
};

} // namespace troupe::actors
