#include "shard/audit/audit_format.hpp"

#include "base/secrets.hpp"
#include "base/tenant_name.hpp"
#include "protocol/safe_text.hpp"

#include <algorithm>
#include <cassert>
#include <charconv>
#include <sstream>

namespace troupe::shard {

namespace {

constexpr std::string_view seal_sequence = R"(,"sequence":)";
constexpr std::string_view seal_previous = R"(,"previous":")";
constexpr std::string_view seal_hash = R"(","hash":")";
constexpr std::string_view seal_end = R"("})";

std::string audit_hash_of(std::string_view text) {
  return base::to_hex(base::view(base::sha256(text)));
}

bool has_audit_field(std::string_view fields,
                     std::string_view wanted) noexcept {
  while (!fields.empty())
    if (take_audit_field(fields) == wanted)
      return true;
  return false;
}

} // namespace

void add_audit_field(std::string& to, std::string_view text) {
  constexpr std::size_t field_max = 1'024;
  for (const char c : text.substr(0, field_max))
    to += static_cast<unsigned char>(c) < ' ' ? '?' : c;
  to += audit_separator;
}

std::string_view take_audit_field(std::string_view& from) noexcept {
  const auto field = from.substr(0, from.find(audit_separator));
  from.remove_prefix(std::min(from.size(), field.size() + 1));
  return field;
}

std::string audit_rank_at(std::int64_t at_ms) {
  // The difference always has 15 digits.
  constexpr std::int64_t minuend = 900'000'000'000'000;
  return std::to_string(minuend
                        - std::clamp<std::int64_t>(at_ms, -1, minuend / 2));
}

std::string audit_rank(std::int64_t at_ms, std::string_view id) {
  auto rank = audit_rank_at(at_ms);
  const auto room = std::min(id.size(), audit_rank_size - rank.size());
  for (const char c : id.substr(id.size() - room))
    rank += static_cast<char>(' ' + '~' - std::clamp(c, ' ', '~'));
  rank.resize(audit_rank_size, ' ');
  return rank;
}

audit_summary audit_summary::parse(std::string_view text) noexcept {
  const auto next = [&text] { return take_audit_field(text); };
  return {next(), next(), next(), next(), next(), next(), next(), next()};
}

std::string audit_summary::text() const {
  std::string joined;
  for (const auto field : {rank, kind, status, method, from, node, who, path})
    add_audit_field(joined, field);
  return joined;
}

bool matches_audit_summary(const audit_filter& filter,
                           std::string_view summary) noexcept {
  const auto entry = audit_summary::parse(summary);
  const auto allows = [](const std::string& wanted, std::string_view field) {
    return wanted.empty() || wanted == field;
  };
  return entry.rank > filter.after
         && (filter.before.empty() || entry.rank < filter.before)
         && (filter.kinds.empty() || has_audit_field(filter.kinds, entry.kind))
         && allows(filter.status, entry.status)
         && allows(filter.method, entry.method)
         && allows(filter.from, entry.from) && allows(filter.node, entry.node)
         && entry.who.find(filter.who) != std::string_view::npos
         && entry.path.find(filter.path) != std::string_view::npos;
}

bool matches_audit_entry(const audit_filter& filter, std::string_view summary,
                         std::string_view tenant,
                         std::string_view devices) noexcept {
  return (filter.tenant.empty()
          || filter.tenant == (tenant.empty() ? base::head_office : tenant))
         && (filter.device.empty() || has_audit_field(devices, filter.device))
         && matches_audit_summary(filter, summary);
}

std::string audit_chain_name(std::string_view tenant, std::string_view sort) {
  return std::string{tenant}.append(tenant.empty() ? "" : "/").append(sort);
}

audit_limits audit_limits::parse(const std::string& text) {
  audit_limits read;
  std::istringstream in{text};
  in >> read.retention_ms >> read.administrative_bytes >> read.frequent_bytes;
  return in && read.retention_ms > 0 ? read : audit_limits{};
}

std::string audit_limits::text() const {
  return std::to_string(retention_ms) + ' '
         + std::to_string(administrative_bytes) + ' '
         + std::to_string(frequent_bytes);
}

audit_mark::audit_mark(const std::string& text) {
  std::istringstream in{text};
  in >> from_node_.first >> from_node_.last >> from_records_.first
    >> from_records_.last;
}

std::string audit_mark::text() const {
  return std::to_string(from_node_.first) + ' '
         + std::to_string(from_node_.last) + ' '
         + std::to_string(from_records_.first) + ' '
         + std::to_string(from_records_.last);
}

bool audit_mark::covers(const audit_item& item) const noexcept {
  const auto& own = item.is_from_record ? from_records_ : from_node_;
  const auto& other = item.is_from_record ? from_node_ : from_records_;
  return item.number <= own.last
         || (item.number >= other.first && item.number <= other.last);
}

void audit_mark::add(const audit_item& item) noexcept {
  assert(!covers(item));
  auto& own = item.is_from_record ? from_records_ : from_node_;
  if (own.first == 0)
    own.first = item.number;
  own.last = item.number;
}

std::string seal_audit_line(std::string_view line, std::string_view chain,
                            audit_seal& seal) {
  assert(line.ends_with('}'));
  std::string sealed{line.substr(0, line.size() - 1)};
  sealed.append(R"(,"chain":)").append(protocol::json_string(chain));
  sealed.append(seal_sequence).append(std::to_string(seal.sequence));
  sealed.append(seal_previous).append(seal.previous);
  seal.hash = audit_hash_of(sealed);
  sealed.append(seal_hash).append(seal.hash).append(seal_end);
  return sealed;
}

std::optional<audit_seal> check_audit_seal(std::string_view line) {
  const auto hashed = line.substr(0, line.rfind(seal_hash));
  const auto numbered = hashed.substr(0, hashed.rfind(seal_previous));
  const auto number_at = numbered.rfind(seal_sequence);
  audit_seal seal{.hash = audit_hash_of(hashed)};
  if (number_at == std::string_view::npos || numbered.size() == hashed.size()
      || line.substr(hashed.size())
           != std::string{seal_hash}.append(seal.hash).append(seal_end))
    return std::nullopt;
  seal.previous = hashed.substr(numbered.size() + seal_previous.size());
  std::from_chars(numbered.data() + number_at + seal_sequence.size(),
                  numbered.data() + numbered.size(), seal.sequence);
  return seal;
}

} // namespace troupe::shard
