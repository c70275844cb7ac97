#include "shard/state/retained_store.hpp"

#include "base/replayed_features.hpp"
#include "protocol/topic.hpp"
#include "shard/state/retained_index.hpp"
#include "shard/state/retained_scan.hpp"
#include "shard/state/retained_searches.hpp"

#include <algorithm>
#include <utility>

namespace troupe::shard {

namespace {

/// The retained copy of a message without an expiry lasts `seconds` from now.
message_ptr with_default_expiry(const message_ptr& message,
                                std::uint32_t seconds, time_point now) {
  if (seconds == 0 || message->has_expiry())
    return message;
  auto made = message->parts();
  const auto waited =
    std::chrono::round<std::chrono::seconds>(now - made.received_at).count();
  made.message_expiry_interval = static_cast<std::uint32_t>(
    std::clamp<std::int64_t>(waited + seconds, seconds, 0xFFFF'FFFE));
  return protocol::message::make(made);
}

} // namespace

retained_store::retained_store(shard_context& context)
  : context_(context),
    rows_(context.options.has_disk),
    searches_(std::make_unique<retained_searches>(context, rows_)) {}

retained_store::~retained_store() = default;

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
    note_topic(key, true);
  } else if (old->message->has_expiry()) {
    context_.timers.remove(
      {old->message->expires_at(), timer_kind::retained, key});
  }
  retained_row row{
    with_default_expiry(message, context_.limits.retained_expiry_s, now),
    sequence};
  if (row.message->has_expiry())
    context_.timers.add({row.message->expires_at(), timer_kind::retained, key});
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
  note_topic(key, false);
}

void retained_store::note_topic(const std::string& key, bool exists) {
  searches_->note_topic(key, exists);
  if ((exists ? removed_ : added_).erase(key) == 0)
    context_.note(exists ? added_ : removed_, key);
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
  if (protocol::has_wildcard(x.filter))
    return searches_->add(std::move(x), now);
  const auto key = retained_key(x.filter);
  const auto stored = read_rows_.extract(key);
  // What is in memory is newer than what the disk had.
  const auto* row = !rows_.is_here(key) && stored && stored.mapped()
                      ? &*stored.mapped()
                      : rows_.peek(key);
  if (row != nullptr && !row->message)
    return; // The row is damaged, and the next leader is asked again.
  retained_page page;
  page.shard = context_.options.shard;
  page.token = x.token;
  if (row != nullptr && key > x.after && x.limit != 0
      && !row->message->expired(now))
    page.rows.push_back({row->message, row->sequence});
  context_.effects.retained(x.who, std::move(page));
}

void retained_store::answer(retained_finds&& found, time_point now) {
  searches_->answer(std::move(found), now);
}

bool retained_store::is_searching() const noexcept {
  return !searches_->is_idle();
}

bool retained_store::has_resident(std::string_view topic) const {
  return rows_.peek(retained_key(topic)) != nullptr;
}

std::uint64_t retained_store::resident_publisher(std::string_view topic) const {
  const auto* row = rows_.peek(retained_key(topic));
  return row != nullptr && row->message ? row->message->publisher() : 0;
}

// ---- rows ------------------------------------------------------------------

void retained_store::want(std::string_view topic, row_wants& to) {
  if (auto key = retained_key(topic); !rows_.knows(key))
    to.retained.push_back(std::move(key));
}

void retained_store::want(const retained_read& x, row_wants& to) const {
  if (!context_.options.has_disk || protocol::has_wildcard(x.filter))
    return;
  if (auto key = retained_key(x.filter);
      !rows_.is_here(key) && !read_rows_.contains(key))
    to.retained_reads.push_back(std::move(key));
}

void retained_store::supply(row_finds& found) {
  for (auto& [key, row] : found.retained)
    rows_.supply(key, std::move(row));
  for (auto& [key, row] : found.retained_reads)
    read_rows_.emplace(std::move(key), std::move(row));
}

void retained_store::take_changes(std::uint64_t index, row_writer& to) {
  rows_.take_changes(index, [&](const std::string& key, const auto& row) {
    to.retained(key, row ? &*row : nullptr);
  });
  if (context_.has(base::features::retained_index))
    take_index_changes(to);
  added_.clear();
  removed_.clear();
}

void retained_store::take_index_changes(row_writer& to) {
  for (const auto* keys : {&added_, &removed_})
    for (const auto& key : *keys)
      for (const auto& index_key : retained_index_keys(key))
        to.retained_index(index_key, keys == &added_);
  // If the disk keeps none of its topics, the index is complete from now on.
  if (const auto count = context_.applied.retained;
      count == added_.size() && (count != 0 || !removed_.empty()))
    to.retained_index(retained_index_mark, count != 0);
}

void retained_store::evict(std::uint64_t stored) {
  rows_.evict(searches_->note_stored(stored));
  read_rows_.clear(); // of an entry that was lost
}

} // namespace troupe::shard
