#include "actors/clients/access/held_filters.hpp"
#include "actors/clients/access/stored_rewrites.hpp"
#include "actors/operations/one_client.hpp"
#include "actors/routing/shard_queries.hpp"
#include "actors/shards/reactor.hpp"
#include "actors/shards/reactor_calls.hpp"
#include "admin/move/arrivals.hpp"
#include "admin/move/listed_filters.hpp"
#include "admin/move/preparation.hpp"
#include "admin/operations/devices/device_lookups.hpp"
#include "admin/operations/errors.hpp"
#include "admin/operations/node_services.hpp"
#include "admin/operations/operation_runner.hpp"
#include "auth/lockout_name.hpp"
#include "auth/tenant_name.hpp"
#include "net/drivers/failure.hpp"
#include "net/drivers/url.hpp"
#include "protocol/topic.hpp"
#include "rules/sinks/rule_service.hpp"
#include "server/broker.hpp"
#include "server/move/link_barrier.hpp"
#include "server/text/json_fields.hpp"

#include <algorithm>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

using net::drivers::percent_encoded;
using server::number_in;
using server::text_in;

/// What the check needs of the broker, copied on the control thread.
struct check_basis {
  std::shared_ptr<const server::link_options> link;
  rules::sinks::rule_service* service = nullptr;
  std::stop_token stop;
  /// Each table of the API precedes that of a file. They may be null.
  std::array<std::shared_ptr<const auth::user_table>, 2> users, client_ids;
  actors::access_control access{};
};

/// What this broker knows of a client's login without its password.
enum class known_login : std::uint8_t {
  user, ///< The ACL decides about the client.
  superuser,
  undecided, ///< A back end or a certificate decides, and then the ACL.
  device,    ///< The registry decides, and then the device's kind.
  missing,
};

bool follows_acl(known_login login) {
  return login == known_login::user || login == known_login::undecided;
}

template <class T>
T checked(base::result<T>&& result) {
  if (!result)
    throw net::drivers::unavailable(result.error().message);
  return std::move(*result);
}

/// Finds what would go wrong if clients of the other broker came here. Its
/// methods throw if a broker does not answer.
class move_checker {
public:
  move_checker(const operation_context& context, check_basis basis,
               std::string_view groups)
    : node_{context.node.shared()},
      basis_{std::move(basis)},
      api_{basis_.link->api, basis_.stop},
      arrivals_{context},
      filters_{api_, groups} {
    checked(api_.nodes());
  }

  void check_link() {
    server::link_barrier barrier{basis_.link, *basis_.service};
    if (const auto works = barrier.wait(std::chrono::seconds{10}, basis_.stop);
        !works)
      report("link_down", server::link_id, works.error().message);
  }

  void check_rules() {
    for (const auto& rule :
         rules::sinks::find_all(node_.records, rules::sinks::subject::rule))
      if (rule.enabled() && rule.id != server::link_rule_id)
        check_rule("rule_here", rule.id, rule.from);
    const auto theirs = api_.rows("/rules?_limit=10000");
    if (!theirs)
      return count_unchecked("rules");
    for (const auto& row : *theirs)
      if (const auto& rule = row.get_object();
          text_in(rule, "enabled") != "false")
        check_rule("rule_there", text_in(rule, "id"),
                   server::texts_in(rule, "for"));
  }

  operation_result check_page(const check_move& request) {
    // EMQX reads all its subscriptions to find those of one client, so they are
    // a list of their own, which only this broker can filter.
    const bool of_clients = !request.of_subscriptions;
    auto target = (of_clients ? "/clients?_page=" : "/subscriptions?_page=")
                  + std::to_string(request.page)
                  + "&_limit=" + std::to_string(request.page_size);
    if (of_clients && !request.like.empty())
      target += "&_like_clientid=" + percent_encoded(request.like);
    const auto page = checked(api_.call("GET", target));
    const auto& rows = page.at("data").as_array();
    for (const auto& one : rows)
      filters_.note_group(text_in(one.as_object(), "topic"));
    std::size_t count = 0;
    for (const auto& one : rows) {
      const auto& row = one.as_object();
      const auto client_id = text_in(row, "clientid");
      if (node_.no_more_questions.load())
        return unavailable("the broker is stopping");
      if (basis_.link->is_own_client(client_id)) {
        check_link_session(row);
      } else if (client_id.find(request.like) != std::string::npos) {
        ++count;
        of_clients ? check_client(row) : check_subscription(row);
      }
    }
    return json::value{
      {"count", count},
      {"unchecked", std::move(unchecked_)},
      {"findings", std::move(findings_)},
      {"hasnext", !rows.empty() && page.at("meta").at("hasnext") == true}};
  }

private:
  void report(std::string_view kind, std::string_view name,
              std::string_view detail) {
    findings_.push_back(
      json::object{{"kind", kind}, {"name", name}, {"detail", detail}});
  }

