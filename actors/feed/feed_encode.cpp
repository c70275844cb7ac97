// Writing the peer messages of a feed.

#include "actors/feed/feed.capnp.h"
#include "actors/feed/feed_codec.hpp"
#include "actors/queries/query_codec.hpp"
#include "shard/devices/device_wire.hpp"
#include "shard/wire_records.hpp"

#include <cassert>

namespace troupe::actors {

namespace {

using shard::as_data;
using shard::size_of;

struct query_writer {
  feed_wire::Read::Builder to;

  void operator()(const barrier_read& x) { to.setBarrier(x.catches_up); }
  void operator()(const shard_query& x) {
    write_shard_query(to.initQuery(), x);
  }
  void operator()(const claim_read& x) {
    auto at = to.initClaim();
    at.setStep(static_cast<feed_wire::ClaimStep>(x.what));
    at.setCleanStart(x.claim.clean_start);
    at.setSince(x.since);
    shard::copy_to(at.initClientId(size_of(x.claim.client_id)),
                   x.claim.client_id);
    shard::write(at.initWho(), x.claim.who);
    shard::write(at.initUser(), *x.claim.user);
    at.setEventTopic(as_data(x.event_topic));
    if (x.claim.arrival.order.is_known())
      shard::write(at.initOrder(), x.claim.arrival.order);
  }
  void operator()(const shard::fetch_read& x) {
    auto at = to.initBacklog();
    at.setClientId(as_data(x.client_id));
    at.setAfter(x.after);
    at.setLimit(x.limit);
    shard::write_sequences(x.only, [&](unsigned n) { return at.initOnly(n); });
    at.setShareName(as_data(x.share_name));
    at.setFilter(as_data(x.filter));
    at.setOnlyInspects(x.only_inspects);
    at.setSeparatesCopies(x.separates_copies);
    at.setMountSize(static_cast<std::uint16_t>(x.mount_size));
  }
  void operator()(const shard::retained_read& x) {
    auto at = to.initRetained();
    at.setFilter(as_data(x.filter));
    at.setToken(x.token);
    at.setAfter(as_data(x.after));
    at.setLimit(x.limit);
  }
};

void write_grant(feed_wire::Grant::Builder at,
                 const shard::claim_granted& grant,
                 const shard::time_base& times) {
  at.setEpoch(grant.epoch);
  at.setIncarnation(grant.incarnation);
  at.setSessionPresent(grant.session_present);
  at.setHoldsApplied(grant.holds_applied);
  if (grant.record)
    shard::write(at.initRecord(), *grant.record, times);
  auto former = at.initFormer(size_of(grant.former));
  for (unsigned i = 0; i < former.size(); ++i)
    shard::write(former[i], grant.former[i]);
}

struct event_writer {
  feed_wire::Event::Builder to;
  const shard::time_base& times;

