// The one source that includes simdjson.

#include "sql/json.hpp"
#include "sql/path.hpp"

#include <simdjson.h>

namespace troupe::sql {

namespace {

namespace dom = simdjson::dom;

/// A parser takes up to 14 times the size of its text, so each thread keeps one
/// only for texts up to this size.
constexpr std::size_t kept_parser_capacity = std::size_t{64} << 10;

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
  const dom::element* parse(std::string_view text) {
    if (text != std::string_view{text_.data(), size_}) {
      size_ = text.copy(text_.data(), text.size());
      is_json_ = parser_.parse(text_.data(), size_, false).get(root_)
                 == simdjson::SUCCESS;
    }
    return is_json_ ? &root_ : nullptr;
  }

private:
  dom::parser parser_;
  dom::element root_;
  std::vector<char> text_;
  std::size_t size_ = 0;
  bool is_json_ = false;
};

/// Makes values of elements.
struct json_converter {
  arena& memory;
  bool all_fit = true; ///< false after an integer of 2^63 or more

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
      all_fit = false;
      break;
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
std::optional<value> pick(const dom::element* root, path_view& path,
                          arena& memory) {
  if (root == nullptr)
    return std::nullopt;
  auto element = *root;
  for (; !path.empty() && !element.is_string(); path = path.subspan(1))
    if (!descend(element, path.front()))
      return value{};
  json_converter converter{memory};
  const auto result = converter.convert(element);
  if (!converter.all_fit)
    return std::nullopt;
  return result;
}

} // namespace

std::optional<value> follow_in_json(std::string_view text, path_view path,
                                    arena& memory) {
  thread_local json_parser kept{kept_parser_capacity};
  const bool is_small = text.size() <= kept_parser_capacity;
  if (!is_small && text.size() > memory.limit() / 4)
    throw arena_full{memory.limit()};
  const auto picked =
    is_small ? pick(kept.parse(text), path, memory)
             : pick(json_parser{text.size()}.parse(text), path, memory);
  if (!picked)
    return std::nullopt;
  return path.empty() ? *picked : follow(*picked, path, memory);
}

std::optional<value> parse_json(std::string_view text, arena& memory) {
  return follow_in_json(text, {}, memory);
}

bool is_utf8(std::string_view bytes) noexcept {
  return bytes.empty() || simdjson::validate_utf8(bytes);
}

} // namespace troupe::sql
