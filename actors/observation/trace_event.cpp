#include "actors/observation/trace_event.hpp"

#include "base/secrets.hpp"
#include "base/time_text.hpp"
#include "protocol/safe_text.hpp"
#include "protocol/topic.hpp"

namespace troupe::actors {

std::string hex_of(std::uint64_t value) {
  std::string made;
  base::append_hex(made, value, 16);
  return made;
}

std::string utc_of(std::int64_t wall_ms) {
  return base::print_time_ms(wall_ms);
}

trace_event::trace_event(std::int64_t wall_ms, std::string_view what) {
  line_.reserve(256);
  line_ = "{\"time\":\"" + utc_of(wall_ms) + '"';
  text("event", what);
}

void trace_event::name_of(std::string_view name) {
  line_ += ",\"";
  line_ += name;
  line_ += "\":";
}

trace_event& trace_event::text(std::string_view name, std::string_view value) {
  name_of(name);
  line_ += protocol::json_string(value);
  return *this;
}

trace_event& trace_event::number(std::string_view name, std::int64_t value) {
  name_of(name);
  line_ += std::to_string(value);
  return *this;
}

trace_event& trace_event::flag(std::string_view name, bool value) {
  name_of(name);
  line_ += value ? "true" : "false";
  return *this;
}

trace_event& trace_event::reason(protocol::reason_code code) {
  number("reason", static_cast<std::int64_t>(code));
  return text("reason_text", protocol::to_string(code));
}

trace_event& trace_event::payload(protocol::bytes_view what, bool as_hex,
                                  std::size_t limit) {
  const bool whole = what.size() <= limit;
  auto shown = what.first(std::min(limit, what.size()));
  if (!as_hex && !whole) // not in the middle of a character
    while (!shown.empty() && (what[shown.size()] & 0xC0U) == 0x80U)
      shown = shown.first(shown.size() - 1);
  const std::string_view chars{reinterpret_cast<const char*>(shown.data()),
                               shown.size()};
  if (as_hex || !protocol::is_valid_utf8(chars)) {
    name_of("payload_hex");
    line_ += '"';
    line_ += base::to_hex(chars);
    line_ += '"';
  } else {
    text("payload", chars);
  }
  if (!whole)
    flag("payload_cut", true);
  return *this;
}

std::string trace_event::take() {
  line_ += "}\n";
  return std::move(line_);
}

} // namespace troupe::actors
