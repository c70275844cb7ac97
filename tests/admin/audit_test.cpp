// The limits of the audit log and of logins, without clocks and disks.
#include "admin/operations/access/login_limits.hpp"
#include "admin/operations/audit/audit_check.hpp"
#include "admin/operations/audit/audit_index.hpp"
#include "admin/operations/audit/audit_queue.hpp"
#include "admin/operations/audit/audit_throttle.hpp"
#include "shard/audit/audit_format.hpp"

#include <boost/json.hpp>
#include <boost/test/unit_test.hpp>

#include <limits>

BOOST_AUTO_TEST_SUITE(audit_test)

using namespace troupe::admin;
using namespace std::chrono_literals;

namespace {

constexpr std::chrono::steady_clock::time_point start{1h};

audit_entry numbered(audit_kind kind, std::size_t number,
                     std::size_t bytes = 0) {
  const auto id = std::to_string(1'000'000 + number);
  return {
    .id = id, .kind = kind, .item = {.line = id + std::string(bytes, ' ')}};
}

audit_event refusal(std::string from, std::string path) {
  return {audit_kind::unauthorized, "somebody", std::move(from), "GET",
          std::move(path),          401};
}

struct sealed_chain {
  sealed_chain() {
    for (std::uint64_t i = 1; i <= 3; ++i) {
      troupe::shard::audit_seal seal{i, chain.hash};
      stored.push_back(seal_audit_line(R"({"who":"ann"})", "change", seal));
      chain.hash = seal.hash;
    }
    chain.entries = chain.sequence = chain.last = 3;
  }
  bool is_intact(const std::vector<std::string>& found,
                 std::uint64_t removed = 0) const {
    std::set<std::string> anchors;
    audit_check check{chain, anchors};
    troupe::shard::stream_page page{true, true, removed, 3, 3};
    for (const auto& line : found)
      page.messages.emplace_back().payload = line;
    check.add(page);
    return check.problem().empty();
  }

  troupe::shard::audit_chain chain;
  std::vector<std::string> stored;
};

} // namespace

