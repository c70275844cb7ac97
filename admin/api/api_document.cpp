#include "admin/api/api_document.hpp"

#include "admin/api/api_path.hpp"
#include "admin/api/driver_fields.hpp"
#include "base/ascii.hpp"
#include "base/version.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <limits>
#include <ranges>

namespace troupe::admin {

namespace json = boost::json;

namespace {

constexpr std::string_view introduction =
  "Programs authenticate with HTTP Basic and an API key. Dashboard users send "
  "the bearer token from POST /login. GET /status needs neither, and returns "
  "200 while the node accepts clients and 503 otherwise. On a node of a "
  "standby site, /ready returns 404, and publishing and consuming return 503."
  "\n\nA value of a "
  "neighbouring type is converted: \"1\" to a number, \"true\" to a boolean, "
  "and a number or a boolean to a string. A field that is null counts as "
  "missing, unless that would widen the target of a job. "
  "An unknown field in a body is refused. An unknown query parameter "
  "is ignored, except by the routes of devices, jobs and files, and by a "
  "DELETE of a whole collection or one that takes "
  "filters. It is always refused if it would narrow the call: ns, namespace, "
  "tns, tenant, only_global, and node or dry_run in a change. Every list in a "
  "request has a limit, and a longer list is refused "
  "with status 400. The request line and the headers together may have 8 KiB.";

std::string_view type_of(api_type x) {
  switch (x) {
  case api_type::text:
    return "string";
  case api_type::integer:
    return "integer";
  case api_type::number:
    return "number";
  case api_type::boolean:
    return "boolean";
  case api_type::object:
  case api_type::map:
  case api_type::any:
  case api_type::file:
    break;
  }
  return "object";
}

/// Only requests have limits on their lists.
enum class direction : std::uint8_t { request, response };

json::object schema_of(const api_field& x, direction way);

json::object schema_of_object(const api_field& x, direction way) {
  json::object made{{"type", "object"}};
  json::object fields;
  json::array required;
  for (const auto& one : x.fields) {
    if (one.old)
      continue;
    if (one.name == driver_schema::further_settings.name) {
      made["additionalProperties"] = true;
      continue;
    }
    fields[one.name] = schema_of(one, way);
    if (one.required)
      required.emplace_back(one.name);
  }
  made["properties"] = std::move(fields);
  if (!required.empty())
    made["required"] = std::move(required);
  return made;
}

json::object schema_of_one(const api_field& x, direction way) {
  constexpr api_field free;
  if (x.type == api_type::object)
    return schema_of_object(x, way);
  json::object made;
  if (x.type != api_type::any)
    made["type"] = type_of(x.type);
  if (x.type == api_type::map)
    made["additionalProperties"] = json::object{{"type", "string"}};
  if (way == direction::request && x.type == api_type::any)
    made["maxItems"] = x.items_max;
  if (way == direction::request
      && (x.type == api_type::any || x.type == api_type::map))
    made["maxProperties"] = x.items_max;
  if (!x.choices.empty()) {
    json::array all;
    for (const auto choice : std::views::split(x.choices, '|'))
      all.emplace_back(std::string_view{choice});
    made["enum"] = std::move(all);
  }
  const bool is_text = x.type == api_type::text;
  if (x.least != free.least)
    made[is_text ? "minLength" : "minimum"] = x.least;
  if (x.most != free.most)
    made[is_text ? "maxLength" : "maximum"] = x.most;
  return made;
}

json::object schema_of(const api_field& x, direction way) {
  auto made = schema_of_one(x, way);
  if (x.may_be_text) {
    json::array choices;
    choices.emplace_back(std::move(made));
    choices.emplace_back(json::object{{"type", "string"}});
    made = json::object{};
    made["oneOf"] = std::move(choices);
  }
  if (x.list)
    made = json::object{{"type", "array"}, {"items", std::move(made)}};
  if (x.list && way == direction::request)
    made["maxItems"] = x.items_max;
  if (x.nullable)
    made["nullable"] = true;
  if (!x.help.empty())
    made["description"] = x.help;
  return made;
}

json::object content_of(json::object&& schema) {
  return {{"application/json", json::object{{"schema", std::move(schema)}}}};
}

json::object content_of_body(const api_field& x) {
  if (x.type != api_type::file)
    return content_of(schema_of(x, direction::request));
  const json::object file{{"type", "string"}, {"format", "binary"}};
  if (x.streamed)
    return {{"application/octet-stream", json::object{{"schema", file}}}};
  return {
    {"multipart/form-data",
     json::object{{"schema", json::object{{"type", "object"},
                                          {"properties",
                                           json::object{{x.name, file}}}}}}}};
}

json::object page_schema(const api_field& row) {
  return {{"type", "object"},
          {"required", json::array{"data", "meta"}},
          {"properties",
           json::object{
             {"data",
              json::object{{"type", "array"},
                           {"items", schema_of_one(row, direction::response)}}},
             {"meta", json::object{{"$ref", "#/components/schemas/meta"}}}}}};
}

json::object responses_of(const api_call& x) {
  json::object made;
  for (const auto& one : x.outcomes) {
    json::object its{{"description", one.help}};
    if (one.has_body)
      its["content"] =
        content_of(one.paged ? page_schema(one.body)
                             : schema_of(one.body, direction::response));
    else if (one.status >= 400)
      its["content"] = content_of({{"$ref", "#/components/schemas/error"}});
    if (!one.media_type.empty()) {
      auto& content = its["content"];
      if (!content.is_object())
        content.emplace_object();
      auto& schema = content.get_object()[one.media_type]
                       .emplace_object()["schema"]
                       .emplace_object();
      schema["type"] = "string";
      if (!one.media_type.starts_with("text/"))
        schema["format"] = "binary";
    }
    made[std::to_string(one.status)] = std::move(its);
  }
  made["default"] = json::object{{"$ref", "#/components/responses/refused"}};
  return made;
}

json::array parameters_of(const api_call& x) {
  json::array made;
  std::vector<std::string_view> places;
  for (const auto segment : segments_of(x.path))
    if (segment.starts_with('{'))
      places.push_back(segment.substr(1, segment.size() - 2));
  for (const auto name : places)
    made.push_back(json::object{{"name", name},
                                {"in", "path"},
                                {"required", true},
                                {"schema", json::object{{"type", "string"}}}});
  for (const auto& one : x.parameters) {
    if (one.old)
      continue;
    if (const auto place = std::find(places.begin(), places.end(), one.name);
        place != places.end()) {
      made[static_cast<std::size_t>(place - places.begin())]
        .as_object()["description"] = one.help;
      continue;
    }
    auto schema =
      schema_of(one.at_most(std::min(one.items_max, query_items_max)),
                direction::request);
    schema.erase("description");
    made.push_back(json::object{{"name", one.name},
                                {"in", "query"},
                                {"required", one.required},
                                {"description", one.help},
                                {"schema", std::move(schema)}});
  }
  if (x.takes_idempotency_key)
    made.push_back(json::object{
      {"name", "Idempotency-Key"},
      {"in", "header"},
      {"required", false},
      {"description", "Up to 255 printable ASCII characters. A repetition of "
                      "the request with this key publishes nothing again"},
      {"schema", json::object{{"type", "string"}}}});
  return made;
}

std::string_view access_name(api_access x) {
  switch (x) {
  case api_access::anybody:
    return "Needs no authentication.";
  case api_access::authenticated:
    return "For every role.";
  case api_access::payloads:
    return "For administrators, and viewers with the scope payloads.";
  case api_access::consume:
    return "For consumers, administrators, and publishers with the scope "
           "consume.";
  case api_access::read:
    return "For viewers and administrators.";
  case api_access::publish:
    return "For publishers and administrators.";
  case api_access::change:
    return "For administrators.";
  case api_access::audit:
    return "For auditors and administrators.";
  case api_access::people:
    break;
  }
  return "For administrators that logged in; keys are refused.";
}

/// The value of `x-access`, for programs that check who may use a route.
std::string_view access_level(api_access access) {
  switch (access) {
  case api_access::anybody:
    return "anybody";
  case api_access::authenticated:
    return "authenticated";
  case api_access::read:
    return "read";
  case api_access::payloads:
    return "payloads";
  case api_access::publish:
    return "publish";
  case api_access::consume:
    return "consume";
  case api_access::change:
    return "change";
  case api_access::audit:
    return "audit";
  case api_access::people:
    break;
  }
  return "people";
}

/// The value of `x-tenants`, which says how a route filters for tenants.
std::string_view tenancy_name(api_tenancy how) {
  switch (how) {
  case api_tenancy::no_data:
    return "no_data";
  case api_tenancy::by_owner:
    return "by_owner";
  case api_tenancy::by_topic:
    return "by_topic";
  case api_tenancy::by_name:
    return "by_name";
  case api_tenancy::closed:
    break;
  }
  return "closed";
}

json::object operation_of(const api_call& x, std::string_view subject) {
  json::object made{{"tags", json::array{subject}},
                    {"summary", x.summary},
                    {"description", access_name(x.access)},
                    {"x-access", access_level(x.access)},
                    {"x-tenants", tenancy_name(x.tenants)},
                    {"responses", responses_of(x)}};
  if (auto its = parameters_of(x); !its.empty())
    made["parameters"] = std::move(its);
  if (x.body != nullptr)
    made["requestBody"] =
      json::object{{"required", true}, {"content", content_of_body(*x.body)}};
  if (x.access == api_access::anybody)
    made["security"] = json::array{};
  return made;
}

json::object components() {
  const auto typed = [](std::string_view type) {
    return json::object{{"type", type}};
  };
  json::object meta{
    {"type", "object"},
    {"properties", json::object{{"page", typed("integer")},
                                {"limit", typed("integer")},
                                {"count", typed("integer")},
                                {"count_estimated", typed("boolean")},
                                {"cursor", typed("string")},
                                {"hasnext", typed("boolean")},
                                {"hidden", typed("boolean")},
                                {"partial", typed("boolean")},
                                {"missing", schema_of(missing_nodes_field,
                                                      direction::response)}}}};
  json::object error{
    {"type", "object"},
    {"required", json::array{"code", "message"}},
    {"properties",
     json::object{{"code", typed("string")}, {"message", typed("string")}}}};
  json::object made;
  made["schemas"] =
    json::object{{"meta", std::move(meta)}, {"error", std::move(error)}};
  made["responses"] = json::object{
    {"refused",
     json::object{
       {"description", "The request is invalid or not permitted."},
       {"content", content_of({{"$ref", "#/components/schemas/error"}})}}}};
  made["securitySchemes"] = json::object{
    {"key", json::object{{"type", "http"}, {"scheme", "basic"}}},
    {"token", json::object{{"type", "http"}, {"scheme", "bearer"}}}};
  return made;
}

} // namespace

json::object api_document(std::span<const api_subject> all,
                          std::string_view base) {
  json::object paths;
  json::array tags;
  for (const auto& subject : all) {
    tags.push_back(json::object{{"name", subject.name}});
    for (const auto& x : subject.calls) {
      const auto method = base::lower_case(to_string(x.method));
      auto& at = paths[x.path];
      if (!at.is_object())
        at = json::object{};
      at.get_object()[method] = operation_of(x, subject.name);
    }
  }
  json::object made;
  made["openapi"] = "3.0.3";
  made["info"] = json::object{{"title", "Troupe"},
                              {"version", TROUPE_VERSION},
                              {"description", introduction}};
  made["servers"] = json::array{json::object{{"url", base}}};
  made["security"] = json::array{json::object{{"key", json::array{}}},
                                 json::object{{"token", json::array{}}}};
  made["tags"] = std::move(tags);
  made["paths"] = std::move(paths);
  made["components"] = components();
  return made;
}

} // namespace troupe::admin
