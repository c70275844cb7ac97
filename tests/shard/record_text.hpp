#pragma once
// Commands and rows as text, by which what was written and what was read are
// compared.

#include "devices/changes.hpp"
#include "shard/state/rows.hpp"

#include <concepts>
#include <memory>
#include <sstream>
#include <string>
#include <type_traits>
#include <vector>

namespace troupe::test {

/// Writes each member of a value, in the order of their declaration.
class record_text {
public:
  std::string take() { return out_.str(); }

  record_text& operator<<(const std::string& x) {
    out_ << '"' << x << "\" ";
    return *this;
  }
  record_text& operator<<(const char* x) {
    out_ << x << ' ';
    return *this;
  }
  template <std::integral T>
  record_text& operator<<(T x) {
    out_ << +x << ' ';
    return *this;
  }
  template <class T>
    requires std::is_enum_v<T>
  record_text& operator<<(T x) {
    return *this << static_cast<int>(x);
  }
  record_text& operator<<(protocol::time_point x) {
    return *this << x.time_since_epoch().count();
  }
  template <class T>
  record_text& operator<<(const std::vector<T>& all) {
    *this << "[";
    for (const auto& x : all)
      *this << x;
    return *this << "]";
  }
  template <class T>
  record_text& operator<<(const std::shared_ptr<T>& x) {
    return x ? *this << *x : *this << "none";
  }
  record_text& operator<<(const protocol::message_ptr& x) {
    if (!x)
      return *this << "none";
    const auto text = [](protocol::bytes_view y) {
      return std::string{y.begin(), y.end()};
    };
    return *this << std::string{x->topic()} << text(x->payload())
                 << text(x->properties()) << x->qos() << x->retain()
                 << x->has_expiry() << x->expiry_interval() << x->received_at()
                 << x->publisher() << std::string{x->origin()};
  }
  record_text& operator<<(const shard::client_ref& x) {
    return *this << x.slot << x.generation << x.reactor << x.life;
  }
  record_text& operator<<(const protocol::subscription_options& x) {
    return *this << x.maximum_qos << x.no_local << x.retain_as_published
                 << x.handling;
  }
  record_text& operator<<(const shard::subscription_record& x) {
    if (x.sent)
      for (const auto& text : x.sent->texts)
        *this << text;
    return *this << x.share_name << x.filter << x.options << x.identifier
                 << x.exclusive << x.knows_sent;
  }
  record_text& operator<<(const shard::cursor& x) {
    return *this << x.shard << x.sequence;
  }
  record_text& operator<<(const protocol::shard_position& x) {
    return *this << x.shard << x.sequence;
  }
  record_text& operator<<(const shard::kept_message& x) {
    *this << x.what.message << x.what.position << x.what.subscription_identifier
          << x.what.qos << x.what.retain << x.packet_identifier << x.released;
    return x.what.more_identifiers ? *this << *x.what.more_identifiers
                                   : *this << "none";
  }
  record_text& operator<<(const shard::group_place& x) {
    return *this << x.share_name << x.filter << x.position;
  }
  record_text& operator<<(const shard::outbound_state& x) {
    return *this << x.position << x.packet_identifier << x.now;
  }
  record_text& operator<<(const shard::inbound_identity& x) {
    return *this << x.client_id << x.incarnation << x.packet_identifier
                 << x.digest;
  }
  record_text& operator<<(const shard::inbound_place& x) {
    return *this << x.packet_identifier << x.shard << x.digest;
  }
  record_text& operator<<(const shard::retained_cursor::part& x) {
    return *this << x.shard << x.after;
  }
  record_text& operator<<(const shard::retained_cursor& x) {
    return *this << x.filter << x.options << x.identifier << x.parts << x.later;
  }
  record_text& operator<<(const shard::session_record& x) {
    if (!x.retained.empty())
      *this << x.retained;
    return *this << x.subscriptions << x.kept << x.awaiting_release
                 << x.published_qos2 << x.knows_all_inbound << x.outbound
                 << x.next_packet_identifier << x.cursors;
  }
  record_text& operator<<(const shard::will_record& x) {
    *this << x.message << x.delay.count();
    return x.author ? *this << x.author->address << x.author->listener
                            << x.author->certificate_name
                            << x.author->certificate_subject
                    : *this << "none";
  }

