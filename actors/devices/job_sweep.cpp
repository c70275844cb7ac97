#include "actors/devices/job_sweep.hpp"

#include "actors/devices/device_shared.hpp"
#include "devices/row_keys.hpp"

namespace troupe::actors {

namespace {

std::vector<std::string> swept_prefixes(const std::string& job_id,
                                        devices::execution_action action,
                                        bool skips_offline) {
  constexpr auto index = devices::row_kind::execution_index;
  if (action == devices::execution_action::erase)
    return {devices::row_prefix(index, job_id)};
  const auto with_status = [&](devices::execution_status status) {
    return devices::row_prefix(index, job_id, devices::key_part(status));
  };
  std::vector<std::string> prefixes;
  if (skips_offline)
    prefixes = {devices::row_prefix(devices::row_kind::online_index),
                devices::row_prefix(devices::row_kind::roster_entry, job_id,
                                    devices::eager_roster)};
  else
    prefixes.push_back(with_status(devices::execution_status::queued));
  if (action == devices::execution_action::cancel_open)
    prefixes.push_back(with_status(devices::execution_status::in_progress));
  return prefixes;
}

} // namespace

job_sweep::job_sweep(const device_shared& node, const device_store& store)
  : node_(node),
    store_(store),
    positions_(store.shard_count()) {}

void job_sweep::advance(const devices::job& subject,
                        devices::execution_action action,
                        const std::vector<std::uint16_t>& shards,
                        job_step& step) {
  const auto before = positions_;
  auto unfinished = shards;
  const auto commands = apply_in_rounds(node_, store_, subject, [&] {
    return read_round(subject, action, unfinished, step);
  });
  for (const auto& one : commands)
    if (one.reply && step.check(*one.reply))
      step.has_more = step.has_more || (*one.reply)->changed != 0;
    else
      positions_[one.change.first] = before[one.change.first];
  for (const auto shard : shards)
    if (const auto& after = positions_[shard].after; !after.empty())
      step.has_more = step.has_more || after != before[shard].after;
}

std::vector<job_command>
job_sweep::read_round(const devices::job& subject,
                      devices::execution_action action,
                      std::vector<std::uint16_t>& shards, job_step& step) {
  std::vector<job_command> commands;
  for (const auto shard : std::exchange(shards, {})) {
    auto page = read_page(
      {.prefixes = swept_prefixes(subject.id, action, skips_offline(shard)),
       .after = positions_[shard].after,
       .limit = step.batch_size,
       .shard = shard},
      step);
    if (!step.check(page))
      continue;
    positions_[shard] = {page->next, page->next.empty(), skips_offline(shard)};
    if (!page->next.empty())
      shards.push_back(shard);
    if (!page->rows.empty())
      commands.push_back(
        {{shard, devices::change{devices::update_executions{
                   subject.id, action, std::move(page->rows)}}}});
  }
  return commands;
}

base::result<device_page<std::string>>
job_sweep::read_page(row_scan range, job_step& step) const {
  // With so few jobs, every page fits, and its devices need not be read.
  constexpr std::size_t few_jobs = 3;
  auto page = store_.scan_names(range);
  if (!page || node_.records.revisions(devices::job_records).size() <= few_jobs)
    return page;
  const auto rows = store_.find_all(page->rows);
  if (!rows)
    return rows.error();
  std::vector<std::size_t> open_jobs;
  open_jobs.reserve(rows->size());
  for (const auto& row : *rows)
    open_jobs.push_back(row ? row->open_jobs.size() : 0);
  range.limit = step.fit(open_jobs);
  if (range.limit == rows->size())
    return page;
  return store_.scan_names(std::move(range));
}

void job_sweep::skip_offline(std::uint16_t shard) {
  positions_[shard] = {.skips_offline = true};
}

bool job_sweep::has_finished_all() const {
  return std::all_of(positions_.begin(), positions_.end(),
                     [](const position& one) { return one.has_finished; });
}

void job_sweep::restart() { positions_.assign(positions_.size(), position{}); }

} // namespace troupe::actors
