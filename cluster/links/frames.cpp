#include "cluster/links/frames.hpp"

#include "cluster/links/link.capnp.h"
#include "protocol/safe_text.hpp"

#include <boost/endian/conversion.hpp>
#include <capnp/message.h>
#include <kj/exception.h>

#include <algorithm>
#include <cassert>
#include <cstring>

namespace troupe::cluster::links {

namespace {

constexpr std::size_t word_bytes = sizeof(capnp::word);
constexpr std::uint64_t magic = 0x6b6e'696c'6570'7274; // "trpelink"
constexpr std::size_t ending_text_max = 1'000;

/// Builds a frame where it stays, behind its header at the end of `to`.
class frame_builder final : public capnp::MessageBuilder {
public:
  /// @param words  that the message takes, or some more.
  frame_builder(std::vector<std::uint8_t>& to, std::size_t words)
    : to_(to),
      at_(to.size()),
      words_(words) {
    assert(at_ % word_bytes == 0);
    to.resize(at_ + frame_header + words * word_bytes);
  }

  void finish() {
    const auto used = getSegmentsForOutput()[0].size();
    to_.resize(at_ + frame_header + used * word_bytes);
    for (unsigned i = 0; i < 4; ++i)
      to_[at_ + 4 + i] = static_cast<std::uint8_t>(used >> 8 * i);
  }

  kj::ArrayPtr<capnp::word> allocateSegment(unsigned minimum) override {
    assert(!given_ && minimum <= words_);
    if (given_ || minimum > words_)
      throw std::logic_error{"a frame is larger than its estimated size"};
    given_ = true;
    return {reinterpret_cast<capnp::word*>(to_.data() + at_ + frame_header),
            words_};
  }

private:
  std::vector<std::uint8_t>& to_;
  std::size_t at_;
  std::size_t words_;
  bool given_ = false;
};

template <class Struct>
constexpr std::size_t words_of =
  Struct::_capnpPrivate::dataWordSize + Struct::_capnpPrivate::pointerCount;
constexpr std::size_t frame_words = 1 + words_of<wire::Frame>;
constexpr std::size_t room_for(std::size_t bytes) { return bytes / 8 + 1; }

// A setter ends a text at its first zero byte.
template <class Init>
void write_text(std::string_view text, Init&& init) {
  auto to = init(static_cast<unsigned>(text.size()));
  std::memcpy(to.begin(), text.data(), text.size());
}

void write(wire::Hello::Builder to, const hello& x) {
  const auto cut = [](const std::string& name) {
    return std::string_view{name}.substr(0, name_max);
  };
  to.setMagic(magic);
  to.setLowestVersion(x.versions.lowest);
  to.setHighestVersion(x.versions.highest);
  to.setLane(static_cast<std::uint8_t>(x.lane));
  auto id = to.initClusterId(static_cast<unsigned>(x.cluster.size()));
  std::copy(x.cluster.begin(), x.cluster.end(), id.begin());
  write_text(cut(x.cluster_name),
             [&](unsigned size) { return to.initClusterName(size); });
  to.setNode(static_cast<std::uint64_t>(x.node));
  write_text(cut(x.node_name),
             [&](unsigned size) { return to.initNodeName(size); });
  to.setIncarnation(x.incarnation);
  to.setInstance(x.instance);
  to.setAttempt(x.attempt);
  to.setOldestAttempt(x.oldest_attempt);
  to.setWindow(x.window);
  to.setMessageMax(x.message_max);
  to.setIsEdge(x.is_edge);
  to.setKeepsHistory(x.keeps_history);
  to.setCopyEntries(x.copy_entries);
  if (!x.site.empty())
    write_text(cut(x.site), [&](unsigned size) { return to.initSite(size); });
  assert(x.settings.size() <= settings_max);
  write_text(x.settings, [&](unsigned size) { return to.initSettings(size); });
}

std::string read_name(capnp::Text::Reader from, const char* what) {
  if (from.size() > name_max)
    throw frame_error{std::string{what} + " has " + std::to_string(from.size())
                      + " bytes"};
  return {from.begin(), from.size()};
}

hello read(wire::Hello::Reader from) {
  if (from.getMagic() != magic)
    throw frame_error{"it does not start with the handshake of a node"};
  hello x;
  x.versions = {from.getLowestVersion(), from.getHighestVersion()};
  if (x.versions.lowest > x.versions.highest)
    throw frame_error{"its versions are from "
                      + std::to_string(x.versions.lowest) + " to "
                      + std::to_string(x.versions.highest)};
  if (from.getLane() >= lanes)
    throw frame_error{"there is no channel " + std::to_string(from.getLane())};
  x.lane = static_cast<lane>(from.getLane());
  const auto id = from.getClusterId();
  if (id.size() != x.cluster.size())
    throw frame_error{"the identifier of its cluster has "
                      + std::to_string(id.size()) + " bytes"};
  std::copy(id.begin(), id.end(), x.cluster.begin());
  x.cluster_name = read_name(from.getClusterName(), "the name of its cluster");
  x.node = node_id{from.getNode()};
  if (x.node == node_id::none)
    throw frame_error{"a node cannot have the number 0"};
  x.node_name = read_name(from.getNodeName(), "the name of the node");
  x.incarnation = from.getIncarnation();
  x.instance = from.getInstance();
  x.attempt = from.getAttempt();
  x.oldest_attempt = from.getOldestAttempt();
  x.window = from.getWindow();
  x.message_max = from.getMessageMax();
  x.is_edge = from.getIsEdge();
  x.keeps_history = from.getKeepsHistory();
  x.copy_entries = from.getCopyEntries();
  x.site = read_name(from.getSite(), "the name of its site");
  const auto settings = from.getSettings();
  if (settings.size() > settings_max)
    throw frame_error{"its settings have " + std::to_string(settings.size())
                      + " bytes"};
  x.settings.assign(settings.begin(), settings.size());
  return x;
}

frame read(wire::Frame::Reader from) {
  switch (from.which()) {
  case wire::Frame::HELLO:
    return read(from.getHello());
  case wire::Frame::WELCOME:
    return welcome{};
  case wire::Frame::PART: {
    const auto its = from.getPart();
    const auto bytes = its.getBytes();
    return part{its.getChannel(), its.getLeft(), {bytes.begin(), bytes.size()}};
  }
  case wire::Frame::REFERENCE: {
    const auto its = from.getReference();
    return reference{
      its.getChannel(),
      its.getLeft(),
      {its.getIsSent(), its.getNumber(), its.getOffset(), its.getSize()}};
  }
  case wire::Frame::RETIRED: {
    const auto its = from.getRetired();
    return retired{its.getSent(), its.getReceived()};
  }
  case wire::Frame::CREDIT:
    return credit{from.getCredit()};
  case wire::Frame::PING:
    return ping{from.getPing()};
  case wire::Frame::PONG:
    return pong{from.getPong()};
  case wire::Frame::ENDING: {
    const auto its = from.getEnding();
    const auto text = its.getText();
    return ending{static_cast<cause>(its.getCause()),
                  protocol::printable(protocol::shortened(
                    {text.begin(), text.size()}, ending_text_max)),
                  true, its.getNextStart()};
  }
  }
  return std::monostate{};
}

struct writer {
  std::vector<std::uint8_t>& to;

