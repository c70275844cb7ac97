// Keeps the filters that a client has sent, and ends the subscriptions that
// they no longer lead to (ADR 81).

#include "actors/clients/access/client_rewrites.hpp"
#include "actors/clients/session/subscription_handler.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace troupe::actors {

namespace {

/// The result borrows from `stored`.
protocol::subscription_filter
parts_of_stored(const shard::subscription_record& stored) {
  using kind = protocol::subscription_filter::kind;
  return {stored.exclusive            ? kind::exclusive
          : stored.share_name.empty() ? kind::plain
                                      : kind::shared,
          stored.share_name, stored.filter};
}

/// @param own  the subscription's filter without the mountpoint
protocol::sent_filters_ptr make_sent_filters(std::vector<std::string>&& texts,
                                             std::string_view own) {
  if (texts.size() == 1 && texts.front() == own)
    return nullptr;
  return std::make_shared<const protocol::sent_filters>(
    protocol::sent_filters{std::move(texts)});
}

} // namespace

bool subscription_handler::note_sent(const protocol::subscription_filter& what,
                                     std::string_view sent, bool existed) {
  const auto before = table().sent_for(here(), what);
  if (!before && sent.empty())
    return false;
  const auto own = client().mount().remove(what.filter);
  if (sent.empty())
    sent = own;
  std::vector<std::string> texts;
  if (before && !before->is_guess) {
    if (before->has(sent))
      return false;
    texts = before->texts;
  } else if (!before && existed) {
    texts.emplace_back(own);
  }
  if (texts.size() == protocol::sent_filters::count_max)
    texts.erase(texts.begin());
  texts.emplace_back(sent);
  table().set_sent(here(), what, make_sent_filters(std::move(texts), own));
  return true;
}

bool subscription_handler::is_result_of(
  const protocol::subscription_filter& what, std::string_view sent) {
  const auto its = table().sent_for(here(), what);
  return table().contains(here(), what)
         && (its ? its->has(sent)
                 : client().mount().remove(what.filter) == sent);
}

bool subscription_handler::restore_sent(
  const std::vector<shard::subscription_record>& stored) {
  auto rewrites = stored_rewrites_of(client());
  // The connection does not have its session yet, which has the client ID.
  rewrites.from.who.client_id = owner_.view().client_id;
  for (const auto& record : stored) {
    if (record.stream_cursor || (rewrites.rules == nullptr && !record.sent))
      continue;
    const auto one = rewrites.resumed(record);
    table().set_sent(here(), parts_of_stored(record), one.sent);
    may_have_former_ = may_have_former_ || !rewrites.changes_of(one).empty();
  }
  return may_have_former_;
}

void subscription_handler::end_former() {
  may_have_former_ = false;
  const auto rewrites = stored_rewrites_of(client());
  pending_request request;
  request.token = owner_.new_token();
  for (const auto& one : table().describe(here())) {
    const bool is_exclusive = one.share_name == "$exclusive";
    shard::subscription_record record{is_exclusive ? "" : one.share_name,
                                      one.filter, one.options, one.identifier,
                                      is_exclusive};
    const auto what = parts_of_stored(record);
    const auto own = client().mount().remove(one.filter);
    auto left = one.sent ? one.sent->texts : std::vector{std::string{own}};
    const auto size_before = left.size();
    for (const auto& next : rewrites.changes_of(one))
      if (is_result_of({what.what, what.share_name, next.filter}, next.sent))
        std::erase(left, next.sent);
    if (left.size() == size_before || !table().contains(here(), what))
      continue;
    if (!left.empty()) {
      record.sent = make_sent_filters(std::move(left), own);
      table().set_sent(here(), what, record.sent);
      owner_.keep_subscription(record, true, record.held(), request);
    } else if (record.share_name.empty()) {
      remove(what, request);
    }
  }
  if (request.waiting != 0)
    requests_.add(std::move(request));
}

} // namespace troupe::actors
