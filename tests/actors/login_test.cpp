// The rules of a login: packets and answers in, what is to be done next out.

#include "actors/clients/login/login.hpp"
#include "tests/support/test_method.hpp"

#include <boost/test/unit_test.hpp>

#include <array>

BOOST_AUTO_TEST_SUITE(login_test)

using namespace troupe;
using namespace troupe::actors;
using protocol::protocol_version;
using protocol::reason_code;

namespace {

using namespace std::chrono_literals;

/// An authenticator that is never asked here: tests answer in its place.
class known_accounts final : public auth::authenticator {
public:
  std::string_view name() const noexcept override { return "known"; }
  void authenticate(std::shared_ptr<const auth::credentials>,
                    answered) override {}
  std::optional<std::uint64_t> version_of(std::string_view) const override {
    return 1;
  }
};

/// A login and all that it depends on.
struct coming_in {
  listener_options options;
  mqtt_options mqtt;
  access_control access;
  actors::admission admission{admission_options{}};
  overload_rules::verdict overload;
  metrics numbers;
  net::endpoint peer = *net::endpoint::parse("192.0.2.7:50000");
  std::optional<net::peer_certificate> certificate;
  bool stopping = false;
  bool cut_off = false;
  bool has_devices = false;
  std::chrono::steady_clock::time_point now{1h};
  tenant_table tenants;
  login its;

  coming_in() {
    access.allow_anonymous = true;
    options.bind = "0.0.0.0:1883";
  }

  template <class F>
  auto with(F&& f) {
    const listener_state scope{options, mqtt};
    const auto bans = admission.bans();
    return f(
      login_surroundings{.listener = scope,
                         .access = access,
                         .bans = *bans,
                         .admission = admission,
                         .overload = overload,
                         .numbers = numbers,
                         .peer = peer,
                         .certificate = certificate ? &*certificate : nullptr,
                         .stopping = stopping,
                         .cut_off = cut_off,
                         .now = now,
                         .stored_now = now,
                         .wall_ms = 1'000,
                         .tenants = &tenants,
                         .has_devices = has_devices});
  }
  login::step take(const protocol::byte_buffer& bytes) {
    const auto frame =
      protocol::next_frame(bytes.view(), protocol::no_packet_limit);
    BOOST_TEST_REQUIRE(frame.value().has_value());
    return with(
      [&](const auto& at) { return its.receive(*frame.value(), at); });
  }
  login::step connect(const protocol::connect_packet& packet) {
    protocol::byte_buffer bytes;
    protocol::encode_connect(bytes, packet);
    return take(bytes);
  }
  login::step auth(reason_code reason, std::string_view method,
                   std::string_view data) {
    protocol::auth_packet packet;
    packet.reason = reason;
    packet.method = method;
    packet.data = protocol::bytes_view{
      reinterpret_cast<const std::uint8_t*>(data.data()), data.size()};
    protocol::byte_buffer bytes;
    protocol::encode_auth(bytes, packet, protocol::no_packet_limit);
    return take(bytes);
  }
  login::step verified(bool allowed, const std::string& user_name = {}) {
    auth::chain_answer answer;
    answer.said.what = allowed ? auth::authentication_answer::outcome::allow
                               : auth::authentication_answer::outcome::deny;
    answer.said.who.user_name = user_name;
    if (!allowed)
      answer.said.reason = reason_code::bad_user_name_or_password;
    answer.said.cause = "the password is wrong";
    if (!user_name.empty())
      answer.by = std::make_shared<known_accounts>();
    return with([&](const auto& at) { return its.verified(answer, at); });
  }
  login::step admit() {
    return with([&](const auto& at) { return its.admit(at); });
  }
  /// The Reason Code of a refusal.
  static reason_code refused(const login::step& x) {
    const auto* no = std::get_if<login::refusal>(&x);
    return no == nullptr ? reason_code::success : no->reason;
  }
};

template <class T>
bool is(const login::step& x) {
  return std::holds_alternative<T>(x);
}

protocol::connect_packet connect_as(std::string_view id) {
  protocol::connect_packet x;
  x.client_id = id;
  return x;
}

} // namespace

BOOST_AUTO_TEST_CASE(no_claim_is_made_if_the_lease_ends_during_a_login) {
  coming_in x;
  BOOST_TEST_REQUIRE(is<login::inquiry>(x.connect(connect_as("c"))));
  x.cut_off = true;
  x.verified(true);
  BOOST_TEST((x.refused(x.admit()) == reason_code::server_unavailable));
}

