#include "cluster/members/state_letters.hpp"

#include "shard/record_error.hpp"
#include "storage/keys.hpp"

namespace troupe::cluster::members {

namespace {

/// Cuts numbers and texts off the front of a letter.
class cutter {
public:
  explicit cutter(std::string_view in) : in_(in) {}
  explicit cutter(protocol::bytes_view in)
    : in_(reinterpret_cast<const char*>(in.data()), in.size()) {}
  bool empty() const noexcept { return in_.empty(); }
  template <class T>
  T number() {
    return storage::get<T>(bytes(sizeof(T)));
  }
  std::string_view text() { return bytes(number<std::uint32_t>()); }
  std::string_view rest() { return bytes(in_.size()); }

private:
  std::string_view bytes(std::size_t size) {
    if (size > in_.size())
      throw shard::record_error{"a letter about a state has lost its end"};
    const auto cut = in_.substr(0, size);
    in_.remove_prefix(size);
    return cut;
  }

  std::string_view in_;
};

void put_text(std::string& to, std::string_view x) {
  storage::put(to, static_cast<std::uint32_t>(x.size()));
  to += x;
}

} // namespace

std::string encode(const state_part& x) {
  auto made = storage::key_of(x.transfer, x.number,
                              static_cast<std::uint8_t>(x.last ? 1 : 0));
  put_text(made, x.start);
  made += x.rows;
  return made;
}

state_part decode_part(protocol::bytes_view in) {
  cutter from{in};
  state_part made;
  made.transfer = from.number<std::uint64_t>();
  made.number = from.number<std::uint32_t>();
  made.last = from.number<std::uint8_t>() != 0;
  made.start = from.text();
  made.rows = from.rest();
  return made;
}

void add_row(std::string& to, std::uint8_t family, std::string_view key,
             std::string_view value) {
  storage::put(to, family);
  put_text(to, key);
  put_text(to, value);
}

void for_each_row(
  std::string_view rows,
  const std::function<void(std::uint8_t family, std::string_view key,
                           std::string_view value)>& each) {
  for (cutter from{rows}; !from.empty();) {
    const auto family = from.number<std::uint8_t>();
    const auto key = from.text();
    each(family, key, from.text());
  }
}

std::string encode(const state_answer& x) {
  return storage::key_of(x.transfer, static_cast<std::uint8_t>(x.is), x.number);
}

state_answer decode_answer(protocol::bytes_view in) {
  cutter from{in};
  state_answer made;
  made.transfer = from.number<std::uint64_t>();
  made.is = static_cast<state_answer::what>(from.number<std::uint8_t>());
  made.number = from.number<std::uint64_t>();
  return made;
}

} // namespace troupe::cluster::members
