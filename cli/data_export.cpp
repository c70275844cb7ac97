#include "cli/data_export.hpp"

#include "actors/observation/trace_event.hpp"
#include "admin/operations/audit/audit_files.hpp"
#include "base/secrets.hpp"
#include "cli/data_check.hpp"
#include "cli/message_search.hpp"
#include "cli/offline_command.hpp"
#include "protocol/codec.hpp"
#include "protocol/origin.hpp"
#include "protocol/properties.hpp"
#include "protocol/topic.hpp"
#include "rules/sinks/dead_letters/dead_letter.hpp"
#include "rules/sinks/parking/parking_entry.hpp"
#include "server/membership/clock_lag_file.hpp"
#include "server/process/data_directory.hpp"
#include "shard/parking_names.hpp"
#include "shard/sink_names.hpp"
#include "storage/encryption/directory_keys.hpp"

#include <boost/json.hpp>

#include <cerrno>
#include <cstdio>
#include <map>
#include <stdexcept>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

namespace troupe::cli {

namespace {
namespace exported {

/// Adds the bytes as text if they are UTF-8, and otherwise in Base64.
void add_bytes(boost::json::object& to, const std::string& name,
               protocol::bytes_view bytes) {
  const std::string_view text{reinterpret_cast<const char*>(bytes.data()),
                              bytes.size()};
  const bool is_text = protocol::is_valid_utf8(text);
  to[name] =
    is_text ? std::string{text} : base::to_base64(text, base::base64::padded);
  to[name + "_encoding"] = is_text ? "plain" : "base64";
}

boost::json::object properties_of(const protocol::message& message) {
  using protocol::detail::property_id;
  boost::json::object all;
  if (message.has_expiry())
    all["message_expiry_interval"] = message.expiry_interval();
  protocol::detail::wire_reader rest{message.properties()};
  while (!rest.at_end()) {
    protocol::detail::property one;
    if (protocol::detail::read_property(rest, one)
        != protocol::reason_code::success)
      return all;
    if (one.id == property_id::payload_format_indicator)
      all["payload_format_indicator"] = one.number;
    else if (one.id == property_id::content_type)
      all["content_type"] = std::string{one.text};
    else if (one.id == property_id::response_topic)
      all["response_topic"] = std::string{one.text};
    else if (one.id == property_id::correlation_data)
      add_bytes(all, "correlation_data", one.binary);
  }
  boost::json::array pairs; // A name may occur several times.
  protocol::for_each_user_property(
    message.properties(),
    [&pairs](std::string_view name, std::string_view value) {
      boost::json::object pair;
      pair["key"] = std::string{name};
      pair["value"] = std::string{value};
      pairs.emplace_back(std::move(pair));
    });
  if (!pairs.empty())
    all["user_properties"] = std::move(pairs);
  return all;
}

/// A copy for rules, and a dead letter, is stored under a topic that is not
/// UTF-8. Its origin has the true topic, or the name of the event.
void add_topic(boost::json::object& to, std::string_view topic,
               const protocol::origin& from) {
  const auto own_prefix = shard::own_topic({});
  if (!topic.starts_with(own_prefix)) {
    to["topic"] = std::string{topic};
    return;
  }
  to["topic"] = protocol::printable(from.subject);
  to["copy_for"] = protocol::printable(topic.substr(own_prefix.size()));
  boost::system::error_code error;
  if (auto facts = boost::json::parse(std::string{from.facts}, error); !error)
    to["facts"] = std::move(facts);
}

/// @param kept_in  the internal topic of the entry that has the message, if
/// any.
std::string line_of(const found_message& found, std::string_view kept_in = {}) {
  const auto& message = *found.message;
  const auto from = protocol::decode_origin(message.origin());
  boost::json::object row;
  row["received_at"] = actors::utc_of(found.received_ms);
  row["source"] = std::string{found.source};
  if (!found.owner.empty())
    row["owner"] = std::string{found.owner};
  if (found.is_committed.has_value())
    row["committed"] = *found.is_committed;
  row["shard"] = found.shard;
  if (found.sequence != 0)
    row["sequence"] = found.sequence;
  if (found.due_ms)
    row["due_at"] = actors::utc_of(*found.due_ms);
  add_topic(row, message.topic(), from);
  if (!kept_in.empty() && !row.contains("copy_for"))
    row["copy_for"] =
      protocol::printable(kept_in.substr(shard::own_topic({}).size()));
  if (!from.client_id.empty())
    row["clientid"] = std::string{from.client_id};
  if (from.user_name)
    row["username"] = std::string{*from.user_name};
  row["qos"] = static_cast<int>(message.qos());
  row["retain"] = message.retain();
  add_bytes(row, "payload", message.payload());
  if (auto properties = properties_of(message); !properties.empty())
    row["properties"] = std::move(properties);
  return protocol::printable_json(boost::json::serialize(row)) + '\n';
}

/// An entry of a parked queue has any number of messages.
std::vector<std::string> parked_lines_of(const found_message& found,
                                         const message_search& search) try {
  const auto entry = rules::sinks::decode_parking_entry(
    *found.message, found.shard, found.sequence);
  std::vector<std::string> lines;
  auto original = found;
  for (const auto& output : entry.outputs) {
    if (original.message == output.message.get())
      continue;
    original.message = output.message.get();
    original.sequence = output.at.sequence;
    original.received_ms = output.at.timestamp_ms();
    if (original.received_ms >= search.since_ms.value_or(0))
      lines.push_back(line_of(original, found.message->topic()));
  }
  return lines;
} catch (const std::exception& e) {
  search.on_damage("shard " + std::to_string(found.shard)
                   + ": parked records are unreadable: " + e.what());
  return {};
}

/// Parked and held messages are printed as they were published.
std::vector<std::string> lines_of(found_message found,
                                  const message_search& search) {
  static const auto parked = [] {
    auto prefix = shard::parked_prefix({});
    prefix.pop_back(); // the separator after the sink
    return prefix;
  }();
  static const auto held = shard::own_topic(shard::dead_letter_owner) + '/'
                           + std::string{rules::sinks::held_queue_prefix};
  const std::string_view topic = found.message->topic();
  if (topic.starts_with(parked))
    return parked_lines_of(found, search);
  if (!topic.starts_with(held))
    return {line_of(found)};
  const auto letter =
    rules::sinks::decode_dead_letter(*found.message, found.sequence);
  found.message = letter.message.get();
  return {line_of(found, topic)};
}

void require_written(bool is_written) {
  if (!is_written)
    throw std::runtime_error{
      "the export is incomplete, because its output cannot be written: "
      + std::generic_category().message(errno)};
}

void print_line(const std::string& line) {
  require_written(std::fwrite(line.data(), 1, line.size(), stdout)
                  == line.size());
}

/// Shard 0 has the changes of all nodes, and the files have those of this node,
/// also if they were never replicated. Returns their number.
std::size_t print_changes(const std::filesystem::path& directory,
                          const storage::key_ring* keys, const databases& in,
                          message_search search) {
  std::map<std::string, std::string> by_id;
  search.on_audit_entry = [&](std::string_view line) {
    const auto entry = admin::audit_entry::parse(line, {});
    if (!entry || !admin::records_changes(entry->kind)
        || entry->item.at_ms < search.since_ms.value_or(0))
      return;
    // The longest copy has the seal, or values that were too large to store.
    if (auto& kept = by_id[entry->id]; line.size() > kept.size())
      kept = line;
  };
  for (const auto& file : std::filesystem::directory_iterator{directory})
    if (storage::is_audit_file(file.path()))
      if (const auto done =
            admin::read_audit_file(file.path(), keys, search.on_audit_entry);
          !done)
        search.on_damage(done.error().message);
  find_messages(in, search);
  for (const auto& change : by_id)
    print_line(protocol::printable_json(change.second) + '\n');
  return by_id.size();
}

} // namespace exported
} // namespace

int export_data(const std::filesystem::path& directory, const shared_keys& keys,
                std::optional<std::int64_t> since_ms,
                export_subject subject) try {
  if (is_cluster_backup(directory))
    return report_failure(base::error{
      base::error_kind::invalid,
      directory.string()
        + " is the backup of a cluster: restore it with troupe restore, and "
          "export the restored directory"});
  const owner_rights as{directory};
  require_databases(directory); // The lock would create a missing directory.
  const server::data_directory lock{directory};
  const databases in{directory, keys};
  std::size_t count = 0;
  std::size_t damaged = 0;
  message_search search;
  search.since_ms = since_ms;
  search.clock_lag_ms = server::read_clock_lag(directory).count();
  search.on_message = [&count, &search](const found_message& found) {
    for (const auto& line : exported::lines_of(found, search)) {
      exported::print_line(line);
      ++count;
    }
  };
  search.on_damage = [&damaged](const std::string& what) {
    std::fprintf(stderr, "troupe: %s\n", server::printable(what).c_str());
    ++damaged;
  };
  if (subject == export_subject::changes)
    count = exported::print_changes(directory, keys.get(), in, search);
  else
    find_messages(in, search);
  exported::require_written(std::fflush(stdout) == 0);
  std::fprintf(stderr, "%s that were exported: %zu.\n",
               subject == export_subject::changes ? "Changes" : "Messages",
               count);
  if (damaged == 0)
    return server::exit_success;
  std::fprintf(stderr,
               "troupe: the export is incomplete, because it has skipped %zu "
               "damaged rows or log entries; export another node too\n",
               damaged);
  return server::exit_storage;
} catch (const std::exception& e) {
  return report_failure(e);
}

} // namespace troupe::cli
