#include "admin/operations/messages/streams.hpp"

#include "actors/node.hpp"
#include "actors/observation/trace_event.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/metadata/record_table.hpp"
#include "actors/routing/metadata/stored_split.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/streams/stream_catalog.hpp"
#include "admin/operations/access/tenant_roles.hpp"
#include "admin/operations/access/tenants.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/messages/stream_limits.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/features/expiry.hpp"
#include "base/secrets.hpp"
#include "base/tenant_name.hpp"
#include "config/text.hpp"
#include "protocol/topic.hpp"
#include "server/text/table.hpp"
#include "shard/shares.hpp"
#include "shard/streams/stream_codec.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <thread>
#include <tuple>

namespace troupe::admin::ops {

namespace {
namespace stream_steps {

using definition = shard::stream_definition;
using definitions = std::vector<definition>;
using usages = std::vector<shard::stream_usages>; // by shard

constexpr std::int64_t day_ms = 86'400'000;
constexpr std::int64_t default_retention_ms = 7 * day_ms;
constexpr std::uint64_t max_bytes_min = std::uint64_t{1} << 20;
constexpr std::uint64_t default_max_bytes = std::uint64_t{4} << 30; ///< in all
/// With it, `streams_max` definitions fit into their record.
constexpr std::size_t filter_size_max = 512;

// ---- the record -------------------------------------------------------------

actors::text_table record_of(actors::shared_state& node) {
  return {node.records, shard::streams_record};
}

definitions stored(actors::shared_state& node,
                   std::uint64_t* revision = nullptr) {
  const auto text = record_of(node).find({}, revision);
  return text ? shard::decode_stream_list(*text) : definitions{};
}

base::error no_such_stream(actors::shared_state& node, std::string_view tenant,
                           std::string_view name) {
  if (!tenant_exists(node.records, std::string{tenant}))
    return no_such_tenant(tenant);
  if (tenant.empty())
    for (const auto& other : stored(node))
      if (other.name == name && !other.tenant.empty())
        return not_found("the head office has no stream " + in_quotes(name)
                         + "; choose that of a tenant with --namespace or "
                           "?namespace=, such as "
                         + other.tenant);
  return not_found("there is no stream "
                   + in_quotes(server::shortened(name, 128)));
}

definitions::iterator named(definitions& all, std::string_view tenant,
                            std::string_view name) {
  return std::find_if(all.begin(), all.end(), [&](const definition& stream) {
    return stream.tenant == tenant && stream.name == name;
  });
}

/// Edits the definitions, and repeats that if another writer was faster.
template <class Edit>
base::result<void> edit_all(actors::shared_state& node, const Edit& edit) {
  refresh_catalog(node);
  for (;;) {
    std::uint64_t revision = 0;
    auto all = stored(node, &revision);
    if (base::result<void> edited = edit(all); !edited)
      return edited;
    std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
      return std::tie(a.tenant, a.name) < std::tie(b.tenant, b.name);
    });
    std::optional<std::string> text;
    if (!all.empty())
      text = shard::encode_stream_part(all);
    auto written = record_of(node).put({}, std::move(text), revision);
    if (!actors::is_outdated(written))
      return written;
  }
}

// ---- the shards -------------------------------------------------------------

base::result<usages> read_usages(actors::shared_state& node) {
  usages all;
  for (auto& answer :
       actors::shard_queries{node, {actors::freshness::current_or_isolated}}
         .ask_all(shard::stream_usage_query{})) {
    if (!answer)
      return answer.error();
    all.push_back(std::move(*answer));
  }
  return all;
}

const shard::stream_segment* total_in(const shard::stream_usages& of_shard,
                                      std::uint64_t id) {
  for (const auto& row : of_shard.rows)
    if (row.stream == id)
      return &row.total;
  return nullptr;
}

/// Waits until shard 0 has passed a new stream on to all other shards.
base::result<usages> await_shards(actors::shared_state& node,
                                  std::uint64_t id) {
  using clock = std::chrono::steady_clock;
  const auto deadline = clock::now() + std::chrono::seconds{10};
  while (clock::now() < deadline && !node.no_more_questions.load()) {
    auto found = read_usages(node);
    if (found
        && std::all_of(found->begin(), found->end(), [id](const auto& one) {
             return total_in(one, id) != nullptr;
           }))
      return found;
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  }
  return unavailable("the stream is created, but some shards do not keep its "
                     "messages yet; check `troupe ctl cluster status`");
}

boost::json::value row_of(const actors::shared_state& node,
                          const definition& stream, const usages& usage) {
  const actors::stream_clock times{node};
  shard::stream_segment sum{~std::uint64_t{0}, 0, 0, 0};
  for (const auto& of_shard : usage)
    if (const auto* total = total_in(of_shard, stream.id);
        total != nullptr && total->messages != 0) {
      sum.first = std::min(sum.first, total->first);
      sum.last = std::max(sum.last, total->last);
      sum.messages += total->messages;
      sum.bytes += total->bytes;
    }
  boost::json::object row;
  row["name"] = stream.name;
  row["namespace"] = stream.tenant;
  row["topic_filter"] =
    std::string{unmounted_stream_topic(stream.tenant, stream.filter)};
  row["data_retention_period"] =
    config::print(std::chrono::milliseconds{stream.retention_ms});
  row["limits"].emplace_object()["max_shard_message_bytes"] =
    stream.has_limit() ? config::print(config::byte_size{stream.max_bytes})
                       : "infinity";
  row["messages"] = sum.messages;
  row["bytes"] = sum.bytes;
  row["max_bytes"] =
    (stream.has_limit() ? stream.max_bytes : 0)
    * (protocol::has_wildcard(stream.filter)
           && !actors::stored_split(node).has_common_limit(stream.id)
         ? usage.size()
         : 1);
  const auto put_time = [&](const char* key, std::uint64_t position) {
    row[key] = nullptr;
    if (sum.messages != 0)
      row[key] = actors::utc_of(
        static_cast<std::int64_t>(times.time_of(position) / 1'000));
  };
  put_time("oldest_at", sum.first);
  put_time("newest_at", sum.last);
  return row;
}

// ---- limits -----------------------------------------------------------------

base::result<void> read_limits(definition& stream,
                               const std::optional<std::string>& retention,
                               const std::optional<std::string>& max_bytes) {
  if (retention) {
    const auto duration = config::read_duration(*retention);
    stream.retention_ms = duration
                            ? duration->count()
                            : config::read_integer(*retention).value_or(0);
    if (stream.retention_ms < 1'000 || stream.retention_ms > 3'650 * day_ms)
      return invalid("the retention "
                     + in_quotes(server::shortened(*retention, 64))
                     + " has to be a duration from 1s to 3650d, such as 7d");
  }
  if (max_bytes == "infinity") {
    stream.max_bytes = definition::unlimited;
  } else if (max_bytes) {
    stream.max_bytes =
      config::read_bytes(*max_bytes).value_or(config::byte_size{}).count;
    if (stream.max_bytes < max_bytes_min)
      return invalid(
        "the size limit " + in_quotes(server::shortened(*max_bytes, 64))
        + " has to be a size of at least 1MB, such as 256MB, or infinity");
  }
  return {};
}

/// Gives the stream the limit that it reserves in each shard.
definition reserving(const shard::split_record& split, definition stream) {
  if (stream.has_limit() && split.has_common_limit(stream.id))
    stream.max_bytes /= split.shards;
  return stream;
}

stream_allowance allowance_in(actors::shared_state& node,
                              const definition& stream, definitions all,
                              const usages& usage) {
  const auto split = actors::stored_split(node);
  for (auto& other : all)
    other = reserving(split, std::move(other));
  return allowance_of(
    stream, all, usage,
    {node.options.stream_storage_percent,
     stream.tenant.empty()
       ? actors::whole_share
       : node.tenants.storage().stats(stream.tenant).percent});
}

base::result<void> check_room(const actors::shared_state& node,
                              const definition& stream,
                              const stream_allowance& allowed) {
  if (!stream.has_limit())
    return actors::require_feature(node, base::features::unlimited_streams);
  if (stream.max_bytes <= allowed.bytes)
    return {};
  return base::error{
    base::error_kind::exhausted,
    "the stream would reserve " + server::print_bytes(stream.max_bytes)
      + " in each shard, but "
      + (stream.tenant.empty() ? "durable.stream_share"
                               : "the tenant's share of the storage")
      + " leaves " + server::print_bytes(allowed.bytes)
      + "; choose a lower limit, or lower that of another stream"};
}

/// Adds a stream, whose limit is 0 if it is to get the default.
base::result<void> add(actors::shared_state& node, definitions& all,
                       definition& stream) {
  if (!tenant_exists(node.records, stream.tenant))
    return no_such_tenant(stream.tenant);
  if (named(all, stream.tenant, stream.name) != all.end())
    return base::error{base::error_kind::exists, "the stream "
                                                   + in_quotes(stream.name)
                                                   + " exists already"};
  const auto usage = read_usages(node);
  if (!usage)
    return usage.error();
  const auto allowed = allowance_in(node, stream, all, *usage);
  if (!allowed.has_place)
    return base::error{base::error_kind::exhausted,
                       "a cluster has at most " + std::to_string(streams_max)
                         + " streams, and a tenant its share of these; delete "
                           "a stream first"};
  if (stream.max_bytes == 0
      && actors::has_feature(node, base::features::unlimited_streams))
    stream.max_bytes = definition::unlimited;
  if (stream.max_bytes == 0) // It leaves room for the next stream.
    stream.max_bytes = std::clamp(
      allowed.bytes / 4 / max_bytes_min * max_bytes_min, max_bytes_min,
      shard::node_share(default_max_bytes, usage->size()));
  all.push_back(stream);
  return check_room(node, stream, allowed);
}

} // namespace stream_steps
} // namespace

base::result<std::string> mounted_stream_filter(const std::string& tenant,
                                                const std::string& filter,
                                                std::string_view what) {
  const auto given =
    std::string{what} + ' ' + in_quotes(server::shortened(filter, 128));
  if (!protocol::is_valid_topic_filter(filter))
    return invalid(given
                   + " is not a topic filter; + and # have to be whole levels, "
                     "and # the last one");
  if (filter.starts_with('$'))
    return invalid(given + " begins with $, and streams keep no such topics");
  return tenant.empty() ? filter : tenant + '/' + filter;
}

std::string_view unmounted_stream_topic(const std::string& tenant,
                                        std::string_view topic) {
  return tenant.empty()
           ? topic
           : topic.substr(std::min(topic.size(), tenant.size() + 1));
}

base::result<shard::stream_definition>
require_stream(actors::shared_state& node, std::string_view tenant,
               std::string_view name) {
  refresh_catalog(node);
  auto all = stream_steps::stored(node);
  const auto found = stream_steps::named(all, tenant, name);
  if (found == all.end())
    return stream_steps::no_such_stream(node, tenant, name);
  return std::move(*found);
}

std::vector<shard::stream_definition>
stored_streams(actors::shared_state& node) {
  return stream_steps::stored(node);
}

bool head_office_streams_cover(actors::shared_state& node,
                               std::string_view tenant) {
  for (const auto& stream : stream_steps::stored(node)) {
    const std::string_view filter = stream.filter;
    const auto level = filter.substr(0, filter.find('/'));
    if (stream.tenant.empty()
        && (filter == "#"
            || (level != filter && (level == "+" || level == tenant))))
      return true;
  }
  return false;
}

base::result<void> delete_streams_of(actors::shared_state& node,
                                     const std::string& tenant) {
  return stream_steps::edit_all(node, [&](stream_steps::definitions& all) {
    std::erase_if(all, [&](const auto& one) { return one.tenant == tenant; });
    return base::result<void>{};
  });
}

operation_result list_streams::run(const operation_context& context) const {
  auto& node = context.node.shared();
  boost::json::array rows;
  refresh_catalog(node);
  if (!tenant_exists(node.records, tenant))
    return no_such_tenant(tenant);
  const auto all = stream_steps::stored(node);
  if (all.empty())
    return boost::json::value(std::move(rows));
  const auto usage = stream_steps::read_usages(node);
  if (!usage)
    return usage.error();
  for (const auto& stream : all)
    if (tenant.empty() || stream.tenant == tenant)
      rows.push_back(stream_steps::row_of(node, stream, *usage));
  return boost::json::value(std::move(rows));
}

operation_result show_stream::run(const operation_context& context) const {
  auto& node = context.node.shared();
  const auto stream = require_stream(node, tenant, name);
  if (!stream)
    return stream.error();
  const auto usage = stream_steps::read_usages(node);
  if (!usage)
    return usage.error();
  return stream_steps::row_of(node, *stream, *usage);
}

operation_result create_stream::run(const operation_context& context) const {
  auto& node = context.node.shared();
  if (!base::is_tenant_name(name))
    return invalid("the name " + in_quotes(server::shortened(name, 128))
                   + " has to have 1 to 64 letters, digits, '.', '_' or '-', "
                     "and begin with a letter or a digit");
  auto filter = mounted_stream_filter(tenant, topic_filter, "the filter");
  if (!filter)
    return filter.error();
  if (topic_filter.size() > stream_steps::filter_size_max)
    return invalid("a stream's filter has at most 512 bytes");
  if (!node.options.storage)
    return conflict("streams need storage, and this node keeps everything in "
                    "memory");
  stream_steps::definition stream{
    storage::get<std::uint64_t>(base::random_bytes(8)) | 1U,
    name,
    tenant,
    std::move(*filter),
    stream_steps::default_retention_ms,
    0};
  auto done = stream_steps::read_limits(stream, retention, max_bytes);
  if (done)
    done = stream_steps::edit_all(node, [&](stream_steps::definitions& all) {
      return stream_steps::add(node, all, stream);
    });
  if (!done)
    return done.error();
  const auto usage = stream_steps::await_shards(node, stream.id);
  if (!usage)
    return usage.error();
  return stream_steps::row_of(node, stream, *usage);
}

operation_result change_stream::run(const operation_context& context) const {
  auto& node = context.node.shared();
  const auto edit = [&](stream_steps::definitions& all) -> base::result<void> {
    const auto stream = stream_steps::named(all, tenant, name);
    if (stream == all.end())
      return stream_steps::no_such_stream(node, tenant, name);
    if (topic_filter
        && *topic_filter != unmounted_stream_topic(tenant, stream->filter))
      return invalid("a stream's filter cannot be changed; create another "
                     "stream for the new filter");
    const auto before = stream->max_bytes;
    if (auto read = stream_steps::read_limits(*stream, retention, max_bytes);
        !read || stream->max_bytes == before
        || (stream->max_bytes < before
            && before != shard::stream_definition::unlimited))
      return read;
    const auto usage = stream_steps::read_usages(node);
    if (!usage)
      return usage.error();
    return stream_steps::check_room(
      node, stream_steps::reserving(actors::stored_split(node), *stream),
      stream_steps::allowance_in(node, *stream, all, *usage));
  };
  if (const auto done = stream_steps::edit_all(node, edit); !done)
    return done.error();
  return show_stream{name, tenant}.run(context);
}

operation_result delete_stream::run(const operation_context& context) const {
  auto& node = context.node.shared();
  const auto edit = [&](stream_steps::definitions& all) -> base::result<void> {
    const auto stream = stream_steps::named(all, tenant, name);
    if (stream == all.end())
      return stream_steps::no_such_stream(node, tenant, name);
    all.erase(stream);
    return {};
  };
  if (const auto done = stream_steps::edit_all(node, edit); !done)
    return done.error();
  return boost::json::value{
    {"name", name}, {"namespace", tenant}, {"deleted", true}};
}

std::string create_stream::log_text() const { return log_name(name, tenant); }

std::string change_stream::log_text() const { return log_name(name, tenant); }

std::string delete_stream::log_text() const { return log_name(name, tenant); }

operation_list stream_operations() {
  return entries_of<list_streams, show_stream, create_stream, change_stream,
                    delete_stream, read_stream>;
}

} // namespace troupe::admin::ops