  record_text& operator<<(const shard::publish_command& x) {
    *this << "publish" << x.message << x.publisher << x.token << x.delay_seconds
          << x.logged << x.relayed_as;
    if (x.is_exempt)
      *this << "exempt";
    if (x.is_seed)
      *this << "seed";
    if (x.writer)
      *this << "term" << x.writer.shard << x.writer.term;
    if (const auto& sender = x.requester)
      *this << sender->device << sender->tenant << sender->has_rule
            << sender->throttled;
    if (const auto& asked = x.tracking)
      *this << asked->id.text() << asked->tenant << asked->client_id
            << asked->fingerprint << asked->retention_s << asked->max_age_s
            << asked->rows_max << asked->clock_lead_ms;
    return x.inbound ? *this << *x.inbound : *this << "none";
  }
  /// devices_test.cpp compares the members of each kind of change.
  record_text& operator<<(const shard::device_command& x) {
    return *this << "device" << x.change->what.index() << x.who;
  }
  record_text& operator<<(const shard::claim_command& x) {
    return *this << "claim" << x.client_id << x.who << x.clean_start
                 << x.expiry_interval << x.will << x.user << x.any_user
                 << x.patience.count() << x.only_resumes << x.fresh_until
                 << x.tenant_is_full << x.is_repeated << x.arrival.at
                 << x.arrival.error.count() << x.arrival.order << x.announces;
  }
  record_text& operator<<(const shard::announcement& x) {
    return *this << static_cast<int>(x.now) << x.node << x.connected_at_ms
                 << x.peer;
  }
  record_text& operator<<(const shard::presence_command& x) {
    return *this << "presence" << static_cast<int>(x.what) << x.client_id
                 << x.epoch << x.connection << x.events << x.goes_by_topic
                 << x.calls_hooks << x.user_name << x.reason;
  }
  record_text& operator<<(const shard::connect_order& x) {
    return *this << x.process << x.tick.count() << x.rank;
  }
  record_text& operator<<(const shard::node_ended_command& x) {
    return *this << "node ended" << x.before << x.after << x.gives_back
                 << x.starts_owner_index;
  }
  record_text& operator<<(const shard::node_behind_command& x) {
    return *this << "node behind" << x.life << x.term << x.behind;
  }
  record_text& operator<<(const shard::node_slow_command& x) {
    return *this << "node slow" << x.life << x.slow;
  }
  record_text& operator<<(const shard::version_command& x) {
    return *this << "version" << x.version;
  }
  record_text& operator<<(const shard::checksum_command& x) {
    return *this << "checksum" << x.round;
  }
  record_text& operator<<(const shard::session_user& x) {
    return *this << x.name << x.mountpoint << x.tenant << x.account;
  }
  record_text& operator<<(const shard::release_command& x) {
    return *this << "release" << x.client_id << x.who << x.epoch << x.record
                 << x.expiry_interval << x.will << x.left_publications
                 << x.will_hold_s;
  }
  record_text& operator<<(const shard::subscribe_command& x) {
    if (!x.retained.empty())
      *this << x.retained;
    return *this << "subscribe" << x.client_id << x.epoch << x.subscription
                 << x.subscribes << x.who << x.token;
  }
  record_text& operator<<(const shard::checkpoint_command& x) {
    if (!x.open.empty() || x.still_unsent != 0 || !x.retained.empty())
      *this << x.open << x.still_unsent << x.retained;
    return *this << "checkpoint" << x.client_id << x.epoch << x.kept
                 << x.cursors;
  }
  record_text& operator<<(const shard::inbound_command& x) {
    return *this << "inbound" << x.client_id << x.epoch << x.packet_identifier
                 << x.shard << x.begins << x.who << x.digest;
  }
  record_text& operator<<(const shard::inbound_end_command& x) {
    return *this << "inbound end" << x.what << x.who;
  }
  record_text& operator<<(const shard::inbound_forget_command& x) {
    return *this << "inbound forget" << x.client_id << x.incarnation;
  }
  record_text& operator<<(const shard::outbound_command& x) {
    if (x.checkpoint)
      *this << *x.checkpoint;
    return *this << "outbound" << x.client_id << x.epoch << x.states << x.kept
                 << x.taken << x.who;
  }
  record_text& operator<<(const shard::hold_command& x) {
    return *this << "hold" << x.client_id << x.subscription << x.holds << x.who
                 << x.token << x.cause;
  }
  record_text& operator<<(const shard::advance_command& x) {
    if (x.writer)
      *this << "term" << x.writer.shard << x.writer.term;
    return *this << "advance" << x.client_id << x.sequence;
  }
  record_text& operator<<(const shard::group_lease& x) {
    return *this << x.sequence << x.life;
  }
  record_text& operator<<(const shard::group_member_command& x) {
    return *this << "group member" << x.share_name << x.filter << x.life
                 << x.joins << x.choice << x.connection << x.grace_s;
  }
  record_text& operator<<(const shard::group_hand_command& x) {
    return *this << "group hand" << x.share_name << x.filter << x.revision
                 << x.up_to << x.leases;
  }
  record_text& operator<<(const shard::group_credit_command& x) {
    return *this << "group credit" << x.share_name << x.filter << x.member
                 << x.room << x.recall << x.is_prompt;
  }
  record_text& operator<<(const shard::group_offer_command& x) {
    return *this << "group offer" << x.share_name << x.filter << x.revision
                 << x.after << x.up_to << x.sequences << x.slots;
  }
  record_text& operator<<(const shard::give_up_command& x) {
    return *this << "give up" << x.share_name << x.filter << x.up_to
                 << x.too_old << x.too_many;
  }
  record_text& operator<<(const shard::exclusive_command& x) {
    return *this << "exclusive" << x.client_id << x.epoch << x.filter << x.takes
                 << x.who << x.token;
  }
  record_text& operator<<(const shard::group_done_command& x) {
    return *this << "group done" << x.share_name << x.filter << x.sequence;
  }
  record_text& operator<<(const shard::group_failure_command& x) {
    return *this << "group failure" << x.share_name << x.filter << x.sequence;
  }
  record_text& operator<<(const shard::remove_delayed_command& x) {
    return *this << "remove delayed" << x.due << x.number;
  }
  record_text& operator<<(const shard::group_return_command& x) {
    return *this << "group return" << x.share_name << x.filter << x.message
                 << x.sequence;
  }
  record_text& operator<<(const shard::remove_retained_command& x) {
    return *this << "remove retained" << x.topic;
  }
  record_text& operator<<(const shard::time_command& x) {
    return *this << "time" << x.of;
  }
  record_text& operator<<(const shard::limits_command& x) {
    for (const auto& [name, room] : x.tenants)
      *this << name << room.retained << room.delayed << room.fills_disk;
    if (x.never_skips)
      *this << "never skips";
    if (x.retained_expiry_s != 0)
      *this << "retained expiry" << x.retained_expiry_s;
    return *this << "limits" << x.retains << x.retained_payload_max
                 << x.retained_max << x.delayed_max << x.full_filters;
  }
  record_text& operator<<(const shard::owner_silent_command& x) {
    return *this << "owner silent" << x.client_id << x.epoch;
  }
  record_text& operator<<(const shard::end_idle_command& x) {
    return *this << "end idle" << x.client_id;
  }
  record_text& operator<<(const shard::fence_command& x) {
    return *this << "fence" << x.former;
  }
  record_text& operator<<(const shard::term_command& x) {
    return *this << "term" << x.leader.shard << x.leader.term;
  }
  record_text& operator<<(const shard::settled_command& x) {
    return *this << "settled" << x.former;
  }
  record_text& operator<<(const shard::put_record_command& x) {
    return *this << "put record" << x.key << (x.value ? "to" : "erased")
                 << x.value.value_or("") << x.expected << x.holds;
  }
  record_text& operator<<(const shard::restart_command& x) {
    return *this << "restart" << x.after;
  }
  record_text& operator<<(const shard::group_cursor_command& x) {
    return *this << "group cursor" << x.share_name << x.filter << x.up_to
                 << x.open;
  }
  record_text& operator<<(const shard::forward_command& x) {
    return *this << "forward" << x.from << x.sequence << x.what->what;
  }
  record_text& operator<<(const shard::forwarded_command& x) {
    return *this << "forwarded" << x.to << x.sequence;
  }
  record_text& operator<<(const shard::command& x) {
    std::visit([this](const auto& one) { write(one); }, x);
    return *this;
  }
  record_text& operator<<(const shard::log_entry& x) {
    *this << x.at << x.from << x.number << x.fences << x.publishers;
    for (const auto& one : x.commands)
      *this << "\n" << one;
    return *this;
  }

