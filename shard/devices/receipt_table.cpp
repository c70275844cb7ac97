#include "shard/devices/receipt_table.hpp"

#include <vector>

namespace troupe::shard {

namespace {

std::string key_of_receipt(const devices::receipt_id& id) {
  return devices::row_key(devices::row_kind::receipt, id.text());
}

std::string key_of_receipt_count(const std::string& tenant) {
  return devices::row_key(devices::row_kind::receipt_count, tenant);
}

std::string key_of_waiting_list(const std::string& client_id) {
  return devices::row_key(devices::row_kind::waiting_receipts, client_id);
}

/// The head office and the owner of a device read the index of all receipts of
/// the client. Any other tenant reads an index of its own receipts.
std::vector<std::string> receipt_index_keys(const devices::receipt& of) {
  std::vector<std::string> keys;
  if (!of.has_client())
    return keys;
  // The complements put the newest receipt first.
  const auto order =
    devices::receipt_id{~static_cast<std::uint64_t>(of.created_at_ms),
                        ~of.sequence}
      .text();
  const auto add = [&](std::string_view reader) {
    keys.push_back(devices::row_key(devices::row_kind::receipt_index, reader,
                                    of.asked.client_id, order,
                                    of.asked.id.text()));
  };
  add({});
  if (!of.asked.tenant.empty())
    add(of.asked.tenant);
  return keys;
}

} // namespace

void receipt_table::want(const devices::receipt_id& id, row_wants& to) {
  rows_.want(key_of_receipt(id), to);
}

void receipt_table::want_all(const devices::tracking& asked, row_wants& to) {
  if (asked.fingerprint != 0) // Without a key, the ID is new.
    want(asked.id, to);
  rows_.want(key_of_receipt_count(asked.tenant), to);
  if (!asked.client_id.empty())
    rows_.want(key_of_waiting_list(asked.client_id), to);
}

void receipt_table::want_all(const devices::receipt_id& id, row_wants& to) {
  if (const auto found =
        rows_.want_and_peek<devices::receipt>(key_of_receipt(id), to))
    want_all(found->asked, to);
}

devices::waiting_receipts
receipt_table::want_waiting(const std::string& client_id, row_wants& to) {
  if (!has_waiting())
    return {};
  return rows_
    .want_and_peek<devices::waiting_receipts>(key_of_waiting_list(client_id),
                                              to)
    .value_or(devices::waiting_receipts{});
}

std::optional<devices::receipt>
receipt_table::find(const devices::receipt_id& id) const {
  return rows_.find<devices::receipt>(key_of_receipt(id));
}

std::uint64_t receipt_table::count_of(const std::string& tenant) const {
  const auto counts =
    rows_.find<devices::device_counts>(key_of_receipt_count(tenant));
  return counts ? counts->total : 0;
}

void receipt_table::set_count(const std::string& tenant, std::uint64_t count) {
  if (count == 0)
    rows_.erase(key_of_receipt_count(tenant));
  else
    rows_.put(key_of_receipt_count(tenant), devices::device_counts{count});
}

void receipt_table::add(const devices::receipt& created) {
  replace(created, 0);
  for (const auto& key : receipt_index_keys(created))
    rows_.overwrite(key);
  set_count(created.asked.tenant, count_of(created.asked.tenant) + 1);
}

void receipt_table::replace(const devices::receipt& changed,
                            std::int64_t timer_was_ms) {
  rows_.put(key_of_receipt(changed.asked.id), changed);
  rows_.move_timer(timer_kind::receipt, changed.asked.id.text(), timer_was_ms,
                   changed.timer_at_ms);
}

void receipt_table::erase(const devices::receipt& stored) {
  rows_.erase(key_of_receipt(stored.asked.id));
  rows_.move_timer(timer_kind::receipt, stored.asked.id.text(),
                   stored.timer_at_ms, 0);
  for (const auto& key : receipt_index_keys(stored))
    rows_.erase_unread(key);
  set_count(stored.asked.tenant, count_of(stored.asked.tenant) - 1);
}

devices::waiting_receipts
receipt_table::waiting_of(const std::string& client_id) const {
  if (!has_waiting())
    return {};
  // A list is not wanted if the shard had none before the entry. It then exists
  // only if the entry has made it, and is in memory.
  const auto key = key_of_waiting_list(client_id);
  if (!rows_.knows(key))
    return {};
  return rows_.find<devices::waiting_receipts>(key).value_or(
    devices::waiting_receipts{});
}

void receipt_table::set_waiting(const std::string& client_id,
                                const devices::waiting_receipts& list) {
  const auto key = key_of_waiting_list(client_id);
  const bool existed = rows_.contains(key);
  if (list.entries.empty()) {
    rows_.erase(key);
    rows_.change_totals().waiting_lists -= existed ? 1U : 0U;
  } else {
    rows_.put(key, list);
    rows_.change_totals().waiting_lists += existed ? 0U : 1U;
  }
}

} // namespace troupe::shard
