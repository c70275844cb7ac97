#include "admin/operations/receipts.hpp"

#include "actors/devices/receipt_store.hpp"
#include "actors/node.hpp"
#include "actors/operations/tracked_messages.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/operation_table.hpp"
#include "auth/tenant_name.hpp"
#include "base/wall_time.hpp"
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
  if (!shown.asked.tenant.empty())
    view["namespace"] = shown.asked.tenant;
  return boost::json::value(std::move(view));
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
  const auto found =
    actors::find_receipt(context.node.shared(), *parsed, tenant);
  if (!found)
    return found.error();
  if (const auto& receipt = *found)
    return receipt_view(*receipt, tenant);
  return no_such_receipt(id);
}

operation_result list_receipts::run(const operation_context& context) const {
  if (const auto valid = check_receipt_filter(*this); !valid)
    return valid.error();
  // With a state, a page may end early although more receipts follow.
  constexpr std::size_t reads_max = 64;
  boost::json::array rows;
  auto after = cursor;
  for (std::size_t i = 0; i < reads_max && rows.size() < limit; ++i) {
    auto page = actors::scan_receipts(
      context.node.shared(), client_id, tenant, after,
      std::min(limit - rows.size(), devices::change_items_max));
    if (!page)
      return page.error();
    for (const auto& row : page->rows)
      if (state.empty() || devices::name_of(row.state) == state)
        rows.push_back(receipt_view(row, tenant));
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
