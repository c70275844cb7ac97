#pragma once
// Frames and checks the Cap'n Proto messages between nodes. Only codecs
// include this header, so that Cap'n Proto stays out of other interfaces.

#include "shard/record_error.hpp"

#include <capnp/any.h>
#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/exception.h>
#include <kj/io.h>

#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>

namespace troupe::cluster::members::wire {

inline capnp::Text::Reader as_text(const std::string& text) {
  return {text.c_str(), text.size()};
}

inline capnp::Data::Reader as_data(std::string_view bytes) {
  return {reinterpret_cast<const capnp::byte*>(bytes.data()), bytes.size()};
}

inline std::string_view view_of(capnp::Text::Reader text) {
  return {text.begin(), text.size()};
}

inline std::string_view view_of(capnp::Data::Reader bytes) {
  return {reinterpret_cast<const char*>(bytes.begin()), bytes.size()};
}

/// Builds a message whose root is a `Root`, which `fill` receives.
/// @param bytes_hint  the expected size of its texts and lists. A larger
///                    message only costs another allocation.
template <class Root, class Fill>
std::string build(std::size_t bytes_hint, Fill&& fill) {
  constexpr std::size_t spare_words = 32;
  capnp::MallocMessageBuilder message{
    static_cast<unsigned>(bytes_hint / sizeof(capnp::word) + spare_words)};
  fill(message.initRoot<Root>());
  std::string bytes(
    capnp::computeSerializedSizeInWords(message) * sizeof(capnp::word), '\0');
  kj::ArrayOutputStream stream{
    kj::arrayPtr(reinterpret_cast<kj::byte*>(bytes.data()), bytes.size())};
  capnp::writeMessage(stream, message);
  return bytes;
}

/// Returns what `read` makes of the message's root. The root is valid only
/// during that call.
/// @param name  of the message, such as "node report", for errors.
/// @throws shard::record_error  if the message is cut short or damaged.
template <class Root, class Read>
auto parse(std::span<const std::uint8_t> bytes, const char* name, Read&& read) {
  const auto malformed = [name](const std::string& reason) {
    return shard::record_error{std::string{"malformed "} + name + ": "
                               + reason};
  };
  const auto size = bytes.size() / sizeof(capnp::word);
  if (size < 2 || bytes.size() % sizeof(capnp::word) != 0)
    throw malformed("it has " + std::to_string(bytes.size()) + " bytes");
  kj::Array<capnp::word> aligned;
  const void* start = bytes.data();
  if (reinterpret_cast<std::uintptr_t>(start) % sizeof(capnp::word) != 0) {
    aligned = kj::heapArray<capnp::word>(size);
    std::memcpy(aligned.asBytes().begin(), start, bytes.size());
    start = aligned.begin();
  }
  const auto words = kj::arrayPtr(static_cast<const capnp::word*>(start), size);
  capnp::ReaderOptions limits;
  // The limit stops pointers that overlap, and lets `read` get a field twice.
  limits.traversalLimitInWords = 4 * size;
  limits.nestingLimit = 8;
  try {
    capnp::FlatArrayMessageReader message{words, limits};
    if (message.getEnd() != words.end())
      throw malformed("its length differs from its segment table");
    if (message.getRoot<capnp::AnyPointer>().isNull())
      throw malformed("it has no root");
    return read(message.getRoot<Root>());
  } catch (const kj::Exception& e) {
    throw malformed(e.getDescription().cStr());
  }
}

} // namespace troupe::cluster::members::wire
