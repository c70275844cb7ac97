#include "actors/devices/receipt_store.hpp"

#include "actors/devices/device_row_reader.hpp"
#include "actors/devices/device_shared.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"
#include "devices/row_keys.hpp"
#include "shard/devices/device_codec.hpp"
#include "shard/split/split_record.hpp"

#include <utility>
#include <vector>

namespace troupe::actors {

namespace {

base::error damaged_receipt(const shard::record_error& failure) {
  return {base::error_kind::internal,
          std::string{"a receipt cannot be read: "} + failure.what()};
}

/// Leaves out the IDs without a row.
base::result<std::vector<devices::receipt>>
read_receipts(device_shared& node,
              const std::vector<devices::receipt_id>& ids) try {
  std::vector<device_row_reader::address> addresses;
  addresses.reserve(ids.size());
  for (const auto& id : ids)
    if (id.shard() < node.shard_count())
      addresses.emplace_back(
        id.shard(), devices::row_key(devices::row_kind::receipt, id.text()));
  const auto values = device_row_reader{node, {}}.values(addresses);
  if (!values)
    return values.error();
  std::vector<devices::receipt> found;
  for (const auto& value : *values)
    if (value)
      found.push_back(shard::decode_device_row<devices::receipt>(*value));
  return found;
} catch (const shard::record_error& failure) {
  return damaged_receipt(failure);
}

/// An index key ends with the order and the ID, which have the same form.
bool is_receipt_position(std::string_view text) {
  constexpr auto half = devices::receipt_id::text_size;
  return text.size() == 2 * half
         && devices::receipt_id::parse(text.substr(0, half))
         && devices::receipt_id::parse(text.substr(half));
}

base::result<void> erase_receipts_in(device_shared& node, std::uint16_t number,
                                     const std::string& tenant) try {
  const device_row_reader reader{node, {}};
  row_scan range{.prefixes = {devices::row_prefix(devices::row_kind::receipt)},
                 .shard = number};
  do {
    auto page = reader.scan(range);
    if (!page)
      return page.error();
    devices::erase_receipts erasure;
    for (const auto& row : page->rows)
      if (const auto one =
            shard::decode_device_row<devices::receipt>(row.second);
          one.asked.tenant == tenant)
        erasure.ids.push_back(one.asked.id);
    if (!erasure.ids.empty())
      if (const auto done =
            device_store{node}.apply(number, {std::move(erasure)});
          !done)
        return done.error();
    range.after = std::move(page->next);
  } while (!range.after.empty());
  return {};
} catch (const shard::record_error& failure) {
  return damaged_receipt(failure);
}

} // namespace

base::result<std::optional<devices::receipt>>
find_receipt(device_shared& node, const devices::receipt_id& id) {
  // A call that is repeated after a split names the topic's new shard.
  auto found = read_receipts(
    node, id.shard() != 0 && node.records.find(shard::split_record::key)
            ? std::vector{id.in_shard(0), id}
            : std::vector{id});
  if (!found)
    return found.error();
  std::optional<devices::receipt> visible;
  for (auto& one : *found)
    if (one.has_client())
      visible = std::move(one);
  return visible;
}

base::result<device_page<devices::receipt>>
scan_receipts(device_shared& node, std::string_view client_id,
              std::string_view tenant, std::string_view after,
              std::size_t limit) {
  if (!after.empty() && !is_receipt_position(after))
    return base::error{base::error_kind::invalid,
                       "the cursor is not valid; pass the meta.cursor of the "
                       "previous page"};
  constexpr auto half = devices::receipt_id::text_size;
  const auto prefix =
    devices::row_prefix(devices::row_kind::receipt_index, tenant, client_id);
  row_scan range{.prefixes = {prefix}, .limit = limit};
  if (!after.empty())
    range.after = prefix + std::string{after}.insert(half, 1, '\0');
  const auto keys = device_row_reader{node, {}}.scan(std::move(range));
  if (!keys)
    return keys.error();
  std::vector<devices::receipt_id> ids;
  for (const auto& row : keys->rows)
    if (const auto id =
          devices::receipt_id::parse(devices::last_part(row.first)))
      ids.push_back(*id);
  auto found = read_receipts(node, ids);
  if (!found)
    return found.error();
  device_page<devices::receipt> page{std::move(*found)};
  if (!keys->next.empty())
    page.next = keys->next.substr(prefix.size()).erase(half, 1);
  return page;
}

base::result<void> erase_receipts_of(device_shared& node,
                                     const std::string& tenant) {
  std::vector<device_row_reader::address> addresses;
  addresses.reserve(node.shard_count());
  for (std::size_t i = 0; i < node.shard_count(); ++i)
    addresses.emplace_back(
      static_cast<std::uint16_t>(i),
      devices::row_key(devices::row_kind::receipt_count, tenant));
  const auto counts = device_row_reader{node, {}}.values(addresses);
  if (!counts)
    return counts.error();
  for (std::size_t i = 0; i < addresses.size(); ++i)
    if ((*counts)[i])
      if (auto erased = erase_receipts_in(node, addresses[i].first, tenant);
          !erased)
        return erased;
  return {};
}

} // namespace troupe::actors
