// The one source that includes simdjson.

#include "rules/sql/json.hpp"
#include "rules/sql/json_outline.hpp"
#include "rules/sql/long_numbers.hpp"
#include "rules/sql/path.hpp"

#include <charconv>
#include <simdjson.h>

namespace troupe::rules::sql {

namespace {

namespace dom = simdjson::dom;

/// A parser takes up to 14 times the size of its text, so each thread keeps one
/// only for texts up to this size.
constexpr std::size_t kept_parser_capacity = std::size_t{64} << 10;

/// simdjson refuses or rounds long numbers, so it gets a text in which the nth
/// of them is replaced with this plus n. No other number of that text is as
/// large, since every integer from here on is a long number.
constexpr std::uint64_t first_stand_in = std::uint64_t{1} << 63;

struct json_document {
  dom::element root;
  std::vector<std::string_view> long_numbers;
};

/// Remembers its last text: the fields of a rule, the next rule and the
/// templates of their actions all look into the same payload.
class json_parser {
public:
  explicit json_parser(std::size_t capacity)
    : text_(capacity + simdjson::SIMDJSON_PADDING) {
    // simdjson counts the document as a level.
    if (parser_.allocate(capacity, depth_max + 1) != simdjson::SUCCESS)
      throw std::bad_alloc{};
  }

  /// @returns nullptr if it is no JSON; otherwise valid until the next call.
  const json_document* parse(std::string_view text) {
    if (text != std::string_view{text_.data(), size_}) {
      is_json_ = false; // of the empty text, if what follows throws
      size_ = 0;
      const std::string_view copy{text_.data(),
                                  text.copy(text_.data(), text.size())};
      document_.long_numbers = long_numbers_in(copy);
      auto parsed = document_.long_numbers.empty()
                      ? parser_.parse(copy.data(), copy.size(), false)
                      : parse_with_stand_ins(copy);
      is_json_ = std::move(parsed).get(document_.root) == simdjson::SUCCESS;
      size_ = copy.size();
    }
    return is_json_ ? &document_ : nullptr;
  }

private:
  simdjson::simdjson_result<dom::element>
  parse_with_stand_ins(std::string_view text) {
    std::string changed;
    const char* rest = text.data();
    auto stand_in = first_stand_in;
    for (const auto number : document_.long_numbers) {
      changed.append(rest, number.data()).append(std::to_string(stand_in++));
      rest = number.data() + number.size();
    }
    changed.append(rest, text.data() + text.size());
    return parser_.parse(changed.data(), changed.size(), true);
  }

  dom::parser parser_;
  json_document document_; ///< borrows from `parser_` and `text_`
  std::vector<char> text_;
  std::size_t size_ = 0;
  bool is_json_ = false;
};

/// Makes values of elements.
struct json_converter {
  arena& memory;
  std::span<const std::string_view> long_numbers;

  value convert(dom::element element) {
    switch (element.type()) {
    case dom::element_type::ARRAY:
      return convert(element.get_array().value_unsafe());
    case dom::element_type::OBJECT:
      return convert(element.get_object().value_unsafe());
    case dom::element_type::STRING:
      return make_text(memory, element.get_string().value_unsafe());
    case dom::element_type::INT64:
      return value::integer(element.get_int64().value_unsafe());
    case dom::element_type::DOUBLE:
      return value::floating(element.get_double().value_unsafe());
    case dom::element_type::BOOL:
      return value::boolean(element.get_bool().value_unsafe());
    case dom::element_type::UINT64:
      return *long_number(memory.copy(
        long_numbers[element.get_uint64().value_unsafe() - first_stand_in]));
    case dom::element_type::NULL_VALUE:
      break;
    }
    return value::null();
  }

  value convert(dom::array array) {
    array_builder result{memory, array.size()};
    for (const auto item : array)
      result.add(convert(item));
    return result.finish();
  }

  value convert(dom::object object) {
    map_builder result{memory, object.size()};
    for (const auto each : object)
      result.put(memory.copy(each.key), convert(each.value));
    return result.finish();
  }
};

/// Moves `element` to its child. @returns whether there is one.
bool descend(dom::element& element, value step) {
  bool found = false;
  if (step.is_text() && element.is_object()) {
    const dom::object object = element.get_object().value_unsafe();
    // Not `at_key`: of a repeated key the last counts, as in a whole map.
    for (const auto each : object) {
      if (each.key == step.as_text()) {
        element = each.value;
        found = true;
      }
    }
  } else if (step.is_integer() && element.is_array()) {
    const dom::array array = element.get_array().value_unsafe();
    const auto position = position_of(step.as_integer(), array.size());
    found = position && array.at(*position).get(element) == simdjson::SUCCESS;
  }
  return found;
}

/// Follows `path` to its end or to a text, and leaves the rest of it.
std::optional<value> pick(const json_document* document, path_view& path,
                          arena& memory) {
  if (document == nullptr)
    return std::nullopt;
  auto element = document->root;
  for (; !path.empty() && !element.is_string(); path = path.subspan(1))
    if (!descend(element, path.front()))
      return value{};
  return json_converter{memory, document->long_numbers}.convert(element);
}

std::optional<value> parse_and_pick(std::string_view text, path_view& path,
                                    arena& memory) {
  thread_local json_parser kept{kept_parser_capacity};
  if (text.size() <= kept_parser_capacity)
    return pick(kept.parse(text), path, memory);
  if (text.size() > memory.limit() / 4)
    throw arena_full{memory.limit()};
  return pick(json_parser{text.size()}.parse(text), path, memory);
}

/// Of a number that `json_outline` has checked.
value plain_number(std::string_view json, arena& memory) {
  const bool is_negative = json[0] == '-';
  std::uint64_t digits = 0;
  std::uint64_t scale = 0; // stays 0 without a point
  for (const char x : json.substr(is_negative ? 1 : 0)) {
    scale = x == '.' ? 1 : 10 * scale;
    digits = x == '.' ? digits : 10 * digits + (x - '0');
  }
  if (scale == 0)
    return value::integer(is_negative ? -digits : digits);
  // Up to 15 digits are exact as a double, so one division rounds correctly.
  double x = (is_negative ? -1.0 : 1.0) * static_cast<double>(digits);
  if (json.size() <= 16)
    return value::floating(x / static_cast<double>(scale));
  if (long_number(json))
    return value::long_decimal(memory.copy(json));
  std::from_chars(json.data(), json.data() + json.size(), x);
  return value::floating(x);
}

/// Of what `json_outline::find` returns.
std::optional<value> outlined_value(std::string_view json, arena& memory) {
  if (json.empty())
    return value{};
  if (json[0] == '-' || (json[0] >= '0' && json[0] <= '9'))
    return plain_number(json, memory);
  if (json[0] == 't' || json[0] == 'f')
    return value::boolean(json[0] == 't');
  if (json[0] == '"' && json.find('\\') == std::string_view::npos)
    return make_text(memory, json.substr(1, json.size() - 2));
  return parse_json(json, memory);
}

} // namespace

std::optional<value> follow_in_json(std::string_view text, path_view path,
                                    arena& memory) {
  // On the heap, so that threads without rules do not pay for it.
  thread_local const auto outline = std::make_unique<json_outline>();
  const auto picked = outline->read(text)
                        ? outlined_value(outline->find(path), memory)
                        : parse_and_pick(text, path, memory);
  if (!picked)
    return std::nullopt;
  return path.empty() ? *picked : follow(*picked, path, memory);
}

std::optional<value> parse_json(std::string_view text, arena& memory) {
  path_view whole;
  return parse_and_pick(text, whole, memory);
}

} // namespace troupe::rules::sql
