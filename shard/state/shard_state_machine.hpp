#pragma once
// The applied state of one shard.

#include "protocol/hash.hpp"
#include "shard/state/approximate_set.hpp"
#include "shard/state/effects.hpp"
#include "shard/state/filter_set.hpp"
#include "shard/state/filter_state.hpp"
#include "shard/state/owner_index.hpp"
#include "shard/state/resident_table.hpp"
#include "shard/state/row_writer.hpp"
#include "shard/state/sequence_table.hpp"
#include "shard/state/shared_records.hpp"
#include "shard/state/subscription_places.hpp"
#include "shard/state/timer_window.hpp"

#include <boost/container/small_vector.hpp>

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

namespace troupe::shard {

struct shard_options {
  std::uint16_t shard = 0;
  std::size_t shards = 16;
  /// Whether other nodes have replicas, which have to keep the same.
  bool in_cluster = false;
  // Until the first `limits_command`:
  bool retain = true;
  std::uint64_t retained_max = limits_command::none; ///< messages
  /// Payload of a retained message, in bytes: a larger one is only delivered.
  std::uint64_t retained_payload_max = limits_command::none;
  std::uint64_t delayed_max = limits_command::none; ///< messages
  std::vector<std::uint32_t> full_filters{};        ///< ascending
  /// Of stored messages, 0: no limit. With a disk, of each filter, in its
  /// pages; without, of the whole shard.
  std::size_t stored_bytes_max = 0;
  std::chrono::seconds stored_age_max{0}; ///< likewise; with a disk only
  /// Whether rows are kept there and read back; else all of them stay here.
  bool has_disk = false;
  /// Stored messages that stay in memory though the disk has them, in bytes.
  std::size_t tail_bytes = std::size_t{1} << 20;
  /// Of the node: topics that somebody may hold a filter of that text for. Null
  /// says the same as one that has all topics.
  approximate_set* exact_filters = nullptr;
};

/// As topic shard it keeps retained, delayed and stored messages of the topics
/// that hash to it; as session shard the sessions whose Client Identifiers do.
/// Deterministic: commands and their time in, effects out; whoever applies the
/// logged commands alone has the same state. No clock, I/O or actor; not
/// thread-safe.
///
/// With a disk only a part of the state is in memory: what changed and is not
/// there yet, and what was needed lately. `want` tells what else a command
/// needs before it may be applied, `supply` takes it.
class shard_state_machine {
public:
  shard_state_machine(const shard_options& options, shard_effects& effects);
  ~shard_state_machine();

  /// Adds to `to` what is missing for `apply(x, now)`. To be asked again with
  /// what was supplied until nothing is.
  void want(const command& x, time_point now, row_wants& to);
  void supply(row_finds&& found);
  /// Notes a committed entry of a cluster, before its commands are applied.
  /// @returns whether they are to be: not if the entry was applied before, as
  ///          it was proposed to two leaders, or its node's life is over; nor
  ///          if it has to be proposed again (`fence_command`).
  bool begin_entry(const log_entry& x);
  /// For `log_entry::fences`.
  std::uint16_t fences_of(node_life life) const;
  /// Whether a later life of the node has begun, or this one was ended.
  bool is_over(node_life x) const;
  /// The present lives of nodes whose earlier ones still have messages of
  /// groups: see `node_ended_command::gives_back`.
  std::vector<node_life> ended_with_messages();
  /// The last that was forwarded to each shard.
  const std::vector<cursor>& forwarded() const noexcept {
    return applied_.forwarded;
  }
  /// Whether the other shards are known to have applied all that.
  bool has_forwarded(const std::vector<cursor>& up_to) const;
  /// The last life of each node that has one, or had.
  const std::vector<applied_row::proposer>& proposers() const noexcept {
    return applied_.proposers;
  }
  /// What an earlier leader has not finished about lives that are over.
  void go_on_ending(std::vector<command>& next) const;
  /// Calls `f(client_id, row)` for sessions that a claim waits for.
  template <class F>
  void for_each_claimed(F&& f) const {
    for (const auto& id : claimed_)
      if (const auto* row = sessions_.peek(id); row != nullptr && row->claim)
        f(id, *row);
  }
  /// Whether a claim waits for an owner of the node incarnation `life`.
  bool has_claim_against(node_life life) const;
  /// Applies one command at the shard's time `now`.
  void apply(command& x, time_point now);
  /// Has publications logged that go unlogged because nobody held a filter of
  /// their topic when they came in, if somebody does by now: what is kept for a
  /// session must not be overtaken by what is not.
  /// @param next  to be proposed, and all before it is applied.
  void log_what_is_held(std::vector<command>& next);
  /// What `shard_effects::read` asked for.
  void answer(disk_finds&& found, time_point now);

