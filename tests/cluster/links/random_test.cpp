// Two nodes that both dial, again and again, over streams that break anywhere:
// nothing comes twice or out of order within the life of a connection, a node
// never uses two at once, and when streams hold again, one connection is left
// and carries everything.

#include "cluster/links/pairing.hpp"
#include "tests/cluster/links/link_support.hpp"
#include "tests/support/seed.hpp"

#include <boost/test/unit_test.hpp>

#include <random>

BOOST_AUTO_TEST_SUITE(random_test)

using namespace troupe;
using namespace troupe::cluster::links;
using namespace std::chrono_literals;

namespace {

struct world;

/// One end of a stream.
struct side final : link_events {
  side(world& all, std::size_t node, link_end::role role, const hello& own,
       std::optional<pairing::place> at);

  std::optional<ending> judge(const hello& theirs, hello& own) override;
  void on_up(const hello& theirs) override;
  bool on_message(std::uint16_t channel,
                  const troupe::base::shared_bytes& bytes) override;
  void on_full(bool) override {}
  void on_end(const ending&) override;
  void send();

  world& all;
  std::size_t node;
  std::optional<pairing::place> place;
  bool up = false;
  std::uint32_t sent = 0;
  std::uint32_t received = 0;
  test::bytes coming; ///< was sent by the other end
  bool closed = false;
  link_end its;
};

struct stream {
  std::array<std::unique_ptr<side>, 2> ends; ///< of nodes 1 and 2
  bool broken = false;
};

struct world {
  explicit world(std::uint32_t seed) : random(seed) {
    limits.window = 1 + random() % 200'000;
    own[0] = test::node(1, "a");
    own[1] = test::node(2, "b");
  }

  bool chance(unsigned one_in) { return random() % one_in == 0; }

  void dial(std::size_t from) {
    auto said = own[from];
    const auto place = pairs[from].begin(said);
    auto& made = streams.emplace_back(std::make_unique<stream>());
    made->ends[from] =
      std::make_unique<side>(*this, from, link_end::role::dials, said, place);
    made->ends[1 - from] = std::make_unique<side>(
      *this, 1 - from, link_end::role::is_dialed, own[1 - from], std::nullopt);
  }

  void close(std::size_t node, const std::vector<pairing::place>& places) {
    for (const auto& place : places)
      for (const auto& x : streams)
        if (auto& one = *x->ends[node]; one.place == place) {
          // Nothing that works is given up for another one.
          BOOST_TEST_REQUIRE((x->broken || x->ends[1 - node]->its.has_ended()));
          one.its.end(cause::closed, "another connection took its place");
        }
  }

