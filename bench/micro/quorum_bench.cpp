// What the replicated log of three nodes takes without a broker around it: the
// codec, Raft, links with TLS, and synced writes. The nodes are threads of this
// process, with a database each. Beside the figure of a cluster it says what
// the rest of the broker costs.

#include "bench/micro/disk_bench.hpp"
#include "bench/micro/node_files.hpp"
#include "cluster/raft/raft_log.hpp"
#include "storage/log_store.hpp"

#include <atomic>
#include <condition_variable>
#include <ctime>
#include <memory>
#include <mutex>
#include <thread>

namespace {

using namespace troupe;
using namespace std::chrono_literals;
using clock_type = std::chrono::steady_clock;

constexpr std::size_t nodes = 3;

struct settings : bench::disk_settings {
  unsigned messages = 40;    ///< in an entry
  std::size_t payload = 64;  ///< bytes of a message
  std::uint16_t shards = 16; ///< led by the nodes in turn
  unsigned outstanding = 3;  ///< entries of a shard
};

shard::entry_ptr entry_of(const settings& wanted) {
  const std::string bytes(wanted.payload, 'x');
  auto entry = std::make_shared<shard::log_entry>();
  entry->at = clock_type::now();
  for (unsigned i = 0; i < wanted.messages; ++i) {
    protocol::message_options made;
    const auto topic = "troupe-bench/durable/" + std::to_string(i);
    made.topic = topic;
    made.payload = {reinterpret_cast<const std::uint8_t*>(bytes.data()),
                    bytes.size()};
    made.received_at = entry->at;
    shard::publish_command publish;
    publish.message = protocol::message::make(made);
    entry->commands.emplace_back(std::move(publish));
  }
  return entry;
}

/// A node: its replicas belong to its thread, as to a broker's reactor.
class node final : cluster::links::hub_events {
public:
  node(cluster::links::node_id number, const settings& wanted,
       const std::filesystem::path& folder,
       net::certificate_authority& authority)
    : wanted_(wanted),
      entry_(entry_of(wanted)),
      store_({.directory = folder / cluster::links::to_string(number)}),
      engine_(static_cast<shard::node_id>(number), clock_type::now()),
      hub_(bench::hub_options_of(number, folder, authority), *this) {
    done_.resize(wanted.shards);
    proposing_.resize(wanted.shards);
    for (std::uint16_t shard = 0; shard < wanted.shards; ++shard)
      logs_.push_back(make_log(shard));
  }
  ~node() {
    stop();
    hub_.stop();
    store_.stop();
  }
  node(const node&) = delete;
  node& operator=(const node&) = delete;

  std::uint16_t port() const noexcept { return hub_.port(); }
  void start(std::vector<cluster::links::peer_address> peers) {
    store_.start([this](std::span<const storage::appended> all) {
      add([&] { told_.insert(told_.end(), all.begin(), all.end()); });
    });
    hub_.start();
    hub_.set_peers(std::move(peers));
    thread_ = std::thread{[this] { run(); }};
  }
  void stop() {
    add([this] { stopping_ = true; });
    if (thread_.joinable())
      thread_.join();
  }
  /// Of messages that were proposed here. Any thread.
  std::uint64_t committed() const noexcept { return committed_; }
  /// Shards that this node leads. Any thread.
  unsigned led() const noexcept { return led_; }

private:
  struct letter {
    std::uint16_t shard;
    std::vector<std::uint8_t> bytes;
  };

  std::unique_ptr<cluster::raft_log> make_log(std::uint16_t shard) {
    cluster::raft_options options;
    options.shard = shard;
    for (std::size_t i = 1; i <= nodes; ++i)
      options.start.members.voters.push_back(static_cast<shard::node_id>(i));
    cluster::raft_callbacks calls;
    calls.committed = [this, shard](shard::log_index index,
                                    const shard::entry_ptr& entry) {
      done_[shard] = index;
      if (entry != entry_)
        return;
      committed_ += wanted_.messages;
      propose_.push_back(shard);
    };
    calls.lost = [](const auto&) {};
    calls.undecided = calls.lost;
    calls.fetch = [](auto, auto) {};
    calls.send_state = [](auto, auto, auto) {};
    calls.send = [this, shard](shard::node_id to,
                               std::span<const std::uint8_t> bytes) {
      constexpr std::size_t small = std::size_t{64} << 10;
      letters_.push_back({static_cast<cluster::links::node_id>(to),
                          bytes.size() <= small
                            ? cluster::links::lane::consensus
                            : cluster::links::lane::bulk,
                          shard, std::string{bytes.begin(), bytes.end()}});
    };
    return std::make_unique<cluster::raft_log>(options, engine_, store_, times_,
                                               std::move(calls));
  }

