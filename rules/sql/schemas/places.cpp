#include "rules/sql/schemas/places.hpp"

#include "protocol/safe_text.hpp"
#include "rules/sql/json.hpp"

namespace troupe::rules::sql {

namespace {

constexpr std::size_t place_size_max = 200;

} // namespace

std::string cited(std::string_view name) {
  return protocol::printable(protocol::shortened(name, 128));
}

data_place::data_place(const data_place* outer, std::string_view name,
                       std::size_t number)
  : outer_{outer},
    name_{name},
    number_{number},
    depth_{outer->depth_ + 1} {
  check_depth(depth_);
}

std::string data_place::say(std::string_view what) const {
  std::string path;
  const auto* at = this;
  for (; at->outer_ != nullptr && path.size() < place_size_max; at = at->outer_)
    path.insert(0, at->number_ == 0 ? '.' + cited(at->name_)
                                    : '[' + std::to_string(at->number_) + ']');
  return (at->outer_ == nullptr ? "data" : "…") + path + ' '
         + std::string{what};
}

source_place source_place::operator/(std::string_view key) const {
  return {(pointer.size() > place_size_max ? "…" : pointer) + '/' + cited(key)};
}

source_place source_place::operator/(std::size_t index) const {
  return *this / std::to_string(index);
}

void source_place::refuse(std::string_view what) const {
  throw std::invalid_argument{pointer + ": " + std::string{what}};
}

value parse_source(std::string_view source, arena& memory) {
  if (const auto parsed = parse_json(source, memory))
    return *parsed;
  throw std::invalid_argument{"must be JSON of at most 128 levels"};
}

} // namespace troupe::rules::sql