BOOST_AUTO_TEST_CASE(no_value_makes_an_entry_unreadable) {
  namespace json = boost::json;
  json::array values;
  auto* inner = &values;
  for (int i = 0; i < 200; ++i)
    inner = &inner->emplace_back(nullptr).emplace_array();
  values.emplace_back("\xE4");
  values.emplace_back(nullptr).emplace_object()["\xFF"] = 1;
  values.emplace_back(std::numeric_limits<double>::infinity());
  values.emplace_back(std::string(200'000, '\x01'));
  for (const auto* key : {"who", "path", "detail", "device", "after"})
    for (const auto& one : values) {
      json::object fields;
      fields["at"] = "2020-01-01T00:00:00.000Z";
      fields[key] = one;
      make_audit_fields_parsable(fields);
      BOOST_TEST(audit_entry::parse(json::serialize(fields), "a").has_value(),
                 key);
    }
}

BOOST_FIXTURE_TEST_CASE(each_alteration_of_a_chain_is_found, sealed_chain) {
  BOOST_TEST(is_intact(stored));
  BOOST_TEST(is_intact({stored[2]}, 2)); // Retention has overtaken the check.
  for (std::size_t i = 0; i < stored.size(); ++i) {
    auto altered = stored;
    for (auto& byte : altered[i]) {
      byte ^= 1;
      BOOST_TEST_REQUIRE(!is_intact(altered));
      byte ^= 1;
    }
    auto seal = troupe::shard::check_audit_seal(stored[i]).value();
    altered[i] = seal_audit_line(R"({"who":"bob"})", "change", seal);
    BOOST_TEST(!is_intact(altered));
    altered.erase(altered.begin() + static_cast<std::ptrdiff_t>(i));
    BOOST_TEST(!is_intact(altered));
  }
}

BOOST_AUTO_TEST_CASE(a_flood_leaves_room_in_the_queue_for_other_chains) {
  audit_queue queue;
  std::uint64_t ticket = 0;
  const auto add = [&](const char* sort, const char* tenant) {
    return queue.add(
      {.sort = sort, .tenant = tenant, .line = std::string(60'000, ' ')},
      ++ticket);
  };
  while (add("command", "north"))
    BOOST_TEST_REQUIRE(ticket < 2'000U);
  BOOST_TEST((add("change", "north") && add("command", "south")));
  BOOST_TEST(queue.take_batches().at(0).size() == 4U);
  BOOST_TEST(queue.take_batches().empty());
  queue.send_again();
  BOOST_TEST(!queue.take_batches().empty());
  queue.confirm([](const auto&) { return true; });
  BOOST_TEST((queue.has_passed(ticket) && add("command", "north")));
}

BOOST_AUTO_TEST_CASE(cached_entries_displace_only_older_ones_of_their_kind) {
  for (const auto kind :
       {audit_kind::unauthorized, audit_kind::tenant_change}) {
    const auto most = records_changes(kind) ? audit_index::changes_max
                                            : audit_index::events_max;
    audit_index index;
    index.insert(numbered(audit_kind::change, 0));
    for (std::size_t i = 1; i <= most + 1; ++i)
      index.insert(numbered(kind, i));
    index.insert(numbered(kind, most + 1));
    const auto items = index.items();
    BOOST_TEST_REQUIRE(items.size() == most + 1);
    BOOST_TEST(items[0]->line == "1000000");
    BOOST_TEST(items[1]->line == "1000002");
  }
}

BOOST_AUTO_TEST_CASE(large_cached_entries_are_limited_by_their_bytes) {
  audit_index index;
  for (std::size_t i = 0; i != 10; ++i)
    index.insert(
      numbered(audit_kind::change, i, audit_index::change_bytes_max / 4));
  BOOST_TEST(index.items().size() == 3U);
}

BOOST_AUTO_TEST_CASE(repeats_are_reported_once_in_each_period) {
  audit_throttle throttle;
  BOOST_TEST(throttle.admit(refusal("a", "/x"), start).has_value());
  for (int i = 0; i != 7; ++i)
    BOOST_TEST(!throttle.admit(refusal("a", "/x"), start + 1s));
  BOOST_TEST(throttle.expire(start + 59s).empty());
  const auto due = throttle.expire(start + 1min);
  BOOST_TEST_REQUIRE(due.size() == 1U);
  BOOST_TEST(due[0].count == 7U);
  BOOST_TEST(throttle.expire(start + 2min).empty());
  BOOST_TEST(throttle.admit(refusal("a", "/x"), start + 2min).has_value());
}

BOOST_AUTO_TEST_CASE(one_flooding_client_does_not_hide_another) {
  audit_throttle throttle;
  std::size_t written = 0;
  for (int i = 0; i != 1'000; ++i)
    if (throttle.admit(refusal("a", std::to_string(i)), start))
      ++written;
  BOOST_TEST(written
             == audit_throttle::limits_of(audit_kind::unauthorized).per_client
                  + 1);
  const auto other = throttle.admit(refusal("b", "/x"), start);
  BOOST_TEST_REQUIRE(other.has_value());
  BOOST_TEST(other->path == "/x");
}

BOOST_AUTO_TEST_CASE(a_lock_of_a_name_ends_after_its_period) {
  login_limits limits;
  for (unsigned i = 0; i != login_limits::failures_per_name; ++i)
    limits.failed("ann", std::to_string(i), start);
  BOOST_TEST(limits.find_lock("ann", "new", start + 9min).has_value());
  BOOST_TEST(!limits.find_lock("ann", "new", start + 10min));
}

BOOST_AUTO_TEST_CASE(an_address_that_tries_many_names_is_locked) {
  login_limits limits;
  for (unsigned i = 0; i != login_limits::failures_per_address; ++i) {
    BOOST_TEST_REQUIRE(!limits.find_lock("ann", "proxy", start));
    limits.failed(std::to_string(i), "proxy", start);
  }
  BOOST_TEST(limits.find_lock("ann", "proxy", start).value().of_address);
  BOOST_TEST(!limits.find_lock("ann", "other", start));
  limits.unlock_address("proxy");
  BOOST_TEST(!limits.find_lock("ann", "proxy", start));
}

BOOST_AUTO_TEST_CASE(a_flood_of_names_does_not_lift_a_lock) {
  login_limits limits;
  for (unsigned i = 0; i != login_limits::failures_per_name; ++i)
    limits.failed("ann", "a", start);
  for (int i = 0; i != 10'010; ++i)
    limits.failed(std::to_string(i), "b", start + 1s);
  BOOST_TEST(limits.find_lock("ann", "c", start + 2s).has_value());
}

BOOST_AUTO_TEST_SUITE_END()