  void count_unchecked(std::string_view what) {
    const auto before = number_in(unchecked_, what);
    unchecked_[what] = before + 1;
  }

  void check_rule(std::string_view kind, const std::string& id,
                  const std::vector<std::string>& filters) {
    for (const auto& filter : filters)
      if (std::ranges::any_of(basis_.link->topics, [&](const auto& linked) {
            return server::filters_overlap(linked, filter);
          }))
        report(kind, id, filter);
  }

  void check_link_session(const json::object& row) {
    if (number_in(row, "expiry_interval") != 0
        && number_in(row, "max_mqueue") != 0)
      report("link_limited", text_in(row, "clientid"),
             "max_mqueue_len is " + text_in(row, "max_mqueue"));
  }

  auth::client_facts facts_of(const json::object& row) const {
    auto who = move::facts_of(row);
    if (basis_.access.initial_attributes)
      who.attributes = basis_.access.initial_attributes(who.view(), {});
    return who;
  }

  std::string tenant_of(const auth::client_facts& who) const {
    const auto device = require_device(node_, who.client_id, {});
    auto tenant =
      device ? device->settings.tenant : arrivals_.tenant_of_account(who);
    if (tenant.empty())
      tenant = arrivals_.tenant_of_mountpoint(who);
    if (const auto* listener = arrivals_.listener_of(who, tenant);
        tenant.empty() && listener != nullptr
        && listener->options().tenant != auth::head_office)
      tenant = listener->options().tenant;
    return tenant;
  }

  known_login login_of(auth::client_facts& who) const {
    const auto& links = basis_.access.authenticators;
    const auto user = who.user_name.value_or("");
    bool is_undecided = links.empty();
    for (const auto& link : links) {
      const bool by_client_id = link->name() == auth::client_id_link;
      const auto& name = by_client_id ? who.client_id : user;
      if (!link->version_of(name))
        continue;
      if (!by_client_id && link->name() != "file") {
        is_undecided = true;
        continue;
      }
      who.is_anonymous = false;
      for (const auto& table : by_client_id ? basis_.client_ids : basis_.users)
        if (const auto found = table ? table->find(name) : std::nullopt)
          return found->superuser ? known_login::superuser : known_login::user;
    }
    if (basis_.access.allow_anonymous && (links.empty() || !who.user_name))
      return known_login::user;
    const auto device = require_device(node_, who.client_id, {});
    if (!device && device.error().kind == base::error_kind::unavailable)
      throw net::drivers::unavailable(device.error().message);
    return device         ? known_login::device
           : is_undecided ? known_login::undecided
                          : known_login::missing;
  }

  bool is_allowed(const auth::client_facts& who, auth::action what,
                  std::string_view topic, std::uint64_t qos) const {
    using verdict = auth::authorization_chain::verdict;
    if (!basis_.access.authorization)
      return true;
    const actors::answer_box<std::optional<auth::decision>> late;
    std::optional decided =
      basis_.access.authorization
        ->authorize(
          who.view(), false,
          {what, topic,
           static_cast<protocol::qos>(std::min<std::uint64_t>(qos, 2))},
          [late](const verdict& x) { late.fill(0, x.what); })
        .what;
    if (decided == auth::decision::later)
      decided = late.wait_one(node_, actors::wait_limit::or_shutdown(
                                       basis_.access.authentication_timeout));
    if (!decided || auth::is_failure(*decided))
      throw net::drivers::unavailable(
        "an authorization back end does not answer; see "
        "troupe ctl backends list");
    return decided != auth::decision::deny;
  }

  /// Decides as the login of a client does that resumes the moved session.
  bool may_resume(const auth::client_facts& who, std::string_view filter,
                  std::uint64_t qos) const {
    const auto tenant = tenant_of(who);
    const auto* listener = arrivals_.listener_of(who, tenant);
    if (listener == nullptr || !listener->options().authorization)
      return true;
    shard::subscription_record stored;
    stored.filter = filter;
    const auto& mqtt = listener->mqtt();
    const auto one = actors::stored_rewrites{
      mqtt.rewrites.get(),
      {who.view(), tenant,
       &node_.tenants}}.resumed(stored);
    const auto all = actors::filters_to_hold(mqtt, who.view(), one);
    return all.empty() || std::ranges::any_of(all, [&](std::string_view sent) {
             return is_allowed(who, auth::action::subscribe, sent, qos);
           });
  }

