#include "admin/ctl/ctl_status.hpp"

#include "actors/shards/node_storage.hpp"
#include "admin/admin_service.hpp"
#include "admin/http_service.hpp"
#include "base/whole_file.hpp"
#include "server/broker.hpp"
#include "server/monitoring/metrics.hpp"
#include "server/process/data_directory.hpp"
#include "server/text/json_fields.hpp"
#include "server/text/table.hpp"
#include "server/text/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <unistd.h>

namespace troupe::admin {

namespace json = boost::json;

// ---- status ----------------------------------------------------------------

ctl_answer status(admin_service& service, const json::object&) {
  auto& by = service.broker();
  auto& of = by.node();
  const auto now = server::observe(of);
  json::array listeners;
  for (const auto& x : of.listeners())
    listeners.push_back(json::object{{"id", x.id}, {"address", x.address}});
  for (const auto& x : service.addresses())
    listeners.push_back(json::object{{"id", x.scheme}, {"address", x.text}});
  return json::object{{"node", of.options().name},
                      {"node_status", "running"},
                      {"version", TROUPE_VERSION},
                      {"pid", ::getpid()},
                      {"uptime", now.uptime.count()},
                      {"data_dir", by.settings().node.data_dir},
                      {"listeners", std::move(listeners)},
                      {"reactors", now.node.reactors.size()},
                      {"connections", now.node.connections},
                      {"sessions", now.node.sessions},
                      {"sessions_offline", now.node.offline_sessions},
                      {"subscriptions", now.node.subscriptions},
                      {"topics", now.node.filters},
                      {"retained", now.node.retained},
                      {"delayed", now.node.delayed},
                      {"messages_stored", now.node.stored},
                      {"messages_inflight", now.node.in_flight},
                      {"messages_queued", now.node.queued},
                      {"memory_resident", now.process.resident_bytes},
                      {"cpu_seconds", now.process.cpu_seconds}};
}

std::string print_status(const json::value& answer) {
  const auto& x = answer.as_object();
  std::string text =
    fmt::format("node {} is {} since {}: version {}, process {}, {} of "
                "memory\ndata in {}\n",
                server::text_in(x, "node"), server::text_in(x, "node_status"),
                server::print_duration(server::number_in(x, "uptime")),
                server::text_in(x, "version"), server::text_in(x, "pid"),
                server::print_bytes(server::number_in(x, "memory_resident")),
                server::text_in(x, "data_dir"));
  for (const auto& one : x.at("listeners").as_array())
    text += fmt::format("listening on {} {}\n",
                        server::text_in(one.as_object(), "id"),
                        server::text_in(one.as_object(), "address"));
  server::table figures({"figure", "count"});
  for (const auto* key :
       {"reactors", "connections", "sessions", "sessions_offline",
        "subscriptions", "topics", "retained", "delayed", "messages_stored",
        "messages_inflight", "messages_queued"})
    figures.add({key, server::text_in(x, key)});
  return text + '\n' + figures.text();
}

// ---- metrics ---------------------------------------------------------------

ctl_answer metrics(admin_service& service, const json::object& with) {
  if (with.contains("figures")) // of the API
    return service.http().figures(
      server::text_in(with, "figures"),
      std::strtoull(server::text_in(with, "latest").c_str(), nullptr, 10));
  auto filter = server::text_in(with, "filter");
  // EMQX's names are found as well.
  std::replace(filter.begin(), filter.end(), '.', '_');
  const auto now = service.broker().look();
  json::array rows;
  std::vector<server::sample> samples;
  for (const auto& x : server::all_metrics()) {
    if (x.name.find(filter) == std::string::npos)
      continue;
    samples.clear();
    x.read(now, samples);
    for (const auto& one : samples)
      rows.push_back(json::object{
        {"name", one.labels.empty() ? x.name : x.name + '{' + one.labels + '}'},
        {"type", to_string(x.type)},
        {"value", server::number_of(one.value)},
        {"help", x.help}});
  }
  return rows;
}

std::string print_metrics(const json::value& answer) {
  server::table rows({"metric", "value"});
  for (const auto& one : answer.as_array())
    rows.add({server::text_in(one.as_object(), "name"),
              server::text_in(one.as_object(), "value")});
  return rows.text();
}

// ---- backup ----------------------------------------------------------------

ctl_answer backup(actors::node& of, const json::object& with) {
  constexpr std::uint64_t largest_file = std::uint64_t{1} << 30;
  static std::mutex one_at_a_time;
  const std::unique_lock mine(one_at_a_time, std::try_to_lock);
  if (!mine)
    return ctl_failure{server::exit_unavailable, "another backup is under way"};
  const std::filesystem::path directory = server::text_in(with, "directory");
  if (of.storage() == nullptr)
    return ctl_failure{server::exit_failure,
                       "there is nothing to copy: storage.enable is false"};
  if (!directory.is_absolute())
    return ctl_failure{server::exit_usage,
                       "DIR has to be an absolute path: the broker may run "
                       "in another directory"};
  try {
    of.storage()->backup(directory, [&](const std::filesystem::path& to) {
      const auto bans =
        of.storage()->options().directory / server::bans_file_name;
      if (std::filesystem::exists(bans)) // a line may be on its way: cut off
        base::replace_file(to / server::bans_file_name,
                           base::read_whole_file(bans, largest_file));
    });
  } catch (const std::exception& e) {
    return ctl_failure{server::exit_unavailable, e.what()};
  }
  return json::object{{"backup", directory.string()}};
}

std::string print_backup(const json::value& answer) {
  return "the data was copied to "
         + server::printable(server::text_in(answer.as_object(), "backup"))
         + "; troupe restore makes a data directory of it\n";
}

} // namespace troupe::admin
