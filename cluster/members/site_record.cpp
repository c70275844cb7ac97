#include "cluster/members/site_record.hpp"

#include <algorithm>
#include <array>
#include <sstream>

// The record is the line `active east`. During a switchover, a second line has
// its phase and its target, such as `moving west`.

namespace troupe::cluster::members {

namespace {

constexpr std::array<std::string_view, 4> switch_phase_names{
  "none", "preparing", "moving", "returning"};

} // namespace

std::string_view name_of(switch_phase phase) noexcept {
  return switch_phase_names[static_cast<std::size_t>(phase)];
}

bool is_site_name(std::string_view name) noexcept {
  return !name.empty() && std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
           || (c >= '0' && c <= '9') || c == '-' || c == '_' || c == '.'
           || c == '@';
  });
}

std::optional<site_record> site_record::parse(std::string_view record) {
  std::istringstream in{std::string{record}};
  site_record parsed;
  std::string word;
  if (!(in >> word >> parsed.active) || !is_site_name(parsed.active))
    return std::nullopt;
  if (in >> word >> parsed.target) {
    const auto found =
      std::find(switch_phase_names.begin(), switch_phase_names.end(), word);
    if (found == switch_phase_names.end() || !is_site_name(parsed.target)
        || parsed.target == parsed.active)
      return std::nullopt;
    parsed.phase =
      static_cast<switch_phase>(found - switch_phase_names.begin());
  }
  if (parsed.text() != record)
    return std::nullopt;
  return parsed;
}

std::string site_record::text() const {
  auto record = "active " + active + '\n';
  if (phase != switch_phase::none)
    record += std::string{name_of(phase)} + ' ' + target + '\n';
  return record;
}

} // namespace troupe::cluster::members
