#include "bench/fleet/row_copies.hpp"

#include "base/secrets.hpp"
#include "devices/row_keys.hpp"
#include "shard/devices/device_codec.hpp"
#include "shard/state/retained_index.hpp"
#include "shard/state/row_codec.hpp"
#include "storage/keys.hpp"

#include <boost/endian/conversion.hpp>

#include <algorithm>
#include <cassert>
#include <format>
#include <stdexcept>
#include <utility>

namespace troupe::bench {

namespace {

using shard::row_family;

constexpr std::size_t shard_size = sizeof(std::uint16_t);
constexpr std::size_t filter_size = sizeof(std::uint32_t);

template <class Rows>
auto& rows_in(Rows& rows, row_family family) {
  return rows.at(static_cast<std::size_t>(family));
}

/// The last row of each kind that was decoded.
struct decoded final : shard::row_target {
  decoded(row_family family, const stored_row& row) {
    if (family == row_family::applied && row.key == shard::applied_key(0))
      times = {shard::time_point{}, shard::stored_time(row.value)};
    shard::load_row(family, row.key, row.value, 0, times, *this);
  }
  void load(const shard::applied_row& x) override { applied = x; }
  void load_filter(shard::filter_name&&, const shard::filter_row& x) override {
    filter = x;
  }
  void load_record(std::string&&, shard::shared_record&& x) override {
    record = std::move(x);
  }

