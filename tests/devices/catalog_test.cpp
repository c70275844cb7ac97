// Kinds, the tree of groups, credentials and login proofs, without a node.

#include "devices/credentials.hpp"
#include "devices/group_tree.hpp"
#include "devices/login_proof.hpp"
#include "devices/rotation.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(catalog_test)

using namespace troupe::devices;
using troupe::base::error_kind;

namespace {

/// Creates the missing groups of a path, as `ensure_group_paths` does.
device_group plant(group_tree& tree, std::string_view path,
                   const std::string& tenant = {}) {
  for (;;) {
    auto next = tree.next_for_path(path, tenant);
    BOOST_TEST_REQUIRE(static_cast<bool>(next));
    if (next->version != 0)
      return *next;
    next->version = 1;
    tree.put(*next);
  }
}

template <class Result>
bool fails_with(const Result& result, error_kind expected) {
  return !result && result.error().kind == expected;
}

device device_with(std::vector<credential> credentials) {
  device made{.name = "device"};
  made.settings.kind = "pk";
  made.settings.credentials = std::move(credentials);
  return made;
}

} // namespace

BOOST_AUTO_TEST_CASE(kinds_and_groups_survive_their_records) {
  const device_kind kind{"atm", 7,    "cash", "[]", "r",    "d",
                         900,   true, true,   "1",  "unit", secret_hash::sm3};
  BOOST_TEST((kind_from_record("atm", 7, to_record(kind)) == kind));
  const device_group group{"123456789", 8, "east", "987654321", "north"};
  BOOST_TEST((group_from_record(group.id, 8, to_record(group)) == group));
  BOOST_TEST(kind_from_record("atm", 1, "{").acl == "unreadable");
  BOOST_TEST(kind_from_record("atm", 1, "{}").acl.empty());
  BOOST_TEST(group_from_record("123456789", 1, "[").name == "123456789");
}

BOOST_AUTO_TEST_CASE(a_group_is_found_by_id_by_path_and_below_its_parent) {
  group_tree tree;
  const auto outlet = plant(tree, "east/city/outlet-17");
  const auto other = plant(tree, "east/city/outlet-1");
  const auto east = plant(tree, "east");
  plant(tree, "eastern/city");
  BOOST_TEST(tree.all().size() == 6U);
  BOOST_TEST(outlet.id.size() == 9U);
  BOOST_TEST(tree.path_of(outlet.id) == "east/city/outlet-17");
  BOOST_TEST((tree.find_path("east/city/outlet-1") == tree.find(other.id)));
  for (const auto* missing : {"", "east/", "/east", "city", "east/city/outlet"})
    BOOST_TEST((tree.find_path(missing) == nullptr), missing);
  BOOST_TEST(tree.subtree(east.id).size() == 4U);
  BOOST_TEST(tree.children("").size() == 2U);
  BOOST_TEST(tree.children(outlet.parent).front()->name == "outlet-1");
  tree.erase(other.id);
  BOOST_TEST(tree.children(outlet.parent).size() == 1U);
}

BOOST_AUTO_TEST_CASE(nodes_choose_the_same_id_unless_it_is_taken) {
  group_tree here;
  group_tree there;
  auto first = plant(here, "east");
  BOOST_TEST(plant(there, "east").id == first.id);
  first.name = "renamed";
  here.put(first);
  BOOST_TEST(plant(here, "east").id != first.id);
  BOOST_TEST(here.path_of(first.id) == "renamed");
}

BOOST_AUTO_TEST_CASE(a_tree_belongs_to_the_tenant_of_its_root) {
  group_tree tree;
  plant(tree, "office");
  plant(tree, "north", "n");
  BOOST_TEST(plant(tree, "north/outlet").tenant == "n");
  BOOST_TEST(
    fails_with(tree.next_for_path("north/x", "s"), error_kind::conflict));
  BOOST_TEST(
    fails_with(tree.next_for_path("office", "n"), error_kind::conflict));
}