  /// @param more  words beside those of a frame.
  template <class F>
  void build(std::size_t more, F&& f) const {
    frame_builder made{to, frame_words + more};
    f(made.initRoot<wire::Frame>());
    made.finish();
  }
  void operator()(std::monostate) const {}
  void operator()(const hello& x) const {
    build(words_of<wire::Hello> + room_for(x.cluster.size())
            + 3 * room_for(name_max) + room_for(x.settings.size()),
          [&](wire::Frame::Builder it) { write(it.initHello(), x); });
  }
  void operator()(welcome) const {
    build(0, [](wire::Frame::Builder it) { it.setWelcome(); });
  }
  void operator()(const part& x) const {
    build(room_for(x.bytes.size()), [&](wire::Frame::Builder it) {
      auto its = it.initPart();
      its.setChannel(x.channel);
      its.setLeft(x.left);
      if (x.bytes.empty())
        return;
      auto bytes = its.initBytes(static_cast<unsigned>(x.bytes.size()));
      std::memcpy(bytes.begin(), x.bytes.data(), x.bytes.size());
    });
  }
  void operator()(const reference& x) const {
    build(words_of<wire::Reference>, [&](wire::Frame::Builder it) {
      auto its = it.initReference();
      its.setChannel(x.channel);
      its.setLeft(x.left);
      its.setIsSent(x.source.is_sent);
      its.setNumber(x.source.number);
      its.setOffset(x.source.offset);
      its.setSize(x.source.size);
    });
  }
  void operator()(retired x) const {
    build(words_of<wire::Retired>, [&](wire::Frame::Builder it) {
      auto its = it.initRetired();
      its.setSent(x.sent);
      its.setReceived(x.received);
    });
  }
  void operator()(credit x) const {
    build(0, [&](wire::Frame::Builder it) { it.setCredit(x.total); });
  }
  void operator()(ping x) const {
    build(0, [&](wire::Frame::Builder it) { it.setPing(x.number); });
  }
  void operator()(pong x) const {
    build(0, [&](wire::Frame::Builder it) { it.setPong(x.number); });
  }
  void operator()(const ending& x) const {
    const auto text = std::string_view{x.text}.substr(0, ending_text_max);
    build(words_of<wire::Ending> + room_for(text.size()),
          [&](wire::Frame::Builder it) {
            auto its = it.initEnding();
            its.setCause(static_cast<std::uint16_t>(x.why));
            its.setNextStart(x.next_start);
            write_text(text, [&](unsigned size) { return its.initText(size); });
          });
  }
};

} // namespace

std::optional<std::size_t> frame_size(bytes_view in) {
  // Whoever speaks another protocol is known by the first bytes.
  for (std::size_t i = 0; i < std::min<std::size_t>(in.size(), 4); ++i)
    if (in[i] != 0)
      throw frame_error{"a frame has an invalid header"};
  if (in.size() < frame_header)
    return std::nullopt;
  const auto words = boost::endian::load_little_u32(in.data() + 4);
  if (words == 0)
    throw frame_error{"a frame is empty"};
  return frame_header + std::size_t{words} * word_bytes;
}

frame read_frame(bytes_view in) {
  assert(reinterpret_cast<std::uintptr_t>(in.data()) % word_bytes == 0);
  in = in.subspan(frame_header);
  const kj::ArrayPtr<const capnp::word> segment{
    reinterpret_cast<const capnp::word*>(in.data()), in.size() / word_bytes};
  capnp::ReaderOptions limits;
  limits.traversalLimitInWords = segment.size() + 1; // with its header
  limits.nestingLimit = 4;
  try {
    capnp::SegmentArrayMessageReader reader{{&segment, 1}, limits};
    return read(reader.getRoot<wire::Frame>());
  } catch (const kj::Exception& e) {
    throw frame_error{std::string{"a frame is damaged: "}
                      + e.getDescription().cStr()};
  }
}

void write_frame(std::vector<std::uint8_t>& to, const frame& x) {
  std::visit(writer{to}, x);
}

} // namespace troupe::cluster::links
