#include "admin/api/api_input.hpp"

#include "admin/api/api_conversion.hpp"
#include "base/ascii.hpp"
#include "config/text.hpp"
#include "server/text/text.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <charconv>
#include <memory>

namespace troupe::admin {

namespace json = boost::json;

namespace {

constexpr std::size_t shown = 64; ///< bytes of what was sent

bool is_choice(std::string_view x, std::string_view all) {
  while (!all.empty()) {
    const auto end = all.find('|');
    if (all.substr(0, end) == x)
      return true;
    all.remove_prefix(end == std::string_view::npos ? all.size() : end + 1);
  }
  return false;
}

std::string choices_of(std::string_view all) {
  std::string made;
  for (const auto x : all)
    made += x == '|' ? std::string{", "} : std::string{x};
  return made;
}

std::string in_range(const api_field& as, std::string_view unit) {
  constexpr api_field free;
  if (as.most == free.most)
    return as.least == free.least
             ? std::string{}
             : " of at least " + std::to_string(as.least) + std::string{unit};
  return " from " + std::to_string(as.least) + " to " + std::to_string(as.most)
         + std::string{unit};
}

/// What a value of it is, in words.
std::string expected(const api_field& as) {
  switch (as.type) {
  case api_type::text:
    return as.choices.empty() ? "a text" : "one of " + choices_of(as.choices);
  case api_type::integer:
    return "a whole number" + in_range(as, "");
  case api_type::number:
    return "a number";
  case api_type::boolean:
    return "true or false";
  case api_type::object:
    return "an object";
  case api_type::map:
    return "an object whose values are strings";
  case api_type::any:
  case api_type::file:
    break;
  }
  return "a value";
}

std::string kind_of(const json::value& x) {
  switch (x.kind()) {
  case json::kind::null:
    return "null";
  case json::kind::bool_:
  case json::kind::int64:
  case json::kind::uint64:
  case json::kind::double_:
    return json::serialize(x);
  case json::kind::string:
    return server::printable(server::shortened(json::serialize(x), shown));
  case json::kind::array:
    return "an array";
  case json::kind::object:
    break;
  }
  return "an object";
}

/// Where a value is, made into text for those that are wrong only.
struct place {
  const place* in = nullptr;
  std::string_view name{};
  std::size_t index = 0;