  /// Carries some bytes, and what both ends have seen of a break.
  void carry(stream& x, bool everything) {
    for (std::size_t i = 0; i < 2; ++i) {
      auto& from = *x.ends[i];
      auto& to = *x.ends[1 - i];
      if (!from.closed) {
        test::bytes made;
        from.its.output(made, 1 + random() % 300'000, now);
        to.coming.insert(to.coming.end(), made.begin(), made.end());
        from.closed = from.its.has_ended() && !from.its.has_output();
      }
      if (to.closed || (x.broken && !everything && !chance(4)))
        continue; // learns it later, or by its time-out
      const auto size =
        everything ? to.coming.size() : random() % (to.coming.size() + 1);
      if (!x.broken) {
        const auto taken = std::exchange(to.coming, {});
        to.coming.assign(taken.begin() + static_cast<std::ptrdiff_t>(size),
                         taken.end());
        to.its.receive(bytes_view{taken}.first(size), now);
      }
      if (x.broken || (from.closed && to.coming.empty())) {
        to.its.lost(cause::closed, "broken");
        to.closed = true;
      }
    }
  }

  void step(bool everything) {
    now += std::chrono::milliseconds{random() % 50};
    for (std::size_t i = 0; i < 2; ++i) {
      const bool under_way =
        std::any_of(streams.begin(), streams.end(), [&](const auto& x) {
          return x->ends[i]->place && !x->ends[i]->its.has_ended();
        });
      // The second as whoever did not see it yet.
      if ((!under_way && chance(3)) || (!everything && chance(50)))
        dial(i);
    }
    for (std::size_t i = 0; i < streams.size(); ++i) {
      auto& x = *streams[i];
      for (const auto& end : x.ends) {
        end->its.tick(now);
        if (end->up && chance(2))
          end->send();
      }
      carry(x, everything);
    }
    std::erase_if(streams, [](const auto& x) {
      return x->ends[0]->closed && x->ends[1]->closed;
    });
  }

  std::size_t up(std::size_t node) const {
    return static_cast<std::size_t>(
      std::count_if(streams.begin(), streams.end(),
                    [&](const auto& x) { return x->ends[node]->up; }));
  }

  std::mt19937 random;
  link_limits limits;
  time_point now{};
  std::array<hello, 2> own;
  std::array<pairing, 2> pairs;
  std::vector<std::unique_ptr<stream>> streams;
  std::uint64_t received = 0;
};

side::side(world& its_world, std::size_t its_node, link_end::role role,
           const hello& own, std::optional<pairing::place> at)
  : all(its_world),
    node(its_node),
    place(at),
    its(*this, all.limits, own, role, node_id::none, all.now) {}

std::optional<ending> side::judge(const hello& theirs, hello& own) {
  if (!place)
    place = all.pairs[node].begin(own);
  auto made = all.pairs[node].judge(*place, own, theirs);
  all.close(node, made.give_way);
  return made.refused;
}

void side::on_up(const hello& theirs) {
  all.close(node, all.pairs[node].come_up(*place, theirs));
  BOOST_TEST_REQUIRE(all.up(node) == 0);
  up = true;
}

/// A message is its number, and as many bytes as it says.
void side::send() {
  std::string bytes(4 + (all.chance(10) ? all.random() % 400'000 : 8), 'x');
  std::memcpy(bytes.data(), &sent, sizeof sent);
  if (its.send(static_cast<std::uint16_t>(sent), std::move(bytes)))
    ++sent;
}

bool side::on_message(std::uint16_t channel,
                      const troupe::base::shared_bytes& bytes) {
  std::uint32_t number = 0;
  std::memcpy(&number, bytes.data(), sizeof number);
  BOOST_TEST_REQUIRE(number == received);
  BOOST_TEST_REQUIRE(channel == static_cast<std::uint16_t>(number));
  ++received;
  ++all.received;
  return true;
}

void side::on_end(const ending& why) {
  BOOST_TEST_REQUIRE((why.why == cause::closed || why.why == cause::duplicate
                      || why.why == cause::silent),
                     why.text);
  up = false;
  if (place)
    all.pairs[node].end(*place);
}

void run(std::uint32_t seed) {
  BOOST_TEST_CONTEXT(test::say_seed(seed)) {
    world x{seed};
    for (int i = 0; i < 300; ++i) {
      x.step(false);
      if (x.chance(30) && !x.streams.empty())
        x.streams[x.random() % x.streams.size()]->broken = true;
    }
    // Streams hold again: whatever is broken shows by its silence at last.
    for (int i = 0; i < 400; ++i)
      x.step(true);
    BOOST_TEST_REQUIRE(x.up(0) == 1);
    BOOST_TEST_REQUIRE(x.up(1) == 1);
    BOOST_TEST_REQUIRE(x.streams.size() == 1);
    const auto before = x.received;
    for (int i = 0; i < 20; ++i)
      x.step(true);
    BOOST_TEST_REQUIRE(x.received > before);
    BOOST_TEST_REQUIRE(x.streams.size() == 1);
  }
}

} // namespace

BOOST_AUTO_TEST_CASE(one_connection_is_left_and_keeps_the_order) {
  test::run_seeds(test::test_seed(), test::given_seed() ? 1 : 100,
                  test::chaos_time(), run);
}

BOOST_AUTO_TEST_SUITE_END()
