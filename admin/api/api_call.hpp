#pragma once
// How a call of the HTTP API is declared: routing, checks of what comes and the
// OpenAPI document are made from this alone.

#include "admin/api/api_policy.hpp"
#include "admin/api/api_request.hpp"
#include "base/text_file.hpp"

#include <cstdint>
#include <limits>
#include <span>
#include <string_view>
#include <variant>
#include <vector>

namespace troupe::admin {

class api_server;

enum class api_type : std::uint8_t {
  text,
  integer,
  number,
  boolean,
  object, ///< with `fields`
  map,    ///< texts by names that the caller chooses
  any,
  file, ///< a whole body: as it is, or the part of multipart/form-data
};

/// The limit of every list in a request, unless its field states another one.
inline constexpr std::size_t default_items_max = 10'000;
/// The most times that a query may repeat a parameter.
inline constexpr std::size_t query_items_max = 1'000;

/// A value: a parameter, a field of an object, or a whole body.
struct api_field {
  std::string_view name;
  api_type type = api_type::text;
  std::string_view help{};
  std::span<const api_field> fields{};
  /// The only texts that it may be, `a|b|c`; empty: any.
  std::string_view choices{};
  /// Of integers; of texts the bytes they have.
  std::int64_t least = std::numeric_limits<std::int64_t>::min();
  std::int64_t most = std::numeric_limits<std::int64_t>::max();
  bool required = false;
  bool list = false;     ///< several of it; a parameter is repeated then
  bool nullable = false; ///< or null
  bool old = false;      ///< taken for old programs, and not shown
  /// In a request: the most items of a list or a map, and of each array or
  /// object within a value of the type `any`.
  std::size_t items_max = default_items_max;
  bool streamed = false;   ///< see `streamed_file`
  bool keeps_text = false; ///< see `api_request::body_text`
  /// The handler gets only `api_request::body_text`, and checks it itself.
  bool unparsed = false;
  bool may_be_text = false; ///< only in a response

