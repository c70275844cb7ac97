// Who may not connect, for how long, and what survives a restart.

#include "auth/ban_file.hpp"
#include "auth/ban_list.hpp"
#include "auth/flapping.hpp"
#include "tests/auth/acl_support.hpp"
#include "tests/support/seed.hpp"

#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <random>
#include <set>
#include <unistd.h>

BOOST_AUTO_TEST_SUITE(ban_test)

using namespace troupe;
using namespace troupe::test;
using namespace std::chrono_literals;
using auth::ban;
using auth::ban_kind;
using auth::ban_table;

namespace {

ban make(ban_kind as, std::string who, std::int64_t until = ban::never) {
  ban made;
  made.as = as;
  made.who = std::move(who);
  made.by = "op";
  made.reason = "why";
  made.at_ms = 5;
  made.until_ms = until;
  return made;
}

/// The name of the ban that a client falls under, or "".
std::string found(const auth::ban_list& in, const auth::client_facts& who,
                  std::int64_t now = 10) {
  const auto* const b = in.find(who.view(), now);
  return b ? b->who : "";
}

std::string add(ban_table& to, ban_kind as, std::string who) {
  return to.add(make(as, std::move(who)));
}

} // namespace

BOOST_AUTO_TEST_CASE(each_kind_of_ban_finds_whom_it_means) {
  ban_table table{{}};
  BOOST_TEST(add(table, ban_kind::clientid, "evil") == "");
  BOOST_TEST(add(table, ban_kind::username, "mallory") == "");
  BOOST_TEST(add(table, ban_kind::peerhost, "::ffff:192.168.0.9") == "");
  BOOST_TEST(add(table, ban_kind::peerhost_net, "172.16.0.0/12") == "");
  BOOST_TEST(add(table, ban_kind::peerhost_net, "fd00::/8") == "");
  BOOST_TEST(add(table, ban_kind::clientid_re, "^bot-[0-9]+$") == "");
  BOOST_TEST(add(table, ban_kind::username_re, "gu.st") == "");
  const auto list = table.snapshot();
  BOOST_TEST(found(*list, client("evil")) == "evil");
  BOOST_TEST(found(*list, client("c", "mallory")) == "mallory");
  BOOST_TEST(found(*list, client("mallory", "evil")) == "");
  BOOST_TEST(found(*list, client("c", "u", "192.168.0.9:1")) == "192.168.0.9");
  BOOST_TEST(found(*list, client("c", "u", "[::ffff:192.168.0.9]:1"))
             == "192.168.0.9");
  BOOST_TEST(found(*list, client("c", "u", "172.31.255.255:1"))
             == "172.16.0.0/12");
  BOOST_TEST(found(*list, client("c", "u", "172.32.0.0:1")) == "");
  BOOST_TEST(found(*list, client("c", "u", "[fd12::1]:1")) == "fd00::/8");
  BOOST_TEST(found(*list, client("bot-12")) == "^bot-[0-9]+$");
  BOOST_TEST(found(*list, client("bot-x")) == "");
  BOOST_TEST(found(*list, client("c", "a guest")) == "gu.st");
  BOOST_TEST(found(*list, client("guest")) == "");
  BOOST_TEST(list->size() == 7U);
}

BOOST_AUTO_TEST_CASE(a_ban_ends_with_its_time) {
  ban_table table{{}};
  BOOST_TEST(table.add(make(ban_kind::clientid, "c", 100)) == "");
  BOOST_TEST(table.add(make(ban_kind::clientid_re, "^c", 200)) == "");
  BOOST_TEST(table.add(make(ban_kind::username, "u")) == "");
  const auto list = table.snapshot();
  BOOST_TEST(found(*list, client("c"), 99) == "c");
  BOOST_TEST(found(*list, client("c"), 100) == "^c");
  BOOST_TEST(found(*list, client("c"), 200) == "");
  BOOST_TEST(table.expire(99).size() == 0U);
  BOOST_TEST(table.expire(100).size() == 1U);
  BOOST_TEST(table.expire(1'000'000).size() == 1U);
  BOOST_TEST(table.size() == 1U);
  BOOST_TEST(found(*table.snapshot(), client("c", "u"), 1'000'000) == "u");
}