BOOST_AUTO_TEST_CASE(a_login_goes_from_connect_to_the_claim) {
  coming_in x;
  BOOST_TEST(!x.its.waits());
  auto packet = connect_as("c");
  packet.user_name = "u";
  packet.session_expiry_interval = 100;
  const auto asked = x.connect(packet);
  BOOST_TEST_REQUIRE(is<login::inquiry>(asked));
  BOOST_TEST(std::get<login::inquiry>(asked).who->who.client_id == "c");
  BOOST_TEST(std::get<login::inquiry>(asked).allow_anonymous);
  BOOST_TEST(x.its.waits());
  const auto known = x.verified(true, "U");
  BOOST_TEST_REQUIRE(is<login::recognition>(known));
  BOOST_TEST(std::get<login::recognition>(known).by == "known");
  BOOST_TEST(*x.its.account().user_name == "U");
  BOOST_TEST(is<login::claim>(x.admit()));
  BOOST_TEST(x.its.claims());
  const auto command = x.its.command({3, 1, 0});
  BOOST_TEST(command.client_id == "c");
  BOOST_TEST(command.expiry_interval == 100U);
  BOOST_TEST(command.who.slot == 3U);
}

BOOST_AUTO_TEST_CASE(mqtt5_3_1_0_1_the_first_packet_is_a_connect) {
  coming_in x;
  protocol::byte_buffer bytes;
  protocol::encode_pingreq(bytes);
  BOOST_TEST(is<login::dismissal>(x.take(bytes)));
  BOOST_TEST(x.numbers.malformed.load() == 1U);
}

BOOST_AUTO_TEST_CASE(a_login_is_refused_with_the_reason) {
  const auto answer = [](auto&& change) {
    coming_in x;
    auto packet = connect_as("c");
    change(x, packet);
    return coming_in::refused(x.connect(packet));
  };
  using packet = protocol::connect_packet;
  BOOST_TEST((answer([](coming_in& x, packet&) { x.stopping = true; })
              == reason_code::server_unavailable));
  BOOST_TEST((answer([](coming_in& x, packet&) {
                x.overload.level = overload_level::refusing;
              })
              == reason_code::server_busy));
  BOOST_TEST((answer([](coming_in& x, packet&) {
                x.options.versions = {true, true, false};
              })
              == reason_code::unsupported_protocol_version));
  BOOST_TEST((answer([](coming_in& x, packet& in) {
                x.mqtt.empty_clientid_allowed = false;
                in.client_id = "";
              })
              == reason_code::client_identifier_not_valid));
  BOOST_TEST((answer([](coming_in& x, packet&) {
                auth::ban banned;
                banned.who = "c";
                x.admission.ban(std::move(banned));
              })
              == reason_code::banned));
  BOOST_TEST((answer([](coming_in& x, packet& in) {
                x.mqtt.max_qos_allowed = 1;
                in.will.emplace();
                in.will->topic = "w";
                in.will->qos = protocol::qos::exactly_once;
              })
              == reason_code::qos_not_supported));
  BOOST_TEST((answer([](coming_in&, packet& in) {
                in.authentication_method = "unheard of";
              })
              == reason_code::bad_authentication_method));
}

BOOST_AUTO_TEST_CASE(whose_password_is_wrong_learns_nothing_and_is_locked_out) {
  coming_in x;
  auto packet = connect_as("c");
  packet.user_name = "u";
  std::array<std::uint8_t, 1> guess{'x'};
  packet.password = guess;
  BOOST_TEST(is<login::inquiry>(x.connect(packet)));
  const auto told = x.verified(false);
  BOOST_TEST_REQUIRE(is<login::refusal>(told));
  const auto& no = std::get<login::refusal>(told);
  BOOST_TEST(no.cause == "the password is wrong");
  BOOST_TEST(no.told == "wrong user name or password");
  BOOST_TEST(!no.locked.has_value());
  for (int i = 1; i < 20; ++i) {
    x.its = login{};
    x.connect(packet); // The same password again is no new guess.
    BOOST_TEST(!std::get<login::refusal>(x.verified(false)).is_guess);
    ++guess[0];
    x.its = login{};
    x.connect(packet);
    const auto next = x.verified(false);
    BOOST_TEST(std::get<login::refusal>(next).locked.has_value() == (i == 19));
  }
  x.its = login{};
  BOOST_TEST((coming_in::refused(x.connect(packet)) == reason_code::banned));
  // Without a password it can guess nothing: the authenticators say no.
  packet.password.reset();
  x.its = login{};
  BOOST_TEST(is<login::inquiry>(x.connect(packet)));
}