  record_text& operator<<(const shard::applied_row& x) {
    return *this << x.index << x.now << x.sequence << x.last_epoch
                 << x.next_filter << x.next_delayed << x.forwarded
                 << x.applied_from << x.sessions << x.offline << x.retained
                 << x.delayed << x.backlog << x.proposers << x.former.all()
                 << x.leader_terms;
  }
  record_text& operator<<(const shard::applied_row::proposer& x) {
    return *this << x.life << x.number << (x.ending ? "ending" : "")
                 << x.ending.value_or("") << x.fences << x.slow << x.behind_term
                 << x.unheard_fences;
  }
  record_text& operator<<(const shard::shared_record& x) {
    return *this << x.revision << x.value;
  }
  record_text& operator<<(const shard::session_row& x) {
    return *this << x.incarnation << x.epoch << x.owned << x.expiry_interval
                 << x.expires << x.record << x.will << x.will_due << x.user
                 << x.owner << x.claim << x.claim_due << x.will_held
                 << x.granted.at << x.granted.to << x.granted.elsewhere_at
                 << x.announced << x.early_timer;
  }
  record_text& operator<<(const shard::former_owners::one& x) {
    return *this << x.client << x.who << x.until << x.epoch;
  }
  record_text& operator<<(const shard::filter_name& x) {
    return *this << x.share_name << x.filter;
  }
  record_text& operator<<(const shard::filter_row& x) {
    return *this << x.id << x.holders << x.floor << x.qos0_holders
                 << x.listed_holders;
  }
  record_text& operator<<(const shard::holder_row& x) {
    return *this << x.start << x.options << x.identifier;
  }
  record_text& operator<<(const shard::group_row& x) {
    *this << x.up_to << x.open << x.done << x.declared << x.grace_s
          << x.kept_until_ms << x.unfinished << x.gates_keys << x.open_gates;
    for (const auto& [sequence, count] : x.failures)
      *this << sequence << count;
    return x.nodes ? *this << *x.nodes : *this;
  }
  record_text& operator<<(const shard::group_nodes_row::members_of& x) {
    return *this << x.life << x.count << x.connections;
  }
  record_text& operator<<(const shard::group_queue_row::taker& x) {
    return *this << x.who.life << x.who.member << x.members << x.limit;
  }
  record_text& operator<<(const shard::group_queue_row::range& x) {
    return *this << x.slot << x.after << x.last;
  }
  record_text& operator<<(const shard::group_queue_row::lease& x) {
    return *this << x.sequence << x.slot << x.who.life << x.who.member;
  }
  record_text& operator<<(const shard::group_nodes_row& x) {
    if (const auto& queue = x.queue)
      *this << "queue" << queue->choice << queue->revision << queue->turn
            << queue->unlisted_up_to << queue->keys << queue->takers
            << queue->waiting << queue->leases << queue->returned;
    return *this << "nodes" << x.members << x.leases << x.handed << x.last
                 << x.revision << x.turn << x.choice;
  }
  record_text& operator<<(const shard::page_row::entry& x) {
    return *this << x.sequence << x.message;
  }
  record_text& operator<<(const shard::page_row& x) {
    return *this << x.entries << x.filter;
  }
  record_text& operator<<(const shard::message_row& x) {
    return *this << x.message << x.filters;
  }
  record_text& operator<<(const shard::timer_key& x) {
    return *this << x.due << x.kind << x.of;
  }
  record_text& operator<<(const shard::retained_row& x) {
    return *this << x.message << x.sequence;
  }

private:
  template <class T>
  void write(const T& x) {
    *this << x;
  }
  void write(const shard::fetch_read&) { *this << "fetch"; }
  void write(const shard::retained_read&) { *this << "retained read"; }
  void write(const shard::group_online_command&) { *this << "group online"; }

  std::ostringstream out_;
};

template <class T>
std::string text_of(const T& x) {
  record_text out;
  out << x;
  return out.take();
}

} // namespace troupe::test
