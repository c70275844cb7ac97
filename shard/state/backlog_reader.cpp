#include "shard/state/backlog_reader.hpp"

#include "protocol/copy_bundle.hpp"
#include "protocol/hash.hpp"
#include "protocol/topic.hpp"
#include "shard/delivery_holders.hpp"
#include "shard/groups/group_dispatch.hpp"
#include "shard/sink_names.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory_resource>
#include <set>

namespace troupe::shard {

using protocol::drop_reason;

namespace {

/// Overlapping filters merge by sequence: one delivery with the highest QoS
/// and all Subscription Identifiers [MQTT-3.3.4-2, -3], or one bundle.
class page_maker {
public:
  page_maker(const fetch_read& asked, std::uint16_t shard, time_point now)
    : asked_(asked),
      self_(protocol::hash64(asked.client_id)),
      shard_(shard),
      now_(now) {}

  /// @returns whether it is on the page.
  bool add(std::uint64_t sequence, const message_ptr& message,
           const holder_row& of, const filter_state* filter) {
    has_seen_any_ = true;
    if (message->qos() == protocol::qos::at_most_once && !of.options.keeps_qos0)
      return false; // Another subscriber of the filter keeps it.
    if (filter != nullptr
        && protocol::hides_dollar_topic(filter->name.filter, message->topic(),
                                        asked_.mount_size))
      return false;
    const bool only = !asked_.only.empty();
    if (only
        && !std::binary_search(asked_.only.begin(), asked_.only.end(),
                               sequence))
      return false;
    // What a rule has matched reaches its target, however late.
    if (!only && message->expired(now_) && !is_sink_holder(asked_.client_id)) {
      expired_.insert(sequence);
      return false;
    }
    if (of.options.no_local && message->publisher() == self_)
      return false;
    const auto granted = std::min(message->qos(), of.options.maximum_qos);
    const bool retain = of.options.retain_as_published && message->retain();
    // They ascend, unless filters overlap.
    auto& out = merged_.try_emplace(merged_.end(), sequence)->second;
    if (!out.message) {
      out.message = message;
      out.position = {shard_, sequence};
      out.qos = granted;
      out.subscription_identifier = of.identifier;
      out.retain = retain;
    } else if (asked_.separates_copies) {
      protocol::bundle_copy(out, {of.identifier, granted, retain});
    } else {
      protocol::merge_copy(out, {of.identifier, granted, retain});
    }
    return true;
  }
  /// @returns how many on it have expired.
  /// @param former_end  is passed even if nothing is stored, or 0.
  std::size_t finish(fetched_page& page, std::uint64_t former_end) {
    if (merged_.size() > asked_.limit) {
      const auto cut =
        std::next(merged_.begin(), static_cast<std::ptrdiff_t>(asked_.limit));
      merged_.erase(cut, merged_.end());
      page.complete = false;
      page.up_to = std::prev(merged_.end())->first;
    }
    // A session's cursor need not move while nothing is stored for it.
    if (page.complete && !has_seen_any_ && !page.only
        && !is_sink_holder(asked_.client_id))
      page.up_to = std::min(page.up_to, std::max(asked_.after, former_end));
    page.messages.reserve(merged_.size());
    for (auto& [sequence, out] : merged_)
      page.messages.push_back(std::move(out));
    // What lies behind this page is looked at again with the next one.
    expired_.erase(expired_.upper_bound(page.up_to), expired_.end());
    return expired_.size();
  }

private:
  const fetch_read& asked_;
  std::uint64_t self_;
  std::uint16_t shard_;
  time_point now_;
  bool has_seen_any_ = false;
  std::pmr::monotonic_buffer_resource memory_;
  std::pmr::map<std::uint64_t, protocol::outbound> merged_{&memory_};
  std::set<std::uint64_t> expired_;
};

/// Whether a message that a node has leased may be finished, although its group
/// does not list it.
bool is_unlisted(const group_state& group, std::uint64_t sequence) {
  return sequence <= group.queued->queue.unlisted_up_to()
         && !group.leased.contains(sequence)
         && !group.queued->queue.is_returned(sequence)
         && !group.refused.waiting().contains(sequence);
}

/// The sequence after which the subscriber still has all of its messages.
std::uint64_t complete_after(const holder_rows& held, filter_table& filters) {
  auto after = held.cursor;
  for (const auto& one : held.all)
    if (!one.gone) {
      const auto* filter = filters.with_id(one.filter);
      after = std::max(
        {after, one.row.start, filter != nullptr ? filter->row.floor : 0});
    }
  return after;
}

} // namespace

void backlog_reader::read_group(const fetch_read& x) {
  std::vector<backlog_finds::one> resident;
  backlog_wants wants;
  const auto* row = filters_.find_group(x.share_name, x.filter);
  for (const auto sequence : x.only) {
    if (row == nullptr || row->group->finished(sequence)
        || (row->group->queued && is_unlisted(*row->group, sequence)))
      continue;
    if (const auto* message = backlog_.find(sequence))
      resident.push_back({sequence, *message, {}});
    else
      wants.only.push_back(sequence);
  }
  if (row == nullptr || wants.only.empty()) {
    finish_group(x, std::move(resident));
    return;
  }
  wants.filters.push_back({row->row.id, wants.only.front() - 1});
  wants.up_to = wants.only.back();
  wants.limit = wants.only.size();
  wants.token = ++context_.last_read_token;
  reading_.emplace(wants.token,
                   fetching{x, backlog_.floor(), std::move(resident)});
  context_.effects.read(std::move(wants));
}

void backlog_reader::finish_group(const fetch_read& x,
                                  std::vector<backlog_finds::one>&& messages) {
  std::sort(messages.begin(), messages.end(), [](const auto& a, const auto& b) {
    return a.sequence < b.sequence;
  });
  fetched_page page;
  page.shard = context_.options.shard;
  page.up_to = context_.applied.sequence;
  page.complete = page.only = true;
  page.messages.reserve(messages.size());
  for (auto& one : messages) {
    auto& out = page.messages.emplace_back();
    out.message = std::move(one.message);
    out.position = {page.shard, one.sequence};
  }
  context_.effects.fetched(x.who, std::move(page));
}

void backlog_reader::on(fetch_read& x, time_point now) {
  if (!x.share_name.empty()) {
    read_group(x);
    return;
  }
  fetched_page page;
  page.shard = context_.options.shard;
  page.complete = true;
  page.only = !x.only.empty();
  auto* held = holders_.find(x.client_id);
  if (x.limit == only_the_cursor && is_sink_holder(x.client_id)) {
    if (is_kept_holder(x.client_id))
      page.up_to = held != nullptr ? complete_after(*held, filters_)
                                   : context_.applied.sequence;
    else
      page.up_to = held != nullptr ? held->cursor : 0;
    context_.effects.fetched(x.who, std::move(page));
    return;
  }
  if (held == nullptr) {
    page.up_to = context_.applied.sequence;
    context_.effects.fetched(x.who, std::move(page));
    return;
  }
  backlog_wants wants;
  wants.up_to = backlog_.floor();
  wants.limit = x.limit;
  wants.only = x.only;
  wants.most_bytes = x.only.empty() ? backlog_wants::page_bytes : 0;
  for (const auto& one : held->all) {
    if (one.gone)
      continue;
    const auto* row = filters_.with_id(one.filter);
    if (row != nullptr && row->shared())
      continue;
    if (const auto after = std::max(x.after, held->done(one));
        after < backlog_.floor())
      wants.filters.push_back({one.filter, after});
  }
  if (wants.filters.empty()) {
    finish_fetch(x, std::move(page), {}, backlog_.floor(), now);
    return;
  }
  wants.token = ++context_.last_read_token;
  reading_.emplace(wants.token, fetching{x, backlog_.floor()});
  holders_.pin(x.client_id);
  context_.effects.read(std::move(wants));
}

void backlog_reader::answer(backlog_finds&& found, time_point now) {
  auto asked = reading_.extract(found.token);
  auto& x = asked.mapped();
  if (!x.what.share_name.empty()) {
    std::move(found.messages.begin(), found.messages.end(),
              std::back_inserter(x.resident));
    finish_group(x.what, std::move(x.resident));
    return;
  }
  holders_.unpin(x.what.client_id);
  fetched_page page;
  page.shard = context_.options.shard;
  page.complete = true;
  page.only = !x.what.only.empty();
  finish_fetch(x.what, std::move(page), std::move(found), x.floor, now);
}

void backlog_reader::finish_fetch(const fetch_read& x, fetched_page&& page,
                                  backlog_finds&& found, std::uint64_t floor,
                                  time_point now) {
  if (page.only
      && backlog_.floor() > floor) { // what was here is on the disk alone now
    auto again = x;
    on(again, now);
    return;
  }
  page.up_to = context_.applied.sequence;
  page_maker made{x, context_.options.shard, now};
  auto* held = holders_.find(x.client_id);
  if (held == nullptr)
    held = &nobody_;
  for (const auto& one : found.messages)
    for (const auto id : one.filters)
      if (const auto* of = find_holder(*held, id);
          of != nullptr && held->done(*of) < one.sequence)
        made.add(one.sequence, one.message, of->row, filters_.with_id(id));
  if (found.more) {
    page.complete = false;
    page.up_to = found.up_to;
  } else if (backlog_.floor() > floor
             && !page.only) { // the rest is there by now
    page.complete = false;
    page.up_to = floor;
  } else {
    for (const auto& one : held->all) {
      const auto* row = filters_.with_id(one.filter);
      if (one.gone || row == nullptr || row->shared())
        continue;
      const auto& listed = row->sequences;
      const auto after = std::max({x.after, held->done(one), floor});
      std::size_t taken = 0;
      for (auto s = std::upper_bound(listed.begin(), listed.end(), after);
           s != listed.end() && taken <= x.limit; ++s)
        taken += made.add(*s, *backlog_.find(*s), one.row, row) ? 1 : 0;
    }
  }
  // A session leaves shard 0 when its cursor has reached the split.
  const auto cut = context_.split && context_.options.shard == 0
                     ? context_.split->sequence
                     : 0;
  const bool is_older =
    std::any_of(held->all.begin(), held->all.end(),
                [cut](const auto& one) { return one.row.start < cut; });
  if (const auto expired = made.finish(page, is_older ? cut : 0);
      expired != 0 && !x.only_inspects) {
    context_.effects.dropped(drop_reason::expired, expired);
    context_.effects.discarded(
      {x.client_id, {}, drop_reason::expired, expired, expired});
  }
  context_.effects.fetched(x.who, std::move(page));
}

} // namespace troupe::shard
