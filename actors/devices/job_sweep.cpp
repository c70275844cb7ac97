#include "actors/devices/job_sweep.hpp"

#include "devices/row_keys.hpp"

namespace troupe::actors {

namespace {

std::vector<std::string> swept_prefixes(const std::string& job_id,
                                        devices::execution_action action) {
  constexpr auto index = devices::row_kind::execution_index;
  if (action == devices::execution_action::erase)
    return {devices::row_prefix(index, job_id)};
  const auto with_status = [&](devices::execution_status status) {
    return devices::row_prefix(index, job_id, devices::key_part(status));
  };
  std::vector<std::string> prefixes;
  prefixes.push_back(with_status(devices::execution_status::queued));
  if (action == devices::execution_action::cancel_open)
    prefixes.push_back(with_status(devices::execution_status::in_progress));
  return prefixes;
}

} // namespace

job_sweep::job_sweep(const device_store& store)
  : store_(store),
    positions_(store.shard_count()) {}

void job_sweep::advance(const devices::job& subject,
                        devices::execution_action action,
                        const std::vector<std::uint16_t>& shards,
                        job_step& step) {
  const auto move_on = [&](std::uint16_t shard, const std::string& next) {
    positions_[shard] = {next, next.empty()};
    step.has_more = step.has_more || !next.empty();
  };
  std::vector<shard_change> changes;
  std::vector<std::pair<std::uint16_t, std::string>> proposed;
  for (const auto shard : shards) {
    auto page = read_page({.prefixes = swept_prefixes(subject.id, action),
                           .after = positions_[shard].after,
                           .limit = step.batch_size,
                           .shard = shard},
                          step);
    if (!step.check(page))
      continue;
    if (page->rows.empty()) {
      move_on(shard, page->next);
      continue;
    }
    proposed.emplace_back(shard, page->next);
    changes.emplace_back(shard, devices::change{devices::update_executions{
                                  subject.id, action, std::move(page->rows)}});
  }
  if (changes.empty())
    return;
  const auto replies = store_.apply_all(std::move(changes));
  for (std::size_t i = 0; i < replies.size(); ++i)
    if (step.check(replies[i])) {
      move_on(proposed[i].first, proposed[i].second);
      step.has_more = step.has_more || replies[i]->changed != 0;
    }
}

base::result<device_page<std::string>>
job_sweep::read_page(row_scan range, job_step& step) const {
  auto page = store_.scan_names(range);
  if (!page)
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

bool job_sweep::has_finished_all() const {
  return std::all_of(positions_.begin(), positions_.end(),
                     [](const position& one) { return one.has_finished; });
}

void job_sweep::restart() { positions_.assign(positions_.size(), position{}); }

} // namespace troupe::actors