  shard::time_base times{shard::time_point{}, 0};
  shard::applied_row applied;
  shard::filter_row filter;
  shard::shared_record record;
};

std::uint32_t filter_of_holder(std::string_view key) {
  return storage::get<std::uint32_t>(key, key.size() - filter_size);
}

devices::device_counts times_of(devices::device_counts x, std::uint32_t n) {
  return {x.total * n, x.online * n, x.offline * n, x.missing * n,
          x.disabled * n};
}

// "Known logins" in docs/formats/state.md describes these records.
constexpr std::size_t login_records = 4'096;
constexpr std::size_t mark_size = 4;
constexpr std::size_t login_record_size_max = 1'024 * mark_size;

/// Adds the marks of a device that has logged in from 127.0.0.1.
void add_login(const std::string& name, std::vector<std::string>& records) {
  constexpr std::string_view address{"\x7f\0\0\1", 4};
  const auto user = std::format("4:{}:{}{}", name.size(), address, name);
  for (const auto& text : {std::format("{}:{}", user, name), user}) {
    const auto hash = base::sha256(text);
    records[(std::size_t{hash[2]} << 8U | hash[3]) % login_records].append(
      hash.begin() + mark_size, hash.begin() + 2 * mark_size);
  }
}

} // namespace

row_copies::row_copies(std::string prefix, std::uint32_t count)
  : prefix_(std::move(prefix)),
    digits_(prefix_.size() - (prefix_.find_last_not_of('0') + 1)),
    count_(count) {
  if (count == 0 || digits_ == prefix_.size()
      || std::to_string(count - 1).size() > digits_)
    throw std::invalid_argument{
      std::format("the zeros at the end of the name {} cannot number {} copies",
                  prefix_, count)};
}

bool row_copies::is_of_device(row_family family, std::string_view key) const {
  // The audit log and the metadata may name devices too.
  return key.contains(prefix_)
         && (family != row_family::applied
             || key.starts_with(shard::device_row_key(0, {})));
}

void row_copies::take_seed(const seed_rows& seed) {
  seed_ = seed.of_devices;
  const auto sessions = rows_in(seed_, row_family::session).size();
  if (sessions == 0)
    throw std::invalid_argument{"no client ID begins with " + prefix_};
  const auto& applied = rows_in(seed.others, row_family::applied);
  const auto counts = decoded{row_family::applied, applied.at(0)}.applied;
  if (counts.sessions != sessions || counts.offline != sessions
      || counts.backlog != 0)
    throw std::invalid_argument{
      "all sessions must be offline, have no stored messages, and have a "
      "client ID that begins with "
      + prefix_};
  filter_span_ = counts.next_filter;
  for (const auto& row : rows_in(seed.others, row_family::filter))
    common_filters_[decoded{row_family::filter, row}.filter.id] = 0;
  for (const auto& row : rows_in(seed_, row_family::holder))
    if (const auto at = common_filters_.find(filter_of_holder(row.key));
        at != common_filters_.end())
      ++at->second;
  copy_known_logins(applied);
}

std::string row_copies::prefix_of(std::uint32_t copy) const {
  return std::format("{}{:0{}}", prefix_.substr(0, prefix_.size() - digits_),
                     copy, digits_);
}

void row_copies::rename(const stored_row& from, std::string_view prefix,
                        stored_row& to) const {
  assert(prefix.size() == prefix_.size());
  to = from;
  for (auto* text : {&to.key, &to.value})
    for (auto at = text->find(prefix_); at != std::string::npos;
         at = text->find(prefix_, at + prefix.size()))
      prefix.copy(text->data() + at, prefix.size());
}

void row_copies::renumber_filter(row_family family, stored_row& row,
                                 std::uint32_t copy) const {
  if (family == row_family::filter) {
    // In place, because the rows of an earlier release have fewer fields.
    constexpr std::size_t id_offset = 16; // see docs/formats/state.md
    assert(row.value.size() >= id_offset + filter_size);
    auto* id = reinterpret_cast<unsigned char*>(row.value.data()) + id_offset;
    boost::endian::store_little_u32(id, boost::endian::load_little_u32(id)
                                          + copy * filter_span_);
  } else if (family == row_family::holder) {
    const auto id = filter_of_holder(row.key);
    if (id == 0 || common_filters_.contains(id)) // 0 is the cursor.
      return;
    row.key.resize(row.key.size() - filter_size);
    storage::put(row.key, id + copy * filter_span_);
  }
}

void row_copies::for_each(row_family family, const row_sink& to) const {
  const auto& rows = rows_in(seed_, family);
  std::vector<stored_row> copies;
  // Rows whose keys agree up to the name are adjacent, and so are their copies.
  for (auto first = rows.begin(); first != rows.end();) {
    const auto head =
      first->key.substr(0, first->key.find(prefix_) + prefix_.size());
    const auto last = std::find_if(first, rows.end(), [&](const auto& row) {
      return !row.key.starts_with(head);
    });
    copies.resize(static_cast<std::size_t>(last - first));
    for (std::uint32_t copy = 0; copy < count_; ++copy) {
      const auto prefix = prefix_of(copy);
      for (auto from = first; auto& row : copies) {
        rename(*from++, prefix, row);
        renumber_filter(family, row, copy);
        // A new filter number moves a row only among those of its device.
        for (auto* at = &row; at != copies.data() && at->key < at[-1].key; --at)
          std::swap(*at, at[-1]);
      }
      std::ranges::for_each(copies, to);
    }
    first = last;
  }
}

/// The copies are known only if the broker has stored the real logins.
void row_copies::copy_known_logins(const std::vector<stored_row>& applied) {
  std::uint64_t revision = 0;
  for (const auto& row : applied)
    if (row.key.starts_with(shard::record_key(0, "logins/")))
      revision =
        std::max(revision, decoded{row_family::applied, row}.record.revision);
  if (revision == 0)
    return;
  std::vector<std::string> records(login_records);
  for_each(row_family::session, [&](const stored_row& row) {
    add_login(row.key.substr(shard_size), records);
  });
  for (std::size_t i = 0; i < records.size(); ++i)
    if (!records[i].empty())
      known_logins_.push_back(
        {shard::record_key(0, std::format("logins/{}", i)),
         shard::encode_row(shard::shared_record{
           revision, records[i].substr(0, login_record_size_max)})});
}

void row_copies::recount_applied(stored_row& row) const {
  using devices::row_kind;
  const auto is_of_kind = [&](row_kind kind) {
    return row.key.starts_with(
      shard::device_row_key(0, devices::row_key(kind)));
  };
  if (row.key == shard::applied_key(0)) {
    decoded found{row_family::applied, row};
    auto& counts = found.applied;
    counts.sessions *= count_;
    counts.offline *= count_;
    counts.next_filter = filter_span_ * count_;
    for (const auto& one : rows_in(seed_, row_family::retained))
      if (!shard::is_retained_index_key(one.key.substr(shard_size)))
        counts.retained += count_ - 1;
    row.value = shard::encode_row(counts, found.times);
  } else if (is_of_kind(row_kind::totals)) {
    auto totals = shard::decode_device_row<devices::device_totals>(row.value);
    totals.counts = times_of(totals.counts, count_);
    row.value = shard::encode_device_row(totals);
  } else if (is_of_kind(row_kind::group_counts)
             || is_of_kind(row_kind::kind_counts)
             || is_of_kind(row_kind::pair_counts)) {
    row.value = shard::encode_device_row(times_of(
      shard::decode_device_row<devices::device_counts>(row.value), count_));
  }
}

family_rows row_copies::recount(family_rows others) const {
  auto& applied = rows_in(others, row_family::applied);
  for (auto& row : applied)
    recount_applied(row);
  // They are written last, and so replace the records of the real logins.
  applied.insert(applied.end(), known_logins_.begin(), known_logins_.end());
  for (auto& row : rows_in(others, row_family::filter)) {
    auto filter = decoded{row_family::filter, row}.filter;
    filter.holders += common_filters_.at(filter.id) * (count_ - 1);
    row.value = shard::encode_row(filter);
  }
  return others;
}

} // namespace troupe::bench
