#include "shard/alignment/mismatch_report.hpp"

#include "protocol/safe_text.hpp"

#include <array>

namespace troupe::shard {

namespace {

struct mismatch_description {
  std::string_view finding;
  std::string_view repair;
  std::size_t names_max = 5;
};

/// In the order of `mismatch`. Objects that need the operator get more names.
constexpr auto mismatch_descriptions = std::to_array<mismatch_description>({
  {"durable subscriptions that a topic shard lacks",
   "subscriptions that were added to a topic shard"},
  {"subscriptions in a topic shard that no session has",
   "subscriptions without a session that were removed from a topic shard"},
  {"missing or orphaned subscriptions of rules or to the answers of devices",
   "subscriptions of rules or to the answers of devices that were repaired"},
  {"QoS 2 states that only one of their two shards has",
   "QoS 2 states that were removed"},
  {"exclusive filters that only one of their two shards has",
   "exclusive filters that were repaired"},
  {"waiting receipts that their session has passed",
   "waiting receipts that were repaired"},
  {"copies of streams that differ from the cluster metadata",
   "copies of streams that were created, changed or deleted", 256},
  {"copies of kinds that differ from the cluster metadata",
   "copies of kinds that were replaced"},
  {"copies of jobs that the cluster metadata does not have",
   "copies of jobs that were replaced or erased", 100},
  {"open executions of jobs that have ended or do not exist",
   "executions without a job that were canceled", 100},
  {"enabled devices whose kind or group does not exist",
   "devices without a kind or group that were disabled", 100},
  {"firmware files that lack a part",
   "incomplete firmware files that were discarded", 1'000},
  {"parts that belong to no firmware file",
   "parts without a firmware file that were erased", 0},
  {"open jobs whose firmware file is missing or incomplete",
   "jobs without their firmware file that were aborted", 100},
});
static_assert(mismatch_descriptions.size()
              == static_cast<std::size_t>(mismatch::job_without_file) + 1);

const mismatch_description& description_of(mismatch kind) {
  return mismatch_descriptions[static_cast<std::size_t>(kind)];
}

} // namespace

bool is_damage(mismatch kind) noexcept {
  return kind == mismatch::missing_subscription
         || kind == mismatch::orphaned_subscription || kind == mismatch::file;
}

void mismatch_report::add(mismatch kind, std::string_view name) {
  auto& found = found_[kind];
  ++found.count;
  if (found.names.size() < description_of(kind).names_max)
    found.names.emplace(name);
  else if (!found.names.contains(name))
    found.has_more_names = true;
}

std::size_t mismatch_report::count(mismatch kind) const {
  const auto at = found_.find(kind);
  return at == found_.end() ? 0 : at->second.count;
}

std::vector<mismatch> mismatch_report::kinds() const {
  std::vector<mismatch> all;
  all.reserve(found_.size());
  for (const auto& entry : found_)
    all.push_back(entry.first);
  return all;
}

std::string mismatch_report::describe_finding(mismatch kind) const {
  return describe(description_of(kind).finding, kind);
}

std::string mismatch_report::describe_repair(mismatch kind) const {
  return describe(description_of(kind).repair, kind);
}

std::string mismatch_report::describe(std::string_view what,
                                      mismatch kind) const {
  constexpr std::size_t name_bytes_max = 256;
  const auto& found = found_.at(kind);
  auto text = std::string{what} + ": " + std::to_string(found.count);
  if (found.names.empty())
    return text;
  const char* separator = " (";
  for (const auto& name : found.names) {
    text += separator;
    text += protocol::printable(protocol::shortened(name, name_bytes_max));
    separator = ", ";
  }
  return text + (found.has_more_names ? " and others)" : ")");
}

} // namespace troupe::shard
