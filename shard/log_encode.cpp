// Writing entries of the log.

#include "shard/devices/device_wire.hpp"
#include "shard/log_codec.hpp"
#include "shard/wire_records.hpp"

#include <algorithm>
#include <cassert>

namespace troupe::shard {

namespace {

// ---- how many words ---------------------------------------------------------

std::size_t text(const std::string& x) { return text_words(x.size()); }

/// What a command takes beside its place in the list.
struct command_words {
  std::size_t operator()(const publish_command& x) const {
    return words(*x.message) + (x.inbound ? words(*x.inbound) : 0)
           + (x.relayed_as != 0 ? words_of<wire::RepeatedPublish> : 0)
           + (x.writer ? words_of<wire::LeaderTerm> + words_of<wire::Command>
                       : 0)
           + (x.tracking
                ? device_words(*x.tracking) + words_of<wire::TrackedPublish>
                : 0)
           + (x.requester
                ? device_words(*x.requester) + words_of<wire::DeviceRequest>
                : 0);
  }
  std::size_t operator()(const device_command& x) const {
    return device_words(*x.change);
  }
  std::size_t operator()(const claim_command& x) const {
    return shard::words(x);
  }
  std::size_t operator()(const release_command& x) const {
    return words_of<wire::Release> + text(x.client_id)
           + (x.record ? words(*x.record) : 0)
           + (x.unread ? list_words<wire::Cursor>(*x.unread) : 0);
  }
  std::size_t operator()(const subscribe_command& x) const {
    return words_of<
             wire::Subscribe> + words_of<wire::ClientRef> + text(x.client_id)
           + words(x.subscription) + list_words<wire::Cursor>(x.unread)
           + words(x.retained);
  }
  std::size_t operator()(const checkpoint_command& x) const {
    return words_of<wire::Checkpoint> + text(x.client_id) + words(x.kept)
           + list_words<wire::Cursor>(x.cursors) + data_words(2 * x.open.size())
           + words(x.retained);
  }
  std::size_t operator()(const inbound_command& x) const {
    return words_of<
             wire::Inbound> + words_of<wire::ClientRef> + text(x.client_id);
  }
  std::size_t operator()(const inbound_end_command& x) const {
    return words(x.what);
  }
  std::size_t operator()(const inbound_forget_command& x) const {
    return words_of<wire::InboundForget> + text(x.client_id);
  }
  std::size_t operator()(const outbound_command& x) const {
    return words_of<wire::Outbound> + text(x.client_id)
           + list_words<wire::OutboundState>(x.states) + words(x.kept)
           + words(x.taken) + (x.checkpoint ? (*this)(*x.checkpoint) : 0);
  }
  std::size_t operator()(const hold_command& x) const {
    return words_of<wire::Hold> + text(x.client_id) + words(x.subscription)
           + list_words<wire::Cursor>(x.loss.unread);
  }
  std::size_t operator()(const advance_command& x) const {
    return words_of<wire::Advance> + text(x.client_id)
           + (x.writer ? words_of<wire::LeaderTerm> + words_of<wire::Command>
                       : 0);
  }
  std::size_t operator()(const group_done_command& x) const {
    return words_of<wire::GroupDone> + text(x.share_name) + text(x.filter);
  }
  std::size_t operator()(const group_failure_command& x) const {
    return words_of<wire::GroupFailure> + text(x.share_name) + text(x.filter);
  }
  std::size_t operator()(const remove_delayed_command&) const {
    return words_of<wire::RemoveDelayed>;
  }
  std::size_t operator()(const group_return_command& x) const {
    return words_of<wire::GroupReturn> + text(x.share_name) + text(x.filter)
           + words(*x.message);
  }
  std::size_t operator()(const group_cursor_command& x) const {
    return words_of<wire::GroupCursor> + text(x.share_name) + text(x.filter) + 1
           + x.open.size();
  }
  std::size_t operator()(const remove_retained_command& x) const {
    return text(x.topic);
  }
  std::size_t operator()(const restart_command& x) const {
    return text(x.after);
  }
  std::size_t operator()(const forward_command& x) const {
    return words_of<
             wire::
               Forward> + words_of<wire::Command> + words_of<wire::ClientRef>
           + shard::words(x.what->what);
  }
  std::size_t operator()(const forwarded_command&) const {
    return words_of<wire::Forwarded>;
  }
  std::size_t operator()(const group_member_command& x) const {
    return words_of<wire::GroupMember> + text(x.share_name) + text(x.filter);
  }
  std::size_t operator()(const group_hand_command& x) const {
    return words_of<wire::GroupHand> + text(x.share_name) + text(x.filter) + 1
           + x.leases.size() * words_of<wire::GroupLease>;
  }
  std::size_t operator()(const group_credit_command& x) const {
    return words_of<wire::GroupCredit> + text(x.share_name) + text(x.filter);
  }
  std::size_t operator()(const group_offer_command& x) const {
    return words_of<wire::GroupOffer> + text(x.share_name) + text(x.filter)
           + x.sequences.size() + data_words(2 * x.slots.size());
  }
  std::size_t operator()(const give_up_command& x) const {
    return words_of<wire::GiveUp> + text(x.share_name) + text(x.filter);
  }
  std::size_t operator()(const exclusive_command& x) const {
    return words_of<
             wire::Exclusive> + words_of<wire::ClientRef> + text(x.client_id)
           + text(x.filter);
  }
  std::size_t operator()(const node_ended_command& x) const {
    return words_of<wire::NodeEnded> + text(x.after);
  }
  std::size_t operator()(const node_slow_command&) const {
    return words_of<wire::NodeSlow>;
  }
  std::size_t operator()(const node_behind_command&) const {
    return words_of<wire::NodeBehind>;
  }
  std::size_t operator()(const owner_silent_command& x) const {
    return words_of<wire::OwnerSilent> + text(x.client_id);
  }
  std::size_t operator()(const end_idle_command& x) const {
    return words_of<wire::EndIdle> + text(x.client_id);
  }
  std::size_t operator()(const version_command&) const {
    return words_of<wire::Version>;
  }
  std::size_t operator()(const checksum_command&) const {
    return words_of<wire::Checksum>;
  }
  std::size_t operator()(const fence_command&) const {
    return words_of<wire::ClientRef>;
  }
  std::size_t operator()(const term_command&) const {
    return words_of<wire::LeaderTerm>;
  }
  std::size_t operator()(const settled_command&) const {
    return words_of<wire::ClientRef>;
  }
  std::size_t operator()(const presence_command& x) const {
    auto sum = words_of<wire::Presence> + text(x.client_id)
               + shard::words(x.connection) + 1
               + (x.calls_hooks ? text(x.user_name) + text(x.reason) : 0);
    for (const auto& event : x.events)
      sum += words_of<wire::Command> + (*this)(event);
    return sum;
  }
  std::size_t operator()(const put_record_command& x) const {
    auto sum = words_of<wire::PutRecord> + text(x.key) + 1
               + (x.value ? data_words(x.value->size()) : 0);
    for (const auto& one : x.holds)
      sum += (*this)(one);
    return sum;
  }
  std::size_t operator()(const limits_command& x) const {
    return words_of<wire::Limits> + 1 + x.full_filters.size() / 2
           + words(x.tenants);
  }
  template <class T>
  std::size_t operator()(const T&) const {
    return 0; // nothing beside its kind, or not in the log
  }
};

// ---- writing ----------------------------------------------------------------

struct command_writer {
  wire::Command::Builder to;
  const time_base& times;

