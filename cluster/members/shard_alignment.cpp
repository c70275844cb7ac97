#include "cluster/members/shard_alignment.hpp"

#include "actors/backup/offline_shards.hpp"
#include "shard/devices/hold_mirror.hpp"
#include "shard/sink_names.hpp"
#include "shard/streams/stream_records.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>

namespace troupe::cluster::members {

namespace {

using shard::row_family;

/// A shard that lost its last messages must not use their sequence numbers
/// again: sessions in other shards and the targets of rules may have seen them,
/// and would skip the new messages. No replica lags by this many.
constexpr std::uint64_t skipped_sequences = std::uint64_t{1} << 32U;

/// Keeps the single rows that `actors::offline_shards::read` finds.
struct found_rows final : shard::row_target {
  std::optional<shard::session_row> session;
  shard::filter_row filter;
  shard::holder_row holder;
  std::uint64_t incarnation = 0;
  std::optional<std::string> record;

  void load_session(const std::string&, shard::session_row&& row) override {
    session = std::move(row);
  }
  void load_record(std::string&&, shard::shared_record&& row) override {
    record = std::move(row.value);
  }
  void load_filter(shard::filter_name&&,
                   const shard::filter_row& row) override {
    filter = row;
  }
  void load_holder(const std::string&, std::uint32_t,
                   const shard::holder_row& row) override {
    holder = row;
  }
  void load_inbound(const std::string&, std::uint16_t,
                    std::uint64_t of_session) override {
    incarnation = of_session;
  }
};

/// Scans each shard, and compares its rows with those that they refer to in
/// other shards. Commands that wait in an outbox do no harm: they are applied
/// later, and lead to the same state.
class aligner final : private shard::row_target {
public:
  aligner(actors::offline_shards& shards,
          const std::vector<shard::hold_command>& sink_holds)
    : shards_(shards),
      sink_holds_(sink_holds),
      repairs_(shards.count()) {
    for (const auto& hold : sink_holds)
      sink_filters_.emplace(hold.client_id, hold.subscription.filter);
  }

  alignment_report run() {
    align_counters();
    align_streams();
    for (const auto& hold : sink_holds_)
      require_holder(hold.client_id, hold.subscription);
    for (shard_ = 0; shard_ < shards_.count(); ++shard_) {
      filters_.clear();
      for (const auto family :
           {row_family::session, row_family::filter, row_family::holder,
            row_family::inbound, row_family::exclusive})
        shards_.scan(family, shard_, *this);
    }
    for (std::uint16_t number = 0; number < shards_.count(); ++number) {
      auto& repair = repairs_[number];
      if (!repair.rows.empty())
        shards_.write(number, std::move(repair.rows));
      // An exclusive filter is released before another client takes it.
      std::stable_partition(
        repair.commands.begin(), repair.commands.end(), [](const auto& any) {
          const auto* exclusive = std::get_if<shard::exclusive_command>(&any);
          return exclusive != nullptr && !exclusive->takes;
        });
      shards_.apply(number, std::move(repair.commands));
    }
    return report_;
  }

private:
  struct shard_repair {
    std::vector<storage::row> rows;
    std::vector<shard::command> commands;
  };