BOOST_AUTO_TEST_CASE(a_path_has_up_to_seven_valid_names) {
  BOOST_TEST(static_cast<bool>(check_group_path("a/b/c/d/e/f/华东 1")));
  for (const auto* path :
       {"", "a//b", "a/", " a", "a\nb", "\xff", "a/b/c/d/e/f/g/h"})
    BOOST_TEST(fails_with(check_group_path(path), error_kind::invalid), path);
  BOOST_TEST(!check_group_name(std::string(129, 'a')));
}

BOOST_AUTO_TEST_CASE(a_move_keeps_the_depth_the_tenant_and_unique_names) {
  group_tree tree;
  plant(tree, "a/b/c");
  plant(tree, "1/2/3/4/5");
  plant(tree, "north", "n");
  const auto move = [&](std::string_view path, std::string_view below) {
    auto group = plant(tree, path);
    group.parent = plant(tree, below).id;
    return tree.check_move(group);
  };
  BOOST_TEST(static_cast<bool>(move("a", "1/2/3/4")));
  BOOST_TEST(static_cast<bool>(move("a/b", "a")));
  BOOST_TEST(fails_with(move("a", "1/2/3/4/5"), error_kind::invalid));
  BOOST_TEST(fails_with(move("a", "a/b/c"), error_kind::invalid));
  BOOST_TEST(fails_with(move("a", "a"), error_kind::invalid));
  BOOST_TEST(fails_with(move("a", "north"), error_kind::invalid));
  plant(tree, "1/b");
  BOOST_TEST(fails_with(move("a/b", "1"), error_kind::conflict));
}

BOOST_AUTO_TEST_CASE(a_committed_move_is_invalid_after_a_conflicting_change) {
  group_tree tree;
  tree.put({"1", 1, "twin", "", ""});
  tree.put({"2", 1, "twin", "", ""});
  tree.put({"3", 1, "orphan", "9", ""});
  tree.put({"4", 1, "cycle", "5", ""});
  tree.put({"5", 1, "cycle", "4", ""});
  for (const auto& entry : tree.all())
    BOOST_TEST(!tree.check_move(entry.second), entry.second.name);
}

BOOST_AUTO_TEST_CASE(walks_end_in_a_cycle_that_two_nodes_have_made) {
  group_tree tree;
  tree.put({"1", 1, "a", "2", ""});
  tree.put({"2", 1, "b", "1", ""});
  BOOST_TEST(tree.path_of("1") == "b/a");
  BOOST_TEST(tree.subtree("1").size() == 2U);
}

BOOST_AUTO_TEST_CASE(a_secret_is_stored_as_one_salted_hash) {
  const auto secret = new_secret();
  BOOST_TEST(secret.size() == 32U);
  BOOST_TEST(secret != new_secret());
  for (const auto hash : {secret_hash::sha256, secret_hash::sm3}) {
    const auto stored = *secret_credential(secret, false, 5, hash);
    BOOST_TEST(
      stored.value.starts_with("$" + std::string{name_of(hash)} + "$"));
    BOOST_TEST(stored.value
               != secret_credential(secret, false, 5, hash)->value);
    BOOST_TEST(is_credential_of(stored, secret));
    BOOST_TEST(!is_credential_of(stored, secret + "0"));
    BOOST_TEST(secret_credential(stored.value, true, 5)->value == stored.value);
  }
  BOOST_TEST(!secret_credential("", false, 5));
}