  template <class Add>
  void add(Add&& more) {
    {
      const std::lock_guard lock(mutex_);
      more();
    }
    changed_.notify_one();
  }

  void run() {
    std::vector<letter> received;
    std::vector<storage::appended> told;
    for (;;) {
      {
        std::unique_lock lock(mutex_);
        changed_.wait_until(lock, engine_.next_tick(), [this] {
          return stopping_ || !received_.empty() || !told_.empty();
        });
        if (stopping_)
          return;
        std::swap(received, received_);
        std::swap(told, told_);
      }
      for (const auto& x : received)
        logs_[x.shard]->step(x.bytes);
      for (const auto& x : told)
        logs_[x.shard]->appended(x.index);
      received.clear();
      told.clear();
      engine_.advance(clock_type::now());
      lead();
      trim();
      while (engine_.pending()) {
        engine_.turn();
        for (const auto shard : std::exchange(propose_, {}))
          logs_[shard]->propose(entry_);
      }
      if (!letters_.empty())
        hub_.send(letters_);
      letters_.clear();
    }
  }

  /// Begins to propose where it is this node's turn to lead. Who was elected
  /// in its place gives the lead to it.
  void lead() {
    const auto self = static_cast<std::size_t>(engine_.self()) - 1;
    const auto now = clock_type::now();
    const bool asks = now > asked_ + 300ms;
    if (asks)
      asked_ = now;
    for (std::size_t shard = 0; shard < logs_.size(); ++shard) {
      auto& log = *logs_[shard];
      const auto whose = shard % nodes;
      if (whose != self) {
        if (asks && log.leads())
          log.transfer(static_cast<shard::node_id>(whose + 1));
      } else if (!log.leads()) {
        if (asks && log.leader() == shard::node_id::none)
          log.campaign();
      } else if (!proposing_[shard]) {
        proposing_[shard] = true;
        ++led_;
        for (unsigned i = 0; i < wanted_.outstanding; ++i)
          log.propose(entry_);
      }
    }
  }

  /// As often as a broker writes its state.
  void trim() {
    if (const auto now = clock_type::now(); now > trimmed_ + 1s) {
      for (std::size_t shard = 0; shard < logs_.size(); ++shard)
        logs_[shard]->trim(done_[shard]);
      trimmed_ = now;
    }
  }

  // ---- on the links' thread -------------------------------------------------
  std::optional<cluster::links::ending>
  admit(const cluster::links::hello&, const cluster::links::hello&) override {
    return {};
  }
  void on_up(cluster::links::lane, const cluster::links::hello&) override {}
  void on_down(cluster::links::node_id, cluster::links::lane,
               const cluster::links::ending&) override {}
  void on_unreachable(cluster::links::node_id, cluster::links::lane,
                      const cluster::links::ending&) override {}
  bool on_message(cluster::links::node_id, cluster::links::lane,
                  std::uint16_t shard,
                  const troupe::base::shared_bytes& bytes) override {
    add([&] { received_.push_back({shard, {bytes.begin(), bytes.end()}}); });
    return true;
  }
  void on_full(cluster::links::node_id, bool) override {}
  void log(cluster::links::severity, std::string_view) override {}

