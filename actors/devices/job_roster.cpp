#include "actors/devices/job_roster.hpp"

#include "devices/row_keys.hpp"

#include <cassert>
#include <map>
#include <utility>

namespace troupe::actors {

namespace {

base::result<void> send_roster_updates(const device_store& store,
                                       const std::string& job,
                                       const roster_entries& entries,
                                       bool erases) {
  if (entries.empty())
    return {};
  std::map<std::uint16_t, std::vector<roster_entries>> by_shard;
  for (const auto& entry : entries) {
    auto& pages = by_shard[store.shard_of(entry.device)];
    if (pages.empty() || pages.back().size() == devices::change_items_max)
      pages.emplace_back();
    pages.back().push_back(entry);
  }
  std::vector<shard_change> changes;
  for (auto& [number, pages] : by_shard)
    for (auto& page : pages)
      changes.emplace_back(number, devices::change{devices::update_roster{
                                     job, std::move(page), erases}});
  for (const auto& reply : store.apply_all(std::move(changes))) {
    if (!reply)
      return reply.error();
    if (reply->outcomes.empty()
        || reply->outcomes.front() != devices::outcome::done)
      return base::error{base::error_kind::unavailable,
                         "a shard is not ready for the job's roster"};
  }
  return {};
}

} // namespace

base::result<void> write_roster(const device_store& store,
                                const std::string& job,
                                const roster_entries& entries) {
  return send_roster_updates(store, job, entries, false);
}

base::result<roster_entries> find_unapproved(const device_store& store,
                                             const devices::job& subject,
                                             const roster_entries& wanted) {
  assert(!subject.approval.roster.empty());
  std::vector<std::string> names;
  names.reserve(wanted.size());
  for (const auto& entry : wanted)
    names.push_back(entry.device);
  const auto approved =
    store.find_in_roster(names, subject.id, subject.approval.roster);
  if (!approved)
    return approved.error();
  roster_entries unapproved;
  for (std::size_t i = 0; i < wanted.size(); ++i)
    if (const auto& entry = (*approved)[i];
        !entry || entry->stage > wanted[i].stage)
      unapproved.push_back(wanted[i]);
  return unapproved;
}

base::result<bool> erase_rosters(const device_store& store,
                                 const std::string& job, std::uint16_t shard,
                                 std::string& after) {
  auto page = store.scan_rosters(
    {.prefixes = {devices::row_prefix(devices::row_kind::roster_entry, job)},
     .after = after,
     .shard = shard});
  if (!page)
    return page.error();
  if (const auto erased = send_roster_updates(store, job, page->rows, true);
      !erased)
    return erased.error();
  after = std::move(page->next);
  return after.empty();
}

} // namespace troupe::actors