  /// When the next timer is due; nullopt if none is set.
  std::optional<time_point> next_due() const;

  /// Whether there is a session that its owner alone does not know of: a claim
  /// or release of it needs the log. Nullopt: its row must be supplied first.
  std::optional<bool> keeps_session(const std::string& client_id);
  /// What to ask the disk for that, though no command waits for it; one
  /// question at a time, which must be answered.
  /// @param token  not 0, and of no other `row_wants`
  row_wants want_sessions(std::uint64_t token,
                          const std::vector<std::string>& client_ids);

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
  void sweep(time_point now, bool whose = false);
  /// Who keeps most from being cleaned away, as of the last `sweep`.
  const std::vector<clean_finds::pin>& pins() const noexcept { return pins_; }

  // Puts rows back that are always in memory, before anything is applied:
  // `applied` first, filters before groups.
  void load(const applied_row& x);
  /// Nobody is told of it.
  void load_record(std::string&& key, shared_record&& x);
  /// @param x  of a `filter_name::by_topic` its name alone is noted.
  void load_filter(filter_name&& name, const filter_row& x);
  void load_group(std::uint32_t filter, group_row&& x);
  void load_exclusive(const std::string& client_id, const std::string& filter);
  void load_outbox(std::uint16_t to, forward_command&& x);
  void load_inbound(const std::string& client_id, std::uint16_t identifier,
                    std::uint64_t incarnation);
  /// Calls `f(to, forward_command)` for what other shards may not have yet.
  template <class F>
  void for_each_forward(F&& f) const {
    for (const auto& [key, x] : outbox_)
      f(key.first, x);
  }
  /// Of `shared_records::shard`; others have none.
  const shared_records& records() const noexcept { return records_; }
  time_point last_time() const noexcept { return applied_.now; }
  /// Of the last message that was published here.
  std::uint64_t last_sequence() const noexcept { return applied_.sequence; }
  /// As `applied_row::index` was loaded or taken last.
  std::uint64_t applied_index() const noexcept { return applied_.index; }

  std::size_t retained_count() const noexcept { return applied_.retained; }
  std::size_t delayed_count() const noexcept { return applied_.delayed; }
  const timer_window& timers() const noexcept { return timers_; }
  /// Messages that are kept for somebody, or were and are not cleaned away.
  std::size_t stored_count() const noexcept {
    return applied_.backlog + unwritten_;
  }
  /// Whether the disk may have something to be cleaned away.
  bool has_backlog() const noexcept {
    return applied_.backlog != 0 || applied_.shared != 0;
  }
  /// Of those in memory.
  std::size_t stored_bytes() const noexcept { return stored_bytes_; }
  /// Of those on the disk, but for messages that several filters share.
  std::uint64_t backlog_bytes() const noexcept {
    return applied_.backlog_bytes;
  }
  std::size_t session_count() const noexcept { return applied_.sessions; }
  std::size_t offline_count() const noexcept { return applied_.offline; }
  /// Rows in memory, of all kinds.
  std::size_t resident_count() const noexcept;
  /// Calls `f(filter_name, durable members, whether it is declared, messages
  /// that live members have)` for each durable group.
  template <class F>
  void for_each_group(F&& f) const {
    for (const auto& [id, row] : by_id_)
      if (row->shared())
        f(row->name, row->row.holders - (row->group->declared ? 1 : 0),
          row->group->declared, row->group->leased.size());
  }
  /// Calls `f(client_id, row)` for the sessions whose rows are in memory; of a
  /// null row there is none, whatever the disk has.
  template <class F>
  void for_each_resident_session(F&& f) const {
    for (const auto& [id, x] : sessions_.rows())
      f(id, x.row ? &*x.row : nullptr);
  }
  /// Likewise of one; nullopt: its row has to be read.
  std::optional<const session_row*>
  resident_session(const std::string& client_id) const {
    if (options_.has_disk && !sessions_.is_here(client_id))
      return std::nullopt;
    return sessions_.peek(client_id);
  }
  /// Within `shard_effects::route`: whether anybody holds a filter of it.
  bool routes_what_is_held() const noexcept { return !matched_.empty(); }
  /// Within `shard_effects::route_to_group`: the message's failed deliveries.
  std::uint32_t routed_failures() const noexcept { return routed_failures_; }
  /// Whether a durable group's messages are stored or handed out here.
  bool keeps_for_group(std::string_view share_name,
                       std::string_view filter) const;