  std::string text() const {
    if (in == nullptr)
      return {};
    const auto before = in->text();
    if (name.data() == nullptr)
      return before + '[' + std::to_string(index) + ']';
    return before + (before.empty() ? "" : ".")
           + server::printable(server::shortened(name, shown));
  }
};

/// An error message does not repeat the value of such a field.
bool holds_secret(const api_field& as) {
  constexpr std::string_view words[] = {"password", "pwd", "secret", "token"};
  return std::any_of(std::begin(words), std::end(words),
                     [&](std::string_view word) {
                       return as.name.find(word) != std::string_view::npos;
                     });
}

std::string wrong(const json::value& x, const api_field& as, const place& at) {
  const auto text = at.text();
  return (text.empty() ? "the body" : text) + " has to be " + expected(as)
         + (holds_secret(as) ? "" : ", not " + kind_of(x));
}

bool has_size(std::string_view x, const api_field& as) {
  const auto size = static_cast<std::int64_t>(x.size());
  return size >= as.least && size <= as.most;
}

std::string too_many(const std::string& name, std::size_t items,
                     const api_field& as) {
  return (name.empty() ? "the body" : name) + " has " + std::to_string(items)
         + " items, and the limit is " + std::to_string(as.items_max)
         + "; send fewer in one request";
}

/// Applies the limit of `as` to every array and object within `x`.
std::string check_sizes(const json::value& x, const api_field& as,
                        const place& at) {
  if (const auto* items = x.if_array()) {
    if (items->size() > as.items_max)
      return too_many(at.text(), items->size(), as);
    for (std::size_t i = 0; i < items->size(); ++i)
      if (auto no = check_sizes((*items)[i], as, place{&at, {}, i});
          !no.empty())
        return no;
  } else if (const auto* members = x.if_object()) {
    if (members->size() > as.items_max)
      return too_many(at.text(), members->size(), as);
    for (const auto& one : *members)
      if (auto no = check_sizes(
            one.value(), as, place{&at, {one.key().data(), one.key().size()}});
          !no.empty())
        return no;
  }
  return {};
}

std::string check(const json::value& x, const api_field& as, const place& at);

std::string check_object(const json::object& x, const api_field& as,
                         const place& at) {
  for (const auto& one : x) {
    const place its_place{&at, {one.key().data(), one.key().size()}};
    const auto its =
      std::find_if(as.fields.begin(), as.fields.end(), [&](const api_field& y) {
        return y.name == its_place.name || y.name == "*";
      });
    if (its == as.fields.end()) {
      std::string known;
      for (const auto& y : as.fields)
        if (!y.old)
          known += (known.empty() ? "" : ", ") + std::string{y.name};
      return "there is no field " + its_place.text() + "; there are: " + known;
    }
    if (auto no = check(one.value(), *its, its_place); !no.empty())
      return no;
  }
  for (const auto& y : as.fields)
    if (y.required && !x.contains(y.name))
      return place{&at, y.name}.text() + " is missing: it has to be "
             + expected(y);
  return {};
}

std::string check_one(const json::value& x, const api_field& as,
                      const place& at) {
  switch (as.type) {
  case api_type::text: {
    const auto* text = x.if_string();
    if (text == nullptr)
      return wrong(x, as, at);
    const std::string_view its{text->data(), text->size()};
    if (!as.choices.empty() && !is_choice(its, as.choices))
      return wrong(x, as, at);
    return has_size(its, as)
             ? std::string{}
             : at.text() + " has to have" + in_range(as, " bytes")
                 + ", and has " + std::to_string(its.size());
  }
  case api_type::integer: {
    const auto* number = x.if_int64();
    return number != nullptr && *number >= as.least && *number <= as.most
             ? std::string{}
             : wrong(x, as, at);
  }
  case api_type::number:
    return x.is_number() ? std::string{} : wrong(x, as, at);
  case api_type::boolean:
    return x.is_bool() ? std::string{} : wrong(x, as, at);
  case api_type::object:
    return x.is_object() ? check_object(x.get_object(), as, at)
                         : wrong(x, as, at);
  case api_type::map:
    if (!x.is_object())
      return wrong(x, as, at);
    for (const auto& one : x.get_object())
      if (!one.value().is_string())
        return wrong(one.value(), text({}, {}),
                     place{&at, {one.key().data(), one.key().size()}});
    [[fallthrough]];
  case api_type::any:
    return check_sizes(x, as, at);
  case api_type::file:
    break;
  }
  return {};
}

std::string check(const json::value& x, const api_field& as, const place& at) {
  if (x.is_null() && as.nullable)
    return {};
  if (!as.list)
    return check_one(x, as, at);
  const auto* all = x.if_array();
  if (all == nullptr)
    return (at.in == nullptr ? "the body" : at.text())
           + " has to be an array in which each value is " + expected(as)
           + "; it is " + kind_of(x);
  if (all->size() > as.items_max)
    return too_many(at.text(), all->size(), as);
  for (std::size_t i = 0; i < all->size(); ++i)
    if (auto no = check_one((*all)[i], as, place{&at, {}, i}); !no.empty())
      return no;
  return {};
}

/// Of multipart/form-data (RFC 7578), whose first line is the boundary, the
/// first part; else all of it.
std::string_view file_in(std::string_view body) {
  const auto line = body.find("\r\n");
  const auto head = body.find("\r\n\r\n");
  if (!body.starts_with("--") || head == body.npos)
    return body;
  const auto content = body.substr(head + 4);
  return content.substr(
    0, content.find("\r\n" + std::string{body.substr(0, line)}));
}

/// Of a parameter, which is always text.
std::string check_text(std::string_view x, const api_field& as) {
  const auto no = [&] {
    return std::string{as.name} + " has to be " + expected(as) + ", not "
           + server::printable(server::shortened(x, shown));
  };
  if (as.type == api_type::boolean)
    return x == "true" || x == "false" ? std::string{} : no();
  if (as.type == api_type::integer) {
    std::int64_t number = 0;
    const auto* end = x.data() + x.size();
    const auto got = std::from_chars(x.data(), end, number);
    return got.ec == std::errc{} && got.ptr == end && number >= as.least
               && number <= as.most
             ? std::string{}
             : no();
  }
  if (!as.choices.empty() && !is_choice(x, as.choices))
    return no();
  return has_size(x, as)
           ? std::string{}
           : std::string{as.name} + " has to have" + in_range(as, " bytes");
}

/// A list of choices may also be written with commas, which no choice has.
std::vector<std::string> values_of_parameter(std::string given,
                                             const api_field& as) {
  std::vector<std::string> values;
  if (as.list && !as.choices.empty())
    values = config::read_text_list(given).texts;
  if (values.empty())
    values.push_back(std::move(given));
  return values;
}

/// Whether a parameter that the route lacks is meant to narrow the call, so
/// that ignoring it would show or change more than the caller wants.
bool asks_for_less(const api_call& call, std::string name,
                   std::string_view value, std::string_view own_tenant) {
  name = base::lower_case(name);
  const bool changes = call.method != api_method::get;
  if (call.path == "/audit"
      && is_choice(name, "user|username|key|caller|client|clientid|receipt"))
    return true;
  if (is_choice(name, "ns|namespace|tns|tenant"))
    return value.empty() ? changes && own_tenant.empty() : value != own_tenant;
  return !is_choice(value, name == "node" ? "false" : "false|False|FALSE|0")
         && (name == "only_global"
             || (changes && is_choice(name, "node|dry_run|dry-run|dryrun")));
}

/// Whether a change may take an empty parameter for its default, because that
/// selects no more than any other value does.
bool may_be_empty(const api_call& call, std::string_view name,
                  std::string_view own_tenant) {
  if (name == "namespace")
    return !own_tenant.empty()
           || (call.method == api_method::put && call.path == "/files/{name}");
  if (name == "node")
    return call.path == "/backups/{name}";
  return is_choice(name, "name|address|sha256|type|hashed_with");
}

/// Generated clients send these bodies to calls that take none.
bool is_empty_body(std::string_view text) {
  text = base::trimmed(text, " \t\r\n");
  return text.empty() || text == "{}" || text == "null";
}

} // namespace

std::string check(const json::value& x, const api_field& as) {
  return check(x, as, place{});
}

std::string read_parameters(const api_router::found& of, std::string_view query,
                            api_request& into) {
  // An unset variable makes this of `DELETE /trace/$name`.
  if (of.may_lack_name && of.call->method == api_method::del
      && !of.call->path.ends_with('}'))
    return "the path ends with a slash, so a name may be missing; add the "
           "name, or remove the slash to call DELETE "
           + std::string{of.call->path};
  for (const auto& [name, raw] : of.places) {
    auto text = decode_url(raw, false);
    if (!text)
      return "the path's " + std::string{name}
             + " is not correctly percent-encoded: it has to be UTF-8 without "
               "NUL, with each special byte written as % and two hexadecimal "
               "digits";
    into.parameters.emplace_back(name, std::move(*text));
  }
  while (!query.empty()) {
    const auto end = query.find('&');
    const auto one = query.substr(0, end);
    query.remove_prefix(end == std::string_view::npos ? query.size() : end + 1);
    if (one.empty())
      continue;
    const auto sign = one.find('=');
    const auto name = decode_url(one.substr(0, sign), true);
    auto text = sign == std::string_view::npos
                  ? std::string{}
                  : decode_url(one.substr(sign + 1), true);
    if (!name || !text)
      return "the query is not correctly percent-encoded in "
             + server::printable(server::shortened(one, shown))
             + ": it has to be UTF-8 without NUL, with each special byte "
               "written as % and two hexadecimal digits";
    if (name->starts_with('_')) // of browsers, to get by their caches
      continue;
    const auto& known = of.call->parameters;
    const auto its =
      std::find_if(known.begin(), known.end(), [&](const api_field& x) {
        return x.name == *name
               || (x.list && std::string{x.name} + "[]" == *name);
      });
    if (its == known.end()) {
      if (of.call->strictness == api_strictness::lenient
          && !asks_for_less(*of.call, *name, *text, into.who.tenant))
        continue;
      std::string all;
      for (const auto& x : known)
        if (!x.old)
          all += (all.empty() ? "; there are: " : ", ") + std::string{x.name};
      return "there is no parameter "
             + server::printable(server::shortened(*name, shown))
             + (all.empty() ? "; this call takes no parameters" : all);
    }
    // Forms send `page=` for a field that was left empty.
    if (text->empty() && of.call->method == api_method::get
        && (its->type != api_type::text || !its->choices.empty()))
      continue;
    // An empty `ns` widens neither the lookup of one user nor a tenant's call.
    if (text->empty() && its->name == "ns" && its->least > 0
        && (of.call->method == api_method::get || !into.who.tenant.empty()))
      continue;
    // A change must not take an unset variable for "all".
    if (text->empty() && of.call->method != api_method::get
        && !may_be_empty(*of.call, its->name, into.who.tenant))
      return "the parameter " + std::string{its->name}
             + " is empty; give it a value, or leave it out";
    if (!its->list && into.has(its->name))
      return std::string{its->name} + " may be given only once";
    for (auto& value : values_of_parameter(std::move(*text), *its)) {
      if (auto no = check_text(value, *its); !no.empty())
        return no;
      into.parameters.emplace_back(its->name, std::move(value));
    }
  }
  for (const auto& x : of.call->parameters) {
    const auto items = static_cast<std::size_t>(
      std::count_if(into.parameters.begin(), into.parameters.end(),
                    [&](const auto& given) { return given.first == x.name; }));
    if (x.required && items == 0)
      return "the parameter " + std::string{x.name}
             + " is missing: it has to be " + expected(x);
    if (items > std::min(x.items_max, query_items_max))
      return too_many(std::string{x.name}, items,
                      x.at_most(std::min(x.items_max, query_items_max)));
  }
  return {};
}

std::string read_body(const api_call& of, std::string_view text,
                      api_request& into) {
  if (of.body == nullptr)
    return is_empty_body(text) ? std::string{} : "this call takes no body";
  if (of.body->type == api_type::file) {
    into.body = json::string(file_in(text));
    return into.body.as_string().empty() ? "the body has to be a file"
                                         : std::string{};
  }
  if (of.body->unparsed) {
    into.body_text = text;
    return {};
  }
  // A POST whose fields are all optional needs no body.
  if (const auto fields = of.body->fields;
      text.empty() && of.method == api_method::post && !of.body->list
      && !fields.empty()
      && std::none_of(fields.begin(), fields.end(),
                      [](const api_field& x) { return x.required; }))
    text = "{}";
  boost::system::error_code error;
  json::stream_parser parser;
  // In one piece: thousands of small ones would keep this thread and the
  // reactors, which free the messages, waiting for each other.
  parser.reset(json::make_shared_resource<json::monotonic_resource>(
    1'024 + 2 * text.size()));
  const auto read = parser.write_some(text.data(), text.size(), error);
  if (!error && read < text.size()
      && text.find_first_not_of(" \t\r\n", read) != text.npos)
    error = json::error::extra_data;
  if (!error)
    parser.finish(error);
  if (error)
    return "the body is not valid JSON: " + error.message() + " at byte "
           + std::to_string(read);
  std::destroy_at(&into.body); // an assignment would copy it out of there
  std::construct_at(&into.body, parser.release());
  if (of.body->keeps_text)
    into.body_text = text;
  convert_to_declared(into.body, *of.body);
  return check(into.body, *of.body);
}

} // namespace troupe::admin
