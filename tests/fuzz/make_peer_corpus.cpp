// Writes the seeds of `fuzz_peer_message` below the given folder.

#include "cluster/members/cluster_clock.hpp"
#include "cluster/members/leader_message.hpp"
#include "cluster/members/node_messages.hpp"
#include "cluster/members/notice.hpp"
#include "cluster/members/questions.hpp"
#include "cluster/members/reachability.hpp"
#include "cluster/members/reports.hpp"
#include "cluster/members/state_letters.hpp"

#include <cstdio>
#include <filesystem>
#include <fstream>

namespace {

using namespace troupe::cluster;
using namespace troupe::cluster::members;

struct last_message final : post {
  void send(std::vector<links::letter>& all) override {
    bytes = all.back().bytes;
  }
  std::string bytes;
};

} // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::fputs("make_peer_corpus <folder>\n", stderr);
    return 1;
  }
  const auto folder = std::filesystem::path{argv[1]} / "fuzz_peer_message";
  std::filesystem::create_directories(folder);
  const auto write = [&](const std::string& name, letter_kind kind,
                         const std::string& bytes) {
    std::ofstream{folder / name, std::ios::binary} << static_cast<char>(kind)
                                                   << bytes;
    std::ofstream{folder / (name + "_unaligned"), std::ios::binary}
      << static_cast<char>(static_cast<unsigned>(kind) + 128) << bytes;
  };
  constexpr links::node_id peer{2};
  node_report report;
  report.version = "1.2.3";
  report.replicas.resize(2);
  report.hears = {peer};
  report.settings = "shards.count = 16\n";
  write("report", letter_kind::report, encode(report));
  write("heartbeat", letter_kind::heartbeat, encode(heartbeat{{peer}, {peer}}));
  write("time", letter_kind::time, encode(cluster_clock::telling{true, 2, 3}));
  write("part", letter_kind::state,
        encode(state_part{7, 1, true, "start", {{0, "a", "1"}, {3, "b", ""}}}));
  write("answer", letter_kind::answer,
        encode(state_answer{7, state_answer::what::has, 100}));
  write("notice", letter_kind::notice,
        encode(notice{troupe::shard::life_of(2, 5), "b"}));
  write("leader", letter_kind::leader,
        encode(leader_message{.is = leader_message::kind::notice,
                              .term = 3,
                              .settled = {troupe::shard::life_of(2, 5)}}));
  write("members", letter_kind::member_list,
        encode(member_list_copy{4, "member 1 a a:7883\n"}));
  write("relayed", letter_kind::relayed,
        encode(relayed_message{peer, links::node_id{3}, 5, "bytes"}));
  last_message sent;
  questions node{sent, [](links::node_id, const std::string&,
                          const questions::reply& done) { done("yes"); }};
  node.up(peer);
  node.ask({peer}, "ready?", {}, [](const std::vector<node_answer>&) {});
  const std::vector<std::uint8_t> question(sent.bytes.begin(),
                                           sent.bytes.end());
  write("question", letter_kind::question, sent.bytes);
  node.take(peer, letter_kind::question, question);
  write("reply", letter_kind::reply, sent.bytes);
  return 0;
}