BOOST_AUTO_TEST_CASE(salted_hashes_of_other_programs_are_verified) {
  for (const auto* hash :
       {"$sha256$prefix$c2FsdA==$vt6QOG1FDOqLd7gi+IhwZeTlq/Eywvncz8x/vUy6XjU=",
        "$sha256$suffix$c2FsdA==$+E+iFJ27Yu1ODPH1UNKUmzOmUT06dwfghQJRHHnMsO4=",
        "$sm3$prefix$c2FsdA==$f4macFGAs3KTC4W6l1oKjHdRit1sbmPcPhnyrkkKJKo="}) {
    BOOST_TEST((matches_fast_hash(hash, "secret") == true), hash);
    BOOST_TEST((matches_fast_hash(hash, "Secret") == false), hash);
    const auto known = device_with({{"1", credential_type::secret, hash}});
    BOOST_TEST(check_proof(known, {}, {.password = hash}).accepted_by.empty());
  }
  for (const auto* other : {"", "$sha256$prefix$c2FsdA==$", "$2b$10$abc"})
    BOOST_TEST(!matches_fast_hash(other, "").has_value(), other);
}

BOOST_AUTO_TEST_CASE(either_credential_fits_and_slow_hashes_are_handed_back) {
  const auto known = device_with({*secret_credential("$2b$10$abc", false, 0),
                                  *secret_credential("new", false, 0)});
  BOOST_TEST(check_proof(known, {}, {.password = "new"}).accepted_by
             == "secret");
  BOOST_TEST(check_proof(known, {}, {.password = "new"}).slow_hashes.empty());
  BOOST_TEST(check_proof(known, {}, {.password = "old"}).slow_hashes.size()
             == 1U);
  BOOST_TEST(check_proof(known, {}, {}).slow_hashes.empty());
  BOOST_TEST(
    check_proof(known, {}, {.common_name = "device"}).accepted_by.empty());
}

BOOST_AUTO_TEST_CASE(a_certificate_needs_the_name_and_a_fixed_fingerprint) {
  const std::string print(64, 'a');
  const auto fits = [](const credential& stored, std::string_view name,
                       std::string_view fingerprint) {
    return check_proof(device_with({stored}), {},
                       {.common_name = name, .fingerprint = fingerprint})
             .accepted_by
           == "certificate";
  };
  const auto unpinned = *certificate_credential("", 0);
  const auto pinned = *certificate_credential("AA:" + std::string(62, 'A'), 0);
  BOOST_TEST(fits(unpinned, "device", print));
  BOOST_TEST(!fits(unpinned, "other", print));
  BOOST_TEST(!fits(unpinned, "", ""));
  BOOST_TEST(fits(pinned, "device", print));
  BOOST_TEST(!fits(pinned, "device", std::string(64, 'b')));
  BOOST_TEST(!fits(pinned, "device", "")); // as behind a load balancer
  for (const auto* wrong : {":", "aa", "not hex"})
    BOOST_TEST(!certificate_credential(wrong, 0), wrong);
}

BOOST_AUTO_TEST_CASE(a_signed_login_is_verified_with_each_method) {
  const auto known = device_with({*secret_credential("secret", true, 0)});
  device_kind kind{.name = "pk", .signed_login = true};
  const auto fits = [&](std::string_view id, std::string_view password,
                        std::string_view user = "device&pk") {
    return check_proof(
             known, kind,
             {.password = password, .signature = parse_signed_login(id, user)})
             .accepted_by
           == "signature";
  };
  const auto* const sha1_id =
    "12345|securemode=3,signmethod=hmacsha1,timestamp=789|";
  const auto* const sha1 = "FAFD82A3D602B37FB0FA8B7892F24A477F851A14";
  BOOST_TEST(fits(sha1_id, sha1));
  BOOST_TEST(fits("12345|timestamp=789|", "14b198324fe55e1d3c88f2e705e201ee"));
  BOOST_TEST(fits("12345|securemode=3|", "2ce7304ec0ddd548eb1492d65ac0b334"));
  BOOST_TEST(
    fits("12345|signmethod=hmacSha256,timestamp=789|",
         "6074a46a91b1ebb2cc4ea42790ad0e80202c9843859fc292e57c4eb19fad9e57"));
  BOOST_TEST(!fits("12345|signmethod=hmacsha1,timestamp=790|", sha1));
  BOOST_TEST(!fits("12345|signmethod=rot13,timestamp=789|", sha1));
  BOOST_TEST(!fits(sha1_id, sha1, "device&other"));
  BOOST_TEST(!fits(sha1_id, ""));
  kind.signed_login = false;
  BOOST_TEST(!fits(sha1_id, sha1));
  for (const auto* id : {"", "|", "12345", "12345|", "a|b"})
    BOOST_TEST(!parse_signed_login(id, "device&pk").has_value(), id);
  BOOST_TEST(!parse_signed_login("a|b|", "device").has_value());
}

