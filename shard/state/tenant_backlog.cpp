#include "shard/state/tenant_backlog.hpp"

#include "storage/keys.hpp"

#include <algorithm>
#include <vector>

namespace troupe::shard {

namespace {

/// A smaller rest of a filter is divided like the pages before it.
constexpr std::uint64_t sampled_bytes_min = std::uint64_t{4} << 20;
/// Up to 64 of these only find the end of the filter.
constexpr std::size_t sampled_ranges_max = 160;

/// The pages whose last sequence is at least `begin` and less than `end`.
struct sampled_range {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  std::uint64_t bytes = 0;

  std::uint64_t divisible_bytes() const { return end - begin > 1 ? bytes : 0; }
};

} // namespace

void tenant_backlog::add_message(const protocol::message& message) {
  if (const auto at = bytes_.find(tenant_level(message.topic()));
      at != bytes_.end())
    at->second += bytes_of(message);
}

void tenant_backlog::add_page(const page_row& page) {
  if (!bytes_.empty())
    mix_in(page, static_cast<double>(bytes_of(page)));
}

void tenant_backlog::end_filter(std::uint32_t filter, std::uint64_t read,
                                std::uint64_t unread,
                                std::uint64_t unread_from) {
  if (bytes_.empty())
    return;
  if (unread < sampled_bytes_min)
    return divide(read + unread);
  // The oldest pages do not tell which tenant has flooded the filter since.
  divide(read);
  sample(filter, unread_from);
  divide(unread);
}

void tenant_backlog::mix_in(const page_row& page, double weight) {
  const auto page_bytes = static_cast<double>(bytes_of(page));
  if (page_bytes == 0)
    return;
  mix_total_ += weight;
  for (const auto& entry : page.entries) {
    if (!entry.message)
      continue;
    if (const auto at = bytes_.find(tenant_level(entry.message->topic()));
        at != bytes_.end())
      mix_[&at->second] +=
        weight * static_cast<double>(bytes_of(*entry.message)) / page_bytes;
  }
}

void tenant_backlog::sample(std::uint32_t filter, std::uint64_t from) {
  const auto key = [&](std::uint64_t sequence) {
    return page_key(in_.shard(), filter, sequence);
  };
  const auto measure = [&](std::uint64_t begin, std::uint64_t end) {
    return sampled_range{
      begin, end,
      in_.source().estimated_bytes(row_family::backlog, key(begin), key(end))};
  };
  // Halving the largest range leaves ranges of about equal bytes.
  std::vector<sampled_range> ranges{measure(from, ~std::uint64_t{0})};
  while (ranges.size() < sampled_ranges_max) {
    const auto largest = std::max_element(
      ranges.begin(), ranges.end(), [](const auto& a, const auto& b) {
        return a.divisible_bytes() < b.divisible_bytes();
      });
    const auto whole = *largest;
    if (whole.divisible_bytes() == 0)
      break;
    const auto middle = whole.begin + (whole.end - whole.begin) / 2;
    *largest = measure(whole.begin, middle);
    ranges.push_back(measure(middle, whole.end));
  }
  const auto pages = in_.source().open(row_family::backlog,
                                       storage::key_of(in_.shard(), filter));
  for (const auto& range : ranges) {
    if (range.bytes == 0)
      continue;
    const auto end = key(range.end);
    pages->seek(key(range.begin));
    if (!pages->valid() || pages->key().compare(end) >= 0)
      continue;
    last_row row;
    in_.decode(row_family::backlog, pages->key(), pages->value(), row);
    mix_in(row.page, static_cast<double>(range.bytes));
  }
}

void tenant_backlog::divide(std::uint64_t bytes) {
  for (const auto& [sum, weight] : mix_)
    *sum += static_cast<std::uint64_t>(static_cast<double>(bytes) * weight
                                       / mix_total_);
  mix_.clear();
  mix_total_ = 0;
}

} // namespace troupe::shard