  void check_subscription(const json::object& row) {
    const auto client_id = text_in(row, "clientid");
    const auto exact = filters_.exact(client_id, text_in(row, "topic"));
    if (!exact)
      return report("subscription_ambiguous", client_id, exact.error().message);
    const auto& sent = *exact;
    const auto parsed = protocol::parse_subscription_filter(sent);
    if (!parsed)
      return report("subscription_refused", client_id, sent);
    const auto filter = parsed.value().filter;
    if (!move::is_linked(basis_.link->topics, sent))
      report("not_linked", client_id, sent);
    if (!basis_.access.authorization)
      return;
    const auto client = api_.client(client_id);
    if (!client && client.error().kind != base::error_kind::invalid)
      throw net::drivers::unavailable(client.error().message);
    if (!client || !*client)
      return count_unchecked("subscriptions");
    if (auto who = facts_of(**client);
        follows_acl(login_of(who))
        && !may_resume(who, filter, number_in(row, "qos")))
      report("subscription_refused", client_id, filter);
  }

  /// EMQX caches what a client has published in the last minute, but not the
  /// QoS.
  void check_publishes(const auth::client_facts& who) {
    const auto rows =
      api_.rows("/clients/" + percent_encoded(who.client_id) + "/acl_cache");
    if (!rows)
      return count_unchecked("publishes");
    for (const auto& one : *rows)
      if (const auto& row = one.get_object();
          text_in(row, "access") == "publish"
          && text_in(row, "result") == "allow"
          && protocol::is_valid_topic_name(text_in(row, "topic"))
          && !is_allowed(who, auth::action::publish, text_in(row, "topic"), 1))
        report("publish_refused", who.client_id, text_in(row, "topic"));
  }

  void check_client(const json::object& row) {
    auto who = facts_of(row);
    const auto here =
      checked(actors::shard_queries{node_, {actors::freshness::recent}}.ask(
        shard::shard_of(who.client_id, node_.shard_count()),
        actors::session_query{who.client_id}));
    if (here.offline || here.owner
        || (!node_.clustered() && actors::find_client(node_, who.client_id)))
      report("on_both_sides", who.client_id, {});
    if (const auto why = arrivals_.objection(who, tenant_of(who));
        !why.empty() && who.user_name != basis_.link->mqtt.username)
      report("topics_change", who.client_id, why);
    const auto login = login_of(who);
    if (login == known_login::missing)
      report("user_missing", who.client_id, who.view().shown_user_name());
    if (login == known_login::undecided || login == known_login::device)
      count_unchecked("logins");
    if (follows_acl(login) && text_in(row, "connected") == "true")
      check_publishes(who);
  }

  actors::shared_state& node_;
  const check_basis basis_;
  rules::connectors::emqx_api api_;
  const move::arrivals arrivals_;
  move::listed_filters filters_;
  json::array findings_;
  json::object unchecked_;
};

} // namespace

operation_result check_move::run(const operation_context& context) const try {
  if (page_size == 0 || page_size > page_size_max)
    return invalid("--page-size has to be a number from 1 to "
                   + std::to_string(page_size_max));
  auto basis = context.services.runner->on_control([](server::broker& broker) {
    const auto& api = broker.accounts().of_api();
    const auto& files = broker.accounts().of_files();
    return check_basis{server::link_options_of(broker.settings().move),
                       &broker.rules(),
                       broker.rules().stopping(),
                       {api.users, files.users},
                       {api.client_ids, files.client_ids}};
  });
  if (!basis.link)
    return conflict("no move is configured; set move.server");
  auto& node = context.node.shared();
  actors::run_on(node, 0,
                 [&](actors::reactor& on) { basis.access = on.access(); });
  move_checker checker{context, std::move(basis), groups};
  if (page == 1 && !of_subscriptions) {
    checker.check_link();
    checker.check_rules();
  }
  return checker.check_page(*this);
} catch (const std::exception& failure) {
  return unavailable(std::string{"the check is incomplete: "} + failure.what());
}

} // namespace troupe::admin::ops
