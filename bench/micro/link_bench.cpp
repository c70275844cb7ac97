// What one link between two nodes carries: both are in this process, with TLS
// over loopback.

#include "bench/micro/node_files.hpp"

#include <benchmark/benchmark.h>

#include <condition_variable>
#include <filesystem>
#include <mutex>
#include <unistd.h>

namespace {

using namespace troupe;
using namespace troupe::cluster::links;

constexpr node_id left{1};
constexpr node_id right{2};

struct node final : hub_events {
  node(node_id number, const std::filesystem::path& folder,
       net::certificate_authority& authority) {
    const auto options = bench::hub_options_of(number, folder, authority);
    its = std::make_unique<hub>(options, *this);
    its->start();
  }

  void wait(std::uint64_t count) {
    std::unique_lock lock(mutex);
    wanted = count;
    changed.wait(lock, [&] { return received >= wanted; });
  }

  std::optional<ending> admit(const hello&, const hello&) override {
    return {};
  }
  void on_up(lane, const hello&) override { count(); }
  void on_down(node_id, lane, const ending&) override {}
  void on_unreachable(node_id, lane, const ending&) override {}
  bool on_message(node_id from, lane x, std::uint16_t channel,
                  const troupe::base::shared_bytes& bytes) override {
    if (channel == 2) // to be answered
      its->send({from, x, 1, std::string{bytes.begin(), bytes.end()}});
    count();
    return true;
  }
  void on_full(node_id, bool) override {}
  void log(severity, std::string_view) override {}

  void count() {
    const std::lock_guard lock(mutex);
    if (++received == wanted)
      changed.notify_all();
  }

  std::mutex mutex;
  std::condition_variable changed;
  std::uint64_t received = 0; ///< messages, and the two lanes that came up
  std::uint64_t wanted = 0;
  std::unique_ptr<hub> its;
};

struct pair {
  pair()
    : folder(std::filesystem::temp_directory_path()
             / ("troupe-link-bench-" + std::to_string(::getpid()))),
      authority(net::certificate_authority::make("bench", bench::today())) {
    std::filesystem::create_directory(folder);
    a = std::make_unique<node>(left, folder, authority);
    b = std::make_unique<node>(right, folder, authority);
    a->its->set_peers({{right, "127.0.0.1:" + std::to_string(b->its->port())}});
    a->wait(2);
    b->wait(2);
  }
  ~pair() { std::filesystem::remove_all(folder); }

  std::filesystem::path folder;
  net::certificate_authority authority;
  std::unique_ptr<node> a;
  std::unique_ptr<node> b;
};

/// Messages of a size, so many in a batch; one batch is under way while the
/// next one is made.
void one_way(benchmark::State& state) {
  pair nodes;
  const std::string bytes(static_cast<std::size_t>(state.range(0)), 'x');
  const auto each = static_cast<std::uint64_t>(state.range(1));
  std::uint64_t sent = 2;
  std::vector<letter> turn;
  for ([[maybe_unused]] auto _ : state) {
    for (std::uint64_t i = 0; i < each; ++i)
      turn.push_back({right, lane::bulk, 1, bytes});
    nodes.a->its->send(turn);
    nodes.b->wait(sent);
    sent += each;
  }
  nodes.b->wait(sent);
  state.SetItemsProcessed(state.iterations() * state.range(1));
  state.SetBytesProcessed(state.iterations() * state.range(1) * state.range(0));
}
BENCHMARK(one_way)
  ->ArgNames({"bytes", "batch"})
  ->Args({64, 1'000})
  ->Args({1'024, 1'000})
  ->Args({1'000'000, 10})
  ->UseRealTime();

void there_and_back(benchmark::State& state) {
  pair nodes;
  std::uint64_t received = 2;
  for ([[maybe_unused]] auto _ : state) {
    nodes.a->its->send({right, lane::consensus, 2, std::string(64, 'x')});
    nodes.a->wait(++received);
  }
}
BENCHMARK(there_and_back)->UseRealTime();

} // namespace