BOOST_AUTO_TEST_CASE(a_certificate_names_the_client_in_place_of_itself) {
  coming_in x;
  x.certificate.emplace();
  x.certificate->common_name = "machine-7";
  x.options.username_from = certificate_part::common_name;
  x.options.clientid_from = certificate_part::common_name;
  BOOST_TEST(is<login::inquiry>(x.connect(connect_as("liar"))));
  BOOST_TEST(x.its.said().client_id == "machine-7");
  BOOST_TEST(*x.its.account().user_name == "machine-7");
  x.verified(true);
  x.admit();
  const auto answer = x.its.connack(false, x.mqtt);
  BOOST_TEST((answer.assigned_client_identifier == "machine-7"));
}

BOOST_AUTO_TEST_CASE(a_will_meets_what_a_publication_meets) {
  const auto answer = [](std::string_view topic) {
    coming_in x;
    x.mqtt.max_topic_levels = 3;
    auto packet = connect_as("c");
    packet.will.emplace();
    packet.will->topic = topic;
    return coming_in::refused(x.connect(packet));
  };
  BOOST_TEST((answer("a/b/c") == reason_code::success));
  BOOST_TEST((answer("a/b/c/d") == reason_code::topic_name_invalid));
  BOOST_TEST((answer("$SYS/brokers") == reason_code::not_authorized));
  BOOST_TEST(
    (answer("$delayed/1/$SYS/brokers") == reason_code::not_authorized));
  BOOST_TEST((answer("$delayed/1/a/b/c") == reason_code::success));
  BOOST_TEST((answer("$delayed/soon/a") == reason_code::topic_name_invalid));
}

BOOST_AUTO_TEST_CASE(a_delayed_will_is_asked_for_and_mounted_by_its_topic) {
  coming_in x;
  x.options.mountpoint = "m/";
  auto packet = connect_as("c");
  packet.will.emplace();
  packet.will->topic = "$delayed/5/w";
  x.connect(packet);
  x.verified(true);
  const auto asked = x.admit();
  BOOST_TEST_REQUIRE(is<login::will_question>(asked));
  BOOST_TEST(std::get<login::will_question>(asked).what.topic == "w");
  x.with([&](const auto& at) { return x.its.will_decided(true, at); });
  BOOST_TEST(x.its.command({}).will->message->topic() == "$delayed/5/m/w");
}

BOOST_AUTO_TEST_CASE(a_will_is_asked_for_and_then_mounted) {
  for (const bool allowed : {false, true}) {
    coming_in x;
    x.options.mountpoint = "m/${clientid}/";
    auto packet = connect_as("c");
    packet.will.emplace();
    packet.will->topic = "w";
    x.connect(packet);
    x.verified(true);
    BOOST_TEST(is<login::will_question>(x.admit()));
    BOOST_TEST(x.its.waits());
    BOOST_TEST(x.its.said().will->message->topic() == "w");
    const auto next =
      x.with([&](const auto& at) { return x.its.will_decided(allowed, at); });
    if (allowed) {
      BOOST_TEST(is<login::claim>(next));
      BOOST_TEST(x.its.command({}).will->message->topic() == "m/c/w");
    } else {
      BOOST_TEST((coming_in::refused(next) == reason_code::not_authorized));
    }
  }
}

BOOST_AUTO_TEST_CASE(mqtt5_4_12_0_2_auth_packets_go_back_and_forth) {
  coming_in x;
  x.access.methods = {std::make_shared<test::test_method>()};
  auto packet = connect_as("c");
  packet.authentication_method = "TROUPE-TEST";
  const std::string_view begin = "begin";
  packet.authentication_data = protocol::bytes_view{
    reinterpret_cast<const std::uint8_t*>(begin.data()), begin.size()};
  BOOST_TEST(is<login::challenge>(x.connect(packet)));
  BOOST_TEST(!x.its.waits());
  constexpr auto more = reason_code::continue_authentication;
  BOOST_TEST(is<login::challenge>(x.auth(more, "TROUPE-TEST", "response-1")));
  const auto known = x.auth(more, "TROUPE-TEST", "response-2");
  BOOST_TEST_REQUIRE(is<login::recognition>(known));
  BOOST_TEST(std::get<login::recognition>(known).by == "TROUPE-TEST");
  BOOST_TEST(is<login::claim>(x.admit()));
  const auto answer = x.its.connack(false, x.mqtt);
  BOOST_TEST((answer.authentication_method == "TROUPE-TEST"));
}

