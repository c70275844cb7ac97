#include "rules/sql/functions/erlang_term.hpp"

#include "rules/sql/convert.hpp"
#include "rules/sql/json.hpp"
#include "rules/sql/long_numbers.hpp"

#include <algorithm>

namespace troupe::rules::sql {

namespace {

/// Under their names in Erlang's documentation.
enum term_tag : std::uint8_t {
  new_float_ext = 70,
  small_integer_ext = 97,
  integer_ext = 98,
  atom_ext = 100,
  small_tuple_ext = 104,
  large_tuple_ext = 105,
  nil_ext = 106,
  string_ext = 107,
  list_ext = 108,
  binary_ext = 109,
  small_big_ext = 110,
  small_atom_ext = 115,
  map_ext = 116,
  atom_utf8_ext = 118,
  small_atom_utf8_ext = 119,
  version_magic = 131,
};

bool is_byte(value x) {
  return x.is_integer() && x.as_integer() >= 0 && x.as_integer() <= 255;
}

struct term_writer {
  std::string out;

  /// A tag, and a big-endian number of `size` bytes.
  void write_head(term_tag tag, std::uint64_t number = 0, int size = 0) {
    out += static_cast<char>(tag);
    while (size-- > 0)
      out += static_cast<char>(number >> 8 * size);
  }

  void write_integer(std::int64_t x) {
    if (is_byte(value::integer(x)))
      return write_head(small_integer_ext, x, 1);
    if (x >= INT32_MIN && x <= INT32_MAX)
      return write_head(integer_ext, x, 4);
    std::uint64_t magnitude = x < 0 ? -static_cast<std::uint64_t>(x) : x;
    write_head(small_big_ext, (std::bit_width(magnitude) + 7) / 8, 1);
    out += x < 0 ? '\1' : '\0';
    for (; magnitude != 0; magnitude >>= 8)
      out += static_cast<char>(magnitude);
  }

  void write_big_integer(value x) {
    const auto magnitude = magnitude_of(x);
    write_head(small_big_ext, magnitude.size(), 1);
    out += x.as_text().starts_with('-') ? '\1' : '\0';
    out += magnitude;
  }

  void write_list(std::span<const value> items) {
    if (items.empty())
      return write_head(nil_ext);
    if (items.size() <= UINT16_MAX
        && std::all_of(items.begin(), items.end(), is_byte)) {
      write_head(string_ext, items.size(), 2);
      for (const auto item : items)
        out += static_cast<char>(item.as_integer());
      return;
    }
    write_head(list_ext, items.size(), 4);
    for (const auto item : items)
      write(item);
    write_head(nil_ext);
  }

  void write(value x) {
    switch (x.kind()) {
    case value_kind::integer:
      return write_integer(x.as_integer());
    case value_kind::big_integer:
      return write_big_integer(x);
    case value_kind::floating:
      return write_head(new_float_ext,
                        std::bit_cast<std::uint64_t>(x.as_floating()), 8);
    case value_kind::array:
      return write_list(x.as_array());
    case value_kind::text:
      write_head(binary_ext, x.size(), 4);
      return append_text(out, x);
    case value_kind::map:
      write_head(map_ext, x.size(), 4);
      for (const auto& [key, item] : x.as_map()) {
        write(value::text(key));
        write(item);
      }
      return;
    default:
      write_head(small_atom_utf8_ext, to_text(x).size(), 1);
      return append_text(out, x);
    }
  }
};

/// Allocates for what it has read, never for what a count announces.
class term_reader {
public:
  term_reader(std::string_view bytes, arena& memory)
    : rest_{bytes},
      memory_{memory} {}

  value read_all() {
    require(number(1) == version_magic);
    return read(0);
  }

private:
  [[noreturn]] static void refuse() {
    fail("the bytes are not an uncompressed Erlang term of numbers, atoms, "
         "binaries, lists, tuples and maps");
  }

  static void require(bool is_well_formed) {
    if (!is_well_formed)
      refuse();
  }

  std::string_view take(std::size_t size) {
    require(size <= rest_.size());
    const auto bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return bytes;
  }

  std::uint64_t number(std::size_t size) {
    std::uint64_t x = 0;
    for (const unsigned char byte : take(size))
      x = x << 8 | byte;
    return x;
  }

  value read_big() {
    const auto size = number(1);
    const std::string sign = number(1) == 0 ? "" : "-";
    const auto read =
      parse_number(memory_.copy(sign + digits_of_magnitude(take(size))));
    if (!read)
      fail("the term has a number beyond 1.8e308");
    return *read;
  }

  value read_atom(std::size_t size) {
    const auto name = take(size);
    if (name == "true" || name == "false")
      return value::boolean(name == "true");
    if (name == "null")
      return value::null();
    return name == "undefined" ? value{} : value::text(name);
  }

  value read_string() {
    array_builder items{memory_};
    for (const unsigned char byte : take(number(2)))
      items.add(value::integer(byte));
    return items.finish();
  }

  value read_items(std::size_t count, std::size_t depth) {
    array_builder items{memory_};
    for (; count > 0; --count)
      items.add(read(depth + 1));
    return items.finish();
  }

  value read_list(std::size_t depth) {
    const auto items = read_items(number(4), depth);
    require(number(1) == nil_ext);
    return items;
  }

  value read_map(std::size_t depth) {
    map_builder members{memory_};
    for (auto count = number(4); count > 0; --count) {
      const auto key = read(depth + 1);
      require(!key.is_array() && !key.is_map());
      members.put(memory_.copy(to_text(key)), read(depth + 1));
    }
    return members.finish();
  }

  value read(std::size_t depth) {
    check_depth(depth);
    switch (number(1)) {
    case small_integer_ext:
      return value::integer(number(1));
    case integer_ext:
      return value::integer(static_cast<std::int32_t>(number(4)));
    case small_big_ext:
      return read_big();
    case new_float_ext:
      return finite(std::bit_cast<double>(number(8)));
    case atom_ext:
    case atom_utf8_ext:
      return read_atom(number(2));
    case small_atom_ext:
    case small_atom_utf8_ext:
      return read_atom(number(1));
    case binary_ext:
      return value::text(take(number(4)));
    case nil_ext:
      return value::array({});
    case string_ext:
      return read_string();
    case list_ext:
      return read_list(depth);
    case small_tuple_ext:
      return read_items(number(1), depth);
    case large_tuple_ext:
      return read_items(number(4), depth);
    case map_ext:
      return read_map(depth);
    default:
      refuse();
    }
  }

  std::string_view rest_;
  arena& memory_;
};

} // namespace

std::string encode_term(value x) {
  term_writer writer;
  writer.write_head(version_magic);
  writer.write(x);
  return std::move(writer.out);
}

value decode_term(std::string_view bytes, arena& memory) {
  return term_reader{bytes, memory}.read_all();
}

} // namespace troupe::rules::sql
