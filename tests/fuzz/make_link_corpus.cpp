// Writes the seeds of the fuzzer of links below the folder given.

#include "cluster/links/frames.hpp"

#include <cstdio>
#include <filesystem>
#include <fstream>

namespace {

using namespace troupe::cluster::links;

/// @param how  see `fuzz_link.cpp`.
void write(const std::filesystem::path& path, std::uint8_t how,
           const std::vector<frame>& frames) {
  std::vector<std::uint8_t> all;
  for (const auto& x : frames)
    write_frame(all, x);
  std::filesystem::create_directories(path.parent_path());
  std::ofstream out{path, std::ios::binary};
  out.put(static_cast<char>(how));
  for (const auto byte : all)
    out.put(static_cast<char>(byte));
}

} // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::fputs("make_link_corpus <folder>\n", stderr);
    return 1;
  }
  const auto folder = std::filesystem::path{argv[1]} / "fuzz_link";
  hello peer;
  peer.cluster.fill(7);
  peer.cluster_name = "plant";
  peer.node = node_id{2};
  peer.node_name = "b";
  peer.lane = lane::bulk;
  peer.window = 500;
  peer.message_max = 1'000;
  const std::vector<std::uint8_t> some(300, 'x');
  const std::vector<frame> messages{peer,
                                    welcome{},
                                    part{1, 0, some},
                                    part{2, 300, some},
                                    part{2, 0, some},
                                    credit{9'000},
                                    ping{7},
                                    pong{1}};
  write(folder / "dialed", 254, messages);
  write(folder / "dialed_bytewise", 0, messages);
  auto answers = messages;
  answers.erase(answers.begin() + 1); // who dialed is not welcomed
  write(folder / "dials", 255, answers);
  write(folder / "refused", 255,
        {ending{cause::removed, "node 1 was removed"}});
  write(folder / "ended", 254,
        {peer, welcome{}, ending{cause::stopped, "node 2 stops"}});
  peer.cluster.fill(8);
  write(folder / "other_cluster", 254, {peer});
  peer.cluster.fill(7);
  peer.versions = {998, 999};
  write(folder / "later", 254, {peer});
  return 0;
}