BOOST_AUTO_TEST_CASE(an_escaped_comma_does_not_begin_an_organizational_unit) {
  BOOST_TEST(has_organizational_unit("CN=a,OU=atm,O=Bank", "atm"));
  BOOST_TEST(has_organizational_unit("CN=a+OU=atm", "atm"));
  BOOST_TEST(!has_organizational_unit("CN=a,OU=atm2", "atm"));
  BOOST_TEST(!has_organizational_unit("CN=a\\,OU=atm", "atm"));
}

BOOST_AUTO_TEST_CASE(the_settings_of_a_device_have_limits) {
  const auto is_valid = [](std::string_view name, const text_map& attributes) {
    return static_cast<bool>(
      check_device(name, {.kind = "atm", .attributes = attributes}));
  };
  BOOST_TEST(is_valid(std::string(128, 'a'), {}));
  BOOST_TEST(is_valid("a:b_C-1", {{"型号", std::string(2'042, 'x')}}));
  BOOST_TEST(!is_valid("a", {{"型号", std::string(2'043, 'x')}}));
  for (const auto* name : {"", "a b", "a/b", "a+", "export"})
    BOOST_TEST(!is_valid(name, {}), name);
  for (const auto* attribute : {"", "kind", "group", "tns", "a\tb"})
    BOOST_TEST(!is_valid("a", {{attribute, std::string{"x"}}}), attribute);
  BOOST_TEST(!check_device("a", {.kind = "atm", .gateway = "a"}));
}

BOOST_AUTO_TEST_CASE(
  a_login_that_races_with_a_rotation_is_judged_by_its_credential) {
  auto known = device_with({{"a", credential_type::certificate, "A"},
                            {"s", credential_type::secret, "S"}});
  known.login_version = 7;
  auto& all = known.settings.credentials;
  const auto log_in = [&known](std::string_view fingerprint) {
    return check_proof(known, {},
                       {.common_name = "device", .fingerprint = fingerprint})
      .login_version;
  };
  for (const auto* name : {"B", "C", "D", "E"})
    rotate_credential(all, {name, credential_type::certificate, name});
  BOOST_TEST(settled_count(all) == 2U);
  const auto with_old = log_in("A");
  const auto with_new = log_in("C");
  const auto with_deleted = log_in("E");
  const auto before = known.settings;
  all.pop_back();
  BOOST_TEST(!invalidates_logins(before, known.settings));
  BOOST_TEST(!is_valid_login(known, with_deleted));
  auto disabled = known;
  ++disabled.login_version;
  BOOST_TEST(!is_valid_login(disabled, with_new));

  BOOST_TEST(!settle_credential(known, with_old));
  BOOST_TEST(settle_credential(known, with_new));
  BOOST_TEST(!is_valid_login(known, with_old));
  BOOST_TEST(log_in("C") == with_new);
  std::string left;
  for (const auto& one : all)
    left += one.value + (one.is_pending ? "?" : "");
  BOOST_TEST(left == "SCD?");

  for (int i = 0; i < 30; ++i)
    rotate_credential(all,
                      {std::to_string(i), credential_type::certificate, "X"});
  BOOST_TEST(all.size() == 2 + pending_certificates_max);
  BOOST_TEST(log_in("C") == with_new);
}

BOOST_AUTO_TEST_SUITE_END()
