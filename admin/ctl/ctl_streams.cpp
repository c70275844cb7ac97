#include "admin/ctl/ctl_streams.hpp"

#include "admin/ctl/ctl_lists.hpp"
#include "admin/operations/messages/streams.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

namespace troupe::admin {

namespace {
namespace stream_commands {

std::string print_all(const boost::json::value& answer) {
  server::table rows({"name", "namespace", "filter", "retention", "messages",
                      "size", "limit", "oldest"});
  for (const auto& one : answer.as_array()) {
    const auto& row = one.as_object();
    rows.add({server::text_in(row, "name"), server::text_in(row, "namespace"),
              server::text_in(row, "topic_filter"),
              server::text_in(row, "data_retention_period"),
              server::text_in(row, "messages"),
              server::print_bytes(server::number_in(row, "bytes")),
              server::number_in(row, "max_bytes") == 0
                ? "none"
                : server::print_bytes(server::number_in(row, "max_bytes")),
              server::text_in(row, "oldest_at")});
  }
  return rows.text();
}

std::string print_one(const boost::json::value& answer) {
  boost::json::array rows;
  rows.push_back(answer);
  return print_all(rows);
}

std::string print_removal(const boost::json::value& answer) {
  return "The stream " + server::text_in(answer.as_object(), "name")
         + " is deleted, with its messages.\n";
}

std::string print_page(const boost::json::value& answer) {
  server::table rows({"at", "topic", "client", "payload"});
  for (const auto& one : answer.at("data").as_array()) {
    const auto& row = one.as_object();
    const std::string mark =
      server::text_in(row, "payload_encoding") == "base64" ? "base64:" : "";
    rows.add({server::text_in(row, "at"), server::text_in(row, "topic"),
              server::text_in(row, "clientid"),
              server::shortened(mark + server::text_in(row, "payload"), 200)});
  }
  auto text = rows.text();
  const auto& meta = answer.at("meta").as_object();
  if (meta.at("gap") == true)
    text += "Retention has removed earlier messages of this period.\n";
  if (meta.at("hasnext") == true)
    text += "Show the next messages with --cursor "
            + server::text_in(meta, "cursor") + '\n';
  return text;
}

constexpr ctl_argument name_place{"NAME", "name", "The name of the stream"};
constexpr ctl_argument owner_option{"--namespace", "tenant",
                                    "The tenant that owns the stream"};
constexpr ctl_argument retention_option{
  "--retention", "retention",
  "How long messages are kept; 7d for a new stream"};
constexpr ctl_argument size_option{
  "--max-shard-bytes", "max_bytes",
  "The stream's greatest size in each shard; infinity for a new stream"};

constexpr ctl_argument list_arguments[] = {owner_option};
constexpr ctl_argument name_arguments[] = {name_place, owner_option};
constexpr ctl_argument create_arguments[] = {
  name_place,
  {"FILTER", "topic_filter", "The filter whose QoS 1 and 2 messages are kept"},
  retention_option,
  size_option,
  owner_option};
constexpr ctl_argument change_arguments[] = {name_place, retention_option,
                                             size_option, owner_option};
constexpr ctl_argument read_arguments[] = {
  name_place,
  {"--from", "from",
   "The earliest time, such as 2026-07-01T18:00+08:00, or 1h for an hour ago"},
  {"--to", "to", "Only messages before this time"},
  {"--topic", "topic", "Only the messages of this topic or filter"},
  {"--client", "client_id", "Only the messages that this client has published"},
  {"--cursor", "cursor", "Continue where an earlier command has ended"},
  limit_option,
  owner_option};

constexpr ctl_command all[] = {
  {"stream create", "Keep the messages of a filter for a time",
   create_arguments, runs<ops::create_stream>, print_one},
  {"stream list", "List the streams with their sizes", list_arguments,
   runs<ops::list_streams>, print_all},
  {"stream show", "Show a stream with its size", name_arguments,
   runs<ops::show_stream>, print_one},
  {"stream set", "Change the retention or the size limit of a stream",
   change_arguments, runs<ops::change_stream>, print_one},
  {"stream read", "Print a stream's messages, the oldest first", read_arguments,
   runs<ops::read_stream>, print_page},
  {"stream delete", "Delete a stream with its messages", name_arguments,
   runs<ops::delete_stream>, print_removal},
};

} // namespace stream_commands
} // namespace

std::span<const ctl_command> ctl_stream_commands() {
  return stream_commands::all;
}

} // namespace troupe::admin
