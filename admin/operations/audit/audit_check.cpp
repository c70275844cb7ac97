#include "admin/operations/audit/audit_check.hpp"

#include "shard/audit/audit_format.hpp"

namespace troupe::admin {

audit_check::audit_check(const shard::audit_chain& chain,
                         std::set<std::string>& anchors)
  : chain_(chain),
    anchors_(anchors),
    position_(chain.floor),
    sequence_(chain.sequence - chain.entries) {}

std::optional<shard::stream_read_query> audit_check::next_query() const {
  if (!problem_.empty() || position_ >= chain_.last)
    return std::nullopt;
  shard::stream_read_query query;
  query.selection.stream = chain_.stream;
  query.selection.up_to = chain_.last;
  query.after = position_;
  query.limit = 1'000;
  return query;
}

void audit_check::add(const shard::stream_page& page) {
  if (page.floor > position_) {
    sequence_.reset();
    hash_.clear();
  }
  for (const auto& message : page.messages)
    if (problem_.empty())
      add_line(message.payload);
  const bool is_stuck = page.examined <= position_;
  position_ = page.examined;
  const bool ends_early = position_ >= chain_.last && page.floor < chain_.last
                          && hash_ != chain_.hash;
  if (problem_.empty() && (is_stuck || ends_early))
    problem_ = "the last entries were removed or replaced";
}

void audit_check::add_line(std::string_view line) {
  auto seal = shard::check_audit_seal(line);
  const char* fault = nullptr;
  if (!seal)
    fault = " does not match its hash";
  else if (sequence_ && seal->sequence != *sequence_ + 1)
    fault = " is missing";
  else if (!hash_.empty() && seal->previous != hash_)
    fault = " does not follow the entry before it";
  if (fault != nullptr) {
    problem_ = sequence_ ? "entry " + std::to_string(*sequence_ + 1)
                         : std::string{"the oldest entry"};
    problem_ += fault;
    return;
  }
  anchors_.erase(seal->hash);
  sequence_ = seal->sequence;
  hash_ = std::move(seal->hash);
  ++entries_;
}

} // namespace troupe::admin
