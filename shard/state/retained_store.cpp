#include "shard/state/retained_store.hpp"

#include "shard/state/retained_scan.hpp"

#include <algorithm>

namespace troupe::shard {

namespace {

/// The rows in memory, as a scan goes through them.
class table_cursor final : public row_source::cursor {
public:
  using rows = resident_table<retained_row>::map;
  explicit table_cursor(const rows& in) : rows_(in), at_(in.end()) {}
  void seek(std::string_view key) override {
    at_ = rows_.lower_bound(std::string{key});
  }
  void next() override { ++at_; }
  bool valid() const override { return at_ != rows_.end(); }
  std::string_view key() const override { return at_->first; }
  std::string_view value() const override { return {}; }
  const std::optional<retained_row>& row() const { return at_->second.row; }

private:
  const rows& rows_;
  rows::const_iterator at_;
};

} // namespace

void retained_store::retain(const message_ptr& message, std::uint64_t sequence,
                            time_point now) {
  const auto key = retained_key(message->topic());
  // Whatever becomes of this one: nobody is to get the one before it any more.
  const bool too_large =
    message->payload().size() > context_.limits.retained_payload_max;
  if (message->payload().empty() // [MQTT-3.3.1-6]
      || !context_.limits.retains || too_large || message->expired(now)) {
    remove(key);
    if (context_.limits.retains && too_large)
      context_.effects.not_kept(message, no_room::retained_too_large);
    return;
  }
  const auto* old = rows_.find(key);
  if (old == nullptr) {
    if (context_.applied.retained >= context_.limits.retained_max) {
      context_.effects.not_kept(message, no_room::retained_full);
      return;
    }
    ++context_.applied.retained;
    context_.effects.retained_changed(1);
  } else if (old->message->has_expiry()) {
    context_.timers.remove(
      {old->message->expires_at(), timer_kind::retained, key});
  }
  if (message->has_expiry())
    context_.timers.add({message->expires_at(), timer_kind::retained, key});
  retained_row row{message, sequence};
  tenants_.add_retained(row); // first, so that the tenant is not forgotten
  if (old != nullptr)
    tenants_.remove_retained(*old);
  rows_.change(key) = std::move(row);
}

void retained_store::remove(const std::string& key) {
  const auto* old = rows_.find(key);
  if (old == nullptr)
    return;
  if (old->message->has_expiry())
    context_.timers.remove(
      {old->message->expires_at(), timer_kind::retained, key});
  tenants_.remove_retained(*old);
  rows_.erase(key);
  --context_.applied.retained;
  context_.effects.retained_changed(-1);
}

void retained_store::expire(const std::string& key, time_point now) {
  if (const auto* row = rows_.find(key);
      row != nullptr && row->message->expired(now))
    remove(key);
}

void retained_store::on(remove_retained_command& x, time_point) {
  remove(retained_key(x.topic));
}

void retained_store::on(retained_read& x, time_point now) {
  retained_page page;
  page.shard = context_.options.shard;
  page.token = x.token;
  // What is in memory is newer than what the disk had.
  const auto of_disk = pages_.extract({x.filter, x.after, x.limit});
  static const retained_finds nothing;
  const auto& stored = of_disk ? of_disk.mapped() : nothing;
  std::string_view last;
  auto take = [&, left = x.limit](std::string_view key,
                                  const retained_row& row) mutable {
    if (left == 0) {
      page.next = last;
      return false;
    }
    --left;
    last = key;
    if (!row.message->expired(now))
      page.rows.push_back({row.message, row.sequence});
    return true;
  };
  auto next = stored.rows.begin();
  const auto take_stored_before = [&](std::string_view key) {
    for (; next != stored.rows.end() && (key.empty() || next->first < key);
         ++next)
      if (!rows_.is_here(next->first) && !take(next->first, next->second))
        return false;
    return true;
  };
  table_cursor rows{rows_.rows()};
  scan_retained(rows, {}, x.filter, x.after, [&](std::string_view key) {
    if (stored.more && key > stored.rows.back().first)
      return false; // for the next page
    return take_stored_before(key) && (!rows.row() || take(key, *rows.row()));
  });
  if (page.next.empty() && take_stored_before({}) && stored.more)
    page.next = stored.rows.back().first;
  context_.effects.retained(x.who, std::move(page));
}

bool retained_store::has_resident(std::string_view topic) const {
  return rows_.peek(retained_key(topic)) != nullptr;
}

// ---- rows ------------------------------------------------------------------

void retained_store::want(std::string_view topic, row_wants& to) {
  if (auto key = retained_key(topic); !rows_.knows(key))
    to.retained.push_back(std::move(key));
}

void retained_store::want(const retained_read& x, row_wants& to) const {
  if (retained_wants page{x.filter, x.after, x.limit}; !pages_.contains(page))
    to.pages.push_back(std::move(page));
}

void retained_store::supply(row_finds& found) {
  for (auto& [key, row] : found.retained)
    rows_.supply(key, std::move(row));
  for (auto& [asked, page] : found.pages)
    pages_.emplace(std::move(asked), std::move(page));
}

void retained_store::take_changes(std::uint64_t index, row_writer& to) {
  rows_.take_changes(index, [&](const std::string& key, const auto& row) {
    to.retained(key, row ? &*row : nullptr);
  });
}

void retained_store::evict(std::uint64_t stored) {
  rows_.evict(stored);
  pages_.clear(); // of an entry that was lost
}

} // namespace troupe::shard