  static unsigned size(const auto& x) {
    return static_cast<unsigned>(x.size());
  }
  /// The Client Identifier of a command.
  template <class Builder>
  static void client(Builder& x, const std::string& id) {
    copy_to(x.initClientId(size(id)), id);
  }
  template <class Builder, class Command>
  static void group(Builder& x, const Command& from) {
    copy_to(x.initShareName(size(from.share_name)), from.share_name);
    copy_to(x.initFilter(size(from.filter)), from.filter);
  }

  wire::LeaderTerm::Builder write_term(const leader_term& x) {
    auto at = to.initLeaderTerm();
    at.setShard(x.shard);
    at.setTerm(x.term);
    return at;
  }

  void operator()(const term_command& x) { write_term(x.leader); }
  void operator()(const publish_command& x) {
    if (x.writer) [[unlikely]]
      to = write_term(x.writer).initCommand();
    if (x.relayed_as != 0) {
      auto repeated = to.initRepeatedPublish();
      write(repeated.initMessage(), *x.message, times);
      repeated.setNumber(x.relayed_as);
      return;
    }
    if (x.requester) {
      auto request = to.initDeviceRequest();
      write(request.initMessage(), *x.message, times);
      if (x.inbound)
        write(request.initInbound(), *x.inbound);
      write_device_part(request.initRequester(), *x.requester);
      return;
    }
    if (x.tracking) {
      auto tracked = to.initTrackedPublish();
      write(tracked.initMessage(), *x.message, times);
      tracked.setDelay(x.delay_seconds);
      write_device_part(tracked.initTracking(), *x.tracking);
      return;
    }
    auto at = to.initPublish();
    write(at.initMessage(), *x.message, times);
    if (x.inbound)
      write(at.initInbound(), *x.inbound);
    at.setDelay(x.delay_seconds);
    at.setExempt(x.is_exempt);
    at.setSeed(x.is_seed);
  }
  void operator()(const claim_command& x) { write(to.initClaim(), x, times); }
  void operator()(const release_command& x) {
    auto at = to.initRelease();
    client(at, x.client_id);
    if (x.record)
      write(at.initRecord(), *x.record, times);
    at.setEpoch(x.epoch);
    at.setExpiryInterval(x.expiry_interval);
    at.setPublishesWill(x.will == release_command::will_fate::publish);
    at.setLeftPublications(x.left_publications);
    at.setWillHoldSeconds(x.will_hold_s);
    if (x.unread)
      write(at.initUnread(size(*x.unread)), *x.unread);
  }
  void operator()(const subscribe_command& x) {
    auto at = to.initSubscribe();
    client(at, x.client_id);
    write(at.initSubscription(), x.subscription);
    at.setEpoch(x.epoch);
    at.setSubscribes(x.subscribes);
    if (!x.unread.empty())
      write(at.initUnread(size(x.unread)), x.unread);
    if (!x.retained.empty())
      write(at.initRetained(size(x.retained)), x.retained);
    if (x.who.life != node_life::alone) {
      write(at.initWho(), x.who);
      at.setToken(x.token);
    }
  }
  void operator()(const checkpoint_command& x) {
    checkpoint(to.initCheckpoint(), x);
  }
  void checkpoint(wire::Checkpoint::Builder at, const checkpoint_command& x) {
    client(at, x.client_id);
    if (!x.kept.empty())
      write(at.initKept(size(x.kept)), x.kept, times);
    if (!x.cursors.empty())
      write(at.initCursors(size(x.cursors)), x.cursors);
    at.setEpoch(x.epoch);
    if (!x.open.empty())
      at.setOpen(kj::arrayPtr(x.open.data(), x.open.size()));
    at.setStillUnsent(x.still_unsent);
    if (!x.retained.empty())
      write(at.initRetained(size(x.retained)), x.retained);
  }
  void operator()(const inbound_command& x) {
    auto at = to.initInbound();
    client(at, x.client_id);
    at.setEpoch(x.epoch);
    at.setPacketIdentifier(x.packet_identifier);
    at.setShard(x.shard);
    at.setBegins(x.begins);
    at.setDigest(x.digest);
    if (x.who.life != node_life::alone)
      write(at.initWho(), x.who);
  }
  void operator()(const inbound_end_command& x) {
    write(to.initInboundEnd(), x.what);
  }
  void operator()(const inbound_forget_command& x) {
    auto at = to.initInboundForget();
    client(at, x.client_id);
    at.setIncarnation(x.incarnation);
  }
  void operator()(const outbound_command& x) {
    auto at = to.initOutbound();
    client(at, x.client_id);
    if (!x.states.empty())
      write(at.initStates(size(x.states)), x.states);
    if (!x.kept.empty())
      write(at.initKept(size(x.kept)), x.kept, times);
    if (!x.taken.empty())
      write(at.initTaken(size(x.taken)), x.taken);
    at.setEpoch(x.epoch);
    if (x.checkpoint)
      checkpoint(at.initCheckpoint(), *x.checkpoint);
  }
  void operator()(const hold_command& x) { hold(to.initHold(), x); }
  static void hold(wire::Hold::Builder at, const hold_command& x) {
    client(at, x.client_id);
    write(at.initSubscription(), x.subscription);
    at.setHolds(x.holds);
    at.setCause(static_cast<std::uint8_t>(x.cause));
    at.setCountsLoss(x.loss.is_counted);
    if (!x.loss.unread.empty())
      write(at.initUnread(size(x.loss.unread)), x.loss.unread);
  }
  void operator()(const advance_command& x) {
    if (x.writer)
      to = write_term(x.writer).initCommand();
    auto at = to.initAdvance();
    client(at, x.client_id);
    at.setSequence(x.sequence);
  }
  void operator()(const group_done_command& x) {
    auto at = to.initGroupDone();
    group(at, x);
    at.setSequence(x.sequence);
  }
  void operator()(const group_failure_command& x) {
    auto at = to.initGroupFailure();
    group(at, x);
    at.setSequence(x.sequence);
  }
  void operator()(const remove_delayed_command& x) {
    auto at = to.initRemoveDelayed();
    at.setDue(times.to_stored(x.due));
    at.setNumber(x.number);
  }
  void operator()(const group_return_command& x) {
    auto at = to.initGroupReturn();
    group(at, x);
    write(at.initMessage(), *x.message, times);
    at.setSequence(x.sequence);
    at.setRefused(x.refused);
    at.setPassedOn(x.passed_on);
  }
  void operator()(const group_cursor_command& x) {
    auto at = to.initGroupCursor();
    group(at, x);
    at.setUpTo(x.up_to);
    write_sequences(x.open, [&](unsigned n) { return at.initOpen(n); });
  }
  void operator()(const remove_retained_command& x) {
    copy_to(to.initRemoveRetained(size(x.topic)), x.topic);
  }
  void operator()(const time_command& x) {
    switch (x.of) {
    case time_command::scope::punctual:
      return to.setPunctualTime();
    case time_command::scope::with_expiries:
      return to.setExpiryTime();
    case time_command::scope::all:
      return to.setTime();
    }
  }
  void operator()(const restart_command& x) {
    copy_to(to.initRestart(size(x.after)), x.after);
  }
  void operator()(const forward_command& x) {
    write(to.initForward(), x, times);
  }
  void operator()(const forwarded_command& x) {
    auto at = to.initForwarded();
    at.setTo(x.to);
    at.setSequence(x.sequence);
  }
  void operator()(const node_ended_command& x) {
    auto at = to.initNodeEnded();
    at.setBefore(static_cast<std::uint32_t>(x.before));
    at.setGivesBack(x.gives_back);
    at.setStartsOwnerIndex(x.starts_owner_index);
    copy_to(at.initAfter(size(x.after)), x.after);
  }
  void operator()(const fence_command& x) { write(to.initFence(), x.former); }
  void operator()(const settled_command& x) {
    write(to.initSettled(), x.former);
  }
  void operator()(const presence_command& x) {
    auto at = to.initPresence();
    at.setKind(static_cast<std::uint8_t>(x.what));
    client(at, x.client_id);
    at.setEpoch(x.epoch);
    if (shard::words(x.connection) != 0)
      write(at.initConnection(), x.connection);
    auto events = at.initEvents(size(x.events));
    for (unsigned i = 0; i < events.size(); ++i)
      command_writer{events[i], times}(x.events[i]);
    at.setGoesByTopic(x.goes_by_topic);
    at.setCallsHooks(x.calls_hooks);
    if (!x.calls_hooks)
      return;
    copy_to(at.initUserName(size(x.user_name)), x.user_name);
    copy_to(at.initReason(size(x.reason)), x.reason);
  }
  void operator()(const group_member_command& x) {
    auto at = to.initGroupMember();
    group(at, x);
    at.setLife(static_cast<std::uint32_t>(x.life));
    at.setJoins(x.joins);
    at.setConnection(x.connection);
    at.setGraceSeconds(x.grace_s);
    at.setChoice(static_cast<wire::ShareChoice>(x.choice));
  }
  void operator()(const group_hand_command& x) {
    auto at = to.initGroupHand();
    group(at, x);
    at.setRevision(x.revision);
    at.setUpTo(x.up_to);
    if (!x.leases.empty())
      write(at.initLeases(size(x.leases)), x.leases);
  }
  void operator()(const group_credit_command& x) {
    auto at = to.initGroupCredit();
    group(at, x);
    at.setMember(x.member);
    at.setRoom(x.room);
    at.setRecall(x.recall);
    at.setPrompt(x.is_prompt);
  }
  void operator()(const group_offer_command& x) {
    auto at = to.initGroupOffer();
    group(at, x);
    at.setRevision(x.revision);
    at.setAfter(x.after);
    at.setUpTo(x.up_to);
    write_sequences(x.sequences,
                    [&](unsigned n) { return at.initSequences(n); });
    if (!x.slots.empty())
      at.setSlots(kj::arrayPtr(x.slots.data(), x.slots.size()));
  }
  void operator()(const node_slow_command& x) {
    auto at = to.initNodeSlow();
    at.setLife(static_cast<std::uint32_t>(x.life));
    at.setSlow(x.slow);
  }
  void operator()(const node_behind_command& x) {
    auto at = to.initNodeBehind();
    at.setLife(static_cast<std::uint32_t>(x.life));
    at.setBehind(x.behind);
    at.setTerm(x.term);
  }
  void operator()(const owner_silent_command& x) {
    auto at = to.initOwnerSilent();
    client(at, x.client_id);
    at.setEpoch(x.epoch);
  }
  void operator()(const end_idle_command& x) {
    auto at = to.initEndIdle();
    client(at, x.client_id);
  }
  void operator()(const put_record_command& x) {
    auto at = to.initPutRecord();
    copy_to(at.initKey(size(x.key)), x.key);
    if (x.value)
      copy_to(at.initValue(size(*x.value)), bytes_of(*x.value));
    at.setExpected(x.expected);
    if (x.holds.empty())
      return;
    auto holds = at.initHolds(size(x.holds));
    for (unsigned i = 0; i < holds.size(); ++i)
      hold(holds[i], x.holds[i]);
  }
  void operator()(const give_up_command& x) {
    auto at = to.initGiveUp();
    group(at, x);
    at.setUpTo(x.up_to);
    at.setTooOld(x.too_old);
    at.setTooMany(x.too_many);
  }
  void operator()(const exclusive_command& x) {
    auto at = to.initExclusive();
    client(at, x.client_id);
    copy_to(at.initFilter(size(x.filter)), x.filter);
    at.setEpoch(x.epoch);
    at.setTakes(x.takes);
    if (x.who.life != node_life::alone) {
      write(at.initWho(), x.who);
      at.setToken(x.token);
    }
  }
  void operator()(const limits_command& x) {
    auto at = to.initLimits();
    at.setRetains(x.retains);
    at.setRetainedPayloadMax(x.retained_payload_max);
    at.setRetainedMax(x.retained_max);
    at.setDelayedMax(x.delayed_max);
    at.setNeverSkips(x.never_skips);
    at.setRetainedExpiry(x.retained_expiry_s);
    if (!x.tenants.empty())
      write(at.initTenants(static_cast<unsigned>(x.tenants.size())), x.tenants);
    if (x.full_filters.empty())
      return;
    auto full =
      at.initFullFilters(static_cast<unsigned>(x.full_filters.size()));
    for (unsigned i = 0; i < full.size(); ++i)
      full.set(i, x.full_filters[i]);
  }
  void operator()(const version_command& x) {
    to.initVersion().setVersion(x.version);
  }
  void operator()(const checksum_command& x) {
    to.initChecksum().setRound(x.round);
  }
  void operator()(const device_command& x) {
    write_device_part(to.initDevice(), *x.change);
  }
  // What never is in the log. Its kind stays unset, which no reader takes.
  void operator()(const group_online_command&) { assert(false); }
  void operator()(const fetch_read&) { assert(false); }
  void operator()(const retained_read&) { assert(false); }
};

} // namespace

std::size_t words(const command& x) { return std::visit(command_words{}, x); }

std::size_t words(const claim_command& x) {
  return words_of<wire::Claim> + words_of<wire::ClientRef> + text(x.client_id)
         + (x.will ? words(*x.will) : 0) + (x.user ? words(*x.user) : 0)
         + (x.arrival.order.is_known() ? words_of<wire::ConnectOrder> : 0);
}

std::size_t words(const announcement& x) {
  return x.now == announcement::stage::unknown && x.node == 0
           ? 0
           : words_of<wire::Announcement> + (x.peer.empty() ? 0 : text(x.peer));
}

void write(wire::Announcement::Builder to, const announcement& x) {
  to.setStage(static_cast<std::uint8_t>(x.now));
  to.setNode(x.node);
  to.setConnectedAt(x.connected_at_ms);
  if (!x.peer.empty())
    copy_to(to.initPeer(static_cast<unsigned>(x.peer.size())), x.peer);
}

void write(wire::Claim::Builder to, const claim_command& x,
           const time_base& times) {
  copy_to(to.initClientId(static_cast<unsigned>(x.client_id.size())),
          x.client_id);
  if (x.will)
    write(to.initWill(), *x.will, times);
  to.setExpiryInterval(x.expiry_interval);
  to.setCleanStart(x.clean_start);
  if (x.user)
    write(to.initUser(), *x.user);
  to.setAnyUser(x.any_user);
  if (x.who.life != node_life::alone)
    write(to.initWho(), x.who);
  to.setPatience(static_cast<std::uint32_t>(x.patience.count()));
  to.setOnlyResumes(x.only_resumes);
  to.setTenantIsFull(x.tenant_is_full);
  to.setFreshUntil(times.to_stored(x.fresh_until));
  to.setArrivedAt(times.to_stored(x.arrival.at));
  to.setArrivalError(static_cast<std::uint32_t>(x.arrival.error.count()));
  to.setIsRepeated(x.is_repeated);
  to.setAnnounces(x.announces);
  if (x.arrival.order.is_known())
    write(to.initOrder(), x.arrival.order);
}

void write(wire::Forward::Builder to, const forward_command& x,
           const time_base& times) {
  assert(!std::holds_alternative<forward_command>(x.what->what));
  std::visit(command_writer{to.initWhat(), times}, x.what->what);
  const auto* who = waits_for(x.what->what);
  if (who != nullptr && who->life != node_life::alone) {
    write(to.initWho(), *who);
    if (const auto* hold = std::get_if<hold_command>(&x.what->what))
      to.setToken(hold->token);
  }
  to.setSequence(x.sequence);
  to.setFrom(x.from);
}

std::string encode_entry(const log_entry& x, const time_base& times) {
  // The root with its pointer, and what leads the list.
  auto size = 2 + words_of<wire::LogEntry> + x.publishers.size();
  unsigned count = 0;
  for (const auto& one : x.commands)
    if (needs_log(one)) {
      size += words_of<wire::Command> + words(one);
      ++count;
    }
  flat_builder built{size};
  auto root = built.initRoot<wire::LogEntry>();
  root.setAt(times.to_stored(x.at));
  root.setFormat(log_format);
  root.setFrom(static_cast<std::uint32_t>(x.from));
  root.setNumber(x.number);
  root.setFences(x.fences);
  auto list = root.initCommands(count);
  unsigned next = 0;
  for (const auto& one : x.commands)
    if (needs_log(one))
      std::visit(command_writer{list[next++], times}, one);
  write_sequences(x.publishers,
                  [&](unsigned all) { return root.initPublishers(all); });
  return built.take();
}

bool set_entry_time(std::string& bytes, time_point at, const time_base& times) {
  // The table of one segment, the pointer to a struct right behind it, and that
  // struct, whose first word the time is.
  constexpr std::size_t word = sizeof(std::uint64_t);
  const auto is_zero = [&](std::size_t from) {
    return std::all_of(bytes.begin() + static_cast<std::ptrdiff_t>(from),
                       bytes.begin() + static_cast<std::ptrdiff_t>(from) + 4,
                       [](char x) { return x == 0; });
  };
  if (bytes.size() < 3 * word || !is_zero(0) || !is_zero(word)
      || (bytes[word + 4] == 0 && bytes[word + 5] == 0))
    return false;
  auto stored = static_cast<std::uint64_t>(times.to_stored(at));
  for (std::size_t i = 0; i < word; ++i, stored >>= 8)
    bytes[2 * word + i] = static_cast<char>(stored & 0xff);
  return true;
}

} // namespace troupe::shard
