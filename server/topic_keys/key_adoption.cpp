#include "server/topic_keys/key_adoption.hpp"

#include "devices/row_keys.hpp"
#include "server/topic_keys/adoption_check.hpp"
#include "server/topic_keys/hold_mover.hpp"
#include "server/topic_keys/message_mover.hpp"
#include "shard/devices/device_codec.hpp"
#include "shard/passed_cursors.hpp"
#include "shard/will_queue.hpp"
#include "storage/error.hpp"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

namespace troupe::server {

namespace {

/// Applies one shard's outbox. @returns false if it was empty.
bool deliver_outbox(actors::offline_shards& shards, std::uint16_t from) {
  struct outbox final : shard::row_target {
    std::map<std::uint16_t, std::vector<shard::command>> by_target;
    void load_outbox(std::uint16_t to,
                     shard::forward_command&& command) override {
      if (to != shard::will_queue) // Those Wills have no shard yet.
        by_target[to].emplace_back(std::move(command));
    }
  } found;
  shards.scan(shard::row_family::outbox, from, found);
  std::vector<shard::command> confirmations;
  for (auto& [to, commands] : found.by_target) {
    shards.apply(to, std::move(commands));
    auto target = shards.applied(to);
    confirmations.emplace_back(shard::forwarded_command{
      to, shard::sequence_of(target.applied_from, from)});
  }
  shards.apply(from, std::move(confirmations));
  return !found.by_target.empty();
}

/// The commands in the outboxes were addressed with the old keys.
void deliver_outboxes(actors::offline_shards& shards) {
  // A command leads to a few others at most.
  constexpr int rounds_max = 32;
  for (int pass = 0; pass < rounds_max; ++pass) {
    bool has_delivered = false;
    for (std::uint16_t from = 0; from < shards.count(); ++from)
      has_delivered = deliver_outbox(shards, from) || has_delivered;
    if (!has_delivered)
      return;
  }
  throw storage::storage_error{"the outboxes of the shards cannot be emptied; "
                               "check the disk, or restore another backup"};
}

/// Tells the sessions where their unfinished business is.
class session_updater final : private shard::row_target {
public:
  session_updater(actors::offline_shards& shards,
                  const protocol::topic_keys& keys,
                  const hold_mover::backlogs& former)
    : shards_(shards),
      keys_(keys),
      former_(former) {}

  void run() {
    for (const auto family :
         {shard::row_family::inbound, shard::row_family::session})
      for (scanned_ = 0; scanned_ < shards_.count(); ++scanned_)
        shards_.scan(family, scanned_, *this);
  }

private:
  struct open_publication {
    std::uint64_t incarnation = 0;
    shard::inbound_place place;
  };

  void load_inbound(const std::string& client_id, std::uint16_t identifier,
                    shard::inbound_row row) override {
    inbound_.emplace(
      client_id,
      open_publication{row.incarnation, {identifier, scanned_, row.digest}});
  }

  void load_session(const std::string& client_id,
                    shard::session_row&& row) override {
    const auto former = former_.find(client_id);
    row.record->former_backlogs.clear();
    if (former != former_.end())
      row.record->former_backlogs = former->second;
    update_cursors(*row.record);
    for (auto& read : row.record->retained) { // Its topics may have moved.
      if (shard::is_passed(read, shard::latest_passed)
          || shard::is_passed(read, shard::earlier_passed))
        continue;
      read.parts.clear();
      read.later = 0;
    }
    note_inbound(client_id, row);
    shard::row_collector rows{scanned_, shards_.disk().times()};
    rows.session(client_id, &row);
    shards_.write(scanned_, rows.take());
  }

  /// A returning client waits for each shard in which it has a cursor.
  void update_cursors(shard::session_record& record) const {
    std::vector<bool> is_read(shards_.count());
    for (const auto& backlog : record.former_backlogs) {
      is_read[backlog.shard] = true;
      shard::sequence_of(record.cursors, backlog.shard); // adds a missing one
    }
    for (const auto& subscription : record.subscriptions)
      shard::for_each_source_of(
        subscription.filter, shards_.count(), keys_,
        [&](std::uint16_t number) { is_read[number] = true; });
    for (const auto& state : record.outbound)
      if (state.position)
        is_read.at(state.position.shard) = true;
    std::erase_if(record.cursors, [&](const shard::cursor& one) {
      return !is_read.at(one.shard);
    });
  }

  /// Before the PUBREC, only the topic's old shard knows a QoS 2 message. The
  /// session has to recognize the repetition, which would go to the new one.
  void note_inbound(const std::string& client_id,
                    const shard::session_row& row) const {
    auto& known = row.record->awaiting_release;
    const auto range = inbound_.equal_range(client_id);
    for (auto at = range.first; at != range.second; ++at) {
      const auto& place = at->second.place;
      const auto is_same = [&place](const shard::inbound_place& other) {
        return other.packet_identifier == place.packet_identifier;
      };
      if (at->second.incarnation != row.incarnation
          || std::any_of(known.begin(), known.end(), is_same))
        continue;
      known.push_back(place);
      row.record->published_qos2 = true;
    }
  }

  actors::offline_shards& shards_;
  const protocol::topic_keys& keys_;
  const hold_mover::backlogs& former_;
  std::multimap<std::string, open_publication> inbound_; ///< by client
  std::uint16_t scanned_ = 0;
};

bool has_receipt_rows(actors::offline_shards& shards) {
  bool found = false;
  for (std::uint16_t i = 0; i < shards.count() && !found; ++i)
    shards.disk().state().scan(
      static_cast<std::uint8_t>(shard::row_family::applied),
      shard::device_row_key(i, devices::row_prefix(devices::row_kind::receipt)),
      [&found](std::string_view, std::string_view) {
        found = true;
        return false;
      });
  return found;
}

} // namespace

std::string adoption_report::text() const {
  return "The data has the new topic keys. Moved were "
         + std::to_string(subscriptions) + " subscriptions, "
         + std::to_string(retained) + " retained messages and "
         + std::to_string(delayed)
         + " delayed messages.\nSessions with a backlog in a former shard: "
         + std::to_string(former_backlogs) + ".\n"
         + (has_receipts ? "Do not repeat earlier calls of the HTTP API: a "
                           "topic's new shard does not know their idempotency "
                           "keys.\n"
                         : "");
}

adoption_report adopt_topic_keys(actors::offline_shards& shards,
                                 const protocol::topic_keys& keys) {
  deliver_outboxes(shards);
  require_adoptable(shards, keys);
  hold_mover holds{shards, keys};
  holds.run();
  session_updater{shards, keys, holds.former_backlogs()}.run();
  const auto messages = move_messages(shards, keys);
  return {messages.retained, messages.delayed, holds.moved(),
          holds.former_backlogs().size(), has_receipt_rows(shards)};
}

} // namespace troupe::server