BOOST_AUTO_TEST_CASE(mqtt5_4_12_1_1_another_method_ends_the_login) {
  coming_in x;
  x.access.methods = {std::make_shared<test::test_method>()};
  auto packet = connect_as("c");
  packet.authentication_method = "TROUPE-TEST";
  const std::string_view begin = "begin";
  packet.authentication_data = protocol::bytes_view{
    reinterpret_cast<const std::uint8_t*>(begin.data()), begin.size()};
  x.connect(packet);
  BOOST_TEST(is<login::dismissal>(
    x.auth(reason_code::continue_authentication, "OTHER", "response-1")));
}

BOOST_AUTO_TEST_CASE(each_part_of_a_login_has_its_time) {
  coming_in x;
  const auto since = x.now;
  const auto deadline = [&] {
    return x.with([&](const auto& at) { return x.its.deadline(since, at); });
  };
  const auto overdue = [&] {
    return x.with([&](const auto& at) { return x.its.overdue(at); });
  };
  BOOST_TEST((deadline() == since + x.mqtt.idle_timeout));
  BOOST_TEST(is<login::dismissal>(overdue()));
  x.now += 10s;
  x.connect(connect_as("c"));
  BOOST_TEST((deadline() == x.now + x.access.authentication_timeout));
  BOOST_TEST(
    (coming_in::refused(overdue()) == reason_code::server_unavailable));
  x.verified(true);
  x.admit();
  BOOST_TEST(!deadline().has_value()); // the shard always answers
}

BOOST_AUTO_TEST_CASE(a_claim_that_is_lost_is_refused_and_claims_no_more) {
  coming_in x;
  x.connect(connect_as("c"));
  x.verified(true);
  x.admit();
  BOOST_TEST((x.its.superseded().reason == reason_code::server_busy));
  BOOST_TEST(!x.its.claims());
}

BOOST_AUTO_TEST_CASE(connack_says_what_is_enforced) {
  const auto told = [](auto&& change) {
    coming_in x;
    change(x.mqtt);
    x.connect(connect_as("c"));
    x.verified(true);
    x.admit();
    return x.its.connack(false, x.mqtt);
  };
  // 1 MB for the topics of aliases, each of which may have 64 KB.
  BOOST_TEST((told([](mqtt_options&) {}).topic_alias_maximum == 16));
  BOOST_TEST(
    (told([](mqtt_options& x) { x.max_topic_alias = 10; }).topic_alias_maximum
     == 10));
  BOOST_TEST(!told([](mqtt_options& x) {
                x.max_topic_alias = 0;
              }).topic_alias_maximum.has_value());
  // Not one more than a Remaining Length can say.
  BOOST_TEST((told([](mqtt_options& x) {
                x.max_packet_size = 268'435'456;
              }).maximum_packet_size
              == 268'435'455U));
  BOOST_TEST(
    (told([](mqtt_options& x) { x.retainer_enable = false; }).retain_available
     == false));
}

BOOST_AUTO_TEST_CASE(
  a_client_named_like_the_brokers_topics_gets_no_mountpoint) {
  coming_in x;
  x.options.mountpoint = "${clientid}/";
  x.connect(connect_as("$SYS"));
  x.verified(true);
  BOOST_TEST((coming_in::refused(x.admit())
              == reason_code::client_identifier_not_valid));
}

BOOST_AUTO_TEST_CASE(the_registry_is_asked_only_about_possible_devices) {
  const auto asks_registry = [](bool has_devices, std::string_view client_id) {
    coming_in x;
    x.has_devices = has_devices;
    return is<login::registry_inquiry>(x.connect(connect_as(client_id)));
  };
  BOOST_TEST(asks_registry(true, "atm-1"));
  BOOST_TEST(asks_registry(true, "id|securemode=3|"));
  BOOST_TEST(!asks_registry(false, "atm-1"));
  BOOST_TEST(asks_registry(true, "app.1"));
  BOOST_TEST(!asks_registry(true, "app/1"));
  BOOST_TEST(!asks_registry(true, ""));
}

