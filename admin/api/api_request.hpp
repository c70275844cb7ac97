#pragma once
// A request that was understood, and what is answered to it.

#include "admin/http/http_message.hpp"
#include "admin/operations/access/api_role.hpp"
#include "base/result.hpp"
#include "devices/persons.hpp"

#include <boost/json/value.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::admin {

struct api_call;
class upload_reader;

/// Who asks.
struct api_caller {
  enum class kind : std::uint8_t { nobody, key, person };
  kind as = kind::nobody;
  std::string name{}; ///< of the key or the person
  api_role role = api_role::viewer;
  bool sees_payloads = false;
  /// The tenant to which the role is limited. Empty for the head office.
  std::string tenant{};
  /// A dashboard user who may do nothing but change their password.
  bool password_expired = false;
  devices::person_list persons{}; ///< for the approval of jobs
  /// A caller without credentials who gets no names on the pages of metrics.
  bool is_kept_from_names = false;
  std::string display_name{}; ///< see `person::display_name`
};

struct api_request {
  const api_call* call = nullptr;
  api_caller who{};
  std::string from{};      ///< address of the other side
  std::string token{};     ///< the bearer token, see `needs_token`
  std::string path{};      ///< of a call that changes something, as it came
  bool wants_json = false; ///< `Accept` names it; for calls with another answer
  /// Each parameter of the path and the query, decoded and checked; a repeated
  /// one as often as it came.
  std::vector<std::pair<std::string_view, std::string>> parameters{};
  boost::json::value body{}; ///< checked; null if the call has none
  /// The JSON as it came, if the body is declared `with_text`. Unlike `body`,
  /// it has the exact numbers.
  std::string body_text{};
  /// The body of a call that declares `streamed_file`.
  std::shared_ptr<upload_reader> upload{};
  /// The sorted result of `find_own_devices`.
  std::vector<std::string> own_devices{};
  /// For `api_target::stored_topic`, the filters that the key is bound to.
  std::vector<std::string> bound_topics{};
  /// The header, unchecked, if the route `takes_idempotency_key`.
  std::optional<std::string> idempotency_key{};

  /// Empty if it is missing.
  const std::string& parameter(std::string_view name) const;
  bool has(std::string_view name) const;
  std::vector<std::string> all(std::string_view name) const;
  std::uint64_t number(std::string_view name, std::uint64_t otherwise) const;
  std::size_t page() const { return number("page", 1); }
  std::size_t limit() const { return number("limit", 100); }
};

/// A status with a body of JSON, or none.
struct api_result {
  unsigned status = 200;
  std::optional<boost::json::value> body{};
  std::vector<std::pair<std::string_view, std::string>> headers{};
  std::string_view content_type{}; ///< static; if set, `body` is the bytes
  /// What the audit log records in place of a request body that has secrets.
  std::optional<boost::json::value> audited{};
  /// What the audit log records in place of the answer of the path's GET.
  std::optional<boost::json::value> audited_before{};
  /// Returns the next part of a body, and an empty one at its end. It may
  /// block.
  using part_source = std::function<base::result<std::string>()>;
  part_source next_part{};                   ///< see `stream`
  std::optional<std::uint64_t> parts_size{}; ///< see `stream`
  /// Makes `http_answer::charge` for the size of the body. It may be empty.
  std::function<std::shared_ptr<const void>(std::size_t)> charge{};

  api_result(boost::json::value x) : body(std::move(x)) {} // NOLINT: an answer
  api_result(unsigned code, std::optional<boost::json::value> x)
    : status(code),
      body(std::move(x)) {}
  /// `{"code":"…","message":"…"}`
  static api_result failure(unsigned status, std::string_view code,
                            std::string_view message);
  static api_result nothing() { return {204, std::nullopt}; }
  /// 200 with a body that is no JSON.
  static api_result bytes(std::string_view content_type, std::string_view body);
  /// 200 with a body in parts, for a blocking handler. A worker calls `next`
  /// whenever the client has taken the last part, after the handler has
  /// returned. An error closes the connection before the end of the body.
  /// @param size  of all parts, if it is known.
  static api_result stream(std::string_view content_type, part_source next,
                           std::optional<std::uint64_t> size = std::nullopt);
};

http_answer to_http(api_result&& x);

/// Rows of one page: `{"data":[…],"meta":{"page":1,"limit":100,"count":7,
/// "hasnext":false}}`.
/// @param count  of all pages; nullopt: not known.
boost::json::value api_page(boost::json::array&& rows, const api_request& of,
                            std::optional<std::size_t> count, bool more);
/// Likewise, cut out of all rows.
boost::json::value api_page(boost::json::array&& all, const api_request& of);

} // namespace troupe::admin