  void operator()(const claim_superseded&) { to.setClaimSuperseded(); }
  void operator()(const claim_late&) { to.setClaimLate(); }
  void operator()(const claim_refused& x) { to.setClaimRefused(x.other_user); }
  void operator()(const eviction& x) { to.setEviction(x.discard); }
  void operator()(const publish_acked& x) {
    auto at = to.initPublished();
    at.setToken(x.token);
    at.setReason(static_cast<std::uint8_t>(x.reason));
    at.setStored(x.is_stored);
  }
  void operator()(const subscription_committed& x) {
    to.setSubscribed(x.token);
  }
  void operator()(const hold_committed& x) {
    auto at = to.initHeld();
    at.setToken(x.token);
    at.setShard(x.shard);
    at.setStart(x.start);
  }
  void operator()(const inbound_noted& x) {
    auto at = to.initInboundNoted();
    at.setPacketIdentifier(x.packet_identifier);
    at.setBegun(x.begun);
  }
  void operator()(const inbound_surveyed& x) {
    auto at = to.initInboundSurveyed();
    at.setShard(x.shard);
    auto ids = at.initPacketIdentifiers(size_of(x.found));
    for (unsigned i = 0; i < ids.size(); ++i) {
      ids.set(i, x.found[i].packet_identifier);
      if (x.found[i].digest != 0)
        (at.hasDigests() ? at.getDigests() : at.initDigests(ids.size()))
          .set(i, x.found[i].digest);
    }
  }
  void operator()(const outbound_noted&) { to.setOutboundNoted(); }
  void operator()(const group_taken& x) {
    to.setGroupTaken(x.packet_identifier);
  }
  void operator()(const exclusive_decided& x) {
    auto at = to.initExclusive();
    at.setToken(x.token);
    at.setFilter(as_data(x.filter));
    at.setGranted(x.has_it);
  }
  void operator()(const fetched_page_ptr& page) {
    auto at = to.initBacklogPage();
    at.setShard(page->shard);
    std::vector<shard::kept_message> messages;
    messages.reserve(page->messages.size());
    for (const auto& one : page->messages)
      messages.emplace_back(shard::copy_of(one), std::uint16_t{0}, false);
    shard::write(at.initMessages(size_of(messages)), messages, times);
    at.setUpTo(page->up_to);
    at.setComplete(page->complete);
    at.setOnly(page->only);
  }
  void operator()(const retained_page_ptr& page) {
    auto at = to.initRetainedPage();
    at.setShard(page->shard);
    at.setToken(page->token);
    auto rows = at.initRows(size_of(page->rows));
    for (unsigned i = 0; i < rows.size(); ++i) {
      shard::write(rows[i].initMessage(), *page->rows[i].message, times);
      rows[i].setSequence(page->rows[i].sequence);
    }
    at.setNext(as_data(page->next));
  }
  // The grants of the log are `session_grant`s.
  void operator()(const claim_granted_ptr& x) {
    if (x->incarnation == 0)
      to.setEarlyGrant(x->epoch);
    else
      write_grant(to.initRecalledGrant(), *x, times);
  }
  void operator()(const device_reply_ptr& x) {
    shard::write_device_part(to.initDeviceReply(), *x);
  }
  // No other kick is an answer: a fence has an item of its own.
  void operator()([[maybe_unused]] const kick& x) {
    assert(x.cause == device_revoked.cause);
    to.setDeviceRevoked();
  }
};

void write_metadata(feed_wire::MetadataRecord::Builder to,
                    const std::string& key,
                    const shard::shared_record* record) {
  to.setKey(as_data(key));
  if (record == nullptr)
    return;
  to.setRevision(record->revision);
  to.setValue(as_data(record->value));
}

template <class Place>
void write_group_place(feed_wire::GroupMessage::Builder to, const Place& x) {
  to.setShareName(as_data(x.share_name));
  to.setFilter(as_data(x.filter));
  to.setShard(x.position.shard);
  to.setSequence(x.position.sequence);
}

template <class Builder>
void write_numbered(Builder to, const std::vector<numbered_message>& all,
                    const shard::time_base& times) {
  if (all.empty())
    return;
  auto numbers = to.initNumbers(size_of(all));
  auto messages = to.initMessages(size_of(all));
  for (unsigned i = 0; i < numbers.size(); ++i) {
    numbers.set(i, all[i].number);
    shard::write(messages[i], *all[i].message, times);
  }
}

void write_terms(feed_wire::GroupMessage::Builder to,
                 const shard::lease_terms& x) {
  to.setMember(x.member);
  to.setLimit(x.limit);
  to.setPressed(x.is_pressed);
  to.setRecall(x.recall);
}

struct item_writer {
  feed_wire::Item::Builder to;
  const shard::time_base& times;

