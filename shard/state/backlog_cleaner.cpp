#include "shard/state/backlog_cleaner.hpp"

#include "base/replayed_features.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

using protocol::drop_reason;

namespace {

/// A connected receiver has this long to finish a message that has expired.
constexpr std::chrono::seconds expiry_grace{5};

} // namespace

void backlog_cleaner::clean(filter_state& row, std::uint64_t up_to) {
  if (row.cleaned >= row.pages_up_to || up_to <= row.cleaned)
    return;
  row.cleaned = up_to;
  to_clean_[row.row.id] = up_to;
}

void backlog_cleaner::sweep(time_point now, bool whose, tenant_counts tenants) {
  sweep_ = true;
  sweep_whose_ = whose;
  sweep_tenants_ = std::move(tenants);
  ask_to_clean(now);
}

void backlog_cleaner::ask_to_clean(time_point now) {
  if (!context_.options.has_disk || cleaning_ != cleaning::idle
      || (to_clean_.empty() && owed_.empty() && !sweep_))
    return;
  clean_wants wants;
  wants.sweep = std::exchange(sweep_, false);
  if (wants.sweep) {
    wants.follows_groups = context_.has(base::features::group_returns);
    wants.in_cluster = context_.options.in_cluster;
    const bool decides = !wants.in_cluster || context_.effects.leads_shard();
    if (decides && context_.options.stored_age_max.count() != 0)
      wants.oldest = now - context_.options.stored_age_max;
    wants.most_bytes = decides ? context_.options.stored_bytes_max : 0;
    wants.owners_in = sweep_whose_ ? context_.options.shards : 0;
    wants.tenants = std::exchange(sweep_tenants_, {});
    // Checksums leave out what has expired by the log's time, on all replicas.
    if (!wants.in_cluster)
      wants.expired_by = now - expiry_grace;
    else if (context_.has(base::features::expiry_sweeps))
      wants.expired_by = context_.applied.now - expiry_grace;
    is_time_behind_ =
      wants.in_cluster && context_.applied.now < now - expiry_grace;
    wants.expiry_places = expiry_places_;
    wants.hints = std::exchange(hints_, {});
  }
  for (const auto& [id, up_to] : std::exchange(to_clean_, {}))
    wants.filters.push_back({id, up_to});
  wants.owed = std::exchange(owed_, {});
  cleaning_ = cleaning::asked;
  context_.effects.read(std::move(wants));
}

bool backlog_cleaner::has_uncounted_page(const clean_finds& found) const {
  std::map<std::uint32_t, std::uint64_t> last_by_filter;
  for (const auto& page : found.pages)
    last_by_filter[page.filter] = page.last;
  return std::any_of(owed_.begin(), owed_.end(), [&](const auto& owed) {
    const auto last = last_by_filter.find(owed.filter);
    return last != last_by_filter.end() && last->second > owed.start();
  });
}

void backlog_cleaner::answer(clean_finds&& found) {
  // A sweep can see the end of a holder whose messages are not counted yet. The
  // next one finds these rows again.
  if (found.swept && found.too_old + found.too_many == 0
      && has_uncounted_page(found)) {
    found.pages.clear();
    found.messages.clear();
    found.count = found.bytes = 0;
  }
  for (const auto& loss : std::exchange(found.discards, {}))
    context_.effects.discarded(loss);
  if (found.swept) {
    sweep_ = false; // One that was asked for meanwhile must not follow at once.
    hints_ = std::move(found.hints);
    pins_ = std::move(found.pins);
    tenant_bytes_ = std::move(found.tenant_bytes);
    expiry_places_ = std::move(found.expiry_places);
  }
  if (found.has_expiring && is_time_behind_ && context_.effects.leads_shard())
    context_.effects.propose_next(
      context_.pass_time(time_command::scope::punctual));
  if (found.too_old != 0)
    context_.effects.dropped(drop_reason::expired, found.too_old);
  if (found.too_many != 0)
    context_.effects.dropped(drop_reason::queue_full, found.too_many);
  for (auto& x : found.excesses)
    context_.effects.propose_next(
      give_up_command{std::move(x.name.share_name), std::move(x.name.filter),
                      x.up_to, x.too_old, x.too_many});
  cleaned_ = std::move(found);
  context_.applied.backlog -=
    std::min<std::uint64_t>(context_.applied.backlog, cleaned_.count);
  context_.applied.backlog_bytes -=
    std::min<std::uint64_t>(context_.applied.backlog_bytes, cleaned_.bytes);
  context_.applied.shared -=
    std::min<std::uint64_t>(context_.applied.shared, cleaned_.messages.size());
  cleaned_with_ = 0;
  cleaning_ = change_count() == 0 ? cleaning::idle : cleaning::answered;
  if (!owed_.empty()) // An idle shard stores nothing, and would not ask again.
    ask_to_clean(context_.applied.now);
}

void backlog_cleaner::take_changes(std::uint64_t index, row_writer& to) {
  for (const auto& x : cleaned_.pruned) {
    const auto last = x.rest.entries.back().sequence;
    if (last != x.last)
      to.page(x.filter, x.last, nullptr);
    to.page(x.filter, last, &x.rest);
  }
  for (const auto& x : cleaned_.pages)
    to.page(x.filter, x.last, nullptr);
  for (const auto sequence : cleaned_.messages)
    to.message(sequence, nullptr);
  if (cleaning_ == cleaning::answered && cleaned_with_ == 0)
    cleaned_with_ = index;
  cleaned_ = {};
}

void backlog_cleaner::stored(std::uint64_t index, time_point now) {
  if (cleaning_ == cleaning::answered && cleaned_with_ != 0
      && cleaned_with_ <= index)
    cleaning_ = cleaning::idle;
  ask_to_clean(now);
}

} // namespace troupe::shard
