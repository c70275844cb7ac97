#include "server/backup/backup_history.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace troupe::server {

namespace {

boost::json::value encode_scheduled(const scheduled_backup& backup) {
  return boost::json::object{{"name", backup.name},
                             {"node", backup.node},
                             {"place", backup.place},
                             {"started_ms", backup.started_ms},
                             {"bytes", backup.bytes}};
}

/// @throws std::exception
scheduled_backup decode_scheduled(const boost::json::value& in) {
  scheduled_backup backup;
  backup.name = boost::json::value_to<std::string>(in.at("name"));
  backup.node = boost::json::value_to<std::string>(in.at("node"));
  backup.place = boost::json::value_to<std::string>(in.at("place"));
  backup.started_ms = in.at("started_ms").to_number<std::int64_t>();
  backup.bytes = in.at("bytes").to_number<std::uint64_t>();
  // The name becomes a path that is deleted with all its content.
  if (!backup.name.starts_with(scheduled_backup::name_prefix)
      || backup.name.find('/') != std::string::npos)
    throw std::invalid_argument{"not the name of a scheduled backup"};
  return backup;
}

bool are_same_files(const scheduled_backup& a, const scheduled_backup& b) {
  return a.name == b.name && a.place == b.place;
}

} // namespace

backup_history backup_history::from_record(std::string_view record) try {
  const auto in = boost::json::parse(record);
  backup_history history;
  history.since_ms = in.at("since_ms").to_number<std::int64_t>();
  if (!in.at("running").is_null())
    history.running = decode_scheduled(in.at("running"));
  for (const auto& backup : in.at("kept").as_array())
    history.kept.push_back(decode_scheduled(backup));
  for (const auto& backup : in.at("discarded").as_array())
    history.discarded.push_back(decode_scheduled(backup));
  history.failures = in.at("failures").to_number<std::uint32_t>();
  history.error = boost::json::value_to<std::string>(in.at("error"));
  return history;
} catch (const std::exception&) {
  return backup_history{};
}

std::string backup_history::to_record() const {
  const auto encode_all = [](const std::vector<scheduled_backup>& backups) {
    boost::json::array rows;
    for (const auto& backup : backups)
      rows.push_back(encode_scheduled(backup));
    return rows;
  };
  boost::json::object out;
  out["since_ms"] = since_ms;
  out["running"] = nullptr;
  if (running)
    out["running"] = encode_scheduled(*running);
  out["kept"] = encode_all(kept);
  out["discarded"] = encode_all(discarded);
  out["failures"] = failures;
  out["error"] = error;
  return boost::json::serialize(out);
}

bool backup_history::is_running(std::string_view name) const noexcept {
  return running && running->name == name;
}

bool backup_history::is_kept(std::string_view name) const noexcept {
  return std::ranges::contains(kept, name, &scheduled_backup::name);
}

void backup_history::begin(const scheduled_backup& run) {
  running = run;
  if (since_ms == 0)
    since_ms = run.started_ms;
}

void backup_history::succeed(const scheduled_backup& run, std::size_t keep) {
  if (!is_running(run.name)) {
    forget(run); // That entry has no size.
    discard(run);
    return;
  }
  running.reset();
  failures = 0;
  error.clear();
  kept.push_back(run);
  while (kept.size() > keep) {
    const auto oldest = kept.front();
    kept.erase(kept.begin());
    discard(oldest);
  }
}

void backup_history::fail(const scheduled_backup& run, std::string reason,
                          bool has_leftovers) {
  if (is_running(run.name)) {
    running.reset();
    ++failures;
    error = std::move(reason);
  }
  if (has_leftovers)
    discard(run);
}

void backup_history::abandon() {
  if (!running)
    return;
  auto run = *running;
  fail(run, "node " + run.node + " stopped before it had finished " + run.name,
       true);
  if (!run.is_upload())
    return;
  run.place.clear();
  discard(run);
}

void backup_history::forget(const scheduled_backup& backup) {
  std::erase_if(discarded, [&](const scheduled_backup& listed) {
    return are_same_files(listed, backup);
  });
}

void backup_history::discard(const scheduled_backup& backup) {
  const auto is_same = [&](const scheduled_backup& listed) {
    return are_same_files(listed, backup);
  };
  if (is_kept(backup.name)
      || std::any_of(discarded.begin(), discarded.end(), is_same))
    return;
  discarded.push_back(backup);
  if (kept.size() + discarded.size() > entries_max)
    discarded.erase(discarded.begin());
}

} // namespace troupe::server