  settings wanted_;
  shard::entry_ptr entry_; ///< proposed again and again
  shard::time_base times_{clock_type::now(), 1'767'225'600'000};
  storage::log_store store_;
  cluster::raft_engine engine_;
  std::vector<std::unique_ptr<cluster::raft_log>> logs_; ///< by shard
  std::vector<std::uint16_t> propose_; ///< shards that may have one more
  std::vector<bool> proposing_;        ///< by shard
  std::vector<cluster::links::letter> letters_;
  std::vector<shard::log_index> done_; ///< by shard: the last committed entry
  clock_type::time_point asked_{};
  clock_type::time_point trimmed_{};
  std::atomic<std::uint64_t> committed_{0};
  std::atomic<unsigned> led_{0};

  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<letter> received_;        ///< guarded by mutex_
  std::vector<storage::appended> told_; ///< likewise
  bool stopping_ = false;               ///< likewise
  std::thread thread_;
  cluster::links::hub hub_; ///< ends first
};

double cpu_seconds() {
  timespec at{};
  ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &at);
  return static_cast<double>(at.tv_sec) + static_cast<double>(at.tv_nsec) / 1e9;
}

void measure(const settings& wanted) {
  const std::filesystem::path folder{wanted.directory};
  auto authority = net::certificate_authority::make("bench", bench::today());
  std::vector<std::unique_ptr<node>> all;
  for (std::size_t i = 1; i <= nodes; ++i)
    all.push_back(std::make_unique<node>(
      static_cast<cluster::links::node_id>(i), wanted, folder, authority));
  for (std::size_t i = 0; i < nodes; ++i) {
    std::vector<cluster::links::peer_address> peers;
    for (std::size_t k = 0; k < nodes; ++k)
      if (k != i)
        peers.push_back({static_cast<cluster::links::node_id>(k + 1),
                         "127.0.0.1:" + std::to_string(all[k]->port())});
    all[i]->start(std::move(peers));
  }
  const auto sum = [&](auto read) {
    std::uint64_t found = 0;
    for (const auto& x : all)
      found += read(*x);
    return found;
  };
  const auto until = clock_type::now() + 30s;
  while (sum([](const node& x) { return x.led(); }) < wanted.shards) {
    if (clock_type::now() > until)
      throw std::runtime_error{"not every shard has a leader after 30 s"};
    std::this_thread::sleep_for(10ms);
  }
  const auto committed = [](const node& x) { return x.committed(); };
  std::this_thread::sleep_for(500ms); // all are under way
  const auto begin = clock_type::now();
  const auto first = sum(committed);
  const auto cpu = cpu_seconds();
  std::this_thread::sleep_for(std::chrono::duration<double>{wanted.seconds});
  const auto last = sum(committed);
  const auto used = cpu_seconds() - cpu;
  const std::chrono::duration<double> elapsed = clock_type::now() - begin;
  for (auto& x : all)
    x->stop();
  const auto messages = static_cast<double>(last - first);
  std::printf("{\"messages\": %u, \"payload\": %zu, \"messages_per_s\": %.3f, "
              "\"entries_per_s\": %.3f, \"cores\": %.3f, "
              "\"cpu_us_per_message\": %.3f}\n",
              wanted.messages, wanted.payload, messages / elapsed.count(),
              messages / wanted.messages / elapsed.count(),
              used / elapsed.count(), messages > 0 ? 1e6 * used / messages : 0);
}

} // namespace

int main(int argc, char** argv) {
  settings wanted;
  CLI::App app{"The replicated log of three nodes, without a broker"};
  app.add_option("--messages", wanted.messages, "Messages in an entry")
    ->check(CLI::Range(1U, 10'000U))
    ->capture_default_str();
  app.add_option("--payload", wanted.payload, "Bytes of a message")
    ->check(CLI::Range(std::size_t{0}, std::size_t{1} << 20))
    ->capture_default_str();
  app.add_option("--shards", wanted.shards, "Logs, led by the nodes in turn")
    ->check(CLI::Range(3, 1'024))
    ->capture_default_str();
  app.add_option("--outstanding", wanted.outstanding, "Entries of each log")
    ->check(CLI::Range(1U, 1'000U))
    ->capture_default_str();
  add_options(app, wanted);
  CLI11_PARSE(app, argc, argv);
  return bench::run_in_new_directory("quorum-bench", wanted,
                                     [&] { measure(wanted); });
}
