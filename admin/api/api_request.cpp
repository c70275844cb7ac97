#include "admin/api/api_request.hpp"

#include "admin/api/api_call.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <charconv>

namespace troupe::admin {

namespace json = boost::json;

std::string_view to_string(api_method x) noexcept {
  switch (x) {
  case api_method::get:
    return "GET";
  case api_method::post:
    return "POST";
  case api_method::put:
    return "PUT";
  case api_method::del:
    break;
  }
  return "DELETE";
}

const std::string& api_request::parameter(std::string_view name) const {
  static const std::string none;
  const auto at = std::find_if(parameters.begin(), parameters.end(),
                               [&](const auto& x) { return x.first == name; });
  return at == parameters.end() ? none : at->second;
}

bool api_request::has(std::string_view name) const {
  return std::any_of(parameters.begin(), parameters.end(),
                     [&](const auto& x) { return x.first == name; });
}

std::vector<std::string> api_request::all(std::string_view name) const {
  std::vector<std::string> found;
  for (const auto& x : parameters)
    if (x.first == name)
      found.push_back(x.second);
  return found;
}

std::uint64_t api_request::number(std::string_view name,
                                  std::uint64_t otherwise) const {
  const auto& x = parameter(name);
  std::from_chars(x.data(), x.data() + x.size(), otherwise);
  return otherwise;
}

api_result api_result::failure(unsigned status, std::string_view code,
                               std::string_view message) {
  return {status, json::object{{"code", code}, {"message", message}}};
}

api_result api_result::bytes(std::string_view content_type,
                             std::string_view body) {
  api_result made{json::value(json::string(body))};
  made.content_type = content_type;
  return made;
}

api_result api_result::stream(std::string_view content_type, part_source next,
                              std::optional<std::uint64_t> size) {
  api_result made{200, std::nullopt};
  made.content_type = content_type;
  made.next_part = std::move(next);
  made.parts_size = size;
  return made;
}

http_answer to_http(api_result&& x) {
  http_answer made;
  made.status = x.status;
  const bool is_json = x.content_type.empty();
  made.content_type = is_json ? "application/json" : x.content_type;
  if (x.body)
    made.body =
      is_json ? json::serialize(*x.body) : std::string{x.body->as_string()};
  if (x.charge)
    made.charge = x.charge(made.body.capacity());
  made.headers = std::move(x.headers);
  return made;
}

json::value api_page(json::array&& rows, const api_request& of,
                     std::optional<std::size_t> count, bool more) {
  json::object meta{{"page", of.page()}, {"limit", of.limit()}};
  if (count)
    meta["count"] = *count;
  meta["hasnext"] = more;
  json::object made;
  made["data"] = std::move(rows);
  made["meta"] = std::move(meta);
  return made;
}

json::value api_page(json::array&& all, const api_request& of) {
  const auto count = all.size();
  const auto from = std::min(count, (of.page() - 1) * of.limit());
  const auto to = std::min(count, from + of.limit());
  json::array rows(std::make_move_iterator(all.begin() + from),
                   std::make_move_iterator(all.begin() + to));
  return api_page(std::move(rows), of, count, to < count);
}

} // namespace troupe::admin
