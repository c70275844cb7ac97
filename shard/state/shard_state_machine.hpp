#pragma once
// The applied state of one shard.

#include "shard/audit/audit_store.hpp"
#include "shard/devices/device_handler.hpp"
#include "shard/groups/group_grace.hpp"
#include "shard/split/group_gates.hpp"
#include "shard/split/split_progress.hpp"
#include "shard/state/backlog_reader.hpp"
#include "shard/state/publish_handler.hpp"
#include "shard/state/session_owners.hpp"
#include "shard/state/shard_version.hpp"
#include "shard/state/shared_records.hpp"
#include "shard/streams/stream_store.hpp"

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::shard {

/// As topic shard it keeps retained, delayed and stored messages of the topics
/// that hash to it; as session shard the sessions whose Client Identifiers do.
/// Deterministic: commands and their time in, effects out; whoever applies the
/// logged commands alone has the same state. No clock, I/O or actor; not
/// thread-safe.
///
/// With a disk only a part of the state is in memory: what changed and is not
/// there yet, and what was needed lately. `want` tells what else a command
/// needs before it may be applied, `supply` takes it.
///
/// Its parts own the rows. This class passes each command to the part that
/// handles it, and coordinates the few commands that concern several parts.
class shard_state_machine {
public:
  shard_state_machine(const shard_options& options, shard_effects& effects);
  ~shard_state_machine();
  shard_state_machine(const shard_state_machine&) = delete;
  shard_state_machine& operator=(const shard_state_machine&) = delete;

  /// Adds to `to` what is missing for `apply(x, now)`. To be asked again with
  /// what was supplied until nothing is.
  void want(const command& x, time_point now, row_wants& to);
  void supply(row_finds&& found);
  /// Notes a committed entry of a cluster, before its commands are applied.
  /// @returns whether they are to be: not if the entry was applied before, as
  ///          it was proposed to two leaders, or its node's life is over; nor
  ///          if it has to be proposed again (`fence_command`).
  bool begin_entry(log_entry& x);
  bool begin_entry(log_entry&& x) { return begin_entry(x); }
  /// For `log_entry::fences`.
  std::uint16_t fences_of(node_life life) const {
    return nodes_.fences_of(life);
  }
  /// Whether a later life of the node has begun, or this one was ended.
  bool is_over(node_life x) const { return nodes_.is_over(x); }
  /// The present lives of nodes whose earlier ones still have messages of
  /// groups: see `node_ended_command::gives_back`.
  std::vector<node_life> ended_with_messages() {
    return cluster_groups_.ended_with_messages();
  }
  /// The last that was forwarded to each shard.
  const std::vector<cursor>& forwarded() const noexcept {
    return context_.applied.forwarded;
  }
  /// Whether the other shards are known to have applied all that.
  bool has_forwarded(const std::vector<cursor>& up_to) const {
    return outbox_.has_forwarded(up_to);
  }
  const former_owners& former() const noexcept {
    return context_.applied.former;
  }
  /// The last life of each node that has one, or had.
  const std::vector<applied_row::proposer>& proposers() const noexcept {
    return context_.applied.proposers;
  }
  /// What an earlier leader has not finished about lives that are over.
  void go_on_ending(std::vector<command>& next) const {
    owners_.go_on_ending(next);
  }
  /// Calls `f(client_id, row)` for sessions that a claim waits for.
  template <class F>
  void for_each_claimed(F&& f) const {
    owners_.for_each_claimed(f);
  }
  /// Applies one command at the shard's time `now`.
  void apply(command& x, time_point now);
  /// Must follow each entry, whether it counts or not. It may make the cut of a
  /// split, after which nothing may be applied until `finish_division`.
  void end_entry();
  bool awaits_division() const noexcept { return split_.awaits_division(); }
  /// The result of `divide_rows` is on the disk. All changes were taken before.
  void finish_division(const applied_row& divided,
                       std::string_view device_totals);
  /// Is empty unless a split has begun.
  const std::optional<split_record>& split() const noexcept {
    return context_.split;
  }
  group_gates& gates() noexcept { return gates_; }
  /// Has publications logged that go unlogged because nobody held a filter of
  /// their topic when they came in, if somebody does by now: what is kept for a
  /// session must not be overtaken by what is not.
  /// @param next  to be proposed, and all before it is applied.
  /// @param keeps_qos0  QoS 0 messages are looked at too.
  void log_what_is_held(std::vector<command>& next, bool keeps_qos0 = false) {
    publisher_.log_what_is_held(next, keeps_qos0);
  }
  /// Whether a durable filter, a shared group or a stream matches, or a filter
  /// on the disk may.
  bool may_store(std::string_view topic) { return publisher_.may_store(topic); }
  /// Likewise for a QoS 0 message.
  bool may_keep_qos0(std::string_view topic) {
    return filters_.may_keep_qos0(topic);
  }
  bool has_event_filter() const noexcept { return filters_.has_event_filter(); }
  /// See `cluster_groups::choose_members`.
  std::vector<member_node> choose_members(const protocol::message& message,
                                          node_life from) {
    return cluster_groups_.choose_members(message, from);
  }
  /// What `shard_effects::read` asked for.
  void answer(disk_finds&& found, time_point now);

  base::cluster_version cluster_version() const noexcept {
    return context_.applied.version;
  }
  /// See `shard_context::has`.
  bool has(const auto& feature) const noexcept { return context_.has(feature); }
  /// Returns the round of a `checksum_command` that was applied since the last
  /// call.
  std::optional<std::uint64_t> take_checksum_request() noexcept {
    return version_.take_checksum_request();
  }

  /// When the next timer is due; nullopt if none is set.
  std::optional<time_point> next_due(timer_kinds of = {}) const;
  /// See `shard_context::pass_time`.
  time_command pass_time(time_command::scope wanted) const noexcept {
    return context_.pass_time(wanted);
  }

  /// Whether there is a session that its owner alone does not know of: a claim
  /// or release of it needs the log. Nullopt: its row must be supplied first.
  std::optional<bool> keeps_session(const std::string& client_id) {
    return sessions_.keeps(client_id);
  }
  /// What to ask the disk for that, though no command waits for it; one
  /// question at a time, which must be answered.
  /// @param token  not 0, and of no other `row_wants`
  row_wants want_sessions(std::uint64_t token,
                          const std::vector<std::string>& client_ids) {
    return sessions_.want_all(token, client_ids);
  }

  // ---- the state as rows ---------------------------------------------------

  /// Gives what changed since the last call to `to`, and forgets it.
  /// @param index  of the log entry applied last.
  void take_changes(std::uint64_t index, row_writer& to);
  std::size_t change_count() const noexcept;
  /// The disk has the rows of each `take_changes(index)`, for whoever reads it
  /// and for good. Gives memory back; not while commands wait that `want` was
  /// asked for.
  void stored(std::uint64_t index, time_point now);
  /// Has the disk searched for what nobody needs any more, or what is beyond
  /// the limits; not often.
  /// @param whose  also finds out who owns the sessions that keep most.
  /// @param tenants  those whose part of the backlog is wanted, each with 0.
  void sweep(time_point now, bool whose = false, tenant_counts tenants = {});
  /// What the tenants store here. The bytes include the backlog as of the last
  /// `sweep`, which is why replicas differ in them.
  tenant_usages usage_of_tenants() const;
  /// Who keeps most from being cleaned away, as of the last `sweep`.
  const std::vector<clean_finds::pin>& pins() const noexcept {
    return cleaner_.pins();
  }

  // Puts rows back that are always in memory, before anything is applied:
  // `applied` first, filters before groups.
  void load(const applied_row& x);
  /// Nobody is told of it.
  void load_record(std::string&& key, shared_record&& x) {
    if (key == split_record::key)
      split_.load(x.value);
    records_.load(std::move(key), std::move(x));
  }
  /// @param x  is not kept if the row can be read when it is needed.
  void load_filter(filter_name&& name, const filter_row& x) {
    filters_.load(std::move(name), x);
  }
  void load_group(std::uint32_t filter, group_row&& x) {
    cluster_groups_.load(filter, std::move(x));
    gates_.load(filter);
  }
  void load_exclusive(const std::string& client_id, const std::string& filter) {
    exclusive_.load(client_id, filter);
  }
  void load_outbox(std::uint16_t to, forward_command&& x) {
    outbox_.load(to, std::move(x));
  }
  void load_inbound(const std::string& client_id, std::uint16_t identifier,
                    inbound_row row) {
    inbound_.load(client_id, identifier, row);
  }
  void load_device_totals(std::string_view value) {
    devices_.rows().load_totals(value);
  }
  void load_stream(stream_row&& x);
  /// Calls `f(to, forward_command)` for what other shards may not have yet.
  template <class F>
  void for_each_forward(F&& f) const {
    outbox_.for_each(f);
  }
  /// Of `shared_records::shard`; others have none.
  const shared_records& records() const noexcept { return records_; }
  const device_handler& device_state() const noexcept { return devices_; }
  const stream_store& streams() const noexcept { return streams_; }
  const audit_store& audit() const noexcept { return audit_; }
  /// See `hold_mirror::resident_holds`.
  std::vector<devices::held_filter> resident_answer_holds() const {
    return mirror_.resident_holds();
  }
  std::size_t shard_count() const noexcept { return context_.options.shards; }
  time_point last_time() const noexcept { return context_.applied.now; }
  /// Of the last message that was published here.
  std::uint64_t last_sequence() const noexcept {
    return context_.applied.sequence;
  }
  /// As `applied_row::index` was loaded or taken last.
  std::uint64_t applied_index() const noexcept {
    return context_.applied.index;
  }

  std::size_t retained_count() const noexcept {
    return context_.applied.retained;
  }
  std::size_t delayed_count() const noexcept {
    return context_.applied.delayed;
  }
  /// Those with the `$delayed` messages.
  const timer_window& timers() const noexcept {
    return context_.timers.punctual;
  }
  /// Messages that are kept for somebody, or were and are not cleaned away.
  std::size_t stored_count() const noexcept {
    return context_.applied.backlog + backlog_.unwritten_count();
  }
  /// Whether the disk may have something to be cleaned away.
  bool has_backlog() const noexcept {
    return context_.applied.backlog != 0 || context_.applied.shared != 0;
  }
  /// Of those in memory.
  std::size_t stored_bytes() const noexcept {
    return backlog_.resident_bytes();
  }
  /// Of those on the disk, but for messages that several filters share.
  std::uint64_t backlog_bytes() const noexcept {
    return context_.applied.backlog_bytes;
  }
  std::size_t session_count() const noexcept {
    return context_.applied.sessions;
  }
  std::size_t offline_count() const noexcept {
    return context_.applied.offline;
  }
  const tenant_counts& tenant_sessions() const noexcept {
    return context_.applied.tenant_sessions;
  }
  /// Changes whenever `tenant_sessions` does: a new session takes an epoch, and
  /// the end of one lowers the count.
  std::pair<std::uint64_t, std::uint64_t> sessions_revision() const noexcept {
    return {context_.applied.last_epoch, context_.applied.sessions};
  }
  /// Rows in memory, of all kinds.
  std::size_t resident_count() const noexcept;
  /// Calls `f(const filter_state&)` for each durable group.
  template <class F>
  void for_each_group(F&& f) const {
    filters_.for_each_group(f);
  }
  /// See `filter_table::for_each_resident`.
  template <class F>
  void for_each_resident_filter(F&& f) const {
    filters_.for_each_resident(f);
  }
  const backlog_store& backlog() const noexcept { return backlog_; }
  /// Calls `f(filter_name, sequence, lease_terms)` for each message of a group
  /// that members on that node have.
  template <class F>
  void for_each_lease(node_life of, F&& f) const {
    filters_.for_each_group([&](const filter_state& x) {
      for (const auto& lease : x.group->leased)
        if (lease.second == of)
          f(x.name, lease.first,
            cluster_groups_.terms_of(x, {lease.first, of}));
    });
  }
  /// Calls `f(client_id, row)` for the sessions whose rows are in memory; of a
  /// null row there is none, whatever the disk has.
  template <class F>
  void for_each_resident_session(F&& f) const {
    sessions_.for_each_resident(f);
  }
  /// Likewise of one; nullopt: its row has to be read.
  std::optional<const session_row*>
  resident_session(const std::string& client_id) const {
    return sessions_.resident(client_id);
  }
  /// Within `shard_effects::route`: whether anybody holds a filter of it, or a
  /// stream keeps it.
  bool routes_what_is_held() const noexcept {
    return filters_.has_matched() || publisher_.is_streamed();
  }
  /// Whether a durable group's messages are stored or handed out here.
  bool keeps_for_group(std::string_view share_name,
                       std::string_view filter) const {
    return filters_.has_group(share_name, filter);
  }

  /// For how many more messages `next` may need room, at most.
  room_needed room_for(const std::vector<command>& next) const {
    return publisher_.room_for(next);
  }
  /// As of the last `limits_command`.
  const std::vector<std::uint32_t>& full_filters() const noexcept {
    return context_.limits.full_filters;
  }
  /// Whether the last `limits_command` refuses all that a tenant would store.
  bool has_full_tenant() const noexcept;
  /// Whether the topic has a retained message that is in memory.
  bool has_resident_retained(std::string_view topic) const {
    return retained_.has_resident(topic);
  }
  /// Whether a search for retained messages has not been answered yet.
  bool is_searching_retained() const noexcept {
    return retained_.is_searching();
  }
  /// Null: there is none of this number.
  const filter_name* filter_of(std::uint32_t number) const {
    const auto* row = filters_.with_id(number);
    return row == nullptr ? nullptr : &row->name;
  }

private:
  /// Applies a command that one part handles.
  template <class Command>
  void on(Command& x, time_point now);
  void on(publish_command& x, time_point now);
  void on(presence_command& x, time_point now);
  void on(hold_command& x, time_point now);
  void on(advance_command& x, time_point now);
  void on(fence_command& x, time_point now);
  void on(group_member_command& x, time_point now);
  void on(group_cursor_command& x, time_point now);
  void on(restart_command& x, time_point now);
  void on(time_command& x, time_point now);
  void on(node_ended_command& x, time_point now);
  void on(put_record_command& x, time_point now);
  void on(forward_command& x, time_point now);
  void on(forwarded_command& x, time_point now);
  void define_streams(const put_record_command& x, time_point now);
  void append_audit_batch(std::string_view batch, time_point now);
  void time_passed(const timer_row& due, time_point now);
  void end_some_expired(time_point now);
  void want_due(const timer_window& timers, time_point now, row_wants& to);

  // A part uses only those that are declared before it.
  shard_context context_;
  shared_records records_;
  shard_outbox outbox_{context_};
  node_incarnations nodes_{context_};
  shard_version version_{context_};
  split_progress split_{context_, records_, outbox_};
  audit_store audit_{context_, records_};

  // For the Client Identifiers that hash to the shard:
  exclusive_table exclusive_{context_, outbox_};
  session_store sessions_{context_, outbox_, exclusive_};
  session_owners owners_{context_, sessions_, exclusive_, nodes_, outbox_};

  // For the topics that hash to the shard:
  inbound_table inbound_{context_};
  retained_store retained_{context_};
  filter_table filters_{context_};
  backlog_cleaner cleaner_{context_};
  backlog_store backlog_{context_, filters_, cleaner_};
  group_table groups_{context_, filters_, backlog_};
  cluster_groups cluster_groups_{context_, filters_, backlog_, groups_, nodes_};
  group_delivery group_delivery_{context_, filters_, backlog_,
                                 cleaner_, groups_,  cluster_groups_};
  group_grace grace_{context_, filters_, groups_, group_delivery_};
  group_gates gates_{context_,        filters_,        groups_,
                     cluster_groups_, group_delivery_, outbox_};
  holder_table holders_{context_, filters_, backlog_, group_delivery_};
  backlog_reader reader_{context_, filters_, backlog_, holders_};
  stream_store streams_{context_};
  publish_handler publisher_{context_,  filters_, backlog_, group_delivery_,
                             retained_, inbound_, streams_};
  hold_mirror mirror_{context_, outbox_, filters_, holders_};

  // For the names of devices that hash to the shard:
  device_handler devices_{context_, filters_, publisher_, inbound_, sessions_,
                          nodes_,   mirror_,  holders_,   outbox_};
};

} // namespace troupe::shard