BOOST_AUTO_TEST_CASE(
  enhanced_authentication_begins_after_the_registry_ignores) {
  coming_in x;
  x.has_devices = true;
  x.access.methods = {std::make_shared<test::test_method>()};
  auto packet = connect_as("c");
  packet.authentication_method = "TROUPE-TEST";
  const std::string_view begin = "begin";
  packet.authentication_data = protocol::bytes_view{
    reinterpret_cast<const std::uint8_t*>(begin.data()), begin.size()};
  const auto asked = x.connect(packet);
  BOOST_TEST_REQUIRE(is<login::registry_inquiry>(asked));
  BOOST_TEST(x.its.waits());
  const auth::chain_answer unknown{
    auth::authentication_answer::ignored("unknown device"), nullptr};
  const auto next = x.with([&](const auto& at) {
    return x.its.registry_answered(std::get<login::registry_inquiry>(asked),
                                   unknown, at);
  });
  BOOST_TEST(is<login::challenge>(next));
  BOOST_TEST(!x.its.waits());
}

BOOST_AUTO_TEST_CASE(the_initial_attributes_of_a_device_come_from_its_name) {
  coming_in x;
  x.has_devices = true;
  x.access.initial_attributes = [](const auth::identity& who,
                                   protocol::bytes_view) {
    auth::client_attributes made;
    made.set("id", who.client_id);
    made.set("user", who.user_name.value_or(""));
    return made;
  };
  auto packet = connect_as("atm-2|securemode=3|");
  packet.user_name = "atm-1&atm";
  const auto asked = x.connect(packet);
  BOOST_TEST_REQUIRE(is<login::registry_inquiry>(asked));
  const auth::chain_answer known{auth::authentication_answer::allowed(
                                   {.user_name = "atm-1", .device_login = 1}),
                                 std::make_shared<known_accounts>()};
  x.with([&](const auto& at) {
    return x.its.registry_answered(std::get<login::registry_inquiry>(asked),
                                   known, at);
  });
  BOOST_TEST(x.its.said().client_id == "atm-1");
  BOOST_TEST(x.its.account().attributes.value_of("id") == "atm-1");
  BOOST_TEST(x.its.account().attributes.value_of("user") == "atm-1");
}

BOOST_AUTO_TEST_CASE(a_device_has_no_will_for_the_state_of_another_client) {
  const auto answer_for = [](const std::string& device) {
    coming_in x;
    x.has_devices = true;
    auto packet = connect_as("atm-1");
    packet.will.emplace();
    packet.will->topic = "$SYS/broker/connection/atm-1/state";
    const auto asked = std::get<login::registry_inquiry>(x.connect(packet));
    auth::account who;
    who.user_name = device;
    who.device_login = 1;
    const auth::chain_answer answer{auth::authentication_answer::allowed(who),
                                    std::make_shared<known_accounts>()};
    BOOST_TEST(is<login::recognition>(x.with([&](const auto& at) {
      return x.its.registry_answered(asked, answer, at);
    })));
    return coming_in::refused(x.admit());
  };
  BOOST_TEST((answer_for("atm-1") == reason_code::success));
  BOOST_TEST((answer_for("atm-2") == reason_code::not_authorized));
}

namespace {

/// A login with a password, on a node with the tenants north and south.
struct among_tenants : coming_in {
  among_tenants() {
    access.explicit_head_office = false;
    for (const auto* name : {"north", "south"})
      tenants.configure(name, tenant_limits{}, now);
  }

  std::array<std::uint8_t, 1> password{'p'};
  login::step begin() {
    ++password[0]; // A repeated one would not count.
    its = login{};
    auto packet = connect_as("atm-1");
    packet.user_name = "ann";
    packet.password = protocol::bytes_view{password};
    return connect(packet);
  }
  /// @param who  what the authenticators say; nullopt: an anonymous client.
  reason_code finish(const std::optional<auth::account>& who) {
    const auth::chain_answer answer{
      auth::authentication_answer::allowed(who.value_or(auth::account{})),
      who ? std::make_shared<known_accounts>() : nullptr};
    const auto next =
      with([&](const auto& at) { return its.verified(answer, at); });
    return refused(is<login::recognition>(next) ? admit() : next);
  }
  bool admits(const std::optional<auth::account>& who) {
    begin();
    return finish(who) == reason_code::success;
  }
  /// The registry has a device atm-1 of north, whose secret is another one.
  login::step begin_with_name_of_device(const std::string& reserved_by) {
    has_devices = true;
    const auto asked = std::get<login::registry_inquiry>(begin());
    auth::chain_answer answer{auth::authentication_answer::wrong_password(),
                              nullptr, "device_registry"};
    answer.said.reserved_by = reserved_by;
    return with(
      [&](const auto& at) { return its.registry_answered(asked, answer, at); });
  }
};

} // namespace

