#include "tests/simulator/cluster/disk_damage.hpp"

#include "base/whole_file.hpp"
#include "cluster/members/repair.hpp"
#include "storage/data_format.hpp"
#include "tests/simulator/cluster/run.hpp"

#include <algorithm>
#include <fstream>

namespace troupe::simulator {

namespace {

/// In the order of their numbers.
std::vector<std::filesystem::path> written_segments(const machine& on) {
  std::vector<std::filesystem::path> found;
  for (const auto& file :
       std::filesystem::directory_iterator{on.directory() / "log.db"})
    if (auto path = file.path();
        path.extension() == ".heads" && file.file_size() != 0)
      found.push_back(path.replace_extension(".segment"));
  std::sort(found.begin(), found.end());
  return found;
}

} // namespace

void damage_disk(machine& on, disk_damage kind, draws& random) {
  const auto segments = written_segments(on);
  if (kind >= disk_damage::log_database || segments.empty()) {
    const auto* name =
      kind == disk_damage::log_database ? "log.db" : "state.db";
    std::ofstream{on.directory() / name / "CURRENT"} << "MANIFEST-0000\x01";
    return;
  }
  const auto& path =
    kind == disk_damage::zeroed_end_of_log
      ? segments.back()
      : segments[random.one_of(static_cast<std::uint32_t>(segments.size()))];
  auto bytes = base::read_whole_file(path, 1 << 30);
  const auto end = static_cast<std::uint32_t>(bytes.find_last_not_of('\0') + 1);
  if (kind == disk_damage::zeroed_end_of_log)
    std::fill(bytes.begin() + end - std::min(end, 4'096U), bytes.end(), '\0');
  else
    bytes[random.one_of(end)] ^= 1;
  std::ofstream{path, std::ios::binary} << bytes;
}

std::string repair_disk(machine& on) {
  const auto folder = on.directory() / "set-aside";
  const auto shards = storage::data_format::read(on.directory()).shards;
  cluster::members::repair_directory(
    {on.directory(), folder, static_cast<std::uint16_t>(shards),
     base::newest_cluster_version, on.disk().get(), storage::current_boot()});
  std::string missing;
  std::getline(std::ifstream{folder / cluster::members::missing_file_name},
               missing);
  std::filesystem::remove_all(folder);
  on.disk().adopt_files(on.directory());
  return missing;
}

/// Until the next quiet phase, the damage stays on one node, so that every
/// entry exists.
void cluster_run::damage_a_disk() {
  if (!repaired_)
    repaired_ = one_of(nodes_.size());
  const auto node = *repaired_;
  // Often another node lacks the last entries too, and their holders are away.
  const auto behind = (node + 1 + one_of(nodes_.size() - 1)) % nodes_.size();
  const bool is_untimely =
    nodes_.runs(node) && nodes_.runs(behind) && chance(50);
  if (is_untimely) {
    kill(behind);
    live_through(2s);
  }
  auto& on = nodes_.on(node);
  // Until its first write, a power failure may have left the heads incomplete.
  if (!nodes_.runs(node) || on.node().storage()->log().counters().groups == 0)
    return;
  on.disk().keep_unsynced();
  kill(node);
  const auto kind = one_of(all_disk_damage.size());
  damage_disk(on, all_disk_damage[kind], *this);
  note("it repairs damage of kind " + std::to_string(kind) + ": "
       + repair_disk(on));
  ++result_.repairs;
  start(node);
  if (!is_untimely || nodes_.up(behind))
    return;
  const milliseconds time{1 + one_of(8'000)};
  for (std::uint32_t i = 0; i < nodes_.size(); ++i)
    if (i != node && nodes_.runs(i))
      pause(i, time);
  start(behind);
  live_through(time);
}

} // namespace troupe::simulator
