#include "admin/operations/messages/receipts.hpp"

#include "actors/devices/receipt_store.hpp"
#include "actors/node.hpp"
#include "actors/operations/tracked_messages.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/operation_table.hpp"
#include "auth/tenant_name.hpp"
#include "base/wall_time.hpp"
#include "devices/topics.hpp"
#include "protocol/topic.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <utility>

namespace troupe::admin::ops {

namespace {

boost::json::value receipt_view(const devices::receipt& shown,
                                const std::string& reader) {
  std::string_view topic = shown.topic;
  // The topics of a tenant's registered devices have no prefix.
  if (const auto prefix = auth::tenant_prefix(reader);
      topic.starts_with(prefix))
    topic.remove_prefix(prefix.size());
  boost::json::object view;
  view["id"] = shown.asked.id.text();
  view["clientid"] = shown.asked.client_id;
  view["topic"] = topic;
  view["state"] = devices::name_of(shown.state);
  if (!shown.is_waiting() && shown.reason != devices::receipt_reason::none)
    view["reason"] = devices::name_of(shown.reason);
  view["created_at"] = base::print_time(shown.created_at_ms);
  if (!shown.is_waiting())
    view["finished_at"] = base::print_time(shown.finished_at_ms);
  if (!shown.asked.sender.empty()
      && (reader.empty() || reader == shown.asked.tenant))
    view["sender"] = shown.asked.sender;
  if (!shown.asked.tenant.empty())
    view["namespace"] = shown.asked.tenant;
  return boost::json::value(std::move(view));
}

/// Whether the reader is a tenant, and the client is one of its devices.
base::result<bool> owns_receiver(actors::shared_state& node,
                                 const std::string& reader,
                                 const std::string& client_id) {
  if (reader.empty() || !devices::is_device_name(client_id))
    return false;
  const auto found = actors::device_store{node}.find(client_id);
  if (!found)
    return found.error();
  return found->has_value() && (*found)->settings.tenant == reader;
}

/// The owner of a device sees the state of the head office's commands to it,
/// but neither their topic nor their sender.
/// @returns nullopt if the reader sees nothing of the receipt.
std::optional<boost::json::value>
visible_receipt(const devices::receipt& stored, const std::string& reader,
                bool is_owner) {
  if (reader.empty() || stored.asked.tenant == reader)
    return std::make_optional(receipt_view(stored, reader));
  if (!is_owner || !stored.asked.tenant.empty())
    return std::nullopt;
  devices::receipt outline;
  outline.asked.id = stored.asked.id;
  outline.asked.client_id = stored.asked.client_id;
  outline.state = stored.state;
  outline.reason = stored.reason;
  outline.created_at_ms = stored.created_at_ms;
  outline.finished_at_ms = stored.finished_at_ms;
  auto view = receipt_view(outline, reader);
  view.as_object()["hidden"] = true;
  return std::make_optional(std::move(view));
}

base::result<void> check_receipt_filter(const list_receipts& request) {
  if (request.client_id.empty()
      || request.client_id.size()
           > actors::tracking_request::client_id_bytes_max
      || !protocol::is_valid_utf8(request.client_id))
    return invalid("name the client whose receipts you want, with a client ID "
                   "of 1 to 256 bytes");
  const auto& states = devices::receipt_state_names;
  if (!request.state.empty()
      && std::find(states.begin(), states.end(), request.state) == states.end())
    return invalid("the state "
                   + in_quotes(server::shortened(request.state, 64))
                   + " has to be waiting, acknowledged, expired or discarded");
  if (request.limit == 0)
    return invalid("the limit has to be at least 1");
  return {};
}

} // namespace

base::error no_such_receipt(std::string_view id) {
  return not_found(
    "there is no receipt " + in_quotes(server::shortened(id, 64))
    + ": its message was published without one, or "
      "devices.receipt_retention has passed; a key sees only the "
      "receipts of its own tenant and topics");
}

operation_result show_receipt::run(const operation_context& context) const {
  const auto parsed = devices::receipt_id::parse(id);
  if (!parsed)
    return invalid("the ID " + in_quotes(server::shortened(id, 64))
                   + " has to have 32 hexadecimal digits; use the id with "
                     "which the message was accepted");
  auto& node = context.node.shared();
  const auto found = actors::find_receipt(node, *parsed);
  if (!found)
    return found.error();
  const auto& receipt = *found;
  if (!receipt)
    return no_such_receipt(id);
  base::result<bool> is_owner = false;
  if (receipt->asked.tenant.empty())
    is_owner = owns_receiver(node, tenant, receipt->asked.client_id);
  if (!is_owner)
    return is_owner.error();
  if (auto view = visible_receipt(*receipt, tenant, *is_owner))
    return std::move(*view);
  return no_such_receipt(id);
}

operation_result list_receipts::run(const operation_context& context) const {
  if (const auto valid = check_receipt_filter(*this); !valid)
    return valid.error();
  const auto is_owner = owns_receiver(context.node.shared(), tenant, client_id);
  if (!is_owner)
    return is_owner.error();
  const auto indexed_for = *is_owner ? std::string{} : tenant;
  // With a state, a page may end early although more receipts follow.
  constexpr std::size_t reads_max = 64;
  boost::json::array rows;
  auto after = cursor;
  for (std::size_t i = 0; i < reads_max && rows.size() < limit; ++i) {
    auto page = actors::scan_receipts(
      context.node.shared(), client_id, indexed_for, after,
      std::min(limit - rows.size(), devices::change_items_max));
    if (!page)
      return page.error();
    for (const auto& row : page->rows)
      if (state.empty() || devices::name_of(row.state) == state)
        if (auto view = visible_receipt(row, tenant, *is_owner))
          rows.push_back(std::move(*view));
    after = std::move(page->next);
    if (after.empty())
      break;
  }
  boost::json::object reply;
  reply["data"] = std::move(rows);
  auto& meta = reply["meta"].emplace_object();
  meta["limit"] = limit;
  meta["hasnext"] = !after.empty();
  if (!after.empty())
    meta["cursor"] = after;
  return boost::json::value(std::move(reply));
}

operation_list receipt_operations() {
  return entries_of<show_receipt, list_receipts>;
}

} // namespace troupe::admin::ops
