// Reading the peer messages of a feed. Each pointer is read once, because the
// reader stops when it has read more than the message has.

#include "actors/feed/feed.capnp.h"
#include "actors/feed/feed_codec.hpp"
#include "actors/queries/query_codec.hpp"
#include "shard/devices/device_wire.hpp"
#include "shard/wire_records.hpp"

#include <utility>

namespace troupe::actors {

namespace {

using shard::read_elements;
using shard::string_of;

shard::node_life read_feed_life(std::uint32_t from) {
  const shard::node_life life{from};
  if (shard::node_of(life) == 0)
    throw shard::record_error{"a feed message names no node"};
  return life;
}

claim_read read_early_claim(feed_wire::EarlyClaim::Reader from) {
  if (from.getStep() > feed_wire::ClaimStep::RECALL)
    throw shard::record_error{"an early claim has an unknown step"};
  claim_read x;
  x.what = static_cast<claim_read::step>(from.getStep());
  x.claim.clean_start = from.getCleanStart();
  x.since = from.getSince();
  x.claim.client_id = shard::read_client_id(from.getClientId());
  x.claim.who = shard::read(from.getWho());
  x.claim.user = shard::read(from.getUser());
  x.claim.arrival.order = shard::read(from.getOrder());
  x.event_topic = string_of(from.getEventTopic());
  return x;
}

feed_query read_query(feed_wire::Read::Reader from, const shard::source& in) {
  switch (from.which()) {
  case feed_wire::Read::BARRIER:
    return barrier_read{from.getBarrier()};
  case feed_wire::Read::CLAIM:
    return read_early_claim(from.getClaim());
  case feed_wire::Read::QUERY:
    return read_shard_query(from.getQuery(), in);
  case feed_wire::Read::BACKLOG: {
    const auto at = from.getBacklog();
    shard::fetch_read x;
    x.client_id = string_of(at.getClientId());
    x.after = at.getAfter();
    x.limit = at.getLimit();
    x.only = shard::read_sequences(at.getOnly(), in);
    x.only_inspects = at.getOnlyInspects();
    x.separates_copies = at.getSeparatesCopies();
    x.mount_size = at.getMountSize();
    x.share_name = string_of(at.getShareName());
    x.filter = string_of(at.getFilter());
    return x;
  }
  case feed_wire::Read::RETAINED: {
    const auto at = from.getRetained();
    shard::retained_read x;
    x.filter = string_of(at.getFilter());
    x.token = at.getToken();
    x.after = string_of(at.getAfter());
    x.limit = at.getLimit();
    return x;
  }
  }
  throw shard::record_error{"a feed request has a read of an unknown kind"};
}

fetched_page_ptr read_backlog_page(feed_wire::BacklogPage::Reader from,
                                   const shard::source& in) {
  auto page = std::make_shared<shard::fetched_page>();
  page->shard = from.getShard();
  auto messages = shard::read(from.getMessages(), in);
  page->messages.reserve(messages.size());
  for (auto& one : messages)
    page->messages.push_back(std::move(one.what));
  page->up_to = from.getUpTo();
  page->complete = from.getComplete();
  page->only = from.getOnly();
  return page;
}

retained_page_ptr read_retained_page(feed_wire::RetainedPage::Reader from,
                                     const shard::source& in) {
  auto page = std::make_shared<shard::retained_page>();
  page->shard = from.getShard();
  page->token = from.getToken();
  const auto rows = shard::checked(from.getRows(), in);
  page->rows.reserve(rows.size());
  for (const auto row : rows)
    page->rows.push_back({shard::read_message_of(row, in), row.getSequence()});
  page->next = string_of(from.getNext());
  return page;
}

claim_granted_ptr read_grant(feed_wire::Grant::Reader from,
                             const shard::source& in) {
  auto grant = std::make_shared<shard::claim_granted>();
  grant->epoch = from.getEpoch();
  grant->incarnation = from.getIncarnation();
  grant->session_present = from.getSessionPresent();
  grant->holds_applied = from.getHoldsApplied();
  if (from.hasRecord())
    grant->record = shard::read(from.getRecord(), in);
  grant->former = read_elements(from.getFormer(), in,
                                [](auto one) { return shard::read(one); });
  return grant;
}

client_event read_event(feed_wire::Event::Reader from,
                        const shard::source& in) {
  switch (from.which()) {
  case feed_wire::Event::UNSET:
  case feed_wire::Event::QUERY_ANSWER:
    break;
  case feed_wire::Event::CLAIM_SUPERSEDED:
    return claim_superseded{};
  case feed_wire::Event::EARLY_GRANT: {
    auto grant = std::make_shared<shard::claim_granted>();
    grant->epoch = from.getEarlyGrant();
    return claim_granted_ptr{std::move(grant)};
  }
  case feed_wire::Event::RECALLED_GRANT:
    return read_grant(from.getRecalledGrant(), in);
  case feed_wire::Event::CLAIM_LATE:
    return claim_late{};
  case feed_wire::Event::CLAIM_REFUSED:
    return claim_refused{from.getClaimRefused()};
  case feed_wire::Event::EVICTION:
    return eviction{from.getEviction()};
  case feed_wire::Event::PUBLISHED: {
    const auto at = from.getPublished();
    return publish_acked{at.getToken(),
                         static_cast<protocol::reason_code>(at.getReason()),
                         at.getStored()};
  }
  case feed_wire::Event::SUBSCRIBED:
    return subscription_committed{from.getSubscribed()};
  case feed_wire::Event::HELD: {
    const auto at = from.getHeld();
    return hold_committed{at.getShard(), at.getToken(), at.getStart()};
  }
  case feed_wire::Event::INBOUND_NOTED: {
    const auto at = from.getInboundNoted();
    return inbound_noted{at.getPacketIdentifier(), at.getBegun()};
  }
  case feed_wire::Event::INBOUND_SURVEYED: {
    const auto at = from.getInboundSurveyed();
    const auto ids = at.getPacketIdentifiers();
    const auto digests = at.getDigests();
    inbound_surveyed answer{at.getShard(), {}};
    for (unsigned i = 0; i < ids.size(); ++i)
      answer.found.push_back({ids[i], 0, i < digests.size() ? digests[i] : 0});
    return answer;
  }
  case feed_wire::Event::OUTBOUND_NOTED:
    return outbound_noted{};
  case feed_wire::Event::GROUP_TAKEN:
    return group_taken{from.getGroupTaken()};
  case feed_wire::Event::EXCLUSIVE: {
    const auto at = from.getExclusive();
    return exclusive_decided{at.getToken(), string_of(at.getFilter()),
                             at.getGranted()};
  }
  case feed_wire::Event::DEVICE_REPLY:
    return std::make_shared<devices::reply>(
      shard::read_device_part(from.getDeviceReply(), in));
  case feed_wire::Event::DEVICE_REVOKED:
    return device_revoked;
  case feed_wire::Event::BACKLOG_PAGE:
    return read_backlog_page(from.getBacklogPage(), in);
  case feed_wire::Event::RETAINED_PAGE:
    return read_retained_page(from.getRetainedPage(), in);
  }
  throw shard::record_error{"a feed frame has an event of an unknown kind"};
}

group_message read_group_message(feed_wire::GroupMessage::Reader from,
                                 const shard::source& in) {
  group_message x;
  x.share_name = string_of(from.getShareName());
  x.filter = string_of(from.getFilter());
  x.position = {from.getShard(), from.getSequence()};
  x.failures = from.getFailures();
  x.terms = {from.getMember(), from.getLimit(), from.getPressed(),
             from.getRecall()};
  if (from.hasMessage())
    x.message = shard::read(from.getMessage(), in);
  if (x.share_name.empty()
      || (!x.message && x.position.sequence == 0 && x.terms.recall == 0))
    throw shard::record_error{"a feed frame names no message of a group"};
  return x;
}

shard::shared_record read_metadata(feed_wire::MetadataRecord::Reader from) {
  return {from.getRevision(), string_of(from.getValue())};
}

metadata_snapshot
read_metadata_snapshot(feed_wire::MetadataSnapshot::Reader from,
                       const shard::source& in) {
  auto records = std::make_shared<shard::shared_records::table>();
  metadata_snapshot x{from.getIndex(), records};
  for (const auto one : shard::checked(from.getRecords(), in)) {
    auto key = string_of(one.getKey());
    auto record = read_metadata(one);
    if (!shard::shared_records::is_packed(key))
      records->emplace(std::move(key), std::move(record));
    else if (record.revision == 0)
      x.packed.append({std::move(key), std::move(record.value)});
    else
      throw shard::record_error{
        "a metadata snapshot has a user outside a block"};
  }
  return x;
}

metadata_change read_metadata_change(feed_wire::MetadataChange::Reader from) {
  const auto record = from.getRecord();
  metadata_change x;
  x.index = from.getIndex();
  x.number = from.getNumber();
  x.key = string_of(record.getKey());
  if (record.getRevision() != 0)
    x.record = read_metadata(record);
  return x;
}

template <class Reader>
std::vector<numbered_message> read_numbered(Reader from,
                                            const shard::source& in) {
  const auto numbers = shard::checked(from.getNumbers(), in);
  const auto messages = shard::checked(from.getMessages(), in);
  if (numbers.size() != messages.size())
    throw shard::record_error{"a feed message lacks a publication's number"};
  std::vector<numbered_message> all;
  all.reserve(numbers.size());
  for (unsigned i = 0; i < numbers.size(); ++i) {
    if (numbers[i] <= (i == 0 ? 0 : all.back().number))
      throw shard::record_error{"the publications' numbers do not ascend"};
    all.push_back({numbers[i], shard::read(messages[i], in)});
  }
  return all;
}

feed_item read_item(feed_wire::Item::Reader from, shard::node_life life,
                    const shard::source& in) {
  switch (from.which()) {
  case feed_wire::Item::UNSET:
    break;
  case feed_wire::Item::COPY: {
    const auto at = from.getCopy();
    return message_copy{shard::read_message_of(at, in),
                        {at.getShard(), at.getSequence()}};
  }
  case feed_wire::Item::REPEATED_COPY: {
    const auto at = from.getRepeatedCopy();
    return repeated_copy{
      {shard::read_message_of(at, in), {at.getShard(), at.getSequence()}},
      read_feed_life(at.getOrigin()),
      at.getNumber()};
  }
  case feed_wire::Item::RELAYED_COPIES: {
    const auto at = from.getRelayedCopies();
    return relayed_copies{read_feed_life(at.getOrigin()), at.getFloor(),
                          std::make_shared<const std::vector<numbered_message>>(
                            read_numbered(at, in)),
                          at.getRepeated()};
  }
  case feed_wire::Item::PUBLICATIONS_FINISHED: {
    const auto at = from.getPublicationsFinished();
    return publications_finished{at.getStream(), at.getUpTo(),
                                 shard::read_sequences(at.getUnmatched(), in),
                                 shard::read_sequences(at.getReturned(), in)};
  }
  case feed_wire::Item::COPIES_MISSED:
    return copies_missed{};
  case feed_wire::Item::ANSWER: {
    const auto at = from.getAnswer();
    return client_answer{
      {at.getSlot(), at.getGeneration(), at.getReactor(), life},
      read_event(at.getEvent(), in)};
  }
  case feed_wire::Item::READ_ANSWER: {
    const auto at = from.getReadAnswer();
    const auto event = at.getEvent();
    if (!event.isQueryAnswer())
      return read_answer{at.getId(), read_event(event, in)};
    return read_answer{at.getId(), subscription_committed{},
                       std::make_shared<shard_answer>(
                         read_shard_answer(event.getQueryAnswer(), in))};
  }
  case feed_wire::Item::GRANT: {
    const auto at = from.getGrant();
    return session_grant{shard::read(at.getWho()), at.getClient(),
                         read_grant(at, in)};
  }
  case feed_wire::Item::GROUP_MESSAGE:
    return read_group_message(from.getGroupMessage(), in);
  case feed_wire::Item::UNCLAIMED: {
    auto x = read_group_message(from.getUnclaimed(), in);
    return unclaimed_message{
      {std::move(x.share_name), std::move(x.filter), x.position}};
  }
  case feed_wire::Item::DOUBTED_LEASE: {
    auto x = read_group_message(from.getDoubtedLease(), in);
    return doubted_lease{
      {std::move(x.share_name), std::move(x.filter), x.position}, x.terms};
  }
  case feed_wire::Item::FENCED:
    return client_fenced{shard::read(from.getFenced())};
  case feed_wire::Item::METADATA_ANSWER: {
    const auto at = from.getMetadataAnswer();
    return metadata_answer{at.getCommand(), at.getDone(), at.getRevision()};
  }
  case feed_wire::Item::OUTCOME: {
    const auto at = from.getOutcome();
    const auto when = shard::read_past(at.getAt(), in.times);
    return entry_outcome{at.getIndex(),   at.getNumber(), at.getFences(),
                         at.getCounted(), at.getEnded(),  when};
  }
  case feed_wire::Item::RESET: {
    const auto at = from.getReset();
    feed_reset reset{at.getNumber(), at.getFences(), at.getGap(),
                     at.getEnded()};
    for (const auto connection : shard::checked(at.getFenced(), in))
      reset.fenced.push_back(connection);
    reset.forwarded = shard::read(at.getForwarded(), in);
    return reset;
  }
  case feed_wire::Item::METADATA_SNAPSHOT:
    return read_metadata_snapshot(from.getMetadataSnapshot(), in);
  case feed_wire::Item::INCARNATION:
    return incarnation_seen{read_feed_life(from.getIncarnation())};
  case feed_wire::Item::HAS_RETAINED:
    return retained_presence{from.getHasRetained()};
  case feed_wire::Item::WILL_FORWARDED: {
    const auto at = from.getWillForwarded();
    return awaited_forward{at.getClient(), {at.getShard(), at.getSequence()}};
  }
  case feed_wire::Item::OUTBOX_CONFIRMED: {
    const auto at = from.getOutboxConfirmed();
    return outbox_confirmed{{at.getShard(), at.getSequence()}};
  }
  case feed_wire::Item::TOTALS:
    return std::make_shared<const shard_totals>(
      read_shard_totals(from.getTotals(), in));
  case feed_wire::Item::DELIVERY_NOTE: {
    const auto at = from.getDeliveryNote();
    return delivery_note{at.getNode(), at.getIndex(), at.getDone()};
  }
  case feed_wire::Item::FORWARD_APPLIED: {
    const auto at = from.getForwardApplied();
    return forward_applied{{at.getShard(), at.getSequence()}};
  }
  case feed_wire::Item::LOST_CONNECTION: {
    const auto at = from.getLostConnection();
    return lost_connection{at.getNode(), string_of(at.getClientId()),
                           string_of(at.getUserName())};
  }
  case feed_wire::Item::METADATA_CHANGE:
    return read_metadata_change(from.getMetadataChange());
  }
  throw shard::record_error{"a feed frame has an item of an unknown kind"};
}

} // namespace

feed_request decode_feed_request(std::span<const std::uint8_t> bytes) {
  const shard::time_base no_times{shard::time_point{}, 0};
  return shard::read_record<feed_wire::Request>(
    bytes, no_times,
    [](feed_wire::Request::Reader from, const shard::source& in) {
      feed_request x;
      x.life = read_feed_life(from.getLife());
      x.stream = from.getStream();
      x.number = from.getNumber();
      if (from.getAttaches())
        x.attach = feed_attach{from.getIsFirst(), from.getRouteSeed()};
      x.position = from.getPosition();
      x.delivered = from.getDelivered();
      x.routes = read_elements(from.getRoutes(), in, [](auto one) {
        return route_change{one.getRoute(), one.getAdds(), one.getQos0()};
      });
      x.routes_complete = from.getRoutesComplete();
      x.reads = read_elements(from.getReads(), in, [&](auto one) {
        return feed_read{one.getId(), read_query(one, in)};
      });
      x.wants_frame = from.getWantsFrame();
      x.round = from.getRound();
      x.time_us = from.getTimeUs();
      x.term = from.getTerm();
      return x;
    });
}

publication_batch decode_publication_batch(std::span<const std::uint8_t> bytes,
                                           const shard::time_base& times) {
  return shard::read_record<feed_wire::PublicationBatch>(
    bytes, times,
    [](feed_wire::PublicationBatch::Reader from, const shard::source& in) {
      publication_batch x;
      x.life = read_feed_life(from.getLife());
      x.fences = from.getFences();
      x.is_urgent = from.getUrgent();
      x.stream = from.getStream();
      x.sequence = from.getSequence();
      x.term = from.getTerm();
      x.heard = from.getHeard();
      x.floor = from.getFloor();
      x.repeated = from.getRepeated();
      x.messages = read_numbered(from, in);
      const auto publishers = shard::checked(from.getPublishers(), in);
      if (publishers.size() != x.messages.size())
        throw shard::record_error{"a batch does not name all its publishers"};
      x.publishers.reserve(publishers.size());
      for (const auto one : publishers)
        x.publishers.push_back(one);
      return x;
    });
}

feed_frame decode_feed_frame(std::span<const std::uint8_t> bytes,
                             const shard::time_base& times) {
  return shard::read_record<feed_wire::Frame>(
    bytes, times, [](feed_wire::Frame::Reader from, const shard::source& in) {
      feed_frame x;
      x.life = read_feed_life(from.getLife());
      x.stream = from.getStream();
      x.closed = from.getClosed();
      x.number = from.getNumber();
      x.previous = from.getPrevious();
      x.requests = from.getRequests();
      x.partial = from.getPartial();
      x.wants_confirmation = from.getWantsConfirmation();
      x.position = from.getPosition();
      x.confirmed = from.getConfirmed();
      x.round = from.getRound();
      x.time_us = from.getTimeUs();
      x.is_congested = from.getCongested();
      x.prefers_log = from.getPrefersLog();
      x.claim_share = from.getClaimShare();
      x.items = read_elements(from.getItems(), in, [&](auto one) {
        return read_item(one, x.life, in);
      });
      return x;
    });
}

} // namespace troupe::actors
