// What the API can do, for programs.

#include "admin/api/api_document.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"

#include <boost/json.hpp>

namespace troupe::admin {

namespace {
namespace document_routes {

void document(api_server&, api_request&&, const http_reply& to) {
  static const std::string text =
    boost::json::serialize(api_document(api_subjects(), api_base));
  http_answer made;
  made.content_type = "application/json";
  made.fixed_body = text;
  to(std::move(made));
}

constexpr api_outcome outcomes[] = {
  {200, "The body is the OpenAPI 3.0 document.", any({}, "")}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/openapi.json",
   .summary = "Get the OpenAPI document that describes all calls",
   .access = api_access::anybody,
   .answer = &document,
   .outcomes = outcomes,
   .scope = route_scope::none,
   .redaction = api_redaction::none,
   .strictness = api_strictness::lenient},
};

} // namespace document_routes
} // namespace

std::span<const api_call> document_calls() { return document_routes::calls; }

} // namespace troupe::admin
