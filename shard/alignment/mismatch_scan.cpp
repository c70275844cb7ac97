#include "shard/alignment/mismatch_scan.hpp"

#include "shard/alignment/scan_context.hpp"
#include "shard/streams/stream_codec.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

namespace troupe::shard {

namespace {

/// What a shard's family `applied` has, without the device rows.
struct applied_family_rows final : row_target {
  base::cluster_version version = base::first_cluster_version;
  shared_records::table records;
  std::vector<stream_definition> streams;

  void load(const applied_row& row) override { version = row.version; }
  void load_record(std::string&& key, shared_record&& record) override {
    records.emplace(std::move(key), std::move(record));
  }
  void load_stream(stream_row&& row) override {
    if (!row.is_audit_chain())
      streams.push_back(std::move(row.definition));
  }
};

void compare_streams(scan_context& context, std::uint16_t shard,
                     const std::vector<stream_definition>& stored) {
  std::optional<std::string> record;
  std::vector<stream_definition> defined;
  if (const auto at = context.records.find(streams_record);
      at != context.records.end()) {
    record = at->second.value;
    defined = decode_stream_list(*record);
  }
  std::set<std::string> names;
  const auto add_unmatched = [&names](const auto& some, const auto& others) {
    for (const auto& stream : some)
      if (std::find(others.begin(), others.end(), stream) == others.end())
        names.insert(stream.name);
  };
  add_unmatched(stored, defined);
  add_unmatched(defined, stored);
  for (const auto& name : names)
    context.report.add(mismatch::stream, name);
  if (!names.empty())
    context.repairs.apply(shard, put_record_command{std::string{streams_record},
                                                    std::move(record),
                                                    put_record_command::any});
}

/// Returns the Share Name and the filter of each group with a closed gate.
auto gated_groups(const scan_context& context, std::uint16_t shard) {
  struct gated final : row_target {
    std::set<std::uint32_t> ids;
    std::set<std::pair<std::string, std::string>> names;
    void load_group(std::uint32_t filter, group_row&& row) override {
      if (row.is_gated)
        ids.insert(filter);
    }
    void load_filter(filter_name&& name, const filter_row& row) override {
      if (ids.contains(row.id))
        names.emplace(std::move(name.share_name), std::move(name.filter));
    }
  } found;
  const auto& times = context.options.times;
  load_family(context.rows, row_family::group, shard, times, found);
  if (!found.ids.empty())
    load_family(context.rows, row_family::filter, shard, times, found);
  return std::move(found.names);
}

/// Shard 0 opens a group's gates only once.
void open_gates(scan_context& context) {
  const auto closed = gated_groups(context, 0);
  for (std::uint16_t shard = 1; shard < context.options.shards; ++shard)
    for (const auto& name : gated_groups(context, shard))
      if (!closed.contains(name))
        context.repairs.apply(
          shard, group_cursor_command{name.first, name.second, 0, {}});
}

} // namespace

mismatch_report find_mismatches(const row_source& rows,
                                const mismatch_scan_options& options,
                                repair_target& repairs) {
  static_assert(shared_records::shard == 0, "the metadata is read first");
  scan_context context{rows, options, repairs};
  for (std::uint16_t shard = 0; shard < options.shards; ++shard) {
    applied_family_rows found;
    load_family(rows, row_family::applied, shard, options.times, found);
    context.versions.push_back(found.version);
    if (shard == shared_records::shard)
      context.records = std::move(found.records);
    else
      compare_streams(context, shard, found.streams);
  }
  if (context.records.contains(split_record::key))
    open_gates(context);
  // The later repairs publish events and notifications, which need the
  // subscriptions.
  scan_subscriptions(context);
  scan_sessions(context);
  scan_devices(context);
  return std::move(context.report);
}

} // namespace troupe::shard