  void align_counters() {
    std::vector<shard::applied_row> all;
    all.reserve(shards_.count());
    for (std::uint16_t number = 0; number < shards_.count(); ++number)
      all.push_back(shards_.applied(number));
    for (const auto& one : all)
      version_ = std::max(version_, one.version);
    for (std::uint16_t from = 0; from < shards_.count(); ++from) {
      oldest_unconfirmed_.clear();
      shards_.scan(row_family::outbox, from, *this);
      for (std::uint16_t to = 0; to < shards_.count(); ++to) {
        auto& sent = shard::sequence_of(all[from].forwarded, to);
        auto& received = shard::sequence_of(all[to].applied_from, from);
        const auto oldest = oldest_unconfirmed_.find(to);
        const auto confirmed =
          oldest == oldest_unconfirmed_.end() ? sent : oldest->second - 1;
        report_.outboxes += received < confirmed || sent < received ? 1 : 0;
        // The target would wait forever for the commands in the gap.
        received = std::max(received, confirmed);
        // The target has applied the whole outbox, whose numbers would be
        // followed by a gap. `troupe data check` takes that for damage.
        if (sent < received && oldest != oldest_unconfirmed_.end())
          repairs_[from].commands.emplace_back(
            shard::forwarded_command{to, received});
        // The target would skip new commands as repetitions.
        sent = std::max(sent, received);
      }
    }
    for (std::uint16_t number = 0; number < shards_.count(); ++number) {
      all[number].sequence += skipped_sequences;
      shards_.write(number,
                    {{static_cast<std::uint8_t>(row_family::applied),
                      shard::applied_key(number),
                      shard::encode_row(all[number], shards_.disk().times())}});
    }
  }

  /// Gives every shard the streams that the cluster metadata defines.
  void align_streams() {
    constexpr auto metadata = shard::shared_records::shard;
    found_rows found;
    shards_.read(row_family::applied, metadata,
                 shard::record_key(metadata, shard::streams_record), found);
    for (std::uint16_t number = 1; number < shards_.count(); ++number)
      repairs_[number].commands.emplace_back(shard::put_record_command{
        std::string{shard::streams_record}, found.record,
        shard::put_record_command::any});
  }

  void load_outbox(std::uint16_t to,
                   shard::forward_command&& command) override {
    oldest_unconfirmed_.try_emplace(to, command.sequence); // they ascend
  }

  void load_session(const std::string& client_id,
                    shard::session_row&& row) override {
    for (const auto& subscription : row.record->subscriptions)
      if (subscription.held())
        require_holder(client_id, subscription);
    // A Packet Identifier that only the session remembers would make it drop
    // the client's next QoS 2 message with that identifier as a duplicate.
    const auto stale = std::erase_if(
      row.record->awaiting_release, [&](const shard::inbound_place& open) {
        found_rows found;
        shards_.read(
          row_family::inbound, open.shard,
          shard::inbound_key(open.shard, client_id, open.packet_identifier),
          found);
        return found.incarnation != row.incarnation;
      });
    if (stale == 0)
      return;
    report_.qos2_states += stale;
    repairs_[shard_].rows.push_back(
      {static_cast<std::uint8_t>(row_family::session),
       shard::session_key(shard_, client_id),
       shard::encode_row(row, shards_.disk().times())});
  }

  void require_holder(const std::string& client_id,
                      const shard::subscription_record& subscription) {
    const shard::filter_name name{subscription.share_name, subscription.filter};
    const auto require = [&](std::uint16_t number) {
      found_rows found;
      if (shards_.read(row_family::filter, number,
                       shard::filter_key(number, name), found)
          && shards_.read(row_family::holder, number,
                          shard::holder_key(number, client_id, found.filter.id),
                          found)
          && found.holder.options == subscription.options
          && found.holder.identifier == subscription.identifier)
        return;
      ++report_.filters_added;
      repairs_[number].commands.emplace_back(
        shard::hold_command{client_id, subscription, true, {}, 0});
    };
    shard::for_each_shard_of(name.filter, shards_.count(), require);
    // Without its feature, an UNSUBSCRIBE would not remove the copy.
    if (const auto answering =
          shard::answering_shard_of(name.filter, shards_.count());
        answering && version_ >= shard::mirroring_feature_of(name.filter).since)
      require(*answering);
  }

  void load_filter(shard::filter_name&& name,
                   const shard::filter_row& row) override {
    filters_.emplace(row.id, std::move(name));
  }

