#include "rules/sql/json_outline.hpp"

#include <cstring>
#include <unistr.h>

namespace troupe::rules::sql {

namespace {

// Each `skip_` returns the end of what starts at `at`, or nullptr.

inline const char* skip_spaces(const char* at) {
  if (*at <= ' ') [[unlikely]]
    while (*at == ' ' || *at == '\n' || *at == '\t' || *at == '\r')
      ++at;
  return at;
}

inline const char* skip_word(const char* at, std::string_view word) {
  return std::memcmp(at, word.data(), word.size()) == 0 ? at + word.size()
                                                        : nullptr;
}

inline const char* skip_digits(const char* at) {
  constexpr std::ptrdiff_t always_fitting = 18;
  const char* end = at;
#pragma GCC unroll 4
  while (static_cast<unsigned>(*end - '0') < 10)
    ++end;
  return end == at || end - at > always_fitting ? nullptr : end;
}

inline const char* skip_number(const char* at) {
  if (*at == '-')
    ++at;
  at = *at == '0' ? at + 1 : skip_digits(at);
  return at != nullptr && *at == '.' ? skip_digits(at + 1) : at;
}

constexpr auto stands_for_itself = [] {
  std::array<bool, 256> table{};
  for (std::size_t byte = ' '; byte < 0x80; ++byte)
    table[byte] = byte != '"' && byte != '\\';
  return table;
}();

/// An escape, or a character beyond ASCII.
inline const char* skip_special(const char* at) {
  if (*at == '\\') {
    for (const char name : {'"', '\\', '/', 'n', 'r', 't', 'b', 'f'})
      if (at[1] == name)
        return at + 2;
    return nullptr;
  }
  const int size = u8_mblen(reinterpret_cast<const std::uint8_t*>(at), 4);
  return size > 1 ? at + size : nullptr;
}

[[gnu::always_inline]] inline const char* skip_string(const char* at,
                                                      bool with_escapes) {
  for (++at; at != nullptr; at = skip_special(at)) {
#pragma GCC unroll 8
    while (stands_for_itself[static_cast<unsigned char>(*at)])
      ++at;
    if (*at == '"') [[likely]]
      return at + 1;
    if (*at == '\\' && !with_escapes)
      break;
  }
  return nullptr;
}

/// With its colon and the spaces around that.
inline const char* skip_key(const char* at, std::string_view& key) {
  const char* end = *at == '"' ? skip_string(at, false) : nullptr;
  if (end == nullptr)
    return nullptr;
  key = {at + 1, end - 1};
  at = skip_spaces(end);
  return *at == ':' ? skip_spaces(at + 1) : nullptr;
}

} // namespace

[[gnu::always_inline]] inline const char*
json_outline::scan_value(const char* at, entry* self, int depth) noexcept {
  self->begin = at;
  self->next = self + 1;
  if (*at == '"')
    at = skip_string(at, true);
  else if (*at <= '9')
    at = skip_number(at);
  else if (*at == '{')
    at = scan_container<'}'>(at, self, depth + 1);
  else if (*at == '[')
    at = scan_container<']'>(at, self, depth + 1);
  else if (*at == 'f')
    at = skip_word(at, "false");
  else
    at = *at == 't' ? skip_word(at, "true") : skip_word(at, "null");
  return self->end = at;
}

template <char Closing>
const char* json_outline::scan_container(const char* at, entry* self,
                                         int depth) noexcept {
  if (depth > nesting_max)
    return nullptr;
  at = skip_spaces(at + 1);
  if (*at == Closing)
    return at + 1;
  for (auto* child = self + 1;; child = child->next) {
    if (Closing == '}')
      at = skip_key(at, child->key);
    if (at != nullptr)
      at = scan_value(at, child, depth);
    if (at == nullptr)
      return nullptr;
    at = skip_spaces(at);
    if (*at != ',') {
      self->next = child->next;
      return *at == Closing ? at + 1 : nullptr;
    }
    at = skip_spaces(at + 1);
  }
}

bool json_outline::read(std::string_view text) noexcept {
  if (text.size() > size_max)
    return false;
  if (text != std::string_view{text_.data(), size_}) {
    size_ = text.copy(text_.data(), text.size());
    text_[size_] = '\0';
    const char* end = scan_value(skip_spaces(text_.data()), entries_.data(), 0);
    is_plain_ = end != nullptr && skip_spaces(end) == &text_[size_];
  }
  return is_plain_;
}

const json_outline::entry* json_outline::child_of(const entry* parent,
                                                  value step) noexcept {
  const entry* found = nullptr;
  if (step.is_text() && *parent->begin == '{') {
    const auto key = step.as_text();
    for (const auto* child = parent + 1; child != parent->next;
         child = child->next)
      if (child->key.size() == key.size()
          && (key.empty() || (child->key[0] == key[0] && child->key == key)))
        found = child;
  } else if (step.is_integer() && *parent->begin == '[') {
    std::size_t count = 0;
    for (const auto* child = parent + 1; child != parent->next;
         child = child->next)
      ++count;
    if (auto position = position_of(step.as_integer(), count))
      for (found = parent + 1; *position > 0; --*position)
        found = found->next;
  }
  return found;
}

std::string_view json_outline::find(path_view& path) const noexcept {
  const auto* at = entries_.data();
  for (; !path.empty() && *at->begin != '"'; path = path.subspan(1)) {
    at = child_of(at, path.front());
    if (at == nullptr)
      return {};
  }
  return {at->begin, at->end};
}

} // namespace troupe::rules::sql
