#include "rules/connectors/mqtt/emqx_api.hpp"

#include "base/ascii.hpp"
#include "net/drivers/failure.hpp"

#include <boost/json/serialize.hpp>

namespace troupe::rules::connectors {

namespace json = boost::json;
using namespace net::drivers;
using base::error_kind;

http_options emqx_api_options(const json::object& link) {
  auto address = parse_url(text_of(link, "api"), "api");
  while (address.path.ends_with('/'))
    address.path.pop_back();
  if (!address.path.ends_with("/api/v4"))
    address.path += "/api/v4";
  auto options =
    http_options_of(address.https ? link : json::object{}, address);
  options.connect_timeout = std::chrono::seconds{5};
  options.request_timeout = std::chrono::seconds{30};
  const auto key = secret_of(link, "api_key");
  const auto colon = key.find(':');
  if (colon == 0 || colon == std::string::npos)
    throw bad_setting{"api_key: write the ID and the secret of an application "
                      "of the other broker as ID:SECRET"};
  options.username = key.substr(0, colon);
  options.password = key.substr(colon + 1);
  options.response_max = std::size_t{64} << 20;
  return options;
}

emqx_api::emqx_api(http_options options, std::stop_token stop)
  : options_{std::move(options)},
    stop_{std::move(stop)} {}

emqx_api::~emqx_api() = default;

base::error emqx_api::failed(error_kind kind, const std::string& why) const {
  return {kind, "the other broker's API at " + options_.base.server.text() + ' '
                  + why};
}

base::result<json::object> emqx_api::ask(std::string_view method,
                                         std::string_view target,
                                         std::string body) {
  // libcurl would resolve a client ID such as `..`, and reach another route.
  const auto path = base::lower_case(target.substr(0, target.find('?'))) + '/';
  for (const auto* dots :
       {"/./", "/../", "/%2e/", "/%2e%2e/", "/.%2e/", "/%2e./"})
    if (path.find(dots) != std::string::npos)
      return failed(error_kind::invalid,
                    "cannot be asked for the name . or ..");
  http_response response;
  const auto tried = attempt([&] {
    if (!http_)
      http_ = std::make_unique<http_client>(options_);
    response =
      http_->ask({std::string{method}, options_.base.path + std::string{target},
                  "Content-Type: application/json\n"
                    + std::string{no_forwarding_header} + ": 1\n",
                  std::move(body)},
                 stop_);
  });
  if (tried.what != outcome::kind::done) {
    http_.reset();
    return failed(error_kind::unavailable, "does not answer: " + tried.reason);
  }
  const auto status = "HTTP " + std::to_string(response.status);
  if (response.status == 401 || response.status == 403)
    return failed(error_kind::unavailable,
                  "refuses the request with " + status
                    + "; check move.api_key and its rights");
  auto answer = parse_object(response.body);
  // The plugin for users and ACL rows reports its errors without a code.
  if (response.status == 200
      && (answer.contains("code") || answer.contains("message")))
    return answer;
  return failed(error_kind::unavailable,
                "answers " + status + " with " + cited(response.body)
                  + (response.status < 429
                       ? "; check that move.api names the API of EMQX 4.2 to "
                         "4.4, and that the route's plugin is loaded"
                       : ""));
}

base::result<json::object> emqx_api::call(std::string_view method,
                                          std::string_view target,
                                          std::string body) {
  auto answer = ask(method, target, std::move(body));
  if (answer && (*answer)["code"] != 0)
    return failed(error_kind::invalid, "refuses " + std::string{method} + ' '
                                         + cited(target) + ": "
                                         + cited(json::serialize(*answer)));
  return answer;
}

base::result<json::array> emqx_api::rows(std::string_view target) {
  auto answer = call("GET", target);
  if (!answer)
    return answer.error();
  auto* all = (*answer)["data"].if_array();
  if (all == nullptr || !std::ranges::all_of(*all, &json::value::is_object))
    return failed(error_kind::unavailable, "has no list at " + cited(target));
  return std::move(*all);
}

base::result<json::array> emqx_api::nodes() {
  auto all = rows("/nodes");
  if (!all)
    return all;
  json::array running;
  for (auto& one : *all) {
    auto& row = one.get_object();
    if (const auto* version = row["version"].if_string())
      for (const auto* old : {"4.0", "4.1"})
        if (version->starts_with(old))
          return base::error{error_kind::conflict,
                             "the other broker is EMQX " + cited(*version)
                               + ", which is too old for a move; upgrade it "
                                 "to 4.4 first"};
    if (row["node_status"] != "Stopped")
      running.push_back(std::move(one));
  }
  return running;
}

base::result<std::vector<std::uint64_t>>
emqx_api::statistic(std::string_view name) {
  const auto all = rows("/stats");
  if (!all)
    return all.error();
  std::vector<std::uint64_t> values;
  for (const auto& row : *all) {
    boost::system::error_code missing;
    if (const auto* value =
          row.find_pointer("/stats/" + std::string{name}, missing))
      values.push_back(value->to_number<std::uint64_t>(missing));
  }
  return values;
}

base::result<std::optional<json::object>>
emqx_api::client(std::string_view client_id) {
  auto found = rows("/clients/" + percent_encoded(client_id));
  if (!found)
    return found.error();
  if (found->empty())
    return std::optional<json::object>{};
  return std::optional{std::move(found->front().get_object())};
}

base::result<json::array> emqx_api::subscriptions(std::string_view client_id) {
  return rows("/subscriptions/" + percent_encoded(client_id));
}

} // namespace troupe::rules::connectors