  /// Messages would pile up forever for a subscription that does not exist.
  void load_holder(const std::string& client_id, std::uint32_t filter,
                   const shard::holder_row&) override {
    const auto name = filters_.find(filter);
    if (name == filters_.end() || is_subscribed(client_id, name->second))
      return;
    shard::subscription_record orphan;
    orphan.share_name = name->second.share_name;
    orphan.filter = name->second.filter;
    ++report_.filters_removed;
    repairs_[shard_].commands.emplace_back(
      shard::hold_command{client_id, std::move(orphan), false, {}, 0});
  }

  bool is_subscribed(const std::string& client_id,
                     const shard::filter_name& name) {
    if (client_id == shard::declared_holder) // no other shard knows of it
      return true;
    if (shard::is_sink_holder(client_id))
      return sink_filters_.contains({client_id, name.filter});
    if (subscriber_ != client_id) { // the rows of a client are adjacent
      subscriber_ = client_id;
      subscriptions_.clear();
      if (const auto session = session_of(client_id))
        for (const auto& subscription : session->record->subscriptions)
          if (subscription.held())
            subscriptions_.emplace(subscription.share_name,
                                   subscription.filter);
    }
    return subscriptions_.contains({name.share_name, name.filter});
  }

  /// The topic shard would drop the next message with this identifier too.
  void load_inbound(const std::string& client_id, std::uint16_t identifier,
                    std::uint64_t incarnation) override {
    if (const auto session = session_of(client_id);
        session && session->incarnation == incarnation) {
      const auto& open = session->record->awaiting_release;
      if (std::any_of(open.begin(), open.end(), [&](const auto& one) {
            return one.packet_identifier == identifier && one.shard == shard_;
          }))
        return;
    }
    ++report_.qos2_states;
    repairs_[shard_].commands.emplace_back(
      shard::inbound_end_command{{client_id, incarnation, identifier}, {}});
  }

  /// The session's shard has a row by client and filter. The filter's shard has
  /// one without a client, by filter and owner (see exclusive_table.hpp).
  void load_exclusive(const std::string& client_id,
                      const std::string& rest) override {
    const bool of_session = !client_id.empty();
    const auto end = rest.find('\0');
    const auto filter = rest.substr(0, end);
    const auto owner = of_session ? client_id : rest.substr(end + 1);
    const auto filter_shard = shard::shard_of(filter, shards_.count());
    const auto session_shard = shard::shard_of(owner, shards_.count());
    found_rows ignored;
    if (of_session
          ? shards_.read(
            row_family::exclusive, filter_shard,
            shard::exclusive_key(filter_shard, {}, filter + '\0' + owner),
            ignored)
          : shards_.read(row_family::exclusive, session_shard,
                         shard::exclusive_key(session_shard, owner, filter),
                         ignored))
      return;
    ++report_.exclusive_filters;
    repairs_[filter_shard].commands.emplace_back(
      shard::exclusive_command{owner, 0, filter, of_session, {}, 0});
  }

  std::optional<shard::session_row> session_of(const std::string& client_id) {
    const auto number = shard::shard_of(client_id, shards_.count());
    found_rows found;
    shards_.read(row_family::session, number,
                 shard::session_key(number, client_id), found);
    return std::move(found.session);
  }

  using name_pairs = std::set<std::pair<std::string, std::string>>;

  actors::offline_shards& shards_;
  const std::vector<shard::hold_command>& sink_holds_;
  name_pairs sink_filters_;           ///< holder and filter
  std::vector<shard_repair> repairs_; ///< by shard
  alignment_report report_;
  base::cluster_version version_{}; ///< the highest of any shard
  // Of the shard that is being scanned:
  std::uint16_t shard_ = 0;
  std::map<std::uint16_t, std::uint64_t> oldest_unconfirmed_; ///< by target
  std::unordered_map<std::uint32_t, shard::filter_name> filters_;
  // Of the client that was looked up last:
  std::string subscriber_;
  name_pairs subscriptions_; ///< share name and filter
};

} // namespace

alignment_report
align_shards(actors::offline_shards& shards,
             const std::vector<shard::hold_command>& sink_holds) {
  return aligner{shards, sink_holds}.run();
}

} // namespace troupe::cluster::members
