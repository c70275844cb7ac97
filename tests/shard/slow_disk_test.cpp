// A shard whose disk takes its time: whatever happens between a question and
// its answer, sessions and groups get what they are owed.

#include "tests/shard/row_store.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(slow_disk_test)

using namespace troupe::shard;
using namespace troupe::test;

namespace {

/// What the index of filters and the clients are for a shard, at random.
class busy_shard {
public:
  explicit busy_shard(std::uint32_t seed)
    : random_(seed),
      where_(say_seed(seed)),
      tail_bytes_(random_() % 2 * 20'000),
      shard_(std::make_unique<durable_shard>(
        shard_options{.shard = 3, .tail_bytes = tail_bytes_})) {
    begin();
  }

  void step() {
    ++steps_;
    switch (random_() % 20) {
    case 0:
    case 1:
    case 2:
      for (auto i = chance(12) ? random_() % 700 : 1 + random_() % 5; i > 0;
           --i)
        publish();
      break;
    case 3:
      change_holds(sessions_[random_() % sessions_.size()]);
      break;
    case 4: {
      auto& x = sessions_[random_() % sessions_.size()];
      if (x.online)
        x.online = false;
      else
        connect(x);
      break;
    }
    case 5:
    case 6:
      advance(sessions_[random_() % sessions_.size()]);
      break;
    case 7:
    case 8:
      use(groups_[random_() % groups_.size()]);
      break;
    case 9: {
      auto& x = groups_[random_() % groups_.size()];
      if (chance(5))
        hold(x, !x.held);
      else
        set_live(x, !x.live);
      break;
    }
    case 10:
      pass(std::chrono::milliseconds{random_() % 1'500});
      break;
    case 11:
      if (chance(3))
        shard_->state.sweep(shard_->now);
      break;
    case 12:
      shard_->flush();
      break;
    case 13:
      if (!shard_->flushed.empty())
        shard_->write_next();
      break;
    case 14:
      shard_->give_memory_back();
      break;
    case 15:
      if (chance(20))
        crash();
      break;
    case 16:
      if (!shard_->effects.proposed.empty())
        shard_->propose_next();
      break;
    case 17: // another thread looks for what can be cleaned away
      std::stable_partition(
        shard_->reads.begin(), shard_->reads.end(),
        [&](const auto& x) { return !std::holds_alternative<clean_wants>(x); });
      std::stable_partition(
        shard_->found.begin(), shard_->found.end(),
        [&](const auto& x) { return std::holds_alternative<clean_finds>(x); });
      break;
    case 18:
      if (!shard_->reads.empty())
        shard_->find_next();
      break;
    default:
      answer();
    }
    see();
    for (auto& x : sessions_)
      if (chance(3))
        fetch(x);
  }

  /// Everybody reads and is done with everything; then nothing is left.
  void finish() {
    for (auto& x : groups_)
      if (x.held)
        set_live(x, true);
    for (auto& x : sessions_)
      if (!x.online)
        connect(x);
    for (int quiet = 0; quiet < 3; ++quiet) {
      while (is_busy()) {
        quiet = 0;
        answer();
        while (!shard_->effects.proposed.empty())
          shard_->propose_next();
        see();
        for (auto& x : sessions_)
          fetch(x);
        for (auto& x : groups_)
          while (!x.with_members.empty())
            done(x);
      }
      pass(1s); // those that came back are offered again
    }
    for (const auto& x : groups_)
      BOOST_REQUIRE_MESSAGE(x.owed.empty(), where() << x.owed.size()
                                                    << " forgotten, first "
                                                    << *x.owed.begin());
    shard_->disk_is_slow = false;
    shard_->go_on();
    do
      shard_->snapshot();
    while (shard_->state.change_count() != 0);
    std::size_t on_pages = 0;
    for (const auto& [sequence, x] : shard_->rows.messages)
      on_pages += x.second.size();
    BOOST_REQUIRE_MESSAGE(shard_->state.stored_count() == on_pages,
                          where() << shard_->state.stored_count()
                                  << " are counted, not " << on_pages);
    for (auto& x : sessions_) {
      require_taken(x, x.taken, last_, {});
      (*shard_)(advance_command{x.id, last_});
    }
    shard_->sweep();
    BOOST_REQUIRE_MESSAGE(
      shard_->disk.size(row_family::backlog) == 0
        && shard_->disk.size(row_family::message) == 0
        && shard_->state.stored_count() == 0
        && shard_->state.stored_bytes() <= tail_bytes_,
      where() << shard_->state.stored_count() << " are left, "
              << shard_->disk.size(row_family::backlog) << " pages and "
              << shard_->disk.size(row_family::message)
              << " messages on the disk");
  }

  std::size_t delivered() const noexcept { return delivered_; }

private:
  using sequences = std::vector<std::uint64_t>;
  struct session {
    std::string id;
    std::map<std::string, std::uint64_t> holds{}; ///< filter: behind which
    std::uint64_t cursor = 0;                     ///< as the shard knows it
    bool online = false;
    // Of the connection, as in `actors::session`:
    std::uint32_t number = 0;
    std::uint64_t taken = 0;
    bool catching_up = false;
    std::optional<fetch_read> fetching{};
  };
  struct group {
    std::string share_name;
    std::string filter;
    bool held = false;
    bool live = false;
    std::map<std::uint64_t, std::string> with_members{}; ///< payloads
    std::set<std::string> owed{};                        ///< payloads
    std::set<std::uint64_t> finished{};
  };

  bool chance(unsigned of) { return random_() % of == 0; }
  std::string where() const { return text(where_, " step ", steps_, ": "); }
  bool is_busy() const {
    return !shard_->reads.empty() || !shard_->found.empty()
           || !shard_->effects.proposed.empty()
           || std::any_of(groups_.begin(), groups_.end(),
                          [](const auto& x) { return !x.with_members.empty(); })
           || std::any_of(sessions_.begin(), sessions_.end(),
                          [](const auto& x) { return x.catching_up; });
  }
  void begin() {
    shard_->disk_is_slow = true;
    shard_->while_waiting = [this] {
      if (chance(2))
        answer();
      if (chance(4))
        shard_->flush();
      if (chance(4) && !shard_->flushed.empty())
        shard_->write_next();
    };
  }
  void apply(const command& x) {
    for (auto& line : (*shard_)(x))
      lines_.push_back(std::move(line));
  }
  void answer() {
    if (!shard_->found.empty() || !shard_->reads.empty())
      shard_->answer_next();
  }
  void pass(std::chrono::milliseconds time) {
    shard_->now += time;
    if (const auto due = shard_->state.next_due(); due && *due <= shard_->now)
      apply(time_command{});
    see();
  }
  void publish() {
    const auto topic = text("t/", random_() % 3);
    const auto payload = std::to_string(++published_);
    for (auto& x : groups_)
      if (x.held && troupe::protocol::matches(x.filter, topic))
        x.owed.insert(payload);
    apply(publish_command{make_message(topic, payload), {}, 0, 0, true});
    see();
  }
  /// The node starts again: connections are gone, and what was being read.
  void crash() {
    see();
    shard_ = shard_->started_again();
    begin();
    for (auto& x : sessions_)
      x.online = false;
    for (auto& x : groups_) {
      x.live = false;
      x.with_members.clear();
    }
  }

  // ---- sessions

  void change_holds(session& x) {
    static constexpr const char* filters[] = {"t/0", "t/1", "t/+", "#"};
    const std::string filter = filters[random_() % std::size(filters)];
    hold_command hold{x.id, {}, !chance(3), {7, 1, 0}, 0};
    hold.subscription.filter = filter;
    hold.subscription.options.maximum_qos = qos::at_least_once;
    apply(hold);
    see();
    if (hold.holds)
      x.holds.try_emplace(filter, held_from_);
    else
      x.holds.erase(filter);
  }
  void connect(session& x) {
    x.online = x.catching_up = true;
    ++x.number;
    x.taken = x.cursor;
    x.fetching.reset();
    if (const auto sent = owed(x, x.cursor, last_); chance(2) && !sent.empty())
      fetch(x, sent); // it had them in flight
  }
  void fetch(session& x, sequences only = {}) {
    if (!x.online || !x.catching_up || x.fetching)
      return;
    x.fetching = fetch_read{x.id, {}, x.taken, 1 + random_() % 200};
    x.fetching->who = {name_of(x), 1, 0};
    if (!only.empty()) {
      x.fetching->after = 0;
      x.fetching->limit = only.size();
      x.fetching->only = std::move(only);
    }
    apply(*x.fetching);
    see();
  }
  void advance(session& x) {
    if (x.taken <= x.cursor)
      return;
    const auto to =
      chance(3) ? x.taken : x.cursor + 1 + random_() % (x.taken - x.cursor);
    apply(advance_command{x.id, to});
    see();
    x.cursor = to;
  }
  std::uint32_t name_of(const session& x) const {
    return static_cast<std::uint32_t>(&x - sessions_.data()) + 10 * x.number;
  }
  /// What it is to get of messages behind `after` up to `up_to`.
  sequences owed(const session& x, std::uint64_t after,
                 std::uint64_t up_to) const {
    sequences made;
    for (auto at = topics_.upper_bound(after);
         at != topics_.end() && at->first <= up_to; ++at)
      if (std::any_of(x.holds.begin(), x.holds.end(), [&](const auto& held) {
            return held.second < at->first
                   && troupe::protocol::matches(held.first, at->second);
          }))
        made.push_back(at->first);
    return made;
  }
  void require_taken(const session& x, std::uint64_t after, std::uint64_t up_to,
                     const sequences& got) {
    const auto wanted = owed(x, after, up_to);
    if (got != wanted)
      BOOST_TEST(got == wanted, boost::test_tools::per_element());
    BOOST_REQUIRE_MESSAGE(got == wanted, where() << x.id << " behind " << after
                                                 << " up to " << up_to);
    delivered_ += got.size();
  }
  void take_page(const fetched_page& page, std::uint32_t to) {
    const auto at =
      std::find_if(sessions_.begin(), sessions_.end(), [&](const auto& x) {
        return x.online && x.fetching && name_of(x) == to;
      });
    if (at == sessions_.end())
      return; // its connection is gone
    auto& x = *at;
    const auto asked = *std::exchange(x.fetching, std::nullopt);
    sequences got;
    for (const auto& y : page.messages)
      got.push_back(y.position.sequence);
    if (page.only) {
      auto wanted = owed(x, x.cursor, last_);
      std::erase_if(wanted, [&](std::uint64_t y) {
        return !std::binary_search(asked.only.begin(), asked.only.end(), y);
      });
      BOOST_REQUIRE_MESSAGE(got == wanted,
                            where() << x.id << " had " << wanted.size()
                                    << " in flight, and gets " << got.size());
      return;
    }
    BOOST_REQUIRE_MESSAGE(page.complete || page.up_to > x.taken,
                          where() << x.id << " does not get on");
    require_taken(x, x.taken, page.up_to, got);
    x.taken = std::max(x.taken, page.up_to);
    x.catching_up = !page.complete;
  }
  void take_live(const std::string& topic, std::uint64_t sequence) {
    topics_.emplace(sequence, topic);
    for (auto& x : sessions_) {
      if (!x.online || x.catching_up || owed(x, sequence - 1, sequence).empty())
        continue;
      x.catching_up = chance(20); // its queue is full
      if (x.catching_up)
        continue;
      require_taken(x, x.taken, sequence, {sequence});
      x.taken = sequence;
    }
  }

  // ---- groups

  void hold(group& x, bool holds) {
    hold_command hold{"m", {}, holds, {}, 0};
    hold.subscription.filter = x.filter;
    hold.subscription.share_name = x.share_name;
    hold.subscription.options.maximum_qos = qos::at_least_once;
    x.held = holds;
    if (!holds) {
      set_live(x, false);
      x.owed.clear();
    }
    apply(hold);
  }
  void set_live(group& x, bool live) {
    x.live = live;
    const auto name = x.share_name + ' ' + x.filter;
    if (!live) {
      shard_->effects.live_groups.erase(name);
      return;
    }
    shard_->effects.live_groups.insert(name);
    apply(group_online_command{x.share_name, x.filter});
    see();
  }
  /// Members have acknowledged some messages, or give them back.
  void use(group& x) {
    const bool full = chance(3);
    for (auto i = random_() % (x.with_members.size() + 1); i > 0; --i)
      if (x.with_members.empty())
        return;
      else if (full || chance(10))
        give_back(x);
      else
        done(x);
  }
  std::pair<std::uint64_t, std::string> take_one(group& x) {
    const auto at =
      chance(2) ? x.with_members.begin() : std::prev(x.with_members.end());
    auto taken = *at;
    x.with_members.erase(at);
    return taken;
  }
  void done(group& x) {
    const auto [sequence, payload] = take_one(x);
    x.owed.erase(payload);
    x.finished.insert(sequence);
    apply(group_done_command{x.share_name, x.filter, sequence});
    see();
  }
  void give_back(group& x) {
    const auto [sequence, payload] = take_one(x);
    if (x.held) // perhaps anew: then it is a message more
      x.owed.insert(payload);
    apply(group_return_command{x.share_name, x.filter,
                               make_message("t/0", payload), sequence});
    see();
  }
  void offer(const std::string& share_name, std::uint64_t sequence,
             const std::string& payload) {
    for (auto& x : groups_)
      if (x.share_name == share_name) {
        BOOST_REQUIRE_MESSAGE(!x.finished.contains(sequence),
                              where() << sequence << " was done with");
        BOOST_REQUIRE_MESSAGE(x.with_members.emplace(sequence, payload).second,
                              where() << sequence << " is with a member");
        ++delivered_;
      }
  }

  /// What the shard did since the last call.
  void see() {
    for (auto& line : shard_->effects.take())
      lines_.push_back(std::move(line));
    auto pages = std::exchange(shard_->effects.pages, {});
    auto page = pages.begin();
    for (const auto& line : std::exchange(lines_, {})) {
      std::istringstream in{line};
      std::string what;
      in >> what;
      if (what == "route") {
        std::string topic;
        in >> topic >> what >> last_;
        take_live(topic, last_);
      } else if (what == "fetched") {
        std::uint32_t to = 0;
        in >> to;
        take_page(*page++, to);
      } else if (what == "held") {
        in >> what >> what >> held_from_;
      } else if (what == "group") {
        std::string share_name;
        std::string payload;
        std::uint64_t sequence = 0;
        in >> share_name >> what >> payload >> sequence;
        offer(share_name, sequence, payload);
      }
    }
  }

  std::minstd_rand random_;
  std::string where_;
  std::size_t tail_bytes_;
  std::unique_ptr<durable_shard> shard_;
  int steps_ = 0;
  int published_ = 0;
  std::size_t delivered_ = 0;
  lines lines_;                                 ///< not seen yet
  std::map<std::uint64_t, std::string> topics_; ///< by sequence
  std::uint64_t last_ = 0;                      ///< sequence
  std::uint64_t held_from_ = 0;
  std::vector<session> sessions_{{"a"}, {"b"}, {"c"}};
  std::vector<group> groups_{{"g", "t/+"}, {"h", "t/1"}};
};

} // namespace

BOOST_AUTO_TEST_CASE(everybody_gets_what_is_owed_though_the_disk_is_slow) {
  std::size_t delivered = 0;
  const auto time = std::max(chaos_time(), std::chrono::duration<double>{2});
  run_seeds(test_seed(), given_seed() ? 1 : 5,
            given_seed() ? chaos_time() : time, [&](std::uint32_t seed) {
              BOOST_TEST_MESSAGE(say_seed(seed));
              busy_shard shard{seed};
              for (int step = 0; step < 1'000; ++step)
                shard.step();
              shard.finish();
              delivered += shard.delivered();
            });
  BOOST_TEST(delivered > 0U);
}

BOOST_AUTO_TEST_SUITE_END()
