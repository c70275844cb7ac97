#include "devices/shadow_node.hpp"

#include "net/number_text.hpp"

#include <boost/json/basic_parser_impl.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

namespace troupe::devices {

namespace {

/// Bounds the recursion of all functions on nodes. Shadows allow far less.
constexpr std::size_t parser_depth_max = 64;

std::optional<double> double_of(std::string_view text) {
  double value = 0;
  return net::read_number(text, value) ? std::optional{value} : std::nullopt;
}

/// Integers are compared exactly, also where a double cannot tell them apart.
bool are_equal_numbers(std::string_view a, std::string_view b) {
  const auto is_nonzero_integer = [](std::string_view text) {
    return text.find_first_of(".eE") == std::string_view::npos && text != "0"
           && text != "-0";
  };
  if (is_nonzero_integer(a) && is_nonzero_integer(b))
    return a == b;
  return double_of(a) == double_of(b);
}

void sort_members(std::vector<shadow_node>& members) {
  const auto out_of_order = [](const shadow_node& a, const shadow_node& b) {
    return a.key >= b.key;
  };
  if (std::adjacent_find(members.begin(), members.end(), out_of_order)
      == members.end())
    return;
  std::reverse(members.begin(), members.end()); // `unique` keeps the first.
  std::stable_sort(
    members.begin(), members.end(),
    [](const shadow_node& a, const shadow_node& b) { return a.key < b.key; });
  const auto same_key = [](const shadow_node& a, const shadow_node& b) {
    return a.key == b.key;
  };
  members.erase(std::unique(members.begin(), members.end(), same_key),
                members.end());
}

/// The handler of a `boost::json::basic_parser`.
class node_builder {
public:
  using kind = shadow_node::kind;
  using view = boost::json::string_view;
  using error = boost::json::error_code;

  static constexpr auto no_limit = std::numeric_limits<std::size_t>::max();
  static constexpr std::size_t max_array_size = no_limit;
  static constexpr std::size_t max_object_size = no_limit;
  static constexpr std::size_t max_string_size = no_limit;
  static constexpr std::size_t max_key_size = no_limit;

  shadow_node take_root() { return std::move(root_); }

  bool on_document_begin(error&) { return true; }
  bool on_document_end(error&) { return true; }
  bool on_comment_part(view, error&) { return true; }
  bool on_comment(view, error&) { return true; }

  bool on_array_begin(error&) {
    open_.push_back(&add(kind::array));
    return true;
  }
  bool on_array_end(std::size_t, error&) {
    open_.pop_back();
    return true;
  }
  bool on_object_begin(error&) {
    open_.push_back(&add(kind::object));
    return true;
  }
  bool on_object_end(std::size_t, error&) {
    sort_members(open_.back()->items);
    open_.pop_back();
    return true;
  }

  bool on_key_part(view part, std::size_t, error&) {
    key_.append(part.data(), part.size());
    return true;
  }
  bool on_key(view part, std::size_t size, error& failure) {
    return on_key_part(part, size, failure);
  }
  bool on_string_part(view part, std::size_t, error& failure) {
    return on_number_part(part, failure);
  }
  bool on_number_part(view part, error&) {
    text_.append(part.data(), part.size());
    return true;
  }

  bool on_string(view rest, std::size_t, error&) {
    add(kind::string, rest);
    return true;
  }
  bool on_int64(std::int64_t, view rest, error&) {
    add(kind::number, rest);
    return true;
  }
  bool on_uint64(std::uint64_t, view rest, error& failure) {
    return on_int64(0, rest, failure);
  }
  bool on_double(double, view rest, error& failure) {
    if (double_of(add(kind::number, rest).text))
      return true;
    failure = boost::json::error::exponent_overflow;
    return false;
  }
  bool on_bool(bool value, error&) {
    add(kind::boolean, value ? "true" : "false");
    return true;
  }
  bool on_null(error&) {
    add(kind::null);
    return true;
  }

private:
  shadow_node& add(kind type, view rest = {}) {
    auto& node = open_.empty() ? root_ : open_.back()->items.emplace_back();
    node.type = type;
    node.key.swap(key_);
    node.text.swap(text_);
    if (!rest.empty())
      node.text.append(rest.data(), rest.size());
    return node;
  }

  shadow_node root_;
  /// Only the innermost container grows, so these pointers stay valid.
  std::vector<shadow_node*> open_;
  // The parts of the next node that have been read:
  std::string key_;
  std::string text_;
};

} // namespace

const shadow_node* shadow_node::find(std::string_view name) const noexcept {
  if (!is_object())
    return nullptr;
  const auto found =
    std::lower_bound(items.begin(), items.end(), name,
                     [](const shadow_node& member, std::string_view wanted) {
                       return member.key < wanted;
                     });
  return found != items.end() && found->key == name ? &*found : nullptr;
}

parse_outcome parse_shadow_json(std::string_view text, shadow_node& result) {
  boost::json::parse_options options;
  options.max_depth = parser_depth_max;
  boost::json::basic_parser<node_builder> parser(options);
  boost::json::error_code failure;
  const auto read = parser.write_some(false, text.data(), text.size(), failure);
  if (failure == boost::json::make_error_code(boost::json::error::too_deep))
    return parse_outcome::too_deep;
  if (failure || read != text.size())
    return parse_outcome::invalid;
  result = parser.handler().take_root();
  return parse_outcome::parsed;
}

void append_json_string(std::string& out, std::string_view text) {
  const auto needs_escape = [](char c) {
    return c == '"' || c == '\\' || static_cast<unsigned char>(c) < 0x20;
  };
  if (std::any_of(text.begin(), text.end(), needs_escape))
    out += boost::json::serialize(
      boost::json::string_view{text.data(), text.size()});
  else
    out.append(1, '"').append(text).append(1, '"');
}

void append_json(std::string& out, const shadow_node& node) {
  switch (node.type) {
  case shadow_node::kind::null:
    out += "null";
    return;
  case shadow_node::kind::boolean:
  case shadow_node::kind::number:
    out += node.text;
    return;
  case shadow_node::kind::string:
    append_json_string(out, node.text);
    return;
  case shadow_node::kind::array:
  case shadow_node::kind::object:
    break;
  }
  out += node.is_object() ? '{' : '[';
  for (const auto& item : node.items) {
    if (&item != node.items.data())
      out += ',';
    if (node.is_object()) {
      append_json_string(out, item.key);
      out += ':';
    }
    append_json(out, item);
  }
  out += node.is_object() ? '}' : ']';
}

bool have_equal_values(const shadow_node& a, const shadow_node& b) {
  if (a.type != b.type)
    return false;
  if (a.type == shadow_node::kind::number)
    return are_equal_numbers(a.text, b.text);
  return a.text == b.text
         && std::equal(a.items.begin(), a.items.end(), b.items.begin(),
                       b.items.end(),
                       [](const shadow_node& x, const shadow_node& y) {
                         return x.key == y.key && have_equal_values(x, y);
                       });
}

} // namespace troupe::devices
