#include "shard/audit/audit_search.hpp"

#include "base/tenant_name.hpp"
#include "protocol/origin.hpp"
#include "shard/audit/audit_format.hpp"
#include "shard/record_error.hpp"
#include "shard/state/row_reads.hpp"
#include "shard/state/shared_records.hpp"
#include "shard/streams/stream_codec.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <cassert>
#include <memory>

namespace troupe::shard {

namespace {
namespace audit_scan {

using stored_segment = audit_search::stored_segment;

struct candidate {
  std::string rank;
  std::size_t place = 0;      ///< among the resident messages, or the segments
  std::uint64_t position = 0; ///< 0: it is resident

  bool operator<(const candidate& other) const { return rank < other.rank; }
};

/// Counts the matches, and keeps those with the lowest ranks.
class ranking {
public:
  explicit ranking(const audit_query& query)
    : before_(query.filter.before),
      kept_max_(query.skip + query.limit),
      count_max_(std::max(query.count_max, kept_max_)) {}

  /// Whether neither this rank nor a higher one can change the answer.
  bool is_past(std::string_view rank) const {
    return count_ > count_max_ ? rank >= heap_.front().rank
                               : !before_.empty() && rank >= before_;
  }
  void add(std::string_view summary, std::size_t place,
           std::uint64_t position) {
    ++count_;
    const auto rank = summary.substr(0, audit_rank_size);
    if (heap_.size() == kept_max_) {
      if (rank >= heap_.front().rank)
        return;
      std::pop_heap(heap_.begin(), heap_.end());
      heap_.pop_back();
    }
    heap_.push_back({std::string{rank}, place, position});
    std::push_heap(heap_.begin(), heap_.end());
  }
  std::uint64_t count() const noexcept { return count_; }
  std::vector<candidate> take_sorted() {
    std::sort_heap(heap_.begin(), heap_.end());
    return std::move(heap_);
  }

private:
  std::string_view before_;
  std::uint64_t kept_max_;
  std::uint64_t count_max_;
  std::uint64_t count_ = 0;
  std::vector<candidate> heap_;
};

std::string prefix_of(const stored_segment& part) {
  return segment_key(shared_records::shard, part.stream, part.segment.first);
}

bool is_within(const storage::row_cursor& rows, std::string_view prefix) {
  return rows.valid() && rows.key().starts_with(prefix);
}

/// Moves forward to the key. A few steps cost less than a seek.
void skip_to(storage::row_cursor& rows, std::string_view key) {
  for (int steps = 0; rows.valid() && rows.key() < key; ++steps) {
    if (steps == 8)
      return rows.seek(key);
    rows.next();
  }
}

/// An index lists the entries of each caller or device by rank, so the scan
/// skips the other names, and the entries that are too new or too old.
void scan(storage::row_cursor& rows, const stored_segment& part,
          std::size_t place, const audit_filter& filter, ranking& found) {
  constexpr auto position_size = sizeof(std::uint64_t);
  const bool by_device = !filter.device.empty();
  auto prefix = prefix_of(part)
                + static_cast<char>(by_device ? segment_part::by_publisher
                                              : segment_part::by_topic);
  const auto name_at = prefix.size();
  if (by_device)
    add_audit_field(prefix, filter.device);
  std::string name; // the key up to the summary
  for (rows.seek(prefix); is_within(rows, prefix); skip_to(rows, name)) {
    const auto name_end = rows.key().find(audit_separator, name_at);
    if (name_end == std::string_view::npos)
      throw record_error{"an entry of the audit log's index has no name"};
    name = rows.key().substr(0, name_end + 1);
    if (by_device || name.find(filter.who, name_at) != std::string::npos)
      for (skip_to(rows, name + filter.after); is_within(rows, name);
           rows.next()) {
        const auto key = rows.key();
        const auto summary = key.substr(name.size());
        if (found.is_past(summary.substr(0, audit_rank_size)))
          break;
        const auto position =
          storage::get<std::uint64_t>(key, key.size() - position_size);
        if (position <= part.evicted && matches_audit_summary(filter, summary))
          found.add(summary, place, position);
      }
    ++name.back();
  }
}

std::string read_line(storage::row_cursor& rows, const stored_segment& part,
                      std::uint64_t position) {
  const auto key = stream_message_key(prefix_of(part), position);
  rows.seek(key);
  if (!rows.valid() || rows.key() != key)
    throw record_error{"the audit log's index names a missing entry; run "
                       "troupe ctl audit verify"};
  return decode_stream_message(rows.value()).payload;
}

} // namespace audit_scan
} // namespace

audit_search::audit_search(const stream_store& chains, audit_query query)
  : query_(std::move(query)) {
  assert(query_.limit != 0);
  const auto& tenant = query_.filter.tenant;
  for (const auto& stream : chains.states()) {
    const std::string_view owner = stream.row.definition.tenant;
    if (!tenant.empty()
        && tenant != (owner.empty() ? base::head_office : owner))
      continue;
    for (const auto& entry : stream.tail)
      resident_.push_back(entry.message);
    for (const auto& segment : stream.row.segments)
      if (segment.first <= stream.evicted)
        stored_.push_back({stream.row.definition.id, stream.evicted, segment});
  }
}

audit_answer audit_search::run(const row_source* rows) const {
  const auto& filter = query_.filter;
  audit_scan::ranking found{query_};
  for (auto i = resident_.size(); i-- != 0;)
    if (matches_audit_entry(
          filter, resident_[i]->topic(), filter.tenant,
          protocol::decode_origin(resident_[i]->origin()).client_id))
      found.add(resident_[i]->topic(), i, 0);

  auto parts = stored_;
  std::sort(parts.begin(), parts.end(), [](const auto& a, const auto& b) {
    return a.segment.newest_ms > b.segment.newest_ms;
  });
  std::unique_ptr<storage::row_cursor> disk;
  if (rows != nullptr) {
    disk =
      rows->open(row_family::applied, storage::key_of(shared_records::shard));
    for (std::size_t i = 0; i < parts.size(); ++i) {
      if (found.is_past(audit_rank_at(parts[i].segment.newest_ms)))
        break;
      if (audit_rank_at(parts[i].segment.oldest_ms - 1) > filter.after)
        audit_scan::scan(*disk, parts[i], i, filter, found);
    }
  }

  audit_answer answer{.count = found.count()};
  auto best = found.take_sorted();
  std::size_t bytes = 0;
  for (auto i = query_.skip; i < best.size() && bytes < stream_page_bytes_max;
       ++i) {
    auto& match = answer.matches.emplace_back();
    match.rank = std::move(best[i].rank);
    if (disk != nullptr && best[i].position != 0) {
      match.line =
        audit_scan::read_line(*disk, parts[best[i].place], best[i].position);
    } else {
      const auto line = resident_[best[i].place]->payload();
      match.line.assign(reinterpret_cast<const char*>(line.data()),
                        line.size());
    }
    bytes += match.line.size();
  }
  return answer;
}

} // namespace troupe::shard