  void operator()(const message_copy& x) {
    auto at = to.initCopy();
    shard::write(at.initMessage(), *x.message, times);
    at.setShard(x.position.shard);
    at.setSequence(x.position.sequence);
  }
  void operator()(const repeated_copy& x) {
    auto at = to.initRepeatedCopy();
    shard::write(at.initMessage(), *x.copy.message, times);
    at.setShard(x.copy.position.shard);
    at.setSequence(x.copy.position.sequence);
    at.setOrigin(static_cast<std::uint32_t>(x.origin));
    at.setNumber(x.number);
  }
  void operator()(const relayed_copies& x) {
    auto at = to.initRelayedCopies();
    at.setOrigin(static_cast<std::uint32_t>(x.origin));
    at.setFloor(x.floor);
    write_numbered(at, *x.messages, times);
    at.setRepeated(x.repeated);
  }
  void operator()(const publications_finished& x) {
    auto at = to.initPublicationsFinished();
    at.setStream(x.stream);
    at.setUpTo(x.up_to);
    shard::write_sequences(x.unmatched,
                           [&](unsigned n) { return at.initUnmatched(n); });
    shard::write_sequences(x.returned,
                           [&](unsigned n) { return at.initReturned(n); });
  }
  void operator()(const copies_missed&) { to.setCopiesMissed(); }
  void operator()(const client_answer& x) {
    auto at = to.initAnswer();
    at.setSlot(x.who.slot);
    at.setGeneration(x.who.generation);
    at.setReactor(x.who.reactor);
    std::visit(event_writer{at.initEvent(), times}, x.what);
  }
  void operator()(const read_answer& x) {
    auto at = to.initReadAnswer();
    at.setId(x.id);
    if (x.of_query)
      write_shard_answer(at.initEvent().initQueryAnswer(), *x.of_query, times);
    else
      std::visit(event_writer{at.initEvent(), times}, x.what);
  }
  void operator()(const session_grant& x) {
    auto at = to.initGrant();
    shard::write(at.initWho(), x.who);
    at.setClient(x.client);
    write_grant(at, *x.grant, times);
  }
  void operator()(const group_message& x) {
    auto at = to.initGroupMessage();
    write_group_place(at, x);
    if (x.message)
      shard::write(at.initMessage(), *x.message, times);
    at.setFailures(x.failures);
    write_terms(at, x.terms);
  }
  void operator()(const unclaimed_message& x) {
    write_group_place(to.initUnclaimed(), x.place);
  }
  void operator()(const doubted_lease& x) {
    const auto at = to.initDoubtedLease();
    write_group_place(at, x.place);
    write_terms(at, x.terms);
  }
  void operator()(const client_fenced& x) {
    shard::write(to.initFenced(), x.former);
  }
  void operator()(const metadata_answer& x) {
    auto at = to.initMetadataAnswer();
    at.setCommand(x.command);
    at.setDone(x.done);
    at.setRevision(x.revision);
  }
  void operator()(const entry_outcome& x) {
    auto at = to.initOutcome();
    at.setIndex(x.index);
    at.setNumber(x.number);
    at.setFences(x.fences);
    at.setCounted(x.counted);
    at.setEnded(x.is_over);
    at.setAt(times.to_stored(x.at));
  }
  void operator()(const feed_reset& x) {
    auto at = to.initReset();
    at.setNumber(x.number);
    at.setFences(x.fences);
    at.setGap(x.is_gap);
    shard::write_sequences(x.fenced,
                           [&](unsigned n) { return at.initFenced(n); });
    if (!x.forwarded.empty())
      shard::write(at.initForwarded(size_of(x.forwarded)), x.forwarded);
    at.setEnded(x.is_over);
  }
  void operator()(const metadata_snapshot& x) {
    auto at = to.initMetadataSnapshot();
    at.setIndex(x.index);
    auto records =
      at.initRecords(size_of(*x.records) + size_of(x.packed.blocks()));
    unsigned next = 0;
    for (const auto& record : *x.records)
      write_metadata(records[next++], record.first, &record.second);
    for (const auto& block : x.packed.blocks()) { // with the revision 0
      records[next].setKey(as_data(block->first_key));
      records[next++].setValue(as_data(block->bytes));
    }
  }
  void operator()(const incarnation_seen& x) {
    to.setIncarnation(static_cast<std::uint32_t>(x.life));
  }
  void operator()(const retained_presence& x) { to.setHasRetained(x.any); }
  void operator()(const awaited_forward& x) {
    auto at = to.initWillForwarded();
    at.setShard(x.place.shard);
    at.setSequence(x.place.sequence);
    at.setClient(x.client);
  }
  void operator()(const outbox_confirmed& x) {
    auto at = to.initOutboxConfirmed();
    at.setShard(x.up_to.shard);
    at.setSequence(x.up_to.sequence);
  }
  void operator()(const shard_totals_ptr& x) {
    write_shard_totals(to.initTotals(), *x);
  }
  void operator()(const delivery_note& x) {
    auto at = to.initDeliveryNote();
    at.setNode(x.node);
    at.setIndex(x.index);
    at.setDone(x.is_done);
  }
  void operator()(const forward_applied& x) {
    auto at = to.initForwardApplied();
    at.setShard(x.up_to.shard);
    at.setSequence(x.up_to.sequence);
  }
  void operator()(const lost_connection& x) {
    auto at = to.initLostConnection();
    at.setNode(x.node);
    at.setClientId(as_data(x.client_id));
    at.setUserName(as_data(x.user_name));
  }
  void operator()(const metadata_change& x) {
    auto at = to.initMetadataChange();
    at.setIndex(x.index);
    at.setNumber(x.number);
    write_metadata(at.initRecord(), x.key, x.record ? &*x.record : nullptr);
  }
};

/// For the root and its lists. A larger message costs another allocation.
constexpr std::size_t feed_spare_words = 16;

} // namespace

std::string encode_feed_request(const feed_request& request) {
  shard::flat_builder built{feed_spare_words + 2 * request.routes.size()
                            + 24 * request.reads.size()};
  auto root = built.initRoot<feed_wire::Request>();
  root.setLife(static_cast<std::uint32_t>(request.life));
  root.setStream(request.stream);
  root.setNumber(request.number);
  if (request.attach) {
    root.setAttaches(true);
    root.setIsFirst(request.attach->is_first);
    root.setRouteSeed(request.attach->route_seed);
  }
  root.setPosition(request.position);
  root.setDelivered(request.delivered);
  auto routes = root.initRoutes(size_of(request.routes));
  for (unsigned i = 0; i < routes.size(); ++i) {
    routes[i].setRoute(request.routes[i].route);
    routes[i].setAdds(request.routes[i].adds);
    routes[i].setQos0(request.routes[i].is_qos0);
  }
  root.setRoutesComplete(request.routes_complete);
  auto reads = root.initReads(size_of(request.reads));
  for (unsigned i = 0; i < reads.size(); ++i) {
    reads[i].setId(request.reads[i].id);
    std::visit(query_writer{reads[i]}, request.reads[i].query);
  }
  root.setWantsFrame(request.wants_frame);
  root.setRound(request.round);
  root.setTerm(request.term);
  root.setTimeUs(request.time_us);
  return built.take();
}

std::string encode_publication_batch(const publication_batch& batch,
                                     const shard::time_base& times) {
  auto words = feed_spare_words + batch.publishers.size();
  for (const auto& one : batch.messages)
    words += 1 + shard::words(*one.message);
  shard::flat_builder built{words};
  auto root = built.initRoot<feed_wire::PublicationBatch>();
  root.setLife(static_cast<std::uint32_t>(batch.life));
  root.setFences(batch.fences);
  root.setUrgent(batch.is_urgent);
  root.setStream(batch.stream);
  root.setSequence(batch.sequence);
  root.setTerm(batch.term);
  root.setHeard(batch.heard);
  root.setFloor(batch.floor);
  root.setRepeated(batch.repeated);
  write_numbered(root, batch.messages, times);
  shard::write_sequences(
    batch.publishers, [&](unsigned all) { return root.initPublishers(all); });
  return built.take();
}

std::string encode_feed_frame(const feed_frame& frame,
                              const shard::time_base& times) {
  shard::flat_builder built{feed_spare_words + shard::data_words(frame.bytes)};
  auto root = built.initRoot<feed_wire::Frame>();
  root.setLife(static_cast<std::uint32_t>(frame.life));
  root.setStream(frame.stream);
  root.setClosed(frame.closed);
  root.setNumber(frame.number);
  root.setPrevious(frame.previous);
  root.setRequests(frame.requests);
  root.setPartial(frame.partial);
  root.setWantsConfirmation(frame.wants_confirmation);
  root.setPosition(frame.position);
  root.setConfirmed(frame.confirmed);
  root.setRound(frame.round);
  root.setTimeUs(frame.time_us);
  root.setCongested(frame.is_congested);
  root.setPrefersLog(frame.prefers_log);
  root.setClaimShare(frame.claim_share);
  auto items = root.initItems(size_of(frame.items));
  for (unsigned i = 0; i < items.size(); ++i)
    std::visit(item_writer{items[i], times}, frame.items[i]);
  return built.take();
}

} // namespace troupe::actors
