#include "devices/receipt.hpp"

#include "base/secrets.hpp"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include <charconv>

namespace troupe::devices {

namespace {

constexpr std::size_t receipt_half_digits = receipt_id::text_size / 2;

bool read_receipt_half(std::string_view digits, std::uint64_t& to) noexcept {
  const auto* const end = digits.data() + digits.size();
  return std::from_chars(digits.data(), end, to, 16).ptr == end;
}

} // namespace

std::string receipt_id::text() const {
  std::string made;
  made.reserve(text_size);
  for (const auto half : {high, low})
    base::append_hex(made, half, receipt_half_digits, base::hex_case::upper);
  return made;
}

std::optional<receipt_id> receipt_id::parse(std::string_view text) noexcept {
  receipt_id id;
  if (text.size() != text_size
      || !read_receipt_half(text.substr(0, receipt_half_digits), id.high)
      || !read_receipt_half(text.substr(receipt_half_digits), id.low))
    return std::nullopt;
  return id;
}

std::optional<receipt_id> receipt_for(std::string_view client_id,
                                      std::string_view mark) noexcept {
  if (mark.size() <= receipt_id::text_size
      || mark.substr(receipt_id::text_size) != client_id)
    return std::nullopt;
  return receipt_id::parse(mark.substr(0, receipt_id::text_size));
}

std::string event_columns(const receipt& finished) {
  boost::json::object columns;
  columns["id"] = finished.asked.id.text();
  columns["clientid"] = finished.asked.client_id;
  columns["namespace"] = finished.asked.tenant;
  columns["topic"] = finished.topic;
  columns["state"] = name_of(finished.state);
  columns["reason"] = nullptr;
  if (finished.reason != receipt_reason::none)
    columns["reason"] = name_of(finished.reason);
  columns["created_at"] = finished.created_at_ms;
  columns["finished_at"] = finished.finished_at_ms;
  return boost::json::serialize(columns);
}

} // namespace troupe::devices