BOOST_AUTO_TEST_CASE(bans_are_found_by_kind_and_any_form_of_their_name) {
  ban_table table{{}};
  for (const auto& one :
       {make(ban_kind::clientid, "a"), make(ban_kind::username, "a"),
        make(ban_kind::clientid_re, "a"), make(ban_kind::clientid_re, "b"),
        make(ban_kind::peerhost, "fd00::1")})
    BOOST_REQUIRE(table.add(one).empty());
  const auto count = [&](ban_kind as, std::string_view who) {
    int found = 0;
    table.snapshot()->for_each_named(as, who, [&](const ban&) { ++found; });
    return found;
  };
  BOOST_TEST(count(ban_kind::clientid, "a") == 1);
  BOOST_TEST(count(ban_kind::clientid, "b") == 0);
  BOOST_TEST(count(ban_kind::clientid_re, "b") == 1);
  BOOST_TEST(count(ban_kind::username_re, "a") == 0);
  BOOST_TEST(count(ban_kind::peerhost, "fd00:0::1") == 1);
}

BOOST_AUTO_TEST_CASE(a_second_ban_of_the_same_takes_the_place_of_the_first) {
  ban_table table{{}};
  BOOST_TEST(table.add(make(ban_kind::clientid, "c", 100)) == "");
  BOOST_TEST(table.add(make(ban_kind::clientid, "c", 300)) == "");
  BOOST_TEST(table.size() == 1U);
  BOOST_TEST(table.expire(200).empty());
  BOOST_TEST(found(*table.snapshot(), client("c"), 200) == "c");
  BOOST_TEST(table.remove(ban_kind::clientid, "c"));
  BOOST_TEST(!table.remove(ban_kind::clientid, "c"));
  BOOST_TEST(table.expire(1'000).empty());
  BOOST_TEST(add(table, ban_kind::peerhost_net, "fd00:0::/16") == "");
  BOOST_REQUIRE(table.get(ban_kind::peerhost_net, "fd00::/16") != nullptr);
  BOOST_TEST(table.remove(ban_kind::peerhost_net, "fd00:0:0::/16"));
  BOOST_TEST(table.size() == 0U);
  BOOST_TEST(table.snapshot()->size() == 0U);
}

BOOST_AUTO_TEST_CASE(a_list_stays_as_it_was_taken) {
  ban_table table{{}};
  BOOST_TEST(add(table, ban_kind::clientid, "a") == "");
  const auto before = table.snapshot();
  BOOST_TEST(add(table, ban_kind::clientid, "b") == "");
  table.remove(ban_kind::clientid, "a");
  const auto after = table.snapshot();
  BOOST_TEST(found(*before, client("a")) == "a");
  BOOST_TEST(found(*before, client("b")) == "");
  BOOST_TEST(found(*after, client("a")) == "");
  BOOST_TEST(found(*after, client("b")) == "b");
}

BOOST_AUTO_TEST_CASE(random_changes_leave_what_a_plain_map_has) {
  const auto seed = test_seed();
  BOOST_TEST_MESSAGE(say_seed(seed));
  std::mt19937 random{seed};
  ban_table table{{}};
  std::map<std::string, std::int64_t> model;
  std::vector<std::pair<std::shared_ptr<const auth::ban_list>,
                        std::map<std::string, std::int64_t>>>
    taken;
  std::int64_t now = 0;
  for (int i = 0; i != 20'000; ++i) {
    const auto who = std::to_string(random() % 3'000);
    switch (random() % 4) {
    case 0:
    case 1: {
      const auto until =
        random() % 4 == 0 ? ban::never
                          : now + 1 + static_cast<std::int64_t>(random() % 900);
      BOOST_REQUIRE(table.add(make(ban_kind::clientid, who, until)) == "");
      model[who] = until;
      break;
    }
    case 2:
      BOOST_REQUIRE(table.remove(ban_kind::clientid, who)
                    == (model.erase(who) == 1));
      break;
    default:
      ++now;
      table.expire(now);
      for (auto at = model.begin(); at != model.end();)
        at = at->second <= now ? model.erase(at) : std::next(at);
    }
    BOOST_REQUIRE(table.size() == model.size());
    if (random() % 2'000 == 0)
      taken.emplace_back(table.snapshot(), model);
  }
  taken.emplace_back(table.snapshot(), model);
  for (const auto& [list, then] : taken)
    for (int i = 0; i != 3'000; ++i) {
      const auto who = std::to_string(i);
      BOOST_REQUIRE_MESSAGE((found(*list, client(who), 0) == who)
                              == (then.count(who) == 1),
                            who << ' ' << say_seed(seed));
    }
}

BOOST_AUTO_TEST_CASE(what_cannot_be_a_ban_is_refused_with_a_reason) {
  ban_table table{{.bans_max = 3, .patterns_max = 1}};
  const auto refused = [&](ban_kind as, std::string who, std::string_view why) {
    const auto said = add(table, as, std::move(who));
    BOOST_TEST(said.find(why) != std::string::npos, said);
  };
  refused(ban_kind::clientid, "", "clientid is empty");
  refused(ban_kind::username, "\xFF", "not UTF-8");
  refused(ban_kind::peerhost, "10.0.0.0/8", "use peerhost_net for a network");
  refused(ban_kind::peerhost_net, "10.0.0.1/8", "write \"10.0.0.0/8\"");
  refused(ban_kind::clientid_re, "a(", "missing )");
  refused(ban_kind::clientid_re, "(?=a)", "not a usable regular expression");
  refused(ban_kind::clientid_re, "((a{100}){100}){100}",
          "not a usable regular expr");
  refused(ban_kind::clientid_re, std::string(1'025, 'a'), "1024 bytes");
  BOOST_TEST(table.size() == 0U);
  BOOST_TEST(add(table, ban_kind::clientid_re, "a") == "");
  refused(ban_kind::username_re, "b", "there are 1 bans by regular expression");
  BOOST_TEST(add(table, ban_kind::clientid_re, "a") == ""); // the same again
  BOOST_TEST(add(table, ban_kind::clientid, "b") == "");
  BOOST_TEST(add(table, ban_kind::clientid, "c") == "");
  refused(ban_kind::clientid, "d", "there are 3 bans, which is the limit");
  BOOST_TEST(add(table, ban_kind::clientid, "c") == "");
}

BOOST_AUTO_TEST_CASE(a_thousand_hard_patterns_answer_at_once) {
  ban_table table{{}};
  for (int i = 0; i != 1'000; ++i)
    BOOST_REQUIRE(
      add(table, ban_kind::clientid_re, "(x+x+)+y" + std::to_string(i) + "$")
      == "");
  const auto list = table.snapshot();
  const std::string text(5'000, 'x');
  BOOST_TEST(found(*list, client(text)) == "");
  BOOST_TEST(found(*list, client(text + "y999")) == "(x+x+)+y999$");
}

BOOST_AUTO_TEST_CASE(bans_are_written_and_read_again) {
  constexpr std::int64_t now = 1'800'000'000'000;
  ban_table table{{}};
  for (const auto as : {ban_kind::clientid, ban_kind::username})
    BOOST_TEST(table.add(make(as, "\"odd\"\n\\ ä", now + 4'000)) == "");
  BOOST_TEST(add(table, ban_kind::peerhost, "::1") == "");
  BOOST_TEST(add(table, ban_kind::peerhost_net, "10.0.0.0/8") == "");
  BOOST_TEST(add(table, ban_kind::username_re, "a|b") == "");
  BOOST_TEST(add(table, ban_kind::clientid_re, "\\d") == "");
  BOOST_TEST(table.add(make(ban_kind::clientid, "over", now)) == "");
  const auto text = to_text(*table.snapshot());
  BOOST_TEST(text.find(R"({"as":"peerhost","who":"::1","by":"op",)"
                       R"("reason":"why","at":5,"until":"infinity"})"
                       "\n")
             != std::string::npos);
  ban_table again{{}};
  const auto read = read_bans(text, "bans.jsonl", now, again);
  BOOST_TEST(read.problems.empty());
  BOOST_TEST(read.lines == 7U);
  BOOST_TEST(read.over == 1U);
  table.expire(now);
  BOOST_TEST(again.size() == 6U);
  BOOST_TEST(to_text(*again.snapshot()) == to_text(*table.snapshot()));
}

BOOST_AUTO_TEST_CASE(mistakes_in_a_file_are_named_by_line) {
  ban_table table{{}};
  const auto problems = read_bans(R"({"as":"clientid","who":"a"}

{"as":"client","who":"a"}
{"who":"a"}
7
{"as":"username","who":1}
{"as":"username","who":"b","until":-1}
{"as":"username","who":"b","until":"tomorrow"}
{"as":"username","who":"b","until":3600}
{"as":"username","who":"b","untill":5}
{"as":"peerhost","who":"b"}
{"as":
{"as":"username","who":"good"})",
                                  "bans.jsonl", 0, table)
                          .problems;
  std::string all;
  for (const auto& p : problems)
    all += p.where + ": " + p.text.substr(0, 40) + "\n";
  BOOST_TEST(all == R"(bans.jsonl:3:1: "as" must be one of clientid, username, 
bans.jsonl:4:1: does not say whom it bans: "as" and "who
bans.jsonl:5:1: is not an object: expected {"as":"client
bans.jsonl:6:1: "who" must be a string
bans.jsonl:7:1: "until" must be a time: 2026-07-01T12:00
bans.jsonl:8:1: "until" must be a time: 2026-07-01T12:00
bans.jsonl:9:1: "until" must be a time: 2026-07-01T12:00
bans.jsonl:10:1: has an unknown field "untill": there are
bans.jsonl:11:1: peerhost "b" is not an address: expected
bans.jsonl:12:1: is not JSON: incomplete JSON; a ban is o
)");
  BOOST_TEST(table.size() == 2U);
}

BOOST_AUTO_TEST_CASE(an_end_is_known_in_each_form_that_people_write) {
  constexpr std::int64_t end = 4'102'444'800'000; // the year 2100
  for (const std::string until :
       {"4102444800", "4102444800000", "\"2100-01-01T00:00:00Z\""}) {
    ban_table table{{}};
    const auto read =
      read_bans(R"({"as":"clientid","who":"atm-7","until":)" + until + "}",
                "bans.jsonl", 1'800'000'000'000, table);
    BOOST_TEST(read.problems.empty());
    const auto* const found = table.get(ban_kind::clientid, "atm-7");
    BOOST_REQUIRE(found != nullptr);
    BOOST_TEST(found->until_ms == end);
  }
}

BOOST_AUTO_TEST_CASE(the_newest_line_about_somebody_counts) {
  ban_table table{{}};
  const auto a = make(ban_kind::clientid, "a");
  const auto b = make(ban_kind::clientid, "b");
  auto again = a;
  again.reason = "again";
  const auto text = to_text(a) + to_text(b) + to_deletion(b) + to_text(again);
  BOOST_TEST(read_bans(text, "bans", 10, table).problems.empty());
  BOOST_TEST(table.size() == 1U);
  BOOST_TEST(table.get(ban_kind::clientid, "a")->reason == "again");
}

BOOST_AUTO_TEST_CASE(half_a_line_at_the_end_is_no_mistake) {
  const auto whole = to_text(make(ban_kind::clientid, "a"));
  const auto next = to_text(make(ban_kind::clientid, "}ä"));
  for (std::size_t size = 0; size != next.size(); ++size) {
    ban_table table{{}};
    const auto read =
      read_bans(whole + next.substr(0, size), "bans", 10, table);
    BOOST_TEST(read.problems.empty(), size << " bytes of the next line");
    const bool is_whole = size == next.size() - 1;
    BOOST_TEST(table.size() == (is_whole ? 2U : 1U));
    BOOST_TEST(read.cut_off == (size != 0 && !is_whole));
    BOOST_TEST(read.can_grow == (size == 0));
  }
  ban_table table{{}};
  const auto read = read_bans(whole + std::string(9, '\0'), "bans", 10, table);
  BOOST_TEST(read.problems.empty());
  BOOST_TEST(read.cut_off);
  BOOST_TEST(table.size() == 1U);
}

BOOST_AUTO_TEST_CASE(lists_of_other_programs_are_read) {
  for (const std::string text :
       {R"({"data":[{"as":"clientid","who":"a"},{"as":"username","who":"b"}]})",
        "[\n  {\"as\": \"clientid\", \"who\": \"a\"},\n"
        "  {\"as\": \"username\", \"who\": \"b\"}\n]\n"}) {
    ban_table table{{}};
    const auto read = read_bans(text, "bans", 10, table);
    BOOST_TEST(read.problems.empty());
    BOOST_TEST(!read.can_grow);
    BOOST_TEST(table.size() == 2U);
  }
}

BOOST_AUTO_TEST_CASE(what_changed_since_an_older_list_is_known) {
  ban_table table{{}};
  for (int i = 0; i != 3'000; ++i)
    add(table, ban_kind::clientid, std::to_string(i));
  add(table, ban_kind::clientid_re, "^x");
  const auto before = table.snapshot();
  BOOST_TEST(changes_between(*before, *table.snapshot()).added.empty());
  table.remove(ban_kind::clientid, "7");
  add(table, ban_kind::username, "new");
  add(table, ban_kind::username_re, "^y");
  add(table, ban_kind::clientid, "8"); // in place of the first
  const auto names = [](const auto& of) {
    std::set<std::string> made;
    for (const auto& x : of)
      made.insert(x->who);
    return made;
  };
  const auto now = table.snapshot();
  const auto changes = changes_between(*before, *now);
  BOOST_TEST((names(changes.added) == std::set<std::string>{"new", "^y", "8"}));
  BOOST_TEST((names(changes.removed) == std::set<std::string>{"7", "8"}));
}

BOOST_AUTO_TEST_CASE(a_ban_of_a_client_id_may_be_for_one_user_or_address) {
  constexpr std::int64_t end = 1'800'000'000'000; // in 2027
  ban_table table{{}};
  auto of_alice = make(ban_kind::clientid, "c");
  of_alice.user_name = "alice";
  auto from_there = make(ban_kind::clientid, "c", end);
  from_there.peerhost = "::ffff:192.0.2.7";
  BOOST_TEST(table.add(of_alice) == "");
  BOOST_TEST(table.add(from_there) == "");
  BOOST_TEST(table.add(from_there) == ""); // in place of itself
  BOOST_TEST(table.size() == 2U);
  BOOST_TEST(!table.get(ban_kind::clientid, "c")); // none is for all
  const auto list = table.snapshot();
  const auto banned = [&](const auth::client_facts& x,
                          std::int64_t now = 1'000) {
    return list->find(x.view(), now) != nullptr;
  };
  BOOST_TEST(banned(client("c", "alice")));
  BOOST_TEST(!banned(client("d", "alice")));
  BOOST_TEST(!banned(client("c", "bob")));
  BOOST_TEST(!banned(client("c")));
  BOOST_TEST(banned(client("c", "bob", "192.0.2.7:99")));
  BOOST_TEST(!banned(client("c", "bob", "192.0.2.7:99"), end));
  BOOST_TEST(!banned(client("c", "bob", "[2001:db8::1]:99")));
  // As text and back.
  ban_table again{{}};
  const auto text = auth::to_text(*list);
  BOOST_TEST(auth::read_bans(text, "f", 0, again).problems.empty());
  BOOST_TEST(auth::to_text(*again.snapshot()) == text);
  // One of them is lifted alone.
  auth::read_bans(auth::to_deletion(of_alice), "f", 0, again);
  BOOST_TEST(again.size() == 1U);
  BOOST_TEST(table.expire(end).size() == 1U);
  BOOST_TEST(table.size() == 1U);
  // Whoever lifts the ban of the id lifts them all.
  BOOST_TEST(table.add(make(ban_kind::clientid, "c")) == "");
  BOOST_TEST(table.remove(ban_kind::clientid, "c"));
  BOOST_TEST(table.size() == 0U);
  BOOST_TEST(!table.remove(ban_kind::clientid, "c"));
  auto wrong = make(ban_kind::username, "alice");
  wrong.peerhost = "192.0.2.7";
  BOOST_TEST(!table.add(wrong).empty());
  wrong = make(ban_kind::clientid, "c");
  wrong.peerhost = "there";
  BOOST_TEST(!table.add(wrong).empty());
}

BOOST_AUTO_TEST_CASE(
  a_client_that_goes_too_often_in_the_window_is_to_be_banned) {
  auth::flapping_detector detector{
    {.enable = true, .max_count = 3, .window = 60s}};
  const auth::flapping_detector::clock::time_point now{1h};
  const auto c = client("c");
  const auto d = client("d");
  BOOST_TEST(!detector.disconnected(c.view(), now));
  BOOST_TEST(!detector.disconnected(c.view(), now + 30s));
  BOOST_TEST(!detector.disconnected(d.view(), now + 30s));
  // The first has passed.
  BOOST_TEST(!detector.disconnected(c.view(), now + 60s));
  BOOST_TEST(detector.disconnected(c.view(), now + 89s));
  BOOST_TEST(!detector.disconnected(c.view(), now + 89s)); // begins anew
  const auto made = detector.ban_of(c.view(), 1'000);
  BOOST_TEST(made.who == "c");
  BOOST_TEST(made.peerhost == "10.1.2.3");
  BOOST_TEST((made.as == ban_kind::clientid));
  BOOST_TEST(made.at_ms == 1'000);
  BOOST_TEST(made.until_ms == 301'000);
}

BOOST_AUTO_TEST_CASE(
  nobody_is_banned_for_what_another_did_under_its_client_id) {
  auth::flapping_detector detector{
    {.enable = true, .max_count = 3, .window = 60s}};
  const auth::flapping_detector::clock::time_point now{1h};
  const auto owner = client("till", "alice", "192.0.2.1:1");
  const auto moth = client("till", "mallory", "192.0.2.1:2");
  const auto nameless = client("till", std::nullopt, "192.0.2.1:3");
  BOOST_TEST(!detector.disconnected(owner.view(), now));
  BOOST_TEST(!detector.disconnected(moth.view(), now));
  BOOST_TEST(!detector.disconnected(moth.view(), now));
  BOOST_TEST(!detector.disconnected(nameless.view(), now));
  BOOST_TEST(detector.disconnected(moth.view(), now));
  ban_table table{{}};
  BOOST_TEST(table.add(detector.ban_of(moth.view(), 0)) == "");
  const auto list = table.snapshot();
  BOOST_TEST(list->find(moth.view(), 1));
  BOOST_TEST(!list->find(owner.view(), 1));
  BOOST_TEST(!list->find(nameless.view(), 1));
}

BOOST_AUTO_TEST_CASE(the_table_of_flapping_clients_is_bounded) {
  auth::flapping_detector detector{
    {.enable = true, .max_count = 3, .window = 60s, .clients_max = 10}};
  const auth::flapping_detector::clock::time_point now{1h};
  const auto went = [&](const std::string& id, auto when) {
    return detector.disconnected(client(id).view(), when);
  };
  went("early", now);
  for (int i = 0; i != 1'000; ++i) {
    if (i % 500 == 0)
      went("late", now);
    BOOST_TEST(!went(std::to_string(i), now));
    BOOST_REQUIRE(detector.size() <= 10U);
  }
  BOOST_TEST(!went("1", now + 60s));
  BOOST_TEST(detector.size() == 1U); // those whose window is over have gone
  detector.set_options({});
  BOOST_TEST(detector.size() == 0U);
  for (int i = 0; i != 100; ++i)
    BOOST_TEST(!went("c", now + 60s));
}

BOOST_AUTO_TEST_SUITE_END()
