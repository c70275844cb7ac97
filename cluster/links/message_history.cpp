#include "cluster/links/message_history.hpp"

#include <algorithm>
#include <bit>
#include <cassert>
#include <cstring>

namespace troupe::cluster::links {

namespace {

// A kept message has an anchor at the start of each block. A search tries each
// offset of one block in every stride, and so meets an anchor of any run that
// covers this block, wherever the run begins.
constexpr std::size_t block_bytes = 256;
constexpr std::size_t stride_bytes = 32'768;
constexpr std::size_t anchor_bytes = 16;
constexpr std::size_t blocks_max = 1U << 20U;
/// A search begins behind the headers that usually precede a payload.
constexpr std::size_t header_bytes = 1'024;
constexpr std::size_t match_min = 8'192;

struct anchor_hash {
  std::size_t slot;
  std::uint32_t tag;
};

anchor_hash hash_anchor(const std::uint8_t* bytes, std::size_t slots) noexcept {
  std::array<std::uint64_t, 2> words{};
  std::memcpy(words.data(), bytes, anchor_bytes);
  constexpr std::uint64_t odd = 0x9e37'79b9'7f4a'7c15;
  const auto hash = (std::rotl(words[0] * odd, 32) ^ words[1]) * odd;
  return {(hash >> 29U) & (slots - 1), static_cast<std::uint32_t>(hash >> 53U)};
}

std::size_t common_prefix(bytes_view a, bytes_view b) noexcept {
  const auto most = std::min(a.size(), b.size());
  std::size_t size = 0;
  for (const std::size_t step : {2'048U, 64U, 1U})
    while (size + step <= most && std::memcmp(&a[size], &b[size], step) == 0)
      size += step;
  return size;
}

std::size_t common_suffix(bytes_view a, bytes_view b) noexcept {
  return static_cast<std::size_t>(
    std::mismatch(a.rbegin(), a.rend(), b.rbegin(), b.rend()).first
    - a.rbegin());
}

} // namespace

void message_history::add(direction way, const base::shared_bytes& message,
                          time_point now) {
  assert(message.size() >= new_bytes_min);
  // A quarter is retired at once, because each notice costs a frame.
  if (bytes_ + message.size() > bytes_max_)
    while (bytes_ != 0 && bytes_ + message.size() > bytes_max_ / 4 * 3)
      retire_first(*oldest());
  auto& to = ways_[static_cast<std::size_t>(way)];
  const auto number = static_cast<std::uint32_t>(to.end());
  to.kept.push_back({message.kept(), now});
  bytes_ += message.size();
  if (anchors_.empty())
    anchors_.resize(std::bit_ceil(2 * bytes_max_ / block_bytes));
  // Of equal blocks the first one stays, which has the longest run behind it.
  for (auto block = std::min(message.size() / block_bytes, blocks_max);
       block-- != 0;) {
    constexpr std::size_t ahead = 16;
    __builtin_prefetch(
      &message[(block - std::min(block, ahead)) * block_bytes]);
    const auto hash =
      hash_anchor(&message[block * block_bytes], anchors_.size());
    anchors_[hash.slot] = {number,
                           static_cast<std::uint32_t>(block) & 0xF'FFFFU,
                           way == direction::received, hash.tag & 0x7FFU};
  }
}

void message_history::tick(time_point now) {
  while (auto* const from = oldest()) {
    if (now - from->at(from->retired).added_at < age_max)
      return;
    retire_first(*from);
  }
  assert(bytes_ == 0);
  anchors_ = std::vector<anchor>{};
}

message_history::sequence* message_history::oldest() noexcept {
  sequence* found = nullptr;
  for (auto& way : ways_)
    if (way.retired != way.end()
        && (found == nullptr
            || way.at(way.retired).added_at
                 < found->at(found->retired).added_at))
      found = &way;
  return found;
}

void message_history::retire_first(sequence& from) noexcept {
  assert(from.retired < from.end());
  bytes_ -= from.at(from.retired++).bytes.size();
  has_notice_ = true;
}

std::optional<earlier_bytes>
message_history::look_up(const std::uint8_t* bytes) const {
  const auto hash = hash_anchor(bytes, anchors_.size());
  const auto hint = anchors_[hash.slot];
  if (hint.tag != hash.tag)
    return std::nullopt;
  const auto& way = ways_[hint.way];
  const std::uint64_t number =
    way.retired + (hint.number - static_cast<std::uint32_t>(way.retired));
  const std::size_t offset = hint.block * block_bytes;
  if (number >= way.end() || offset + anchor_bytes > way.at(number).bytes.size()
      || std::memcmp(&way.at(number).bytes[offset], bytes, anchor_bytes) != 0)
    return std::nullopt;
  return earlier_bytes{hint.way == 0, number, offset, anchor_bytes};
}

std::optional<message_history::match>
message_history::find(bytes_view message, std::size_t begin) const {
  if (bytes_ == 0)
    return std::nullopt;
  for (auto block = begin + header_bytes;
       block + block_bytes + anchor_bytes <= message.size();
       block += stride_bytes) {
    // Otherwise each attempt would wait for its own cache miss.
    for (auto at = block; at != block + block_bytes; ++at)
      __builtin_prefetch(
        &anchors_[hash_anchor(&message[at], anchors_.size()).slot]);
    for (auto at = block; at != block + block_bytes; ++at) {
      auto source = look_up(&message[at]);
      if (!source)
        continue;
      const bytes_view earlier =
        sequence_of(source->is_sent).at(source->number).bytes;
      const auto before = common_suffix(message.subspan(begin, at - begin),
                                        earlier.first(source->offset));
      source->size =
        before
        + common_prefix(message.subspan(at), earlier.subspan(source->offset));
      source->offset -= before;
      if (source->size >= match_min)
        return match{at - before, *source};
      break; // One comparison in each stride keeps the search linear.
    }
  }
  return std::nullopt;
}

bool message_history::may_refer_to(const earlier_bytes& source) const noexcept {
  return source.number >= sequence_of(source.is_sent).retired;
}

bytes_view message_history::resolve(const earlier_bytes& source) const {
  const auto& way = sequence_of(!source.is_sent);
  if (source.number < way.freed || source.number >= way.end())
    throw frame_error{"it refers to a message that is not kept"};
  const bytes_view earlier = way.at(source.number).bytes;
  if (source.offset > earlier.size()
      || source.size > earlier.size() - source.offset)
    throw frame_error{"it refers to bytes beyond the end of a message"};
  return earlier.subspan(source.offset, source.size);
}

retired message_history::take_notice() noexcept {
  has_notice_ = false;
  return {sequence_of(true).retired, sequence_of(false).retired};
}

void message_history::receive(const retired& notice) {
  const auto free_up_to = [this](sequence& way, std::uint64_t count) {
    if (count > way.end())
      throw frame_error{"it retires a message that never was"};
    while (way.retired < count)
      retire_first(way);
    for (; way.freed < count; ++way.freed)
      way.kept.pop_front();
  };
  free_up_to(ways_[0], notice.received);
  free_up_to(ways_[1], notice.sent);
}

std::size_t message_history::kept_bytes() const noexcept {
  std::size_t sum = 0;
  for (const auto& way : ways_)
    for (const auto& message : way.kept)
      sum += message.bytes.size();
  return sum;
}

} // namespace troupe::cluster::links
