#include "shard/devices/device_codec.hpp"
#include "shard/state.capnp.h"
#include "shard/state/row_codec.hpp"
#include "shard/wire_records.hpp"
#include "storage/keys.hpp"

namespace troupe::shard {

namespace {

using storage::key_of;

/// Behind the shard in keys of `applied`; 1 is that of `start_key`.
constexpr std::uint8_t record_mark = 2;

std::string key_with(std::string&& key, std::string_view rest) {
  key.append(rest);
  return std::move(key);
}

/// @param words  of everything behind the root.
template <class Root, class F>
std::string build(std::size_t words, F&& write_to) {
  flat_builder built{1 + words_of<Root> + words};
  write_to(built.initRoot<Root>());
  return built.take();
}

void write_queue_leases(capnp::List<wire::GroupQueue::Lease>::Builder to,
                        const std::vector<group_queue_row::lease>& all) {
  for (unsigned i = 0; i < to.size(); ++i) {
    to[i].setSequence(all[i].sequence);
    to[i].setSlot(all[i].slot);
    to[i].setLife(static_cast<std::uint32_t>(all[i].who.life));
    to[i].setMember(all[i].who.member);
  }
}

std::size_t queue_words(const group_queue_row& x) {
  return words_of<wire::GroupQueue>
         + list_words<wire::GroupQueue::Taker>(x.takers)
         + list_words<wire::GroupQueue::Range>(x.waiting)
         + list_words<wire::GroupQueue::Lease>(x.leases)
         + list_words<wire::GroupQueue::Lease>(x.returned);
}

void write_queue(wire::GroupQueue::Builder to, const group_queue_row& x) {
  to.setChoice(static_cast<wire::ShareChoice>(x.choice));
  to.setRevision(x.revision);
  to.setTurn(x.turn);
  to.setUnlistedUpTo(x.unlisted_up_to);
  to.setKeys(x.keys);
  auto takers = to.initTakers(size_of(x.takers));
  for (unsigned i = 0; i < takers.size(); ++i) {
    takers[i].setLife(static_cast<std::uint32_t>(x.takers[i].who.life));
    takers[i].setMember(x.takers[i].who.member);
    takers[i].setMembers(x.takers[i].members);
    takers[i].setLimit(x.takers[i].limit);
  }
  auto waiting = to.initWaiting(size_of(x.waiting));
  for (unsigned i = 0; i < waiting.size(); ++i) {
    waiting[i].setSlot(x.waiting[i].slot);
    waiting[i].setAfter(x.waiting[i].after);
    waiting[i].setLast(x.waiting[i].last);
  }
  write_queue_leases(to.initLeases(size_of(x.leases)), x.leases);
  write_queue_leases(to.initReturned(size_of(x.returned)), x.returned);
}

void write(wire::GroupNodes::Builder to, const group_nodes_row& x) {
  to.setHanded(x.handed);
  to.setLast(x.last);
  to.setRevision(x.revision);
  to.setTurn(x.turn);
  to.setChoice(static_cast<wire::ShareChoice>(x.choice));
  auto members = to.initMembers(static_cast<unsigned>(x.members.size()));
  for (unsigned i = 0; i < members.size(); ++i) {
    members[i].setLife(static_cast<std::uint32_t>(x.members[i].life));
    members[i].setCount(x.members[i].count);
    if (!x.members[i].connections.empty())
      write_sequences(x.members[i].connections, [&](unsigned n) {
        return members[i].initConnections(n);
      });
  }
  write(to.initLeases(static_cast<unsigned>(x.leases.size())), x.leases);
  if (!x.refused.empty())
    write_sequences(x.refused, [&](unsigned n) { return to.initRefused(n); });
  if (x.queue)
    write_queue(to.initQueue(), *x.queue);
}

void write_former(capnp::List<wire::FormerOwner>::Builder to,
                  const std::vector<former_owners::one>& all,
                  const time_base& times) {
  for (unsigned i = 0; i < to.size(); ++i) {
    write(to[i].initWho(), all[i].who);
    to[i].setUntil(times.to_stored(all[i].until));
    to[i].setClient(all[i].client);
    to[i].setEpoch(all[i].epoch);
  }
}

} // namespace

// ---- keys -------------------------------------------------------------------

std::string applied_key(std::uint16_t shard) { return key_of(shard); }

std::string record_key(std::uint16_t shard, std::string_view key) {
  return key_with(key_of(shard, record_mark), key);
}

std::string session_key(std::uint16_t shard, std::string_view client_id) {
  return key_with(key_of(shard), client_id);
}

std::string owned_key(std::uint16_t shard, std::string_view client_id) {
  return key_with(key_of(shard), client_id);
}

std::string filter_prefix(std::uint16_t shard, bool by_topic) {
  return key_of(shard, static_cast<std::uint8_t>(by_topic ? 1 : 0));
}

std::string filter_key(std::uint16_t shard, const filter_name& name) {
  auto key = key_with(filter_prefix(shard, name.by_topic()), name.filter);
  if (!name.by_topic()) {
    key.push_back('\0');
    key.append(name.share_name);
  }
  return key;
}

std::string holder_prefix(std::uint16_t shard, std::string_view client_id) {
  auto key = key_with(key_of(shard), client_id);
  key.push_back('\0');
  return key;
}

std::string holder_key(std::uint16_t shard, std::string_view client_id,
                       std::uint32_t filter) {
  auto key = holder_prefix(shard, client_id);
  storage::put(key, filter);
  return key;
}

std::string group_key(std::uint16_t shard, std::uint32_t filter) {
  return key_of(shard, filter);
}

std::string page_key(std::uint16_t shard, std::uint32_t filter,
                     std::uint64_t last) {
  return key_of(shard, filter, last);
}

std::string message_key(std::uint16_t shard, std::uint64_t sequence) {
  return key_of(shard, sequence);
}

std::string retained_row_key(std::uint16_t shard, std::string_view key) {
  return key_with(key_of(shard), key);
}

std::string timer_row_key(std::uint16_t shard, const timer_key& key,
                          const time_base& times) {
  const auto due = std::max<std::int64_t>(times.to_stored(key.due), 0);
  return key_with(key_of(shard, static_cast<std::uint64_t>(due),
                         static_cast<std::uint8_t>(key.kind)),
                  key.of);
}

std::string exclusive_key(std::uint16_t shard, std::string_view client_id,
                          std::string_view filter) {
  return key_with(holder_prefix(shard, client_id), filter);
}

std::string outbox_key(std::uint16_t shard, std::uint16_t to,
                       std::uint64_t sequence) {
  return key_of(shard, to, sequence);
}

std::string inbound_key(std::uint16_t shard, std::string_view client_id,
                        std::uint16_t packet_identifier) {
  auto key = key_of(shard, static_cast<std::uint16_t>(client_id.size()));
  key.append(client_id);
  storage::put(key, packet_identifier);
  return key;
}

// ---- values -----------------------------------------------------------------

std::string encode_row(const applied_row& x, const time_base& times) {
  std::size_t endings = 0;
  for (const auto& one : x.proposers)
    endings += (one.ending ? text_words(one.ending->size()) : 0)
               + one.unheard_fences.size();
  const auto& former = x.former.all();
  return build<wire::AppliedRow>(
    list_words<wire::Cursor>(x.forwarded)
      + list_words<wire::Cursor>(x.applied_from)
      + list_words<wire::Proposer>(x.proposers) + endings
      + list_words<wire::FormerOwner>(former)
      + former.size() * words_of<wire::ClientRef> + words(x.tenant_sessions)
      + words(x.tenant_usage) + list_words<wire::Cursor>(x.leader_terms),
    [&](wire::AppliedRow::Builder to) {
      to.setIndex(x.index);
      to.setNow(times.to_stored(x.now));
      to.setSequence(x.sequence);
      to.setLastEpoch(x.last_epoch);
      to.setNextDelayed(x.next_delayed);
      to.setNextFilter(x.next_filter);
      to.setFormat(x.indexes_owners ? state_format : std::uint16_t{1});
      if (x.version != base::first_cluster_version)
        to.setClusterVersion(x.version);
      to.setSessions(x.sessions);
      to.setOffline(x.offline);
      to.setRetained(x.retained);
      to.setDelayed(x.delayed);
      to.setBacklog(x.backlog);
      to.setBacklogBytes(x.backlog_bytes);
      to.setShared(x.shared);
      if (!x.forwarded.empty())
        write(to.initForwarded(size_of(x.forwarded)), x.forwarded);
      if (!x.applied_from.empty())
        write(to.initAppliedFrom(size_of(x.applied_from)), x.applied_from);
      if (!x.leader_terms.empty())
        write(to.initLeaderTerms(size_of(x.leader_terms)), x.leader_terms);
      if (!former.empty())
        write_former(to.initFormer(size_of(former)), former, times);
      if (!x.tenant_sessions.empty())
        write(to.initTenantSessions(
                static_cast<unsigned>(x.tenant_sessions.size())),
              x.tenant_sessions);
      if (!x.tenant_usage.empty())
        write(to.initTenantUsage(static_cast<unsigned>(x.tenant_usage.size())),
              x.tenant_usage);
      if (x.proposers.empty())
        return;
      auto proposers = to.initProposers(size_of(x.proposers));
      for (unsigned i = 0; i < proposers.size(); ++i) {
        proposers[i].setLife(static_cast<std::uint32_t>(x.proposers[i].life));
        proposers[i].setNumber(x.proposers[i].number);
        proposers[i].setFences(x.proposers[i].fences);
        proposers[i].setSlow(x.proposers[i].slow);
        proposers[i].setBehindTerm(x.proposers[i].behind_term);
        write_sequences(x.proposers[i].unheard_fences, [&](unsigned size) {
          return proposers[i].initUnheardFences(size);
        });
        if (const auto& ending = x.proposers[i].ending)
          copy_to(proposers[i].initEnding(size_of(*ending)), *ending);
      }
    });
}

std::string encode_row(const shared_record& x) {
  return build<wire::RecordRow>(
    data_words(x.value.size()), [&](wire::RecordRow::Builder to) {
      copy_to(to.initValue(size_of(x.value)), bytes_of(x.value));
      to.setRevision(x.revision);
    });
}

std::string encode_row(const session_row& x, const time_base& times) {
  const auto size =
    words(*x.record) + (x.will ? words(*x.will) : 0)
    + (x.user ? words(*x.user) : 0) + (x.owner ? words_of<wire::ClientRef> : 0)
    + (x.claim ? words(*x.claim) : 0) + words(x.announced)
    + (x.granted.to.is_known() ? words_of<wire::ConnectOrder> : 0);
  return build<wire::SessionRow>(size, [&](wire::SessionRow::Builder to) {
    write(to.initRecord(), *x.record, times);
    if (x.will)
      write(to.initWill(), *x.will, times);
    to.setIncarnation(x.incarnation);
    to.setEpoch(x.epoch);
    to.setExpires(times.to_stored(x.expires));
    to.setWillDue(times.to_stored(x.will_due));
    to.setWillHeld(x.will_held);
    to.setExpiryInterval(x.expiry_interval);
    to.setOwned(x.owned);
    to.setIndexNode(x.index_node);
    to.setGrantedAt(times.to_stored(x.granted.at));
    if (x.granted.to.is_known())
      write(to.initGrantedTo(), x.granted.to);
    to.setGrantedElsewhereAt(times.to_stored(x.granted.elsewhere_at));
    if (x.user)
      write(to.initUser(), *x.user);
    if (x.owner)
      write(to.initOwner(), x.owner);
    if (x.claim)
      write(to.initClaim(), *x.claim, times);
    to.setClaimDue(times.to_stored(x.claim_due));
    to.setEarlyTimer(times.to_stored(x.early_timer));
    if (words(x.announced) != 0)
      write(to.initAnnounced(), x.announced);
  });
}

std::string encode_row(const filter_row& x) {
  const auto& listed = x.listed_holders;
  return build<wire::FilterRow>(
    data_words(listed.size()), [&](wire::FilterRow::Builder to) {
      to.setId(x.id);
      to.setHolders(x.holders);
      to.setFloor(x.floor);
      to.setQos0Holders(x.qos0_holders);
      if (!listed.empty())
        copy_to(to.initListedHolders(size_of(listed)), bytes_of(listed));
    });
}

std::string encode_row(const holder_row& x) {
  return build<wire::HolderRow>(0, [&](wire::HolderRow::Builder to) {
    to.setStart(x.start);
    to.setIdentifier(x.identifier);
    to.setOptions(to_byte(x.options));
  });
}

std::string encode_holder_cursor(std::uint64_t sequence) {
  return build<wire::HolderCursorRow>(
    0, [&](wire::HolderCursorRow::Builder to) { to.setSequence(sequence); });
}

std::string encode_row(const group_row& x) {
  std::size_t in_cluster = 0;
  if (x.nodes) {
    in_cluster = words_of<wire::GroupNodes> + 2 + x.nodes->refused.size()
                 + x.nodes->leases.size() * words_of<wire::GroupLease>;
    in_cluster += x.nodes->queue ? queue_words(*x.nodes->queue) : 0;
    for (const auto& node : x.nodes->members)
      in_cluster +=
        words_of<wire::GroupNodes::Members> + node.connections.size();
  }
  const std::size_t failure_words =
    x.failures.empty()
      ? 0
      : 1 + x.failures.size() * words_of<wire::GroupRow::Failures>;
  return build<wire::GroupRow>(
    x.open.size() + x.done.size() + x.open_gates.size() + in_cluster
      + failure_words,
    [&](wire::GroupRow::Builder to) {
      if (x.nodes)
        write(to.initNodes(), *x.nodes);
      to.setDeclared(x.declared);
      to.setGraceSeconds(x.grace_s);
      to.setKeptUntil(x.kept_until_ms);
      to.setUnfinished(x.unfinished);
      to.setGated(x.is_gated);
      to.setGatesKeys(x.gates_keys);
      to.setUpTo(x.up_to);
      write_sequences(x.open, [&](unsigned n) { return to.initOpen(n); });
      write_sequences(x.done, [&](unsigned n) { return to.initDone(n); });
      write_sequences(x.open_gates,
                      [&](unsigned n) { return to.initOpenGates(n); });
      if (x.failures.empty())
        return;
      auto failures = to.initFailures(static_cast<unsigned>(x.failures.size()));
      unsigned index = 0;
      for (const auto& [sequence, count] : x.failures) {
        auto one = failures[index++];
        one.setSequence(sequence);
        one.setCount(count);
      }
    });
}

std::string encode_row(const page_row& x, const time_base& times) {
  // Without the topics of messages whose topic is that of the one before.
  std::size_t bytes = 0;
  std::size_t origin_words = 0;
  std::string_view topic;
  for (const auto& [sequence, message] : x.entries)
    if (message) {
      if (message->topic() != topic)
        bytes += message->topic().size();
      topic = message->topic();
      bytes += message->properties().size() + message->payload().size();
      origin_words += data_words(message->origin().size());
    }
  const auto name = x.filter.filter.empty()
                      ? std::string{}
                      : x.filter.filter + '\0' + x.filter.share_name;
  const auto size = list_words<wire::PageRow::Entry>(x.entries)
                    + data_words(name.size())
                    + (origin_words == 0 ? 0 : origin_words + x.entries.size());
  return build<wire::PageRow>(
    size + data_words(bytes), [&](wire::PageRow::Builder to) {
      auto list = to.initEntries(size_of(x.entries));
      auto at = to.initBytes(static_cast<unsigned>(bytes)).begin();
      const auto put = [&at](const auto& from) {
        at = std::copy(from.begin(), from.end(), at);
        return size_of(from);
      };
      topic = {};
      for (unsigned i = 0; i < list.size(); ++i) {
        auto entry = list[i];
        entry.setSequence(x.entries[i].sequence);
        const auto* message = x.entries[i].message.get();
        entry.setElsewhere(message == nullptr);
        if (message == nullptr)
          continue;
        if (message->topic() != topic) {
          topic = message->topic();
          entry.setTopicSize(static_cast<std::uint16_t>(put(topic)));
        }
        entry.setPropertiesSize(put(message->properties()));
        entry.setPayloadSize(put(message->payload()));
        write_header(entry, *message, times);
      }
      if (!name.empty())
        copy_to(to.initFilter(size_of(name)), bytes_of(name));
      if (origin_words == 0)
        return;
      auto origins = to.initOrigins(list.size());
      for (unsigned i = 0; i < list.size(); ++i)
        if (const auto& its = x.entries[i].message;
            its && !its->origin().empty())
          copy_to(origins.init(i, size_of(its->origin())),
                  bytes_of(its->origin()));
    });
}

std::string encode_row(const message_row& x, const time_base& times) {
  return build<wire::MessageRow>(words(*x.message) + (x.filters.size() + 1) / 2,
                                 [&](wire::MessageRow::Builder to) {
                                   write(to.initMessage(), *x.message, times);
                                   auto list =
                                     to.initFilters(size_of(x.filters));
                                   for (unsigned i = 0; i < list.size(); ++i)
                                     list.set(i, x.filters[i]);
                                 });
}

std::string encode_timer(const message_ptr& message, const time_base& times) {
  return build<wire::TimerRow>(message ? words(*message) : 0,
                               [&](wire::TimerRow::Builder to) {
                                 if (message)
                                   write(to.initMessage(), *message, times);
                               });
}

std::string encode_row(const retained_row& x, const time_base& times) {
  return build<wire::RetainedRow>(words(*x.message),
                                  [&](wire::RetainedRow::Builder to) {
                                    write(to.initMessage(), *x.message, times);
                                    to.setSequence(x.sequence);
                                  });
}

std::string encode_row(const forward_command& x, const time_base& times) {
  return build<wire::Forward>(
    words_of<wire::Command> + words_of<wire::ClientRef> + words(x.what->what),
    [&](wire::Forward::Builder to) { write(to, x, times); });
}

std::string encode_inbound(inbound_row x) {
  return build<wire::InboundRow>(0, [&](wire::InboundRow::Builder to) {
    to.setIncarnation(x.incarnation);
    to.setDigest(x.digest);
  });
}

// ---- a shard: writing -------------------------------------------------------

template <class Row, class... Times>
void row_collector::add(row_family family, std::string&& key, const Row* x,
                        const Times&... times) {
  auto& row = rows_.emplace_back();
  row.family = static_cast<std::uint8_t>(family);
  row.key = std::move(key);
  if (x != nullptr)
    row.value = encode_row(*x, times...);
}

std::optional<std::string>& row_collector::add(row_family family,
                                               std::string&& key) {
  auto& row = rows_.emplace_back();
  row.family = static_cast<std::uint8_t>(family);
  row.key = std::move(key);
  return row.value;
}

void row_collector::applied(const applied_row& x) {
  add(row_family::applied, applied_key(shard_), &x, times_);
}

void row_collector::record(const std::string& key, const shared_record* x) {
  add(row_family::applied, record_key(shard_, key), x);
}

void row_collector::session(const std::string& client_id,
                            const session_row* x) {
  add(row_family::session, session_key(shard_, client_id), x, times_);
}

void row_collector::owned(const std::string& client_id, bool there) {
  auto& value = add(row_family::owned, owned_key(shard_, client_id));
  if (there)
    value.emplace();
}

void row_collector::filter(const filter_name& name, const filter_row* x) {
  add(row_family::filter, filter_key(shard_, name), x);
}

void row_collector::holder(const std::string& client_id, std::uint32_t filter,
                           const holder_row* x) {
  add(row_family::holder, holder_key(shard_, client_id, filter), x);
}

void row_collector::holder_cursor(const std::string& client_id,
                                  const std::uint64_t* sequence) {
  auto& value = add(row_family::holder, holder_key(shard_, client_id, 0));
  if (sequence != nullptr)
    value = encode_holder_cursor(*sequence);
}

void row_collector::group(std::uint32_t filter, const group_row* x) {
  add(row_family::group, group_key(shard_, filter), x);
}

void row_collector::page(std::uint32_t filter, std::uint64_t last,
                         const page_row* x) {
  add(row_family::backlog, page_key(shard_, filter, last), x, times_);
}

void row_collector::message(std::uint64_t sequence, const message_row* x) {
  add(row_family::message, message_key(shard_, sequence), x, times_);
}

void row_collector::retained(const std::string& key, const retained_row* x) {
  add(row_family::retained, retained_row_key(shard_, key), x, times_);
}

void row_collector::retained_index(std::string_view key, bool there) {
  auto& value = add(row_family::retained, retained_row_key(shard_, key));
  if (there)
    value.emplace();
}

void row_collector::timer(const timer_key& key, bool there,
                          const message_ptr& message) {
  auto& value = add(row_family::timer, timer_row_key(shard_, key, times_));
  if (there)
    value = encode_timer(message, times_);
}

void row_collector::exclusive(const std::string& client_id,
                              const std::string& filter, bool there) {
  auto& value =
    add(row_family::exclusive, exclusive_key(shard_, client_id, filter));
  if (there)
    value.emplace();
}

void row_collector::outbox(std::uint16_t to, std::uint64_t sequence,
                           const forward_command* x) {
  add(row_family::outbox, outbox_key(shard_, to, sequence), x, times_);
}

void row_collector::inbound(const std::string& client_id,
                            std::uint16_t identifier, const inbound_row* x) {
  auto& value =
    add(row_family::inbound, inbound_key(shard_, client_id, identifier));
  if (x != nullptr)
    value = encode_inbound(*x);
}

void row_collector::device(const std::string& key, const std::string* value) {
  auto& stored = add(row_family::applied, device_row_key(shard_, key));
  if (value != nullptr)
    stored = *value;
}

void row_collector::stream(std::string&& key,
                           std::optional<std::string>&& value) {
  add(row_family::applied, std::move(key)) = std::move(value);
}

void row_collector::erase_stream_rows(std::string&& from, std::string&& end) {
  add(row_family::applied, std::move(from)) = std::move(end);
  rows_.back().erases_range = true;
}

} // namespace troupe::shard
