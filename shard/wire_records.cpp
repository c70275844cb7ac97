#include "shard/wire_records.hpp"

#include "protocol/copy_bundle.hpp"
#include "shard/state/shared_records.hpp"

#include <algorithm>
#include <cassert>
#include <new>

namespace troupe::shard {

namespace {

constexpr std::size_t word_bytes = sizeof(capnp::word);
constexpr std::size_t text_max = 65'535; // of a string of MQTT, 1.5.4

void put_u32(char* to, std::size_t x) {
  for (unsigned i = 0; i < 4; ++i)
    to[i] = static_cast<char>(static_cast<unsigned char>(x >> 8 * i));
}

[[noreturn]] void refuse(const std::string& what) { throw record_error{what}; }

std::string_view checked_text(capnp::Text::Reader from, const char* what,
                              std::size_t least = 0) {
  const auto text = view(from);
  if (text.size() < least || text.size() > text_max)
    refuse(std::string{what} + " has " + std::to_string(text.size())
           + " bytes");
  return text;
}

} // namespace

// ---- building ---------------------------------------------------------------

flat_builder::flat_builder(std::size_t words)
  // Never in the string itself, which is not aligned.
  : out_((std::max<std::size_t>(words, 8) + 1) * word_bytes, '\0') {}

kj::ArrayPtr<capnp::word> flat_builder::allocateSegment(unsigned minimum) {
  const auto room = out_.size() / word_bytes - 1;
  if (std::exchange(first_, false) && room >= minimum)
    return {reinterpret_cast<capnp::word*>(out_.data()) + 1, room};
  const auto size = std::max<std::size_t>(minimum, room);
  auto* made = static_cast<capnp::word*>(std::calloc(size, word_bytes));
  if (made == nullptr)
    throw std::bad_alloc{};
  further_.emplace_back(made);
  return {made, size};
}

std::string flat_builder::take() {
  const auto segments = getSegmentsForOutput();
  const auto* first = reinterpret_cast<capnp::word*>(out_.data()) + 1;
  if (segments.size() == 1 && segments[0].begin() == first) {
    put_u32(out_.data() + 4, segments[0].size());
    out_.resize((1 + segments[0].size()) * word_bytes);
    return std::move(out_);
  }
  std::string all((segments.size() / 2 + 1) * word_bytes, '\0');
  put_u32(all.data(), segments.size() - 1);
  for (std::size_t i = 0; i < segments.size(); ++i)
    put_u32(all.data() + 4 * (i + 1), segments[i].size());
  for (const auto& segment : segments)
    all.append(reinterpret_cast<const char*>(segment.begin()),
               segment.size() * word_bytes);
  return all;
}

std::size_t words(const subscription_record& x) {
  auto sum =
    words_of<wire::Subscription> + text_words(x.filter.size())
    + text_words((x.stream_cursor ? *x.stream_cursor : x.share_name).size());
  if (!x.sent)
    return sum;
  for (const auto& text : x.sent->texts)
    sum += 1 + text_words(text.size());
  return sum + words_of<wire::Subscription::Rewritten>;
}

std::size_t words(const std::vector<kept_message>& x) {
  auto sum = list_words<wire::KeptMessage>(x);
  for (const auto& one : x) {
    sum += words(*one.what.message);
    if (one.what.more_identifiers)
      sum += (one.what.more_identifiers->size() + 1) / 2;
  }
  return sum;
}

std::size_t words(const std::vector<group_place>& x) {
  auto sum = list_words<wire::GroupPlace>(x);
  for (const auto& one : x)
    sum += text_words(one.filter.size()) + text_words(one.share_name.size());
  return sum;
}

std::size_t words(const std::vector<retained_cursor>& x) {
  auto sum = list_words<wire::RetainedCursor>(x);
  for (const auto& one : x) {
    sum += text_words(one.filter.size())
           + list_words<wire::RetainedCursor::Part>(one.parts);
    for (const auto& part : one.parts)
      sum += data_words(part.after.size());
  }
  return sum;
}

std::size_t words(const session_record& x) {
  auto sum = words_of<wire::SessionRecord> + 1 + words(x.kept)
             + words(x.retained)
             + list_words<wire::InboundPlace>(x.awaiting_release)
             + list_words<wire::OutboundState>(x.outbound)
             + list_words<wire::Cursor>(x.cursors)
             + words_of<wire::Cursor> * x.former_backlogs.size();
  for (const auto& one : x.subscriptions)
    sum += words(one);
  return sum;
}

std::size_t words(const will_record& x) {
  const auto* its = x.author.get();
  return words_of<wire::Will> + words(*x.message)
         + (its == nullptr
              ? 0
              : words_of<wire::WillAuthor> + text_words(its->address.size())
                  + text_words(its->listener.size())
                  + text_words(its->certificate_name.size())
                  + text_words(its->certificate_subject.size()));
}

std::size_t words(const session_user& x) {
  return words_of<wire::SessionUser> + text_words(x.name.size())
         + text_words(x.mountpoint.size())
         + (x.tenant.empty() ? 0 : text_words(x.tenant.size()));
}

namespace {

template <class Element, class Map>
std::size_t words_by_tenant(const Map& x) {
  std::size_t sum = x.empty() ? 0 : 1;
  for (const auto& one : x)
    sum += words_of<Element> + text_words(one.first.size());
  return sum;
}

} // namespace

std::size_t words(const tenant_counts& x) {
  return words_by_tenant<wire::TenantCount>(x);
}

std::size_t words(const tenant_usages& x) {
  return words_by_tenant<wire::TenantUsage>(x);
}

std::size_t words(const tenant_rooms& x) {
  return words_by_tenant<wire::TenantRoom>(x);
}

std::uint8_t to_byte(const protocol::subscription_options& x) noexcept {
  return static_cast<std::uint8_t>(
    static_cast<unsigned>(x.maximum_qos) | (x.no_local ? 0x04U : 0U)
    | (x.retain_as_published ? 0x08U : 0U) | (x.keeps_qos0 ? 0x40U : 0U)
    | static_cast<unsigned>(x.handling) << 4);
}

void write(wire::Message::Builder to, const protocol::message& x,
           const time_base& times) {
  const auto topic = x.topic();
  copy_to(to.initTopic(static_cast<unsigned>(topic.size())), topic);
  if (const auto payload = x.payload(); !payload.empty())
    copy_to(to.initPayload(static_cast<unsigned>(payload.size())), payload);
  if (const auto properties = x.properties(); !properties.empty())
    copy_to(to.initProperties(static_cast<unsigned>(properties.size())),
            properties);
  if (const auto origin = x.origin(); !origin.empty())
    copy_to(to.initOrigin(size_of(origin)), bytes_of(origin));
  write_header(to, x, times);
}

void write(wire::Subscription::Builder to, const subscription_record& x) {
  copy_to(to.initFilter(static_cast<unsigned>(x.filter.size())), x.filter);
  if (x.stream_cursor) {
    copy_to(to.initStreamCursor(size_of(*x.stream_cursor)), *x.stream_cursor);
  } else if (x.sent) {
    auto at = to.initRewritten();
    copy_to(at.initShareName(size_of(x.share_name)), x.share_name);
    auto sent = at.initSent(size_of(x.sent->texts));
    for (unsigned i = 0; i < sent.size(); ++i)
      copy_to(sent.init(i, size_of(x.sent->texts[i])), x.sent->texts[i]);
  } else if (!x.share_name.empty()) {
    copy_to(to.initShareName(size_of(x.share_name)), x.share_name);
  }
  to.setKnowsSent(x.knows_sent);
  to.setOptions(to_byte(x.options));
  to.setExclusive(x.exclusive);
  to.setIdentifier(x.identifier);
}

void write(capnp::List<wire::KeptMessage>::Builder to,
           const std::vector<kept_message>& x, const time_base& times) {
  for (unsigned i = 0; i < to.size(); ++i) {
    const auto& from = x[i];
    auto one = to[i];
    write(one.initMessage(), *from.what.message, times);
    if (const auto* more = from.what.more_identifiers.get();
        more != nullptr && !more->empty()) {
      auto list = one.initMoreIdentifiers(static_cast<unsigned>(more->size()));
      for (unsigned j = 0; j < list.size(); ++j)
        list.set(j, (*more)[j]);
    }
    one.setSubscriptionIdentifier(from.what.subscription_identifier);
    one.setPacketIdentifier(from.packet_identifier);
    one.setShard(from.what.position.shard);
    one.setSequence(from.what.position.sequence);
    one.setQos(static_cast<std::uint8_t>(from.what.qos));
    one.setRetain(from.what.retain);
    one.setReleased(from.released);
  }
}

void write(capnp::List<wire::Cursor>::Builder to,
           const std::vector<cursor>& x) {
  for (unsigned i = 0; i < to.size(); ++i) {
    to[i].setShard(x[i].shard);
    to[i].setSequence(x[i].sequence);
  }
}

void write(capnp::List<wire::RetainedCursor>::Builder to,
           const std::vector<retained_cursor>& x) {
  for (unsigned i = 0; i < to.size(); ++i) {
    auto one = to[i];
    const auto& from = x[i];
    copy_to(one.initFilter(size_of(from.filter)), from.filter);
    auto parts = one.initParts(static_cast<unsigned>(from.parts.size()));
    for (unsigned j = 0; j < parts.size(); ++j) {
      const auto& after = from.parts[j].after;
      parts[j].setShard(from.parts[j].shard);
      if (!after.empty())
        parts[j].setAfter(
          {reinterpret_cast<const kj::byte*>(after.data()), after.size()});
    }
    one.setIdentifier(from.identifier);
    one.setLater(from.later);
    one.setOptions(from.options);
  }
}

void write(capnp::List<wire::OutboundState>::Builder to,
           const std::vector<outbound_state>& x) {
  for (unsigned i = 0; i < to.size(); ++i) {
    auto one = to[i];
    one.setShard(x[i].position.shard);
    one.setPacketIdentifier(x[i].packet_identifier);
    one.setPhase(static_cast<wire::OutboundPhase>(x[i].now));
    one.setSequence(x[i].position.sequence);
  }
}

void write(capnp::List<wire::GroupPlace>::Builder to,
           const std::vector<group_place>& x) {
  for (unsigned i = 0; i < to.size(); ++i) {
    auto one = to[i];
    const auto& from = x[i];
    copy_to(one.initShareName(static_cast<unsigned>(from.share_name.size())),
            from.share_name);
    copy_to(one.initFilter(static_cast<unsigned>(from.filter.size())),
            from.filter);
    one.setShard(from.position.shard);
    one.setSequence(from.position.sequence);
  }
}

void write(capnp::List<wire::GroupLease>::Builder to,
           const std::vector<group_lease>& x) {
  for (unsigned i = 0; i < to.size(); ++i) {
    to[i].setSequence(x[i].sequence);
    to[i].setLife(static_cast<std::uint32_t>(x[i].life));
  }
}

void write(wire::ClientRef::Builder to, const client_ref& x) {
  to.setSlot(x.slot);
  to.setGeneration(x.generation);
  to.setReactor(x.reactor);
  to.setLife(static_cast<std::uint32_t>(x.life));
}

void write(wire::ConnectOrder::Builder to, const connect_order& x) {
  to.setProcess(x.process);
  to.setTick(x.tick.count());
  to.setRank(x.rank);
}

void write(wire::InboundIdentity::Builder to, const inbound_identity& x) {
  copy_to(to.initClientId(static_cast<unsigned>(x.client_id.size())),
          x.client_id);
  to.setIncarnation(x.incarnation);
  to.setPacketIdentifier(x.packet_identifier);
  to.setDigest(x.digest);
}

void write(wire::SessionRecord::Builder to, const session_record& x,
           const time_base& times) {
  const auto size = [](const auto& list) {
    return static_cast<unsigned>(list.size());
  };
  if (!x.subscriptions.empty()) {
    auto list = to.initSubscriptions(size(x.subscriptions));
    for (unsigned i = 0; i < list.size(); ++i)
      write(list[i], x.subscriptions[i]);
  }
  if (!x.kept.empty())
    write(to.initKept(size(x.kept)), x.kept, times);
  if (!x.awaiting_release.empty()) {
    auto list = to.initAwaitingRelease(size(x.awaiting_release));
    for (unsigned i = 0; i < list.size(); ++i) {
      list[i].setPacketIdentifier(x.awaiting_release[i].packet_identifier);
      list[i].setShard(x.awaiting_release[i].shard);
      list[i].setDigest(x.awaiting_release[i].digest);
    }
  }
  if (!x.outbound.empty())
    write(to.initOutbound(size(x.outbound)), x.outbound);
  if (const auto count = size(x.cursors) + size(x.former_backlogs);
      count != 0) {
    auto list = to.initCursors(count);
    for (unsigned i = 0; i < count; ++i) {
      const bool is_former = i >= x.cursors.size();
      const auto& one =
        is_former ? x.former_backlogs[i - x.cursors.size()] : x.cursors[i];
      list[i].setShard(one.shard);
      list[i].setSequence(one.sequence);
      list[i].setEndsFormerBacklog(is_former);
    }
  }
  if (!x.retained.empty())
    write(to.initRetained(size(x.retained)), x.retained);
  to.setNextPacketIdentifier(x.next_packet_identifier);
  to.setPublishedQos2(x.published_qos2);
  to.setKnowsAllInbound(x.knows_all_inbound);
  if (x.owner_lost_at)
    to.setOwnerLostAt(
      static_cast<std::uint32_t>(times.to_stored(*x.owner_lost_at) / 1'000));
}

void write(wire::Will::Builder to, const will_record& x,
           const time_base& times) {
  write(to.initMessage(), *x.message, times);
  to.setDelay(static_cast<std::uint32_t>(
    std::clamp<std::int64_t>(x.delay.count(), 0, 0xFFFF'FFFF)));
  if (x.author == nullptr)
    return;
  auto author = to.initAuthor();
  const auto& from = *x.author;
  copy_to(author.initAddress(size_of(from.address)), from.address);
  copy_to(author.initListener(size_of(from.listener)), from.listener);
  copy_to(author.initCertificateName(size_of(from.certificate_name)),
          from.certificate_name);
  copy_to(author.initCertificateSubject(size_of(from.certificate_subject)),
          from.certificate_subject);
}

void write(wire::SessionUser::Builder to, const session_user& x) {
  if (!x.name.empty())
    copy_to(to.initName(size_of(x.name)), x.name);
  if (!x.mountpoint.empty())
    copy_to(to.initMountpoint(size_of(x.mountpoint)), x.mountpoint);
  if (!x.tenant.empty())
    copy_to(to.initTenant(size_of(x.tenant)), x.tenant);
  to.setAccount(x.account);
}

void write(capnp::List<wire::TenantCount>::Builder to, const tenant_counts& x) {
  unsigned next = 0;
  for (const auto& [name, sessions] : x) {
    auto one = to[next++];
    copy_to(one.initTenant(size_of(name)), name);
    one.setSessions(sessions);
  }
}

void write(capnp::List<wire::TenantUsage>::Builder to, const tenant_usages& x) {
  unsigned next = 0;
  for (const auto& [name, usage] : x) {
    auto one = to[next++];
    copy_to(one.initTenant(size_of(name)), name);
    one.setRetained(usage.retained);
    one.setDelayed(usage.delayed);
    one.setBytes(usage.bytes);
    one.setFirstSequence(usage.first_sequence);
    one.setFirstDelayed(usage.first_delayed);
  }
}

void write(capnp::List<wire::TenantRoom>::Builder to, const tenant_rooms& x) {
  unsigned next = 0;
  for (const auto& [name, room] : x) {
    auto one = to[next++];
    copy_to(one.initTenant(size_of(name)), name);
    one.setRetained(room.retained);
    one.setDelayed(room.delayed);
    one.setFillsDisk(room.fills_disk);
  }
}

// ---- reading ----------------------------------------------------------------

aligned_bytes::aligned_bytes(std::span<const std::uint8_t> in) {
  const auto u32 = [&](std::size_t at) {
    return static_cast<std::uint64_t>(in[at]) | std::uint64_t{in[at + 1]} << 8
           | std::uint64_t{in[at + 2]} << 16 | std::uint64_t{in[at + 3]} << 24;
  };
  if (in.empty())
    refuse("empty");
  if (in.size() % word_bytes != 0)
    refuse("cut off: " + std::to_string(in.size())
           + " bytes are not a whole number of words");
  // The library reads the same table, but takes what lies behind its end.
  const auto segments = u32(0) + 1;
  auto expected = segments / 2 + 1;
  if (expected > in.size() / word_bytes)
    refuse("damaged: its table has " + std::to_string(segments) + " segments");
  for (std::uint64_t i = 0; i < segments; ++i)
    expected += u32(4 * (i + 1));
  if (expected != in.size() / word_bytes)
    refuse((expected > in.size() / word_bytes ? "cut off: " : "too long: ")
           + std::to_string(in.size()) + " bytes instead of "
           + std::to_string(expected * word_bytes));
  size_ = in.size() / word_bytes;
  if (reinterpret_cast<std::uintptr_t>(in.data()) % alignof(std::uint64_t)
      == 0) {
    at_ = reinterpret_cast<const capnp::word*>(in.data());
    return;
  }
  copy_ = std::make_unique_for_overwrite<capnp::word[]>(size_);
  std::memcpy(copy_.get(), in.data(), in.size());
  at_ = copy_.get();
}

std::string read_client_id(capnp::Text::Reader from) {
  return std::string{checked_text(from, "a Client Identifier")};
}

std::string read_share_name(capnp::Text::Reader from) {
  return std::string{checked_text(from, "a share name")};
}

std::string read_filter(capnp::Text::Reader from) {
  return std::string{checked_text(from, "a topic filter", 1)};
}

std::string read_topic(capnp::Text::Reader from) {
  return std::string{checked_text(from, "a topic name", 1)};
}

std::string read_record_key(std::string_view from) {
  if (from.empty() || from.size() > shared_records::key_max)
    refuse("the key of a record has " + std::to_string(from.size()) + " bytes");
  return std::string{from};
}

std::string read_record_value(capnp::Data::Reader from) {
  if (from.size() > shared_records::value_max)
    refuse("a record has " + std::to_string(from.size()) + " bytes");
  return {reinterpret_cast<const char*>(from.begin()), from.size()};
}

std::uint16_t read_packet_identifier(std::uint16_t from) {
  if (from == 0)
    refuse("a packet identifier is 0");
  return from;
}

std::uint32_t read_subscription_identifier(std::uint32_t from) {
  if (from > packet_max)
    refuse("a Subscription Identifier is " + std::to_string(from));
  return from;
}

protocol::qos read_qos(std::uint8_t from) {
  if (from > 2)
    refuse("a QoS is " + std::to_string(from));
  return static_cast<protocol::qos>(from);
}

protocol::subscription_options read_options(std::uint8_t from) {
  if ((from & 0x03) == 0x03 || (from & 0x30) == 0x30 || (from & 0x80) != 0)
    refuse("Subscription Options are " + std::to_string(from));
  return {static_cast<protocol::qos>(from & 0x03), (from & 0x04) != 0,
          (from & 0x08) != 0,
          static_cast<protocol::retain_handling>(from >> 4 & 0x03),
          (from & 0x40) != 0};
}

time_point read_past(std::int64_t from, const time_base& times) {
  if (from == time_base::stored_never)
    refuse("the time of a past event is infinite");
  return times.from_stored(from);
}

message_ptr read(wire::Message::Reader from, const source& in) {
  protocol::message_options made;
  made.topic = checked_text(from.getTopic(), "a topic name", 1);
  made.payload = view(from.getPayload());
  made.properties[0] = view(from.getProperties());
  made.origin = chars_of(from.getOrigin());
  return read_header(from, made, in);
}

subscription_record read(wire::Subscription::Reader from) {
  subscription_record x;
  x.filter = read_filter(from.getFilter());
  if (from.isShareName()) {
    x.share_name = read_share_name(from.getShareName());
  } else if (from.isStreamCursor()) {
    x.stream_cursor =
      std::make_shared<const std::string>(view(from.getStreamCursor()));
  } else if (from.isRewritten()) {
    const auto at = from.getRewritten(); // Each access counts as a traversal.
    const auto texts = at.getSent();
    if (texts.size() == 0 || texts.size() > protocol::sent_filters::count_max)
      throw record_error{"a subscription has no or too many sent filters"};
    const auto sent = std::make_shared<protocol::sent_filters>();
    for (const auto text : texts)
      sent->texts.push_back(read_filter(text));
    x.sent = sent;
    x.share_name = read_share_name(at.getShareName());
  } else {
    throw record_error{"a subscription is of an unknown kind"};
  }
  x.knows_sent = from.getKnowsSent();
  x.options = read_options(from.getOptions());
  x.exclusive = from.getExclusive();
  x.identifier = read_subscription_identifier(from.getIdentifier());
  return x;
}

std::vector<kept_message> read(capnp::List<wire::KeptMessage>::Reader from,
                               const source& in) {
  std::vector<kept_message> all;
  all.reserve(checked(from, in).size());
  for (const auto one : from) {
    auto& x = all.emplace_back();
    x.what.message = read_message_of(one, in);
    if (const auto more = one.getMoreIdentifiers(); more.size() != 0) {
      x.what.more_identifiers = std::make_unique<std::vector<std::uint32_t>>();
      x.what.more_identifiers->reserve(more.size());
      for (const auto entry : more)
        x.what.more_identifiers->push_back(entry);
      if (!protocol::is_valid_bundle(*x.what.more_identifiers,
                                     read_qos(one.getQos())))
        for (const auto identifier : more)
          read_subscription_identifier(identifier);
    }
    x.what.subscription_identifier =
      read_subscription_identifier(one.getSubscriptionIdentifier());
    x.packet_identifier = one.getPacketIdentifier();
    x.what.position = {one.getShard(), one.getSequence()};
    x.what.qos = read_qos(one.getQos());
    x.what.retain = one.getRetain();
    x.released = one.getReleased();
  }
  return all;
}

std::vector<retained_cursor>
read(capnp::List<wire::RetainedCursor>::Reader from, const source& in) {
  std::vector<retained_cursor> all;
  all.reserve(checked(from, in).size());
  for (const auto one : from) {
    auto& x = all.emplace_back();
    x.filter = read_filter(one.getFilter());
    x.options = to_byte(read_options(one.getOptions()));
    x.identifier = read_subscription_identifier(one.getIdentifier());
    for (const auto part : checked(one.getParts(), in))
      x.parts.push_back(
        {part.getShard(), std::string{chars_of(part.getAfter())}});
    x.later = one.getLater();
  }
  return all;
}

std::vector<cursor> read(capnp::List<wire::Cursor>::Reader from,
                         const source& in) {
  std::vector<cursor> all;
  all.reserve(checked(from, in).size());
  for (const auto one : from)
    all.push_back({one.getShard(), one.getSequence()});
  return all;
}

std::vector<group_place> read(capnp::List<wire::GroupPlace>::Reader from,
                              const source& in) {
  std::vector<group_place> all;
  all.reserve(checked(from, in).size());
  for (const auto one : from)
    all.push_back({read_share_name(one.getShareName()),
                   read_filter(one.getFilter()),
                   {one.getShard(), one.getSequence()}});
  return all;
}

std::vector<outbound_state> read(capnp::List<wire::OutboundState>::Reader from,
                                 const source& in) {
  std::vector<outbound_state> all;
  all.reserve(checked(from, in).size());
  for (const auto one : from) {
    const auto phase = static_cast<unsigned>(one.getPhase());
    if (phase > static_cast<unsigned>(outbound_state::state::finished))
      refuse("a state of an outgoing message is " + std::to_string(phase));
    all.push_back({{one.getShard(), one.getSequence()},
                   read_packet_identifier(one.getPacketIdentifier()),
                   static_cast<outbound_state::state>(phase)});
  }
  return all;
}

std::vector<group_lease> read(capnp::List<wire::GroupLease>::Reader from,
                              const source& in) {
  std::vector<group_lease> all;
  all.reserve(checked(from, in).size());
  for (const auto one : from) {
    if (!all.empty() && one.getSequence() <= all.back().sequence)
      refuse("sequences do not ascend");
    all.push_back({one.getSequence(), read_life(one.getLife())});
  }
  return all;
}

share_choice read(wire::ShareChoice from) {
  if (from > wire::ShareChoice::TOPIC)
    refuse("a group chooses its members in an unknown way");
  return static_cast<share_choice>(from);
}

base::cluster_version read_cluster_version(std::uint16_t from) {
  if (from > base::newest_cluster_version)
    throw record_error{
      "the shard has cluster version " + std::to_string(from)
      + ", but this program supports versions up to "
      + std::to_string(base::newest_cluster_version)
      + ": use the program that finalized the upgrade, or a newer one"};
  return from;
}

node_life read_life(std::uint32_t from) {
  const node_life x{from};
  if (node_of(x) == 0)
    refuse("the members of a group have no node");
  return x;
}

connect_order read(wire::ConnectOrder::Reader from) {
  if (from.getProcess() == 0)
    return {};
  // The difference of two ticks must not overflow.
  if (from.getTick() < -(1LL << 60) || from.getTick() > 1LL << 60)
    throw record_error{"the tick of a CONNECT is out of range"};
  return {from.getProcess(), std::chrono::milliseconds{from.getTick()},
          from.getRank()};
}

client_ref read(wire::ClientRef::Reader from) {
  const client_ref x{from.getSlot(), from.getGeneration(), from.getReactor(),
                     node_life{from.getLife()}};
  if (!x || node_of(x.life) == 0)
    refuse("a client has no node");
  return x;
}

inbound_identity read(wire::InboundIdentity::Reader from) {
  return {read_client_id(from.getClientId()), from.getIncarnation(),
          from.getPacketIdentifier(), from.getDigest()};
}

std::shared_ptr<session_record> read(wire::SessionRecord::Reader from,
                                     const source& in) {
  auto x = std::make_shared<session_record>();
  const auto subscriptions = checked(from.getSubscriptions(), in);
  x->subscriptions.reserve(subscriptions.size());
  for (const auto one : subscriptions)
    x->subscriptions.push_back(read(one));
  x->kept = read(from.getKept(), in);
  const auto awaiting = checked(from.getAwaitingRelease(), in);
  x->awaiting_release.reserve(awaiting.size());
  for (const auto one : awaiting)
    x->awaiting_release.push_back(
      {one.getPacketIdentifier(), one.getShard(), one.getDigest()});
  x->outbound = read(from.getOutbound(), in);
  x->retained = read(from.getRetained(), in);
  const auto cursors = checked(from.getCursors(), in);
  x->cursors.reserve(cursors.size());
  for (const auto one : cursors)
    (one.getEndsFormerBacklog() ? x->former_backlogs : x->cursors)
      .push_back({one.getShard(), one.getSequence()});
  x->next_packet_identifier =
    read_packet_identifier(from.getNextPacketIdentifier());
  x->published_qos2 = from.getPublishedQos2();
  x->knows_all_inbound = from.getKnowsAllInbound();
  if (const std::int64_t lost_at_s = from.getOwnerLostAt(); lost_at_s != 0)
    x->owner_lost_at = in.times.from_stored(lost_at_s * 1'000);
  return x;
}

std::vector<std::uint64_t>
read_sequences(capnp::List<std::uint64_t>::Reader from, const source& in) {
  std::vector<std::uint64_t> x;
  x.reserve(checked(from, in).size());
  for (const auto sequence : from) {
    if (!x.empty() && sequence <= x.back())
      throw record_error{"sequences do not ascend"};
    x.push_back(sequence);
  }
  return x;
}

std::uint16_t read_group_slot(std::uint16_t from) {
  if (from > group_slots)
    throw record_error{"a shared group has no slot " + std::to_string(from)};
  return from;
}

std::shared_ptr<will_record> read(wire::Will::Reader from, const source& in) {
  auto x = std::make_shared<will_record>();
  x->message = read_message_of(from, in);
  x->delay = std::chrono::seconds{from.getDelay()};
  if (from.hasAuthor()) {
    const auto author = from.getAuthor();
    x->author = std::make_shared<will_author>(
      will_author{std::string{view(author.getAddress())},
                  std::string{view(author.getListener())},
                  std::string{view(author.getCertificateName())},
                  std::string{view(author.getCertificateSubject())}});
  }
  return x;
}

session_user_ptr read(wire::SessionUser::Reader from) {
  auto x = std::make_shared<session_user>();
  x->name = checked_text(from.getName(), "a User Name");
  x->mountpoint = view(from.getMountpoint()); // may have several names in it
  x->tenant = checked_text(from.getTenant(), "the name of a tenant");
  x->account = from.getAccount();
  return x;
}

tenant_counts read(capnp::List<wire::TenantCount>::Reader from,
                   const source& in) {
  tenant_counts counts;
  for (const auto one : checked(from, in))
    counts.emplace(checked_text(one.getTenant(), "the name of a tenant"),
                   one.getSessions());
  return counts;
}

tenant_usages read(capnp::List<wire::TenantUsage>::Reader from,
                   const source& in) {
  tenant_usages usages;
  for (const auto one : checked(from, in))
    usages.emplace(checked_text(one.getTenant(), "the name of a tenant", 1),
                   tenant_usage{one.getRetained(), one.getDelayed(),
                                one.getBytes(), one.getFirstSequence(),
                                one.getFirstDelayed()});
  return usages;
}

tenant_rooms read(capnp::List<wire::TenantRoom>::Reader from,
                  const source& in) {
  tenant_rooms rooms;
  for (const auto one : checked(from, in))
    rooms.emplace(
      checked_text(one.getTenant(), "the name of a tenant", 1),
      tenant_room{one.getRetained(), one.getDelayed(), one.getFillsDisk()});
  return rooms;
}

} // namespace troupe::shard
