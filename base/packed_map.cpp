#include "base/packed_map.hpp"

#include <boost/endian/conversion.hpp>

#include <algorithm>
#include <cassert>
#include <lz4.h>
#include <stdexcept>

namespace troupe::base {

namespace {

constexpr std::size_t block_bytes = 8'192; ///< A larger block is split.
constexpr std::size_t block_bytes_max = std::size_t{64} << 20;

template <class Number>
void append_number(std::string& to, Number number) {
  boost::endian::native_to_little_inplace(number);
  to.append(reinterpret_cast<const char*>(&number), sizeof number);
}

std::string_view take_bytes(std::string_view& rest, std::size_t count) {
  if (count > rest.size())
    throw std::runtime_error("a block of packed records is cut off");
  const auto taken = rest.substr(0, count);
  rest.remove_prefix(count);
  return taken;
}

template <class Number>
Number take_number(std::string_view& rest) {
  Number number = 0;
  take_bytes(rest, sizeof number)
    .copy(reinterpret_cast<char*>(&number), sizeof number);
  return boost::endian::little_to_native(number);
}

packed_map::entry take_entry(std::string_view& rest) {
  packed_map::entry taken;
  taken.revision = take_number<std::uint64_t>(rest);
  taken.key = take_bytes(rest, take_number<std::uint32_t>(rest));
  taken.value = take_bytes(rest, take_number<std::uint32_t>(rest));
  return taken;
}

/// The bytes begin with the size of the entries, or 0 if they follow as they
/// are.
std::shared_ptr<const packed_map::block> block_of(std::string_view entries,
                                                  bool compresses) {
  assert(!entries.empty() && entries.size() <= block_bytes_max);
  auto rest = entries;
  packed_map::block made{std::string{take_entry(rest).key}, {}};
  const auto size = static_cast<int>(entries.size());
  std::string compressed;
  if (compresses) {
    const int room = LZ4_compressBound(size);
    compressed.resize(static_cast<std::size_t>(room));
    entries = {compressed.data(),
               static_cast<std::size_t>(LZ4_compress_default(
                 entries.data(), compressed.data(), size, room))};
  }
  made.bytes.reserve(sizeof(std::uint32_t) + entries.size());
  append_number(made.bytes, static_cast<std::uint32_t>(compresses ? size : 0));
  made.bytes += entries;
  return std::make_shared<const packed_map::block>(std::move(made));
}

std::string entries_of(const packed_map::block& block) {
  std::string_view rest = block.bytes;
  const auto size = take_number<std::uint32_t>(rest);
  if (size == 0)
    return std::string{rest};
  std::string entries(std::min<std::size_t>(size, block_bytes_max), '\0');
  if (LZ4_decompress_safe(rest.data(), entries.data(),
                          static_cast<int>(rest.size()),
                          static_cast<int>(entries.size()))
      != std::int64_t{size})
    throw std::runtime_error("a block of packed records is damaged");
  return entries;
}

/// The block in which the key belongs; 0 if there is none.
std::size_t block_index(const packed_map::block_list& blocks,
                        std::string_view key) {
  const auto after =
    std::partition_point(blocks.begin(), blocks.end(), [key](const auto& one) {
      return one->first_key <= key;
    });
  return std::max<std::size_t>(after - blocks.begin(), 1) - 1;
}

} // namespace

packed_map::cursor::cursor(const packed_map& map, std::string_view from)
  : blocks_(map.blocks_),
    next_block_(block_index(blocks_, from)) {
  next();
  while (entry_ && entry_->key < from)
    next();
}

void packed_map::cursor::next() {
  if (rest_.empty() && next_block_ < blocks_.size())
    rest_ = text_ = entries_of(*blocks_[next_block_++]);
  entry_ = rest_.empty() ? std::nullopt : std::optional{take_entry(rest_)};
}

void packed_map::put(const entry& added) {
  std::string encoded;
  append_number(encoded, added.revision);
  for (const auto text : {added.key, added.value}) {
    append_number(encoded, static_cast<std::uint32_t>(text.size()));
    encoded += text;
  }
  replace(added.key, encoded);
}

void packed_map::erase(std::string_view key) { replace(key, {}); }

void packed_map::append(block next) {
  blocks_.push_back(std::make_shared<const block>(std::move(next)));
}

void packed_map::close_open_block() {
  if (open_)
    blocks_[*open_] = block_of(entries_of(*blocks_[*open_]), true);
  open_.reset();
}

void packed_map::replace(std::string_view key, std::string_view encoded) {
  const auto index = block_index(blocks_, key);
  if (open_ != index)
    close_open_block();
  auto entries = blocks_.empty() ? std::string{} : entries_of(*blocks_[index]);
  std::size_t begin = 0;
  std::size_t end = 0;
  for (std::string_view rest = entries; !rest.empty();) {
    const auto order = take_entry(rest).key.compare(key);
    if (order > 0)
      break;
    end = entries.size() - rest.size();
    begin = order < 0 ? end : begin;
  }
  entries.replace(begin, end - begin, encoded);
  if (blocks_.empty())
    blocks_.emplace_back();
  const auto place = blocks_.begin() + static_cast<std::ptrdiff_t>(index);
  if (entries.empty()) {
    blocks_.erase(place);
    return open_.reset();
  }
  // A new last entry begins the next block, so that a sorted load fills them.
  const auto half =
    begin + encoded.size() == entries.size() ? begin : entries.size() / 2;
  std::string_view rest = entries;
  while (entries.size() > block_bytes && entries.size() - rest.size() < half)
    take_entry(rest);
  const auto cut = entries.size() - rest.size();
  const bool splits = cut != 0 && !rest.empty();
  *place = block_of(splits ? rest : std::string_view{entries}, false);
  if (splits)
    blocks_.insert(place, block_of({entries.data(), cut}, true));
  open_ = index + (splits ? 1 : 0);
}

} // namespace troupe::base
