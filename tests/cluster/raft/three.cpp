#include "tests/cluster/raft/three.hpp"

#include <algorithm>

namespace troupe::test {

using namespace cluster;
using namespace shard;

namespace {

std::string name_of(const log_entry& x) {
  return x.commands.empty()
           ? "empty"
           : std::get<remove_retained_command>(x.commands.at(0)).topic;
}

void require(bool condition, const char* what) {
  if (!condition)
    throw std::runtime_error{what};
}

} // namespace

entry_ptr by_hand_entry(const std::string& topic) {
  auto made = std::make_shared<log_entry>();
  made->at = start_time;
  made->commands.emplace_back(remove_retained_command{topic});
  return made;
}

log_start first_members(std::uint64_t voters) {
  log_start made;
  for (std::uint64_t id = 1; id <= voters; ++id)
    made.members.voters.push_back(node_id{id});
  return made;
}

// ---- one -------------------------------------------------------------------

replica::replica(std::uint64_t id, std::uint64_t voters) : id_(id) {
  options.start = first_members(voters);
  start();
}

replica::replica(std::uint64_t id, const raft_options& given)
  : options(given),
    id_(id) {
  start();
}

void replica::start(log_index applied, bool turns) {
  stop();
  storage::log_store_options store_options;
  store_options.directory = home_ / "log.db";
  store_options.how.stepped = true;
  store_options.env = disk_.get();
  store = std::make_unique<storage::log_store>(store_options);
  store->start([this](auto told) {
    for (const auto& x : told)
      if (log)
        log->appended(x.index);
  });
  engine = std::make_unique<raft_engine>(node_id{id_}, now);
  if (prepare_engine)
    prepare_engine(*engine);
  options.shard = by_hand_shard;
  options.applied = applied;
  log = std::make_unique<raft_log>(options, *engine, *store, test_times,
                                   callbacks());
  if (turns)
    turn();
}

raft_callbacks replica::callbacks() {
  raft_callbacks made;
  made.committed = [this](log_index index, const entry_ptr& x) {
    committed.push_back(text(index, ' ', name_of(*x)));
    given_back.push_back(x);
  };
  made.lost = [this](const entry_ptr& x) { lost.push_back(name_of(*x)); };
  made.undecided = [this](const entry_ptr& x) {
    undecided.push_back(name_of(*x));
  };
  made.change_refused = [this] { ++refused; };
  made.fetch = [this](log_index from, log_index to) {
    fetches.emplace_back(from, to);
  };
  made.send_state = [this](node_id to, log_index index, std::uint64_t term) {
    states.push_back(
      text(static_cast<std::uint64_t>(to), " as of ", index, ", term ", term));
  };
  made.send = [this](node_id to, std::span<const std::uint8_t> bytes) {
    sent.emplace_back(static_cast<std::uint64_t>(to),
                      std::vector<std::uint8_t>{bytes.begin(), bytes.end()});
  };
  made.send_append = [this](node_id to, std::span<const std::uint8_t> bytes,
                            raft_message_class is) {
    if (drops_commit_notices && is == raft_message_class::commit_notice)
      return;
    (delays_bulk && is == raft_message_class::bulk_append ? bulk : sent)
      .emplace_back(static_cast<std::uint64_t>(to),
                    std::vector<std::uint8_t>{bytes.begin(), bytes.end()});
  };
  return made;
}

void replica::stop() {
  log.reset();
  engine.reset();
  store.reset();
}

void replica::cut_power() {
  disk_.cut_power();
  stop();
  std::mt19937 torn{0};
  disk_.restore_power(torn);
}

void replica::turn() {
  while (engine->pending())
    engine->turn();
}

bool replica::write() {
  auto wrote = !disk_hangs && store->step();
  if (reads)
    for (const auto& [from, to] : std::exchange(fetches, {})) {
      log->fetched(read_older(*store, by_hand_shard, from, to, 10'000));
      ++read;
      wrote = true;
    }
  turn();
  return wrote;
}

void replica::propose(const std::string& topic) {
  indexes.push_back(log->propose(by_hand_entry(topic)));
  turn();
}

// ---- some ------------------------------------------------------------------

by_hand::by_hand(std::uint64_t voters, const raft_options& options)
  : options_(options) {
  options_.start = first_members(voters);
  while (all_.size() < voters)
    add();
}

replica& by_hand::add() {
  all_.push_back(std::make_unique<replica>(all_.size() + 1, options_));
  return *all_.back();
}

by_hand::ids by_hand::everybody() const {
  ids made;
  for (std::uint64_t id = 1; id <= all_.size(); ++id)
    made.push_back(id);
  return made;
}

void by_hand::settle(const ids& among) {
  for (bool more = true; more;) {
    more = false;
    for (const auto id : among) {
      more = of(id).write() || more;
      for (auto& [to, bytes] : std::exchange(of(id).sent, {}))
        if (std::find(among.begin(), among.end(), to) != among.end()) {
          of(to).log->step(bytes);
          of(to).turn();
          more = true;
        }
    }
  }
}

void by_hand::wait(std::chrono::milliseconds time, const ids& among) {
  for (auto left = time; left > 0ms; left -= 50ms) {
    for (const auto id : among) {
      of(id).now += 50ms;
      of(id).engine->advance(of(id).now);
      of(id).turn();
    }
    settle(among);
  }
}

void by_hand::silence(const ids& among) {
  for (const auto id : among) {
    of(id).now += 1'000ms;
    of(id).engine->advance(of(id).now);
    of(id).turn();
    while (of(id).write()) {
    }
    of(id).sent.clear();
  }
}

void by_hand::elect(std::uint64_t id, const ids& among) {
  silence(among);
  of(id).log->campaign();
  of(id).turn();
  settle(among);
  require(of(id).log->role() == raft_role::leader, "it was not elected");
  require(of(id).log->leads(), "it does not lead");
}

} // namespace troupe::test
