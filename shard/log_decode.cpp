// Reading entries of the log.

#include "shard/devices/device_wire.hpp"
#include "shard/log_codec.hpp"
#include "shard/wire_records.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <optional>

namespace troupe::shard {

namespace {

checkpoint_command read_checkpoint(wire::Checkpoint::Reader at,
                                   const source& in) {
  checkpoint_command x;
  x.client_id = read_client_id(at.getClientId());
  x.epoch = at.getEpoch();
  x.kept = read(at.getKept(), in);
  x.cursors = read(at.getCursors(), in);
  for (const auto identifier : at.getOpen())
    x.open.push_back(read_packet_identifier(identifier));
  x.still_unsent = at.getStillUnsent();
  x.retained = read(at.getRetained(), in);
  return x;
}

hold_command read_hold(wire::Hold::Reader from, const source& in) {
  hold_command x;
  x.client_id = read_client_id(from.getClientId());
  x.subscription = read(from.getSubscription());
  x.holds = from.getHolds();
  x.cause =
    read_enumerator(from.getCause(), hold_command::removal::session_expired);
  x.loss = {from.getCountsLoss(), read(from.getUnread(), in)};
  return x;
}

group_credit_command read_credit(wire::GroupCredit::Reader at) {
  return {read_share_name(at.getShareName()),
          read_filter(at.getFilter()),
          at.getMember(),
          at.getRoom(),
          at.getRecall(),
          at.getPrompt()};
}

group_offer_command read_offer(wire::GroupOffer::Reader at, const source& in) {
  group_offer_command x{read_share_name(at.getShareName()),
                        read_filter(at.getFilter()),
                        at.getRevision(),
                        at.getAfter(),
                        at.getUpTo(),
                        read_sequences(at.getSequences(), in)};
  const auto slots = at.getSlots();
  if (slots.size() != x.sequences.size())
    throw record_error{"a group's offer has not one slot for each message"};
  x.slots.reserve(slots.size());
  for (const auto slot : slots)
    x.slots.push_back(read_group_slot(slot));
  return x;
}

presence_command read_presence(wire::Presence::Reader at, const source& in) {
  presence_command x{
    .what = read_enumerator(at.getKind(), presence_command::kind::passed_on),
    .client_id = read_client_id(at.getClientId()),
    .epoch = at.getEpoch(),
    .connection = read(at.getConnection()),
    .goes_by_topic = at.getGoesByTopic(),
    .calls_hooks = at.getCallsHooks()};
  if (x.calls_hooks) { // The writer omits the texts otherwise.
    x.user_name = view(at.getUserName());
    x.reason = view(at.getReason());
  }
  for (const auto one : checked(at.getEvents(), in)) {
    if (!one.isPublish())
      throw record_error{"a client's event is no publication"};
    auto& event = x.events.emplace_back();
    event.message = read_message_of(one.getPublish(), in);
    event.is_exempt = one.getPublish().getExempt();
  }
  return x;
}

/// @param forwarded  inside a Forward, where no other one is.
command read_command(wire::Command::Reader from, const source& in,
                     bool forwarded) {
  switch (from.which()) {
  case wire::Command::UNSET:
    throw record_error{"a command has no kind"};
  case wire::Command::PUBLISH: {
    const auto at = from.getPublish();
    publish_command x;
    x.message = read_message_of(at, in);
    if (at.hasInbound())
      x.inbound = read(at.getInbound());
    x.delay_seconds = at.getDelay();
    x.is_exempt = at.getExempt();
    x.is_seed = at.getSeed();
    return x;
  }
  case wire::Command::CLAIM:
    return read(from.getClaim(), in);
  case wire::Command::RELEASE: {
    const auto at = from.getRelease();
    release_command x;
    x.client_id = read_client_id(at.getClientId());
    x.epoch = at.getEpoch();
    if (at.hasRecord())
      x.record = read(at.getRecord(), in);
    x.expiry_interval = at.getExpiryInterval();
    x.will = at.getPublishesWill() ? release_command::will_fate::publish
                                   : release_command::will_fate::discard;
    x.left_publications = at.getLeftPublications();
    x.will_hold_s = at.getWillHoldSeconds();
    if (at.hasUnread())
      x.unread = read(at.getUnread(), in);
    return x;
  }
  case wire::Command::SUBSCRIBE: {
    const auto at = from.getSubscribe();
    subscribe_command x;
    x.client_id = read_client_id(at.getClientId());
    x.epoch = at.getEpoch();
    x.subscription = read(at.getSubscription());
    x.subscribes = at.getSubscribes();
    x.unread = read(at.getUnread(), in);
    x.retained = read(at.getRetained(), in);
    if (at.hasWho()) {
      x.who = read(at.getWho());
      x.token = at.getToken();
    }
    return x;
  }
  case wire::Command::CHECKPOINT:
    return read_checkpoint(from.getCheckpoint(), in);
  case wire::Command::INBOUND: {
    const auto at = from.getInbound();
    inbound_command x;
    x.client_id = read_client_id(at.getClientId());
    x.epoch = at.getEpoch();
    x.packet_identifier = at.getPacketIdentifier();
    x.shard = at.getShard();
    x.begins = at.getBegins();
    x.digest = at.getDigest();
    if (at.hasWho())
      x.who = read(at.getWho());
    return x;
  }
  case wire::Command::INBOUND_END:
    return inbound_end_command{read(from.getInboundEnd()), {}};
  case wire::Command::INBOUND_FORGET: {
    const auto at = from.getInboundForget();
    return inbound_forget_command{read_client_id(at.getClientId()),
                                  at.getIncarnation()};
  }
  case wire::Command::OUTBOUND: {
    const auto at = from.getOutbound();
    outbound_command x;
    x.client_id = read_client_id(at.getClientId());
    x.epoch = at.getEpoch();
    x.states = read(at.getStates(), in);
    x.kept = read(at.getKept(), in);
    x.taken = read(at.getTaken(), in);
    if (at.hasCheckpoint())
      x.checkpoint = std::make_shared<const checkpoint_command>(
        read_checkpoint(at.getCheckpoint(), in));
    return x;
  }
  case wire::Command::HOLD:
    return read_hold(from.getHold(), in);
  case wire::Command::ADVANCE: {
    const auto at = from.getAdvance();
    return advance_command{read_client_id(at.getClientId()), at.getSequence()};
  }
  case wire::Command::GROUP_DONE: {
    const auto at = from.getGroupDone();
    return group_done_command{read_share_name(at.getShareName()),
                              read_filter(at.getFilter()), at.getSequence()};
  }
  case wire::Command::GROUP_FAILURE: {
    const auto at = from.getGroupFailure();
    return group_failure_command{read_share_name(at.getShareName()),
                                 read_filter(at.getFilter()), at.getSequence()};
  }
  case wire::Command::REMOVE_DELAYED: {
    const auto at = from.getRemoveDelayed();
    return remove_delayed_command{in.times.from_stored(at.getDue()),
                                  at.getNumber()};
  }
  case wire::Command::GROUP_RETURN: {
    const auto at = from.getGroupReturn();
    return group_return_command{read_share_name(at.getShareName()),
                                read_filter(at.getFilter()),
                                read_message_of(at, in),
                                at.getSequence(),
                                at.getRefused(),
                                at.getPassedOn()};
  }
  case wire::Command::GROUP_CURSOR: {
    const auto at = from.getGroupCursor();
    return group_cursor_command{read_share_name(at.getShareName()),
                                read_filter(at.getFilter()), at.getUpTo(),
                                read_sequences(at.getOpen(), in)};
  }
  case wire::Command::REMOVE_RETAINED:
    return remove_retained_command{read_topic(from.getRemoveRetained())};
  case wire::Command::TIME:
    return time_command{};
  case wire::Command::PUNCTUAL_TIME:
    return time_command{time_command::scope::punctual};
  case wire::Command::EXPIRY_TIME:
    return time_command{time_command::scope::with_expiries};
  case wire::Command::LIMITS: {
    const auto at = from.getLimits();
    limits_command x{at.getRetains(), at.getRetainedPayloadMax(),
                     at.getRetainedMax(), at.getDelayedMax()};
    for (const auto filter : at.getFullFilters()) {
      if (!x.full_filters.empty() && filter <= x.full_filters.back())
        throw record_error{"numbers of filters do not ascend"};
      x.full_filters.push_back(filter);
    }
    x.tenants = read(at.getTenants(), in);
    x.never_skips = at.getNeverSkips();
    x.retained_expiry_s = at.getRetainedExpiry();
    return x;
  }
  case wire::Command::RESTART:
    return restart_command{std::string{view(from.getRestart())}};
  case wire::Command::FORWARD:
    if (forwarded)
      throw record_error{"a forwarded command forwards another one"};
    return read(from.getForward(), in);
  case wire::Command::FORWARDED: {
    const auto at = from.getForwarded();
    return forwarded_command{at.getTo(), at.getSequence()};
  }
  case wire::Command::NODE_ENDED: {
    const auto at = from.getNodeEnded();
    const node_life before{at.getBefore()};
    if (node_of(before) == 0)
      throw record_error{"a command about a dead node names no node"};
    return node_ended_command{before, std::string{view(at.getAfter())},
                              at.getGivesBack(), at.getStartsOwnerIndex()};
  }
  case wire::Command::GROUP_MEMBER: {
    const auto at = from.getGroupMember();
    return group_member_command{
      .share_name = read_share_name(at.getShareName()),
      .filter = read_filter(at.getFilter()),
      .life = at.getLife() == 0 ? node_life::alone : read_life(at.getLife()),
      .joins = at.getJoins(),
      .choice = read(at.getChoice()),
      .connection = at.getConnection(),
      .grace_s = at.getGraceSeconds()};
  }
  case wire::Command::GROUP_HAND: {
    const auto at = from.getGroupHand();
    return group_hand_command{read_share_name(at.getShareName()),
                              read_filter(at.getFilter()), at.getRevision(),
                              at.getUpTo(), read(at.getLeases(), in)};
  }
  case wire::Command::GROUP_CREDIT:
    return read_credit(from.getGroupCredit());
  case wire::Command::GROUP_OFFER:
    return read_offer(from.getGroupOffer(), in);
  case wire::Command::PRESENCE:
    return read_presence(from.getPresence(), in);
  case wire::Command::NODE_SLOW: {
    const auto at = from.getNodeSlow();
    return node_slow_command{read_life(at.getLife()), at.getSlow()};
  }
  case wire::Command::NODE_BEHIND: {
    const auto at = from.getNodeBehind();
    return node_behind_command{read_life(at.getLife()), at.getTerm(),
                               at.getBehind()};
  }
  case wire::Command::REPEATED_PUBLISH: {
    const auto at = from.getRepeatedPublish();
    publish_command x;
    x.message = read_message_of(at, in);
    x.relayed_as = at.getNumber();
    return x;
  }
  case wire::Command::DEVICE:
    return device_command{std::make_shared<const devices::change>(
      read_device_part(from.getDevice(), in))};
  case wire::Command::DEVICE_REQUEST: {
    const auto at = from.getDeviceRequest();
    publish_command x;
    x.message = read_message_of(at, in);
    if (at.hasInbound())
      x.inbound = read(at.getInbound());
    x.requester = std::make_shared<const devices::requester>(
      read_device_part(at.getRequester(), in));
    return x;
  }
  case wire::Command::TRACKED_PUBLISH: {
    const auto at = from.getTrackedPublish();
    publish_command x;
    x.message = read_message_of(at, in);
    x.delay_seconds = at.getDelay();
    x.tracking = std::make_shared<const devices::tracking>(
      read_device_part(at.getTracking(), in));
    return x;
  }
  case wire::Command::LEADER_TERM: {
    const auto at = from.getLeaderTerm();
    const leader_term leader{at.getShard(), at.getTerm()};
    if (!leader)
      throw record_error{"a leader's term is 0"};
    if (!at.hasCommand())
      return term_command{leader};
    const auto inner = at.getCommand();
    if (!inner.isPublish() && !inner.isDeviceRequest() && !inner.isAdvance())
      throw record_error{"a leader's term has a command that cannot be fenced"};
    auto x = read_command(inner, in, forwarded);
    if (inner.isAdvance())
      std::get<advance_command>(x).writer = leader;
    else
      std::get<publish_command>(x).writer = leader;
    return x;
  }
  case wire::Command::OWNER_SILENT: {
    const auto at = from.getOwnerSilent();
    return owner_silent_command{read_client_id(at.getClientId()),
                                at.getEpoch()};
  }
  case wire::Command::END_IDLE:
    return end_idle_command{read_client_id(from.getEndIdle().getClientId())};
  case wire::Command::VERSION:
    return version_command{
      read_cluster_version(from.getVersion().getVersion())};
  case wire::Command::CHECKSUM:
    return checksum_command{from.getChecksum().getRound()};
  case wire::Command::FENCE:
    return fence_command{read(from.getFence())};
  case wire::Command::SETTLED:
    return settled_command{read(from.getSettled())};
  case wire::Command::PUT_RECORD: {
    const auto at = from.getPutRecord();
    put_record_command x;
    x.key = read_record_key(view(at.getKey()));
    if (at.hasValue())
      x.value = read_record_value(at.getValue());
    x.expected = at.getExpected();
    for (const auto one : checked(at.getHolds(), in))
      x.holds.push_back(read_hold(one, in));
    return x;
  }
  case wire::Command::GIVE_UP: {
    const auto at = from.getGiveUp();
    return give_up_command{std::string{view(at.getShareName())},
                           read_filter(at.getFilter()), at.getUpTo(),
                           at.getTooOld(), at.getTooMany()};
  }
  case wire::Command::EXCLUSIVE: {
    const auto at = from.getExclusive();
    exclusive_command x{read_client_id(at.getClientId()),
                        at.getEpoch(),
                        read_filter(at.getFilter()),
                        at.getTakes(),
                        {},
                        0};
    if (at.hasWho()) {
      x.who = read(at.getWho());
      x.token = at.getToken();
    }
    return x;
  }
  }
  throw record_error{
    "a command is of kind " + std::to_string(static_cast<int>(from.which()))
    + ", which this version does not know: a newer version wrote it"};
}

} // namespace

claim_command read(wire::Claim::Reader from, const source& in) {
  claim_command x;
  x.client_id = read_client_id(from.getClientId());
  x.clean_start = from.getCleanStart();
  x.expiry_interval = from.getExpiryInterval();
  if (from.hasWill())
    x.will = read(from.getWill(), in);
  if (from.hasUser())
    x.user = read(from.getUser());
  x.any_user = from.getAnyUser();
  if (from.hasWho())
    x.who = read(from.getWho());
  x.patience = std::chrono::milliseconds{from.getPatience()};
  x.only_resumes = from.getOnlyResumes();
  x.tenant_is_full = from.getTenantIsFull();
  x.fresh_until = in.times.from_stored(from.getFreshUntil());
  x.arrival = {in.times.from_stored(from.getArrivedAt()),
               std::chrono::milliseconds{from.getArrivalError()},
               read(from.getOrder())};
  x.is_repeated = from.getIsRepeated();
  x.announces = from.getAnnounces();
  return x;
}

announcement read(wire::Announcement::Reader from) {
  return {read_enumerator(from.getStage(), announcement::stage::ended),
          from.getNode(), from.getConnectedAt(),
          std::string{view(from.getPeer())}};
}

forward_command read(wire::Forward::Reader from, const source& in) {
  if (!from.hasWhat())
    throw record_error{"a forwarded command is empty"};
  auto what = std::make_shared<boxed_command>(
    boxed_command{read_command(from.getWhat(), in, true)});
  if (from.hasWho())
    if (auto* who = waits_for(what->what)) {
      *who = read(from.getWho());
      if (auto* hold = std::get_if<hold_command>(&what->what))
        hold->token = from.getToken();
    }
  return {from.getFrom(), from.getSequence(), std::move(what)};
}

log_entry decode_entry(std::span<const std::uint8_t> in,
                       const time_base& times) {
  return read_record<wire::LogEntry>(
    in, times, [](wire::LogEntry::Reader from, const source& message) {
      if (from.getFormat() == 0 || from.getFormat() > log_format)
        throw record_error{
          "the entry has format " + std::to_string(from.getFormat())
          + ", this version knows 1 to " + std::to_string(log_format)};
      log_entry x;
      x.at = read_past(from.getAt(), message.times);
      x.from = node_life{from.getFrom()};
      x.number = from.getNumber();
      x.fences = from.getFences();
      const auto list = checked(from.getCommands(), message);
      x.commands.reserve(list.size());
      for (const auto one : list)
        x.commands.push_back(read_command(one, message, false));
      const auto publishers = checked(from.getPublishers(), message);
      if (publishers.size() != 0 && publishers.size() != list.size())
        throw record_error{"an entry does not name all its publishers"};
      x.publishers.reserve(publishers.size());
      for (const auto one : publishers)
        x.publishers.push_back(one);
      return x;
    });
}

std::int64_t stored_entry_time(std::span<const std::uint8_t> in) {
  // Of the one segment that the writer makes the beginning is enough.
  constexpr std::size_t table = 8;
  constexpr std::size_t enough = 512;
  const auto begin = in.subspan(0, std::min(in.size() / table * table, enough));
  if (begin.size() > table
      && std::all_of(begin.begin(), begin.begin() + 4,
                     [](std::uint8_t x) { return x == 0; })) {
    std::array<capnp::word, enough / table> words;
    std::memcpy(words.data(), begin.data(), begin.size());
    const kj::ArrayPtr<const capnp::word> segment{words.data() + 1,
                                                  begin.size() / table - 1};
    std::optional<std::int64_t> found;
    const auto problem = kj::runCatchingExceptions([&] {
      capnp::SegmentArrayMessageReader reader{kj::arrayPtr(&segment, 1)};
      found = reader.getRoot<wire::LogEntry>().getAt();
    });
    if (problem == nullptr && found)
      return *found;
  }
  return read_record<wire::LogEntry>(
    in, time_base{time_point{}, 0},
    [](wire::LogEntry::Reader from, const source&) { return from.getAt(); });
}

} // namespace troupe::shard
