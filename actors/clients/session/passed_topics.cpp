#include "actors/clients/session/passed_topics.hpp"

#include "protocol/hash.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::actors {

namespace {

/// Calls `f(word, bit)` for a hash's bits in a filter, until it returns false.
template <class F>
bool all_filter_bits(std::uint64_t hash, std::size_t words, F&& f) {
  for (int i = 0; i < 8; ++i) {
    hash = hash * 0x5851'F42D'4C95'7F2D + 1;
    if (!f((hash >> 26U & 0xFFFF'FFFFU) % words,
           std::uint64_t{1} << (hash >> 58U)))
      return false;
  }
  return true;
}

std::string to_little_endian(const std::vector<std::uint64_t>& words) {
  std::string bytes(words.size() * 8, '\0');
  for (std::size_t i = 0; i < bytes.size(); ++i)
    bytes[i] = static_cast<char>(words[i / 8] >> (i % 8 * 8));
  return bytes;
}

std::vector<std::uint64_t> from_little_endian(std::string_view bytes) {
  std::vector<std::uint64_t> words(bytes.size() / 8);
  for (std::size_t i = 0; i < words.size() * 8; ++i)
    words[i / 8] |= std::uint64_t{static_cast<unsigned char>(bytes[i])}
                    << (i % 8 * 8);
  return words;
}

} // namespace

void passed_topics::add(std::string_view topic, passage message) {
  add_hash(protocol::hash64(topic), message);
}

void passed_topics::add_hash(std::uint64_t hash, passage message) {
  if (latest_.size() >= latest_max_ && !latest_.contains(hash))
    forget_details();
  auto& known = latest_[hash];
  ++known.count;
  for (auto* newest : {&known.newest, &newest_})
    *newest = {std::max(newest->sequence, message.sequence),
               std::max(newest->token, message.token)};
}

void passed_topics::remove(std::string_view topic) {
  const auto found = latest_.find(protocol::hash64(topic));
  if (found != latest_.end() && --found->second.count == 0)
    latest_.erase(found);
}

void passed_topics::add_to_filter(std::uint64_t hash) noexcept {
  all_filter_bits(hash, hashes_max_, [&](std::size_t word, std::uint64_t bit) {
    earlier_[word] |= bit;
    return true;
  });
}

void passed_topics::forget_details() {
  if (!is_filter_ && earlier_.size() + latest_.size() > hashes_max_) {
    is_filter_ = true;
    for (const auto hash :
         std::exchange(earlier_, std::vector<std::uint64_t>(hashes_max_)))
      add_to_filter(hash);
  }
  const auto sorted = static_cast<std::ptrdiff_t>(earlier_.size());
  for (const auto& topic : std::exchange(latest_, {})) {
    earlier_digest_ += topic.first;
    if (is_filter_)
      add_to_filter(topic.first);
    else
      earlier_.push_back(topic.first);
  }
  if (is_filter_)
    return;
  const auto added = earlier_.begin() + sorted;
  std::sort(added, earlier_.end());
  std::inplace_merge(earlier_.begin(), added, earlier_.end());
  earlier_.erase(std::unique(earlier_.begin(), earlier_.end()), earlier_.end());
}

bool passed_topics::has_newer(std::string_view topic, passage row) const {
  const auto follows_row = [&](passage message) {
    return row.token <= message.token && row.sequence < message.sequence;
  };
  const auto hash = protocol::hash64(topic);
  if (const auto found = latest_.find(hash);
      found != latest_.end() && follows_row(found->second.newest))
    return true;
  if (!follows_row(newest_))
    return false;
  if (!is_filter_)
    return std::binary_search(earlier_.begin(), earlier_.end(), hash);
  return all_filter_bits(hash, hashes_max_,
                         [&](std::size_t word, std::uint64_t bit) {
                           return (earlier_[word] & bit) != 0;
                         });
}

std::string passed_topics::encode_latest() const {
  std::vector<std::uint64_t> hashes;
  hashes.reserve(latest_.size());
  for (const auto& topic : latest_)
    hashes.push_back(topic.first);
  std::sort(hashes.begin(), hashes.end());
  return to_little_endian(hashes);
}

void passed_topics::decode_latest(std::string_view hashes,
                                  std::uint32_t token) {
  // A newer retained message than the passed one is in the backlog.
  for (const auto hash : from_little_endian(hashes))
    add_hash(hash, {unlogged, token});
}

std::string passed_topics::encode_earlier() const {
  return to_little_endian(earlier_);
}

void passed_topics::decode_earlier(std::string_view words, bool is_filter,
                                   std::uint32_t token) {
  assert(latest_.empty() && earlier_.empty());
  earlier_ = from_little_endian(words);
  if (earlier_.empty())
    return;
  is_filter_ = is_filter;
  if (is_filter_)
    hashes_max_ = earlier_.size();
  newest_ = {unlogged, token};
  earlier_digest_ = protocol::hash64(words) | 1U;
}

} // namespace troupe::actors
