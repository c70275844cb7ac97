#pragma once
// The numbers and texts of Kafka's protocol.

#include "net/drivers/failure.hpp"

namespace troupe::rules::connectors::kafka {

inline net::drivers::failure malformed(const std::string& what) {
  return net::drivers::unavailable("Kafka has sent a malformed " + what);
}

class encoder {
public:
  /// @param is_compact  lengths are written as in the "flexible" versions.
  explicit encoder(bool is_compact = false) : is_compact_{is_compact} {}

  encoder& int8(std::int64_t number) { return fixed(number, 1); }
  encoder& int16(std::int64_t number) { return fixed(number, 2); }
  encoder& int32(std::int64_t number) { return fixed(number, 4); }
  encoder& int64(std::int64_t number) { return fixed(number, 8); }
  /// A signed number within a record.
  encoder& zigzag(std::int64_t number) {
    return varint((static_cast<std::uint64_t>(number) << 1U)
                  ^ (number < 0 ? UINT64_MAX : 0));
  }
  /// The length of an array; -1 stands for null.
  encoder& count(std::int64_t items) {
    return is_compact_ ? varint(static_cast<std::uint64_t>(items + 1))
                       : int32(items);
  }
  encoder& text(std::string_view value) {
    return (is_compact_ ? varint(value.size() + 1) : int16(std::ssize(value)))
      .raw(value);
  }
  encoder& text_or_null(std::string_view value) {
    return value.empty() ? int16(-1) : text(value);
  }
  encoder& sized(std::string_view value) {
    return int32(std::ssize(value)).raw(value);
  }
  encoder& no_tags() { return is_compact_ ? int8(0) : *this; }
  encoder& raw(std::string_view value) {
    bytes_ += value;
    return *this;
  }

  const std::string& bytes() const { return bytes_; }
  void clear() { bytes_.clear(); }

private:
  encoder& fixed(std::int64_t number, std::size_t size) {
    while (size-- > 0)
      bytes_ +=
        static_cast<char>(static_cast<std::uint64_t>(number) >> (8 * size));
    return *this;
  }
  encoder& varint(std::uint64_t number) {
    for (; number >= 0x80; number >>= 7U)
      bytes_ += static_cast<char>(number | 0x80U);
    bytes_ += static_cast<char>(number);
    return *this;
  }

  std::string bytes_;
  bool is_compact_;
};

/// Reads from the front. All calls throw `failure` if too few bytes are left.
class decoder {
public:
  explicit decoder(std::string bytes) : bytes_{std::move(bytes)} {}

  /// See the constructor of `encoder`.
  void set_compact(bool is_compact) { is_compact_ = is_compact; }

  std::int16_t int16() { return static_cast<std::int16_t>(fixed(2)); }
  std::int32_t int32() { return static_cast<std::int32_t>(fixed(4)); }
  std::int64_t int64() { return static_cast<std::int64_t>(fixed(8)); }
  /// The length of an array, which never exceeds the bytes that are left.
  std::size_t count() { return length(is_compact_ ? varint() - 1 : int32()); }
  /// Null is read as the empty text.
  std::string text() {
    return std::string{take(length(is_compact_ ? varint() - 1 : int16()))};
  }
  std::string sized() { return std::string{take(count())}; }
  decoder& skip(std::size_t size) {
    take(size);
    return *this;
  }
  void skip_tags() {
    for (auto left = is_compact_ ? varint() : 0; left > 0; --left) {
      varint();
      skip(length(varint()));
    }
  }

private:
  std::size_t length(std::int64_t given) const {
    const auto size = given == -1 ? 0 : static_cast<std::size_t>(given);
    if (size > bytes_.size() - read_)
      throw malformed("length");
    return size;
  }
  std::string_view take(std::size_t size) {
    read_ += length(static_cast<std::int64_t>(size));
    return std::string_view{bytes_}.substr(read_ - size, size);
  }
  std::uint64_t fixed(std::size_t size) {
    std::uint64_t sum = 0;
    for (const char byte : take(size))
      sum = (sum << 8U) | static_cast<unsigned char>(byte);
    return sum;
  }
  std::int64_t varint() {
    std::uint64_t sum = 0;
    for (unsigned shift = 0; shift < 35; shift += 7) {
      const auto byte = fixed(1);
      sum |= (byte & 0x7FU) << shift;
      if (byte < 0x80)
        return static_cast<std::int64_t>(sum);
    }
    throw malformed("number");
  }

  std::string bytes_;
  std::size_t read_ = 0;
  bool is_compact_ = false;
};

} // namespace troupe::rules::connectors::kafka
