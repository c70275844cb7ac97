#include "admin/api/v4/forwarding.hpp"

#include "admin/api/v4/both_brokers.hpp"
#include "net/drivers/failure.hpp"
#include "server/move/link_options.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

namespace troupe::admin::v4 {

namespace json = boost::json;

namespace {

enum class forwarding : std::uint8_t {
  never,
  lookup,       ///< if this broker has found nothing
  list,         ///< always; the other broker's rows follow
  bans,         ///< always; most are on both brokers
  sum,          ///< always; see `add_data`
  node,         ///< if this broker has found nothing, and the node is there
  subscription, ///< for the clients that are not connected here
  change, ///< always, because both brokers need each user, ACL rule, ban and
          ///< kick
};

forwarding forwarding_of(const route& to) {
  const auto path = to.path;
  // The link carries messages, and Prometheus asks each node for itself.
  if (path.starts_with("/mqtt/publish") || path == "/emqx_prometheus"
      || path == "/")
    return forwarding::never;
  if (path.starts_with("/mqtt/"))
    return forwarding::subscription;
  if (to.method != api_method::get)
    return forwarding::change;
  if (path.starts_with("/auth_") || path.starts_with("/acl"))
    return forwarding::never; // Both brokers have the same.
  if (path.contains("{node}"))
    return forwarding::node;
  if (path.ends_with("{clientid}"))
    return forwarding::lookup;
  if (path == "/clients" || path == "/subscriptions" || path == "/routes")
    return forwarding::list;
  return path == "/banned" ? forwarding::bans : forwarding::sum;
}

/// The errors of users and ACL rows have no code.
bool says_success(const json::object& answer) {
  return server::text_in(answer, "code") == "0";
}

/// `existed` and `noexisted` may answer a request that is repeated because it
/// has not reached the other broker.
bool is_valid_change(std::string_view result) {
  return result == "ok" || result.find("existed") != std::string_view::npos;
}

/// @param results  of users by name, or ACL rows in reverse order.
std::string result_of_item(const json::value& results, const json::array& items,
                           std::size_t index, std::string_view key) {
  if (const auto* rows = results.if_array())
    return server::text_in(rows->at(items.size() - 1 - index).as_object(),
                           "result");
  const auto* item = items[index].if_object();
  return item == nullptr
           ? ""
           : server::text_in(results.as_object(), server::text_in(*item, key));
}

bool says_absent(const json::value& row) {
  const auto* code = row.as_object().if_contains("code");
  return code != nullptr
         && *code == static_cast<int>(result_code::client_absent);
}

/// Puts the other broker's codes into the rows of the forwarded items.
void merge_subscriptions(json::array& here, const json::array& there) {
  std::size_t next = 0;
  for (auto& row : here)
    if (says_absent(row)) {
      const auto& other = there.at(next++);
      row.at("code") = other.at("code");
      row.as_object().erase("message");
    }
}

/// An item of a batch has succeeded only if it has on both brokers. Users are
/// in an object of results, and ACL rules in rows with a `result`.
void merge_accounts(json::value& here, const json::value& there) {
  if (here == "ok" && there.is_string() && there != "ok")
    here = "the other broker: " + std::string{there.get_string()};
  if (here.is_object() && there.is_object())
    for (auto& each : here.get_object())
      if (const auto* other = there.get_object().if_contains(each.key()))
        merge_accounts(each.value(), *other);
  if (!here.is_array() || !there.is_array())
    return;
  // EMQX 4 returns the rows in reverse order.
  for (auto& row : here.get_array())
    for (const auto& other : there.get_array())
      if (std::ranges::all_of(
            std::array{"clientid", "username", "topic", "action"},
            [&](const char* name) {
              return server::text_in(row.as_object(), name)
                     == server::text_in(other.as_object(), name);
            }))
        merge_accounts(row, other);
}

api_result not_forwarded(const route& to, const std::string& why,
                         unsigned status, const api_result& here) {
  const bool is_change = forwarding_of(to) == forwarding::change;
  auto result = result_of(
    {result_code::other,
     is_change ? "this broker has handled the request, but " + why : why,
     status});
  if (!to.is_batch || is_change)
    return result;
  auto& rows = result.body->as_object()["data"] = here.body->at("data");
  for (auto& row : rows.as_array())
    if (says_absent(row))
      row.at("code") = static_cast<int>(result_code::other);
  return result;
}

/// A list is text; see `one_page`.
json::object& parsed_answer(api_result& here) {
  if (!std::exchange(here.content_type, {}).empty())
    here.body = json::parse(here.body->as_string());
  return here.body->as_object();
}

api_result merged(const route& to, api_result here, json::object there) {
  auto& ours = parsed_answer(here);
  const bool has_failed = !says_success(there);
  if (forwarding_of(to) == forwarding::change) {
    // After an error here, this is a repeated request or a mistake. Older
    // releases of EMQX report a kick that finds nobody as an error.
    if (has_failed && says_success(ours) && !says_absent(there))
      return not_forwarded(
        to, "the other broker refuses it: " + json::serialize(there), 200,
        here);
    if (ours.contains("data"))
      merge_accounts(ours["data"], there["data"]);
  } else if (has_failed || !to.is_batch) {
    ours = std::move(there);
  } else {
    merge_subscriptions(ours["data"].as_array(), there["data"].as_array());
  }
  return here;
}

/// Each worker keeps its connection for as long as the link stays the same.
json::object ask_other(const forwardable& request, const std::string& target,
                       const std::stop_token& stop) {
  thread_local std::shared_ptr<const server::link_options> link;
  thread_local std::optional<rules::connectors::emqx_api> api;
  if (std::exchange(link, request.link) != request.link) {
    auto options = link->api;
    options.request_timeout = std::chrono::seconds{10};
    api.emplace(std::move(options), stop);
  }
  auto answer =
    api->ask(to_string(request.to->method),
             net::drivers::percent_encoded(target, "/?&=%+$:@,"), request.body);
  if (!answer)
    throw net::drivers::unavailable(answer.error().message);
  return std::move(*answer);
}

api_result answer_of_both(const forwardable& request, api_result here,
                          const std::stop_token& stop) {
  const auto kind = forwarding_of(*request.to);
  const auto add = kind == forwarding::list   ? &continue_list
                   : kind == forwarding::bans ? &join_bans
                   : kind == forwarding::sum  ? &add_data
                   : kind == forwarding::node ? &ask_remote_node
                                              : nullptr;
  if (add == nullptr)
    return merged(*request.to, std::move(here),
                  ask_other(request, request.target, stop));
  add(request, parsed_answer(here), [&](const std::string& target) {
    auto there = ask_other(request, target, stop);
    if (!says_success(there))
      throw net::drivers::rejected("the other broker refuses it: "
                                   + json::serialize(there));
    return there;
  });
  return here;
}

} // namespace

bool forwardable::covers(const route& to) {
  return forwarding_of(to) != forwarding::never;
}

bool forwardable::is_due(const api_result& here, unsigned v5_status) {
  if (here.status != 200 || !here.body)
    return false;
  const auto& answer = *here.body;
  const auto kind = forwarding_of(*to);
  const auto* list = answer.if_string(); // see `one_page`
  const bool succeeded = list != nullptr || says_success(answer.as_object());
  const bool is_empty = list != nullptr
                          ? list->starts_with(R"({"code":0,"data":[])")
                          : v5_status == 404;
  if (kind == forwarding::node)
    return list != nullptr ? is_empty
                           : !succeeded || answer.at("data") == json::array{};
  if (kind == forwarding::lookup
      || (kind == forwarding::list && fields.contains("clientid")
          && to->path != "/routes"))
    return is_empty;
  if (to->method == api_method::get)
    return succeeded;
  if (to->path == "/banned" && succeeded) // with this broker's defaults
    body = json::serialize(answer.at("data"));
  const bool is_change = kind == forwarding::change;
  if (items.empty() || !succeeded)
    return is_change ? succeeded || to->method == api_method::del
                         || is_valid_change(
                           server::text_in(answer.as_object(), "message"))
                     : says_absent(answer);
  // EMQX would take an ACL row with a misspelt name as one for all clients.
  json::array due;
  const auto& results = answer.at("data");
  const auto key = to->path.substr(to->path.find('_') + 1);
  for (std::size_t i = 0; i < items.size(); ++i)
    if (is_change ? is_valid_change(result_of_item(results, items, i, key))
                  : says_absent(results.at(i)))
      due.push_back(items[i]);
  body = json::serialize(due);
  return !due.empty();
}

void forwarder::send(forwardable request, const api_result& here,
                     const std::function<void(api_result&&)>& done) {
  const auto& to = *request.to;
  const auto accepted =
    workers_.submit([this, request = std::move(request), here, done] {
      try {
        done(answer_of_both(request, here, stop_.get_token()));
      } catch (const net::drivers::failure& failed) {
        done(not_forwarded(*request.to, failed.what(), 503, here));
      } catch (const std::exception&) {
        done(not_forwarded(*request.to,
                           "the other broker's answer is not that of EMQX 4",
                           502, here));
      }
    });
  if (!accepted)
    done(not_forwarded(to, "too many requests wait for the other broker", 503,
                       here));
}

void forwarder::join() {
  stop_.request_stop();
  workers_.join();
}

} // namespace troupe::admin::v4
