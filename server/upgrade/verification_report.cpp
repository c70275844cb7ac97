#include "server/upgrade/verification_report.hpp"

#include "server/monitoring/cluster_rules.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

namespace troupe::server {

namespace {

using finding_kind = verification_finding::kind;

/// In the order of `verification_finding::kind`.
constexpr std::array<std::string_view, 3> finding_kind_names{
  "differs", "undecided", "incomplete"};

bool replicas_agree(const replica_checksum& a, const replica_checksum& b) {
  return a.is_readable && b.is_readable && a.families == b.families;
}

std::vector<std::string>
differing_families(std::span<const replica_checksum> replicas) {
  std::set<std::string> names;
  for (const auto& one : replicas)
    for (const auto& other : replicas)
      for (const auto& [name, checksum] : one.families)
        if (const auto at = other.families.find(name);
            other.is_readable
            && (at == other.families.end() || at->second != checksum))
          names.insert(name);
  return {names.begin(), names.end()};
}

std::string name_nodes(const std::vector<std::string>& names) {
  return fmt::format("{} {}", names.size() == 1 ? "node" : "nodes",
                     fmt::join(names, ", "));
}

/// @throws std::exception  if a field is missing or has another type.
verification_finding read_finding(const boost::json::value& stored) {
  using boost::json::value_to;
  // A kind of a later program must not hide a difference.
  verification_finding finding{finding_kind::undecided};
  const auto name = value_to<std::string>(stored.at("kind"));
  for (std::size_t i = 0; i < finding_kind_names.size(); ++i)
    if (finding_kind_names[i] == name)
      finding.is = static_cast<finding_kind>(i);
  finding.nodes = value_to<std::vector<std::string>>(stored.at("nodes"));
  finding.families = value_to<std::vector<std::string>>(stored.at("families"));
  finding.shards = value_to<std::vector<std::uint16_t>>(stored.at("shards"));
  return finding;
}

} // namespace

std::string verification_finding::text() const {
  const auto where = name_shards(shards);
  if (is == kind::incomplete)
    return nodes.empty()
             ? fmt::format("no checksum could be logged in {}: see troupe ctl "
                           "cluster status, and verify again",
                           where)
             : fmt::format("{} gave no checksum of {}: verify again when all "
                           "nodes are up and have caught up",
                           name_nodes(nodes), where);
  const auto rows = families.empty()
                      ? std::string{"unreadable rows"}
                      : fmt::format("rows of {}", fmt::join(families, ", "));
  if (is == kind::differs)
    return fmt::format(
      "the data of {} on {} differs from that of the majority ({}): drain and "
      "stop one such node at a time, move its data directory away, start it "
      "again, and then run troupe ctl cluster verify",
      where, name_nodes(nodes), rows);
  return fmt::format(
    "the replicas of {} on {} differ, and no majority agrees ({}): verify "
    "again with all nodes up, and keep copies of all data directories before "
    "you replace one",
    where, name_nodes(nodes), rows);
}

std::optional<verification_finding>
compare_replicas(std::span<const replica_checksum> replicas,
                 std::vector<std::string> missing) {
  const auto count_agreeing = [&](const replica_checksum& one) {
    return static_cast<std::size_t>(
      std::count_if(replicas.begin(), replicas.end(), [&](const auto& other) {
        return replicas_agree(one, other);
      }));
  };
  if (replicas.empty() || count_agreeing(replicas.front()) == replicas.size()) {
    if (!replicas.empty() && missing.empty())
      return std::nullopt;
    std::sort(missing.begin(), missing.end());
    return verification_finding{finding_kind::incomplete, std::move(missing)};
  }
  verification_finding finding{finding_kind::undecided};
  for (const auto& one : replicas)
    if (2 * count_agreeing(one) > replicas.size() + missing.size())
      finding.is = finding_kind::differs;
    else
      finding.nodes.push_back(one.node);
  std::sort(finding.nodes.begin(), finding.nodes.end());
  finding.families = differing_families(replicas);
  return finding;
}

void verification_report::add(std::uint16_t shard, verification_finding finding,
                              const verification_report& previous) {
  for (const auto& old : previous.findings)
    if (finding.is == finding_kind::incomplete
        && old.is != finding_kind::incomplete
        && std::count(old.shards.begin(), old.shards.end(), shard) != 0)
      finding = old;
  for (auto& known : findings)
    if (known.is == finding.is && known.nodes == finding.nodes
        && known.families == finding.families) {
      known.shards.push_back(shard);
      return;
    }
  finding.shards.assign(1, shard);
  findings.push_back(std::move(finding));
}

std::size_t verification_report::differing_shards() const {
  std::size_t count = 0;
  for (const auto& finding : findings)
    if (finding.is != finding_kind::incomplete)
      count += finding.shards.size();
  return count;
}

std::string_view verification_report::result() const {
  if (findings.empty())
    return "equal";
  return differing_shards() != 0 ? "differs" : "incomplete";
}

std::string verification_report::text() const {
  if (findings.empty())
    return fmt::format("all replicas of the {} shards are equal", shards);
  std::string all;
  for (const auto& finding : findings)
    all += (all.empty() ? "" : "; ") + finding.text();
  return all;
}

boost::json::object verification_report::to_json() const {
  using boost::json::value_from;
  boost::json::array rows;
  for (const auto& finding : findings)
    rows.push_back(boost::json::object{
      {"kind",
       std::string{finding_kind_names[static_cast<std::size_t>(finding.is)]}},
      {"shards", value_from(finding.shards)},
      {"nodes", value_from(finding.nodes)},
      {"families", value_from(finding.families)}});
  return {{"node", node},
          {"finished_ms", finished_ms},
          {"shards", shards},
          {"findings", std::move(rows)}};
}

std::optional<verification_report>
verification_report::parse(std::string_view record) try {
  const auto stored = boost::json::parse(record);
  verification_report report;
  report.node = boost::json::value_to<std::string>(stored.at("node"));
  report.finished_ms = stored.at("finished_ms").to_number<std::int64_t>();
  report.shards = stored.at("shards").to_number<std::uint32_t>();
  for (const auto& row : stored.at("findings").as_array())
    report.findings.push_back(read_finding(row));
  return report;
} catch (const std::exception&) {
  return std::nullopt;
}

} // namespace troupe::server
