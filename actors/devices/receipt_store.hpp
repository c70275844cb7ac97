#pragma once
// Reads and erases the receipts of all shards, from any node. All calls block.

#include "actors/devices/device_store.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::actors {

// An empty `tenant` sees all receipts.

/// An ID that was only given for an idempotency key has no receipt.
base::result<std::optional<devices::receipt>>
find_receipt(device_shared& node, const devices::receipt_id& id);

/// Returns a client's receipts, the newest first. It fails with `invalid`
/// unless `after` is empty or the `next` of a page.
base::result<device_page<devices::receipt>>
scan_receipts(device_shared& node, std::string_view client_id,
              std::string_view tenant, std::string_view after,
              std::size_t limit);

/// Erases a tenant's receipts and idempotency keys.
base::result<void> erase_receipts_of(device_shared& node,
                                     const std::string& tenant);

} // namespace troupe::actors