  /// For how many more messages `next` may need room, at most.
  struct room {
    std::uint64_t retained = 0;
    std::uint64_t delayed = 0;
    bool limited = false; ///< a `limits_command` has to come before them
    bool stores = false;  ///< messages that filters are held for
  };
  room room_for(const std::vector<command>& next) const;
  /// As of the last `limits_command`.
  const std::vector<std::uint32_t>& full_filters() const noexcept {
    return options_.full_filters;
  }
  /// Null: there is none of this number.
  const filter_name* filter_of(std::uint32_t number) const {
    const auto at = by_id_.find(number);
    return at == by_id_.end() ? nullptr : &at->second->name;
  }

private:
  /// A stored message that is in memory.
  struct stored_message {
    message_ptr message;
    /// That still list it; mostly one.
    boost::container::small_vector<std::uint32_t, 2> filters;
  };
  using stored_messages = sequence_table<stored_message>;
  struct text_hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view x) const noexcept {
      return static_cast<std::size_t>(protocol::hash64(x));
    }
  };
  template <class Key, class Entry>
  using by_text = std::unordered_map<Key, Entry, text_hash, std::equal_to<>>;
  template <class Row>
  using hashed_rows = resident_table<Row, by_text>;

  void on(publish_command& x, time_point now);
  void on(claim_command& x, time_point now);
  void on(release_command& x, time_point now);
  void on(subscribe_command& x, time_point now);
  void on(checkpoint_command& x, time_point now);
  void on(inbound_command& x, time_point now);
  void on(inbound_end_command& x, time_point now);
  void on(inbound_forget_command& x, time_point now);
  void on(outbound_command& x, time_point now);
  void on(hold_command& x, time_point now);
  void on(advance_command& x, time_point now);
  void on(group_online_command& x, time_point now);
  void on(group_done_command& x, time_point now);
  void on(group_return_command& x, time_point now);
  void on(group_failure_command& x, time_point now);
  void on(group_cursor_command& x, time_point now);
  void on(group_member_command& x, time_point now);
  void on(node_slow_command& x, time_point now);
  void on(group_hand_command& x, time_point now);
  void on(remove_retained_command& x, time_point now);
  void on(remove_delayed_command& x, time_point now);
  void on(time_command& x, time_point now);
  void on(restart_command& x, time_point now);
  void on(limits_command& x, time_point now);
  void on(node_ended_command& x, time_point now);
  void on(put_record_command& x, time_point now);
  void on(give_up_command& x, time_point now);
  void on(exclusive_command& x, time_point now);
  void on(owner_silent_command& x, time_point now);
  void on(fence_command& x, time_point now);
  void on(settled_command& x, time_point now);
  void on(forward_command& x, time_point now);
  void on(forwarded_command& x, time_point now);
  void on(fetch_read& x, time_point now);
  void on(retained_read& x, time_point now);

  // shard_wants.cpp
  void want_session(const std::string& client_id, row_wants& to);
  void want_holders(const std::string& client_id, row_wants& to);
  void want_message(const protocol::message& x, row_wants& to);
  void want_filter(std::string_view topic, row_wants& to);
  void want_retained(std::string_view topic, row_wants& to);
  void want_time(time_point now, row_wants& to);
  /// A page of owned sessions.
  void want_owned(const owner_index::position& from, row_wants& to);
  bool may_be_held(std::string_view topic) const {
    return options_.exact_filters == nullptr
           || options_.exact_filters->may_have(topic);
  }
  // shard_state_machine.cpp
  bool publish_now(const message_ptr& message, time_point now);
  /// Whether nothing is stored any more for the filter.
  bool is_full(const filter_state& x) const;
  /// Whether that holds for all filters that the message is to be stored for.
  bool only_full(const protocol::message& x);
  bool publish_unlogged(const message_ptr& message);
  /// Filters that match, in `matched_`.
  void match(std::string_view topic);
  /// Whether there is such a filter, or may be one on the disk.
  bool may_match(std::string_view topic);
  void forward(std::uint16_t to, command&& what);
  void time_passed(timer_row&& due, time_point now);
  // shard_limits.cpp
  void forget_limits();
  /// @returns the first message that the group still needs.
  std::uint64_t give_up_of_group(filter_state& row, std::uint64_t up_to);
  // shard_exclusive.cpp
  /// What follows `beginning` in the keys of `exclusive_`.
  std::vector<std::string> exclusive_behind(const std::string& beginning) const;
  /// To the shard of the filter.
  void tell_exclusive(const std::string& client_id, const std::string& filter,
                      bool takes);
  /// What the client has asked for, but for what it is subscribed to.
  void give_exclusive_back(const std::string& client_id,
                           const std::vector<subscription_record>& but);
  /// A node that was alone becomes a cluster: the shards of the filters do not
  /// know yet who has them.
  void take_exclusive_along();
  // shard_retained.cpp
  void retain(const message_ptr& message, std::uint64_t sequence,
              time_point now);
  void remove_retained(const std::string& key);
  // shard_backlog.cpp
  void store(filter_state& to, std::uint64_t sequence,
             const message_ptr& message);
  void drop_reference(std::uint32_t filter, std::uint64_t sequence);
  void forget_message(stored_messages::entry& x);
  void trim(filter_state& row);
  void clean(filter_state& row, std::uint64_t up_to);
  void make_room();
  void write_pages(row_writer& to);
  void evict_tail();
  void ask_to_clean(time_point now);
  void answer_clean(clean_finds&& found);
  /// What a session's page is made of.
  class page_maker;
  void answer_backlog(backlog_finds&& found, time_point now);
  void finish_fetch(const fetch_read& x, fetched_page&& page,
                    backlog_finds&& found, std::uint64_t floor, time_point now);
  // shard_holders.cpp
  /// Those by topic have the topic, which has no U+0000, others two parts.
  static std::string row_key(const filter_name& name);
  /// Of one that no topic alone tells.
  static std::string row_key(std::string_view share_name,
                             std::string_view filter);
  filter_state* find_group(std::string_view share_name,
                           std::string_view filter);
  filter_state& make_filter(const filter_name& name);
  void remember(filter_state& x);
  void remove_filter(filter_state& row);
  void remove_holder(const std::string& client_id, filter_state& row);
  holder_rows::one* find_holder(holder_rows& in, std::uint32_t filter);
  /// The holder is done with messages up to `after`, not `before` alone.
  void count_cursor(filter_state& row, holder_rows::one& of,
                    std::uint64_t before, std::uint64_t after);
  void uncount_cursor(const holder_rows& of, const holder_rows::one& one);
  // shard_owners.cpp
  /// Of that node, in this life or a later one.
  applied_row::proposer& proposer_of(node_life life);
  bool is_live(const client_ref& x) const;
  void wait_for_owner(claim_command& x, time_point now);
  /// Gives the session to whoever claims it: nobody has it.
  void own(claim_command& x, time_point now);
  /// The claim that waits for the owner, which waits no longer.
  std::shared_ptr<const claim_command> take_claim(const std::string& client_id,
                                                  session_row& row);
  void give_to_waiting(std::shared_ptr<const claim_command> next,
                       time_point now);
  /// The owner leaves while publications of it may be on their way.
  void note_former(const std::string& client_id, const session_row& row,
                   time_point now);
  /// The owner is gone without a release.
  void vacate(const std::string& client_id, time_point now);
  void leave(const std::string& client_id, session_row& row, time_point now);
  /// Adds the session to `owners_`, under the node of `row.owner`.
  void index_owner(const std::string& client_id, session_row& row);
  void unindex_owner(const std::string& client_id, session_row& row);
  /// Where `x` goes on releasing sessions; nullopt if it releases none.
  std::optional<owner_index::position>
  position_of(const node_ended_command& x) const;
  // shard_sessions.cpp
  void end_session(const std::string& client_id, time_point now);
  /// The row if the owner of `epoch` has it still, to be changed.
  session_row* owned_row(const std::string& client_id, std::uint64_t epoch);
  void move_cursors(const std::string& client_id, session_record& of,
                    const std::vector<cursor>& to);
  /// Notes a QoS 2 publication. @returns whether it was noted already.
  bool seen_before(const inbound_identity& x);
  void forget_inbound(const inbound_identity& x);
  void forward_holds(const std::string& client_id,
                     const subscription_record& what, bool holds,
                     client_ref who, std::uint32_t token);
  void publish_will(const std::string& client_id, session_row& row,
                    time_point now);
  /// Moves one deadline of a session: `expires`, `will_due` or `claim_due`.
  void arm(const std::string& client_id, session_row& row,
           time_point session_row::*of, time_point due);
  void keep_exclusive(const std::string& client_id, const std::string& filter,
                      bool kept);
  static std::optional<group_nodes_row> row_of(const group_state& x);
  /// For `take_changes`.
  template <class Set, class Key>
  void note(Set& set, const Key& key) {
    if (options_.has_disk)
      set.insert(key);
  }
  // shard_groups.cpp
  void hand_out(filter_state& row, std::size_t most);
  struct handing_out {
    std::uint32_t filter;
    std::uint64_t floor;
    std::size_t most;
    std::uint64_t behind; ///< `handed` of the group when the disk was asked
    std::uint64_t revision = 0; ///< likewise, in a cluster
    bool arrives = false;       ///< it is for `group_nodes::arriving`
  };
  void hand_out_page(filter_state& row, backlog_finds&& found,
                     const handing_out& asked);
  bool has_live_member(const filter_state& row) {
    return effects_.has_live_member(row.name.share_name, row.name.filter);
  }
  void lease(filter_state& row, std::uint64_t sequence,
             const message_ptr& message);
  void finish(filter_state& row, std::uint64_t sequence);
  void sum_up(filter_state& row, std::size_t at_least);
  void retry_groups(time_point now);
  // shard_group_nodes.cpp
  /// Of a group that has, or had, members in a cluster.
  static bool is_in_cluster(const filter_state& row) noexcept {
    return row.group != nullptr && row.group->nodes != nullptr;
  }
  static bool has_members(const filter_state& row) noexcept {
    return is_in_cluster(row) && !row.group->nodes->members.empty();
  }
  /// Has each replica choose the same node for a message that has just come.
  /// @returns whether there is a member.
  bool publish_to_nodes(filter_state& row, std::uint64_t sequence,
                        const message_ptr& message, bool kept);
  /// The node whose turn it is.
  /// @param waited  so the leader decides, who knows which nodes have room;
  /// else
  ///                all replicas do, by what they have alike.
  node_life choose(const group_nodes& of, const protocol::message& x,
                   std::uint64_t turn, bool waited) const;
  /// To a member on this node, if that is where `to` is; in its order.
  void arrive(filter_state& row, std::uint64_t sequence, node_life to,
              const message_ptr& message, bool kept);
  /// Gives a stored message to a member on this node.
  void route_kept(const filter_state& row, std::uint64_t sequence,
                  const message_ptr& message);
  void pass_on(filter_state& row);
  void read_arriving(filter_state& row);
  void arrived(filter_state& row, backlog_finds&& found);
  /// Where the shard is led: decides who gets what waits.
  void offer(filter_state& row);
  void offer_page(filter_state& row, backlog_finds&& found,
                  const handing_out& asked);
  void propose_hand(filter_state& row, group_hand_command&& x);
  /// A message has no member any more.
  void take_back(filter_state& row, std::uint64_t sequence);
  /// Lives of nodes have ended, and what members there had goes to others.
  void end_members();
  void give_back(node_life before);
  /// What waits for no member any more goes with the last one.
  void remove_if_unused(filter_state& row);
  /// So many messages of a group are with its members at once.
  static constexpr std::size_t most_leased = 10'000;

  shard_options options_;
  shard_effects& effects_;

  applied_row applied_;
  /// As of `take_changes`: messages and forwards behind it have no rows yet, so
  /// what is done with before the next call never gets one.
  applied_row written_;
  /// What is on the disk for good: applied index, and last sequence.
  std::uint64_t stored_ = 0;
  /// `take_changes` that are not `stored` yet: applied index and last sequence.
  std::deque<std::pair<std::uint64_t, std::uint64_t>> taken_;

  shared_records records_;
  hashed_rows<session_row> sessions_;
  std::set<std::string> claimed_; ///< since this process applies the log
  subscription_places places_;
  owner_index owners_;
  hashed_rows<filter_state> filters_; ///< by `row_key`
  hashed_rows<holder_rows> holders_;
  resident_table<retained_row> retained_;
  /// By Client Identifier, U+0000 and filter; of a cluster see
  /// shard_exclusive.cpp.
  resident_table<std::monostate> exclusive_;
  timer_window timers_;
  std::unordered_map<std::uint32_t, filter_state*> by_id_;
  filter_set definitions_; ///< but those by topic
  std::uint32_t last_serial_ = 0;
  holder_rows nobody_; ///< stands for a session that holds nothing

  /// All stored messages behind `floor_`.
  stored_messages messages_;
  std::uint64_t floor_ = 0;
  std::uint64_t evictable_ = 0;        ///< the disk has pages of all up to here
  std::size_t stored_bytes_ = 0;       ///< of these
  std::size_t unwritten_ = 0;          ///< of these, in no page yet
  std::vector<filter_state*> matched_; ///< scratch
  std::vector<std::uint32_t> matched_ids_; ///< likewise

  std::multimap<time_point, std::uint32_t> group_retries_; ///< of the leader
  /// In a cluster: members of lives that are over may have messages of these.
  std::set<std::uint32_t> bereft_groups_;
  std::set<std::uint32_t> waiting_groups_; ///< in a cluster, that have members
  node_life proposer_ = node_life::alone;  ///< of the entry that is applied
  std::uint32_t routed_failures_ = 0;
  std::set<std::uint32_t> changed_groups_;
  std::set<std::uint32_t> removed_groups_;
  std::map<std::pair<std::uint16_t, std::uint64_t>, forward_command> outbox_;
  std::set<std::pair<std::uint16_t, std::uint64_t>> changed_outbox_;
  /// Unfinished QoS 2 publications, by Client Identifier and Packet Identifier:
  /// the incarnation.
  std::map<std::pair<std::string, std::uint16_t>, std::uint64_t> inbound_;
  std::set<std::pair<std::string, std::uint16_t>> changed_inbound_;

  /// Pages for reads of the entry that is applied next.
  std::multimap<retained_wants, retained_finds> retained_pages_;

  // Reads that were asked for and not answered:
  struct fetching {
    fetch_read what;
    std::uint64_t floor;
  };
  std::unordered_map<std::uint64_t, std::variant<fetching, handing_out>>
    reading_;
  std::uint64_t last_token_ = 0;
  std::uint64_t reading_sessions_ = 0; ///< token of `want_sessions`
  bool evicted_since_ = false;         ///< since it was called

  // Cleaning: one question at a time.
  std::map<std::uint32_t, std::uint64_t> to_clean_; ///< by filter, up to
  clean_finds cleaned_;                             ///< to be deleted
  std::vector<clean_finds::pin> pins_;
  enum class cleaning : std::uint8_t { idle, asked, answered };
  cleaning cleaning_ = cleaning::idle;
  std::uint64_t cleaned_with_ = 0; ///< applied index; 0: not yet
  bool sweep_ = false;
  bool sweep_whose_ = false;
};

} // namespace troupe::shard