BOOST_AUTO_TEST_CASE(a_blank_or_unverified_tenant_is_not_the_head_office) {
  among_tenants x;
  BOOST_TEST(x.admits(auth::account{}));
  BOOST_TEST(
    !x.admits(auth::account{.user_name = {}, .has_blank_tenant = true}));
  BOOST_TEST(!x.admits(std::nullopt));
  x.options.tenant = "north";
  BOOST_TEST(
    x.admits(auth::account{.user_name = {}, .has_blank_tenant = true}));
  BOOST_TEST(x.its.account().tenant == "north");
  x.options.tenant.clear();
  for (const auto* name : {"north", "south"})
    x.tenants.configure(name, std::nullopt, x.now);
  BOOST_TEST(
    x.admits(auth::account{.user_name = {}, .has_blank_tenant = true}));
  BOOST_TEST(x.admits(std::nullopt));
}

BOOST_AUTO_TEST_CASE(head_office_status_can_require_a_grant) {
  among_tenants x;
  x.access.explicit_head_office = true;
  BOOST_TEST(!x.admits(auth::account{.user_name = {}, .superuser = true}));
  BOOST_TEST(x.admits(auth::account{.user_name = {}, .tenant = "north"}));
  BOOST_TEST(
    x.admits(auth::account{.user_name = {}, .tenant = "@head-office"}));
  BOOST_TEST(x.its.account().tenant.empty());
  BOOST_TEST(x.its.account().mount.empty());
  x.options.tenant = "north";
  BOOST_TEST(
    !x.admits(auth::account{.user_name = {}, .tenant = "@head-office"}));
  x.options.tenant = "@head-office";
  BOOST_TEST(x.admits(auth::account{}));
  BOOST_TEST(!x.admits(auth::account{.user_name = {}, .tenant = "north"}));
}

BOOST_AUTO_TEST_CASE(a_retired_certificate_needs_a_user_or_a_tenant) {
  among_tenants x;
  x.certificate.emplace().common_name = "atm-7";
  BOOST_TEST(x.admits(auth::account{.user_name = {}, .is_unlisted = true}));
  x.tenants.set_retired("atm-7", true);
  BOOST_TEST(!x.admits(auth::account{.user_name = {}, .is_unlisted = true}));
  BOOST_TEST(x.admits(auth::account{}));
  x.options.tenant = "south";
  BOOST_TEST(x.admits(auth::account{.user_name = {}, .is_unlisted = true}));
}

BOOST_AUTO_TEST_CASE(a_device_that_never_connected_binds_only_its_tenant) {
  constexpr auto wrong = reason_code::bad_user_name_or_password;
  among_tenants x;
  x.admission.set_options(
    {.guard = {.failures_max = 3}, .flapping = {}, .bans = {}});
  for (int round = 0; round < 5; ++round) { // These are not counted.
    BOOST_TEST(is<login::inquiry>(x.begin_with_name_of_device("north")));
    BOOST_TEST((x.finish(auth::account{.user_name = {}, .tenant = "south"})
                == reason_code::success));
  }
  x.begin_with_name_of_device("north");
  BOOST_TEST(
    (x.finish(auth::account{.user_name = {}, .tenant = "north"}) == wrong));
  x.begin_with_name_of_device("north");
  BOOST_TEST((x.finish(std::nullopt) == wrong));
  x.begin_with_name_of_device("north");
  const auto third = x.verified(false);
  BOOST_TEST(std::get<login::refusal>(third).locked.has_value());
  // The device has connected once, so the registry alone decides.
  BOOST_TEST((coming_in::refused(x.begin_with_name_of_device("")) == wrong));
}

BOOST_AUTO_TEST_CASE(only_an_unambiguous_account_is_named_in_a_claim) {
  among_tenants x;
  const auto account_of = [&x](const std::string& tenant) {
    BOOST_TEST(x.admits(auth::account{.user_name = {}, .tenant = tenant}));
    return x.its.command({}).user->account;
  };
  BOOST_TEST(account_of("north") == 0U);
  x.access.unambiguous_links = {"known"};
  BOOST_TEST(account_of("north") != 0U);
  BOOST_TEST(account_of("north") == account_of("south"));
  x.options.tenant = "north"; // The listener's tenant is not the account's.
  BOOST_TEST(account_of("") == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
