#include "cli/import/mnesia_backup.hpp"

#include <algorithm>
#include <bit>
#include <cassert>
#include <format>
#include <functional>
#include <map>
#include <set>
#include <stdexcept>
#include <vector>

namespace troupe::cli {

namespace {

constexpr std::size_t mnesia_item_bytes_max = 16 << 20;
constexpr std::size_t mnesia_item_terms_max = 500'000;
constexpr std::size_t mnesia_depth_max = 32;

std::uint64_t big_endian(std::string_view bytes) {
  assert(bytes.size() <= sizeof(std::uint64_t));
  std::uint64_t number = 0;
  for (const char c : bytes)
    number = number << 8U | static_cast<unsigned char>(c);
  return number;
}

/// Decodes the result of one `term_to_binary`.
class term_decoder {
public:
  explicit term_decoder(std::string_view bytes) : rest_(bytes) {}

  erlang_term run() {
    if (number(1) != 131)
      throw std::runtime_error("a record is not in Erlang's format");
    auto whole = term(0);
    if (!rest_.empty())
      throw std::runtime_error("a record has bytes after its end");
    return whole;
  }

  /// The bytes of a tuple's second item, or none if it is no such tuple.
  std::string_view key() {
    if (number(2) != (131U << 8U | 104U) || number(1) < 2)
      return {};
    term(1);
    const auto start = rest_;
    term(1);
    return start.substr(0, start.size() - rest_.size());
  }

private:
  using kind = erlang_term::kind;

  std::string_view take(std::uint64_t size) {
    if (size > rest_.size())
      throw std::runtime_error("a record is cut off");
    const auto bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return bytes;
  }

  std::uint64_t number(std::size_t size) { return big_endian(take(size)); }

  erlang_term leaf(kind what, std::string_view text) {
    if (++terms_ > mnesia_item_terms_max)
      throw std::runtime_error("a record has more than 500,000 parts");
    return {what, std::string{text}, {}};
  }

  erlang_term items(kind what, std::uint64_t count, std::size_t depth) {
    if (depth == mnesia_depth_max)
      throw std::runtime_error("a record is nested more than 32 levels deep");
    auto all = leaf(what, {});
    all.items.reserve(std::min<std::uint64_t>(count, 8));
    for (; count != 0; --count)
      all.items.push_back(term(depth + 1));
    return all;
  }

  /// Only times are so large, and they fit 64 bits.
  erlang_term big_integer() {
    const auto size = number(1);
    const std::string sign = number(1) == 0 ? "" : "-";
    const auto digits = take(size);
    if (size > sizeof(std::uint64_t))
      throw std::runtime_error("a number has more than 64 bits");
    const std::string reversed{digits.rbegin(), digits.rend()};
    return leaf(kind::number, sign + std::to_string(big_endian(reversed)));
  }

  erlang_term term(std::size_t depth) {
    switch (const auto tag = number(1)) {
    case 97: // SMALL_INTEGER_EXT
      return leaf(kind::number, std::to_string(number(1)));
    case 98: // INTEGER_EXT
      return leaf(kind::number,
                  std::to_string(static_cast<std::int32_t>(number(4))));
    case 110: // SMALL_BIG_EXT
      return big_integer();
    case 70: // NEW_FLOAT_EXT
      return leaf(kind::number,
                  std::format("{:.0f}", std::bit_cast<double>(number(8))));
    case 100: // ATOM_EXT
    case 118: // ATOM_UTF8_EXT
      return leaf(kind::atom, take(number(2)));
    case 115: // SMALL_ATOM_EXT
    case 119: // SMALL_ATOM_UTF8_EXT
      return leaf(kind::atom, take(number(1)));
    case 109: // BINARY_EXT
      return leaf(kind::text, take(number(4)));
    case 104: // SMALL_TUPLE_EXT
      return items(kind::tuple, number(1), depth);
    case 116: // MAP_EXT
      return items(kind::list, 2 * number(4), depth);
    case 106: // NIL_EXT
      return leaf(kind::list, {});
    case 107: { // STRING_EXT, a list of small integers
      auto list = leaf(kind::list, {});
      for (const char c : take(number(2)))
        list.items.push_back(
          leaf(kind::number, std::to_string(static_cast<unsigned char>(c))));
      return list;
    }
    case 108: { // LIST_EXT
      auto list = items(kind::list, number(4), depth);
      if (number(1) != 106)
        throw std::runtime_error("a list has no proper end");
      return list;
    }
    default:
      throw std::runtime_error("a record has a term of the unknown type "
                               + std::to_string(tag));
    }
  }