  constexpr api_field must() const {
    auto x = *this;
    x.required = true;
    return x;
  }
  constexpr api_field one_of(std::string_view all) const {
    auto x = *this;
    x.choices = all;
    return x;
  }
  constexpr api_field in(std::int64_t from, std::int64_t to) const {
    auto x = *this;
    x.least = from;
    x.most = to;
    return x;
  }
  constexpr api_field many() const {
    auto x = *this;
    x.list = true;
    return x;
  }
  constexpr api_field at_most(std::size_t items) const {
    auto x = *this;
    x.items_max = items;
    return x;
  }
  constexpr api_field or_null() const {
    auto x = *this;
    x.nullable = true;
    return x;
  }
  constexpr api_field or_text() const {
    auto x = *this;
    x.may_be_text = true;
    return x;
  }
  constexpr api_field with_text() const {
    auto x = *this;
    x.keeps_text = true;
    return x;
  }
  constexpr api_field only_text() const {
    auto x = *this;
    x.unparsed = true;
    return x;
  }
  constexpr api_field outdated() const {
    auto x = *this;
    x.old = true;
    return x;
  }
};

constexpr api_field text(std::string_view name, std::string_view help) {
  return {name, api_type::text, help};
}
constexpr api_field integer(std::string_view name, std::string_view help) {
  return {name, api_type::integer, help};
}
constexpr api_field number(std::string_view name, std::string_view help) {
  return {name, api_type::number, help};
}
constexpr api_field boolean(std::string_view name, std::string_view help) {
  return {name, api_type::boolean, help};
}
constexpr api_field map(std::string_view name, std::string_view help) {
  return {name, api_type::map, help};
}
constexpr api_field any(std::string_view name, std::string_view help) {
  return {name, api_type::any, help};
}
constexpr api_field object(std::string_view name, std::string_view help,
                           std::span<const api_field> fields) {
  return {name, api_type::object, help, fields};
}
/// A body that is no JSON. A call gets its content as a text.
inline constexpr api_field uploaded_file{"filename", api_type::file};
/// A raw body of any size, for a blocking handler. The handler reads it from
/// `api_request::upload`, and has to enforce a limit of its own.
inline constexpr api_field streamed_file{
  .name = "file", .type = api_type::file, .streamed = true};
/// A body: a value without a name.
constexpr api_field object(std::span<const api_field> fields) {
  return {{}, api_type::object, {}, fields};
}
/// `{"data":[…],"meta":{…}}`, see `api_page`.
constexpr api_field page_of(std::span<const api_field> fields) {
  return {"data", api_type::object, {}, fields};
}

/// Of calls that answer pages, among `parameters`.
inline constexpr api_field page_parameter =
  integer("page", "The page number, starting at 1").in(1, 1'000'000'000);
inline constexpr api_field encoding_parameter =
  text("encoding",
       "The file's encoding, unless it is UTF-8 or has a byte order mark")
    .one_of(base::text_encodings);
inline constexpr api_field limit_parameter =
  integer("limit", "The number of rows on a page; 100 by default")
    .in(1, 10'000);

inline constexpr api_field missing_node_fields[] = {
  text("node", "The name of the node").must(),
  text("reason", "Why it did not answer").must()};
/// `node_rows::missing` in a response; it is absent if all nodes have answered.
inline constexpr api_field missing_nodes_field =
  object("missing", "The nodes that did not answer", missing_node_fields)
    .many();

struct api_outcome {
  unsigned status;
  std::string_view help;
  api_field body{}; ///< without fields: there is none
  bool has_body = false;
  bool paged = false; ///< `body` is that of each row
  /// The media type of a response that is no JSON, or not always; else empty.
  std::string_view media_type{};

  constexpr api_outcome(unsigned code, std::string_view what)
    : status(code),
      help(what) {}
  constexpr api_outcome(unsigned code, std::string_view what, api_field x)
    : status(code),
      help(what),
      body(x),
      has_body(true),
      paged(x.name == "data") {}

  constexpr api_outcome sent_as(std::string_view type) const {
    auto x = *this;
    x.media_type = type;
    return x;
  }
};

enum class api_method : std::uint8_t { get, post, put, del };
std::string_view to_string(api_method x) noexcept;

/// Who may have an answer.
enum class api_access : std::uint8_t {
  anybody,
  authenticated, ///< every role
  read,          ///< viewers and administrators; no side effects, no payloads
  payloads,      ///< like `read`, but a viewer needs the scope `payloads`
  publish,       ///< publishers and administrators
  consume,       ///< consumers and administrators
  change,        ///< administrators
  people,        ///< administrators that logged in: no key
  audit,         ///< auditors and administrators
};

/// How a route limits the key or the dashboard user of a tenant to that tenant.
enum class api_tenancy : std::uint8_t {
  closed,   ///< It does not, so such a caller gets status 403.
  no_data,  ///< It shows and changes nothing but the caller's own login.
  by_owner, ///< Objects that `api_caller::tenant` does not own are missing.
  by_topic, ///< Topics in requests and responses are below the tenant's prefix.
  by_name,  ///< The path's `{ns}` is missing unless it is the caller's tenant.
};

/// Answers at once, or later on the API's thread: must not wait.
using api_quick = void (*)(api_server& api, api_request&& request,
                           const http_reply& to);
/// Has a thread of its own for as long as it needs, and may ask reactors,
/// shards, the disk and other nodes.
using api_patient = api_result (*)(api_server& api, const api_request& request);

struct api_call {
  api_method method;
  /// Below `/api/v5`; a part in braces is one segment: `/clients/{clientid}`.
  std::string_view path;
  std::string_view summary;
  api_access access;
  std::variant<api_quick, api_patient> answer;
  /// Of the query, and those of the path if there is something to say.
  std::span<const api_field> parameters{};
  std::span<const api_outcome> outcomes{};
  const api_field* body = nullptr; ///< null: there is none
  /// If it is open, the handler has to filter as this says, and
  /// tests/admin/tenant_routes_test.py needs a probe that shows it.
  api_tenancy tenants = api_tenancy::closed;
  route_scope scope = route_scope::unset;
  api_pool pool = api_pool::unset;
  api_auditing audit = api_auditing::unset;
  api_redaction redaction = api_redaction::unset;
  api_strictness strictness = api_strictness::unset;
  api_target target = api_target::none;
  /// A dashboard user whose password has expired may still use the route.
  bool allows_expired_password = false;
  /// The handler gets `api_request::token`.
  bool needs_token = false;
  /// The handler gets `api_request::idempotency_key`.
  bool takes_idempotency_key = false;
  /// `http.prometheus_needs_key = false` opens the route as far as `/metrics`
  /// is open. The handler has to apply `metrics_audience`.
  bool is_scraped = false;

  constexpr bool streams_body() const {
    return body != nullptr && body->streamed;
  }
};

/// These two declare the policy of a route that a function has built.
constexpr api_call in_scope(route_scope scope, api_call call) {
  call.scope = scope;
  return call;
}
constexpr api_call in_pool(api_pool pool, api_call call) {
  call.pool = pool;
  return call;
}

/// Calls about one subject, which is a section of the document.
struct api_subject {
  api_subject(std::string_view title, std::span<const api_call> declared,
              const api_defaults& defaults = {});

  std::string_view name;
  /// The declared calls, with the defaults in the place of all that is `unset`.
  std::vector<api_call> calls;
};

} // namespace troupe::admin
