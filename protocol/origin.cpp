#include "protocol/origin.hpp"

#include "protocol/requested_will.hpp"

#include <array>

namespace troupe::protocol {

namespace {

/// Stored: numbers are only added.
enum class part : std::uint8_t {
  client_id = 1,
  user_name,
  peer,
  node,
  dup,
  rules,
  subject,
  facts,
  serial,
  clock_lead,
  attributes,
  device_tenant,
  device_gateway,
  job_offers,
  will_request,
  receipt_mark,
  will_as_requested,
  will_for_hooks,
  delayed,
};
static_assert(static_cast<char>(part::receipt_mark) == receipt_mark_part);

void put(std::string& to, part what, std::string_view text) {
  to += static_cast<char>(what);
  auto size = text.size();
  for (; size >= 0x80; size >>= 7U)
    to += static_cast<char>(size | 0x80U);
  to += static_cast<char>(size);
  to += text;
}

void put_number(std::string& to, part what, std::uint64_t x) {
  if (x == 0)
    return;
  std::array<char, sizeof x> bytes{};
  for (std::size_t i = 0; i < bytes.size(); ++i)
    bytes[bytes.size() - 1 - i] = static_cast<char>(x >> 8 * i);
  put(to, what, {bytes.data(), bytes.size()});
}

std::uint64_t number_of(std::string_view bytes) noexcept {
  std::uint64_t x = 0;
  for (const char byte : bytes)
    x = x << 8U | static_cast<std::uint8_t>(byte);
  return x;
}

/// Cuts a text with its length off the front of `from`.
std::optional<std::string_view> take(std::string_view& from) noexcept {
  std::size_t size = 0;
  for (unsigned shift = 0; shift < 35 && !from.empty(); shift += 7) {
    const auto byte = static_cast<std::uint8_t>(from.front());
    from.remove_prefix(1);
    size |= std::size_t{byte & 0x7FU} << shift;
    if (byte >= 0x80)
      continue;
    if (size > from.size())
      break;
    const std::string_view text{from.data(), size};
    from.remove_prefix(size);
    return text;
  }
  return std::nullopt;
}

std::optional<std::string_view> find_part(std::string_view bytes,
                                          part wanted) noexcept {
  while (!bytes.empty()) {
    const auto what = static_cast<part>(bytes.front());
    bytes.remove_prefix(1);
    if (const auto text = take(bytes); !text || what == wanted)
      return text;
  }
  return std::nullopt;
}

message_ptr with_origin_bytes(const message& x, std::string_view bytes) {
  auto made = x.parts();
  made.origin = bytes;
  return message::make(made);
}

} // namespace

std::string_view origin::address() const noexcept {
  const auto host = peer.substr(0, peer.rfind(':'));
  return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
}

std::string encode_origin(const origin& x) {
  std::string made;
  made.reserve(96); // most have less
  const auto put_known = [&](part what, std::string_view text) {
    if (!text.empty())
      put(made, what, text);
  };
  put_known(part::client_id, x.client_id);
  if (x.user_name)
    put(made, part::user_name, *x.user_name);
  put_known(part::peer, x.peer);
  put_known(part::node, x.node);
  if (x.dup)
    put(made, part::dup, {});
  put_known(part::rules, x.rules);
  put_known(part::subject, x.subject);
  put_known(part::facts, x.facts);
  put_number(made, part::serial, x.serial);
  put_number(made, part::clock_lead,
             static_cast<std::uint64_t>(x.clock_lead_ms));
  put_known(part::attributes, x.attributes);
  if (x.device_tenant)
    put(made, part::device_tenant, *x.device_tenant);
  put_known(part::device_gateway, x.device_gateway);
  put_known(part::job_offers, x.job_offers);
  put_number(made, part::will_request,
             static_cast<std::uint64_t>(x.will_request));
  put_number(made, part::delayed, x.delayed_ms);
  return made;
}

origin decode_origin(std::string_view bytes) noexcept {
  origin made;
  while (!bytes.empty()) {
    const auto what = static_cast<part>(bytes.front());
    bytes.remove_prefix(1);
    const auto text = take(bytes);
    if (!text)
      break;
    switch (what) {
    case part::client_id:
      made.client_id = *text;
      break;
    case part::user_name:
      made.user_name = text;
      break;
    case part::peer:
      made.peer = *text;
      break;
    case part::node:
      made.node = *text;
      break;
    case part::dup:
      made.dup = true;
      break;
    case part::rules:
      made.rules = *text;
      break;
    case part::subject:
      made.subject = *text;
      break;
    case part::facts:
      made.facts = *text;
      break;
    case part::attributes:
      made.attributes = *text;
      break;
    case part::device_tenant:
      made.device_tenant = text;
      break;
    case part::device_gateway:
      made.device_gateway = *text;
      break;
    case part::job_offers:
      made.job_offers = *text;
      break;
    case part::will_request:
      made.will_request = static_cast<origin::request_right>(number_of(*text));
      break;
    case part::receipt_mark:
    case part::will_as_requested:
    case part::will_for_hooks:
      break;
    case part::serial:
      made.serial = number_of(*text);
      break;
    case part::delayed:
      made.delayed_ms = number_of(*text);
      break;
    case part::clock_lead:
      made.clock_lead_ms = static_cast<std::int64_t>(number_of(*text));
      break;
    }
  }
  return made;
}

message_ptr with_origin(const message& x, const origin& from) {
  const auto bytes = encode_origin(from);
  auto made = x.parts();
  made.origin = bytes;
  return message::make(made);
}

message_ptr with_receipt_mark(const message& x, const origin& from,
                              std::string_view mark) {
  std::string bytes;
  put(bytes, part::receipt_mark, mark);
  bytes += encode_origin(from);
  auto made = x.parts();
  made.origin = bytes;
  return message::make(made);
}

std::string_view receipt_mark_of(const message& x) noexcept {
  if (!has_receipt_mark(x))
    return {};
  auto bytes = x.origin();
  bytes.remove_prefix(1);
  return take(bytes).value_or(std::string_view{});
}

message_ptr with_requested_will(const message& will, requested_will asked) {
  std::string text(1, static_cast<char>(asked.qos));
  std::string bytes{will.origin()};
  put(bytes, part::will_as_requested, text.append(asked.topic));
  return with_origin_bytes(will, bytes);
}

std::optional<requested_will> requested_will_of(const message& will) noexcept {
  const auto text = find_part(will.origin(), part::will_as_requested);
  if (!text || text->empty() || static_cast<std::uint8_t>(text->front()) > 2)
    return std::nullopt;
  return requested_will{text->substr(1), static_cast<qos>(text->front())};
}

message_ptr with_hook_mark(const message& will, std::size_t mount_size) {
  std::string bytes{will.origin()};
  put_number(bytes, part::will_for_hooks, mount_size + 1); // 0 is left out.
  return with_origin_bytes(will, bytes);
}

std::optional<std::size_t> hook_mark_of(const message& will) noexcept {
  const auto text = find_part(will.origin(), part::will_for_hooks);
  if (!text || number_of(*text) == 0)
    return std::nullopt;
  return number_of(*text) - 1;
}

} // namespace troupe::protocol
