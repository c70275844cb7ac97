#pragma once
// What the routes of /api/v4 share. A route translates its request into
// requests to /api/v5, and their answers into its own, without any I/O.

#include "admin/api/api_call.hpp"

#include <boost/json/value.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::admin::v4 {

/// The values of `code` in EMQX 4's answers.
enum class result_code : std::uint8_t {
  success = 0,
  other = 102,
  missing_parameter = 107,
  bad_parameter = 108,
  client_absent = 112,
  bad_topic = 115,
  bad_qos = 116,
};

struct v4_request {
  boost::json::object path{}; ///< the decoded values in the path, by name
  /// The body's members, or the query's, which take precedence.
  boost::json::object fields{};
  boost::json::array items{}; ///< the body of a batch
  /// The JSON as it came. It is valid only during the call of the route.
  std::string_view body{};
  bool has_idempotency_key = false; ///< Each request to /api/v5 carries it.
  std::string_view route{};         ///< the route's declared path
  /// The other broker's rows will follow. So an empty page has the exact
  /// `count`, and the list of bans has all its rows.
  bool is_joined = false;
};

struct v5_request {
  api_method method = api_method::get;
  std::string target{}; ///< the path below /api/v5, with the query
  std::string body{};
};

/// A route's result, or a request and the function that takes its answer.
struct step {
  using continuation = std::function<step(api_result&& answer)>;

  step(api_result last) : result(std::move(last)) {}
  step(v5_request next, continuation with_answer)
    : request(std::move(next)),
      then(std::move(with_answer)) {}

  std::optional<api_result> result;
  v5_request request;
  continuation then;
  std::size_t kept_bytes = 0; ///< the part of the result that `then` has
};

/// How a request, or one item of a batch, has ended.
struct outcome {
  result_code code = result_code::success;
  std::string message{};
  /// EMQX 4 reports errors with status 200. A refusal or an outage keeps its
  /// status, because many programs take 200 for success.
  unsigned status = 200;
};

/// The outcome for an answer of /api/v5.
/// @param invalid, missing  the codes for the statuses 400 and 404
outcome outcome_of(const api_result& answer,
                   result_code invalid = result_code::bad_parameter,
                   result_code missing = result_code::other);

/// `{"code":…}`, with the message if there is one.
api_result result_of(const outcome& ending);
/// `{"code":0,"data":…}`
api_result with_data(boost::json::value data);
/// The result for a parameter of the wrong type or size.
api_result bad_parameter(std::string message);

/// Sends a GET, and answers with what `convert` makes of its body.
/// @param is_lookup  status 404 gives an empty array instead of an error.
step fetch(std::string target,
           std::function<boost::json::value(boost::json::value&&)> convert,
           bool is_lookup = false);
/// Sends a DELETE. As in EMQX 4.4, deleting what does not exist succeeds.
step remove(std::string target);

/// Percent-encodes a value for a path or a query.
std::string url_encoded(std::string_view value);
/// The encoded value that the request's path has for this name.
std::string path_value(const v4_request& request, std::string_view name);
/// A member that is neither missing nor null, or else null.
const boost::json::value* member_of(const boost::json::object& from,
                                    std::string_view name);
/// `YYYY-MM-DD HH:MM:SS` in the node's time zone.
std::string local_time(std::int64_t wall_ms);

} // namespace troupe::admin::v4