  std::string_view rest_;
  std::size_t terms_ = 0;
};

void open_disk_log(const byte_source& source) {
  std::string head;
  source(head, 8);
  if (head != "\x01\x02\x03\x04\x63\x58\x4d\x0b")
    throw std::runtime_error("it is not a complete Mnesia backup");
}

/// @returns false at the end of the log.
bool next_log_item(const byte_source& source, std::string& item) {
  constexpr std::size_t digest_from = 65'528; // an MD5 of the size follows
  source(item, 8);
  if (item.empty())
    return false;
  if (item.size() != 8 || !item.ends_with("bWLA"))
    throw std::runtime_error("the header of a record is damaged");
  const auto size = big_endian(std::string_view{item}.substr(0, 4));
  if (size > mnesia_item_bytes_max)
    throw std::runtime_error("a record is larger than 16 MB");
  if (size >= digest_from)
    source(item, 16);
  source(item, size);
  if (item.size() != size)
    throw std::runtime_error("a record is cut off");
  return true;
}

/// Of `{schema, Table, [{attributes, Names}, ...]}`.
std::string fields_of_schema(const erlang_term& schema) {
  std::string names;
  for (const auto& option : schema.items.back().items)
    if (option.items.size() == 2 && option.items[0].is_atom("attributes"))
      for (const auto& name : option.items[1].items)
        names += (names.empty() ? "" : " ") + name.text;
  return names;
}

/// The hashes of the keys that may have several records.
std::set<std::size_t> repeated_keys(const byte_source& source) {
  std::vector<std::size_t> hashes;
  std::string item;
  try {
    open_disk_log(source);
    while (next_log_item(source, item))
      hashes.push_back(std::hash<std::string_view>{}(term_decoder{item}.key()));
  } catch (const std::runtime_error&) {
    return {}; // The second reading fails too, and knows the row.
  }
  std::ranges::sort(hashes);
  std::set<std::size_t> repeated;
  for (std::size_t i = 1; i < hashes.size(); ++i)
    if (hashes[i] == hashes[i - 1])
      repeated.insert(hashes[i]);
  return repeated;
}

void read_last_rows(const byte_source& source, std::string_view table,
                    std::string_view fields,
                    const std::set<std::size_t>& repeated,
                    const mnesia_visitor& visit) {
  const auto width =
    static_cast<std::size_t>(std::count(fields.begin(), fields.end(), ' ')) + 2;
  bool has_schema = false;
  std::map<std::string, std::string> held; // items by their keys
  std::string item;
  open_disk_log(source);
  while (next_log_item(source, item)) {
    const auto term = term_decoder{item}.run();
    const std::span parts{term.items};
    if (has_schema && (parts.size() == width || parts.size() == 2)
        && parts[0].is_atom(table)) {
      const auto key = term_decoder{item}.key();
      if (parts.size() == 2)
        held.erase(std::string{key});
      else if (repeated.contains(std::hash<std::string_view>{}(key)))
        held[std::string{key}] = item;
      else
        visit(parts.subspan(1));
    } else if (!has_schema && parts.size() == 3 && parts[0].is_atom("schema")
               && parts[1].is_atom(table)) {
      has_schema = true;
      if (fields_of_schema(term) != fields)
        throw std::runtime_error("its fields are not those of EMQX 5.3 to 6.3");
    } else if (has_schema || parts.empty() || !parts[0].is_atom("log_header")) {
      throw std::runtime_error("a record is no row of this table");
    }
  }
  if (!has_schema)
    throw std::runtime_error("the table's schema is missing");
  for (const auto& last : held) {
    const auto term = term_decoder{last.second}.run();
    visit(std::span{term.items}.subspan(1));
  }
}

} // namespace

void read_mnesia_backup(const mnesia_opener& open, std::string_view table,
                        std::string_view fields, const mnesia_visitor& visit) {
  std::set<std::size_t> repeated;
  open([&](const byte_source& source) { repeated = repeated_keys(source); });
  open([&](const byte_source& source) {
    read_last_rows(source, table, fields, repeated, visit);
  });
}

bool has_mnesia_rows(const byte_source& source) {
  std::string item;
  open_disk_log(source);
  for (int items = 0; items < 3; ++items) // The first row is the third item.
    if (!next_log_item(source, item))
      return false;
  return true;
}

} // namespace troupe::cli
