#include "cli/import/emqx_deliveries.hpp"

#include "cli/import/emqx_rewrites.hpp"
#include "cli/import/emqx_rules.hpp"
#include "cli/import/emqx_values.hpp"
#include "config/auto_subscribe.hpp"
#include "config/text.hpp"

#include <boost/algorithm/string/replace.hpp>

namespace troupe::cli {

namespace {

/// Turns on what EMQX does by default.
void carry_defaults(import_draft& into, const import_place& otherwise) {
  into.set_text("mqtt.copy_per_subscription", "all", otherwise);
  const std::string key = "mqtt.mqueue_store_qos0";
  if (into.value_of(key) != "false")
    into.set("mqtt.offline_qos0", "true",
             into.has(key) ? into.origin_of(key) : otherwise, if_refused::omit);
}

/// Writes `auto_subscribe.topics`. A bad entry does not take the others along.
class auto_subscription_list {
public:
  explicit auto_subscription_list(import_draft& into) : into_(into) {}

  void add(const config::text_table& entry, const import_place& at) {
    if (const auto checked = config::read_auto_subscription(entry); !checked)
      return leave_out(at, checked.error().message);
    if (entries_.tables.size() == config::auto_subscriptions_max)
      return leave_out(at, "there are too many; combine them with wildcards");
    entries_.tables.push_back(entry);
    into_.set("auto_subscribe.topics", config::print(entries_), at,
              if_refused::omit);
  }

  void leave_out(const import_place& at, const std::string& why) {
    into_.leave_out(at, "this automatic subscription is left out: " + why);
  }

private:
  import_draft& into_;
  config::table_list entries_;
};

void carry_emqx4_subscriptions(import_draft& into, emqx4_conf& conf) {
  const std::string prefix = "module.subscription.";
  std::map<std::string, config::text_table> by_number;
  for (const auto& setting : conf.take_rest(prefix)) {
    const auto dot = setting.name.find('.');
    by_number[setting.name.substr(0, dot)][setting.name.substr(dot + 1)] =
      setting.value->text;
  }
  // Only 4.0 has the switch, and 4.2 has brought rpc.port_discovery.
  const bool asked_acl = conf.all().contains("module.subscription")
                         || (conf.all().contains("rpc.tcp_client_port")
                             && !conf.all().contains("rpc.port_discovery"));
  auto_subscription_list list{into};
  for (auto& [number, entry] : by_number) {
    const auto* topic = conf.take(prefix + number + ".topic");
    if (topic == nullptr)
      continue; // Options without a topic have no effect in EMQX either.
    const auto converted = emqx4_filter(topic->text);
    entry["topic"] = converted.filter;
    entry.try_emplace("qos", "1");
    if (!converted.unsupported.empty())
      list.leave_out(place_of(*topic), "it contains " + converted.unsupported);
    else if (asked_acl)
      list.leave_out(
        place_of(*topic),
        "EMQX 4.0 and 4.1 ask the ACL about it, and this broker does not. If "
        "every client may have it, add it to auto_subscribe.topics: "
          + config::print(config::table_list{.tables = {entry}}));
    else
      list.add(entry, place_of(*topic));
  }
  if (const std::string key = "auto_subscribe.topics"; into.has(key))
    into.leave_out(into.origin_of(key),
                   "automatic subscriptions are not checked by the ACL, as in "
                   "EMQX 4.2 and later; 4.0 and 4.1 did check them. Their "
                   "options nl, rap and rh also apply to MQTT 3 clients here");
}

void carry_emqx4_presence(import_draft& into, emqx4_conf& conf, bool is_loaded,
                          const import_place& at) {
  const std::string events = "sys_topics.sys_event_messages.";
  const auto* level = conf.take("module.presence.qos");
  if (!is_loaded) {
    into.set(events + "client_connected", "false", at);
    into.set(events + "client_disconnected", "false", at);
  } else if (level != nullptr) {
    into.set(events + "qos", toml_of(*level), place_of(*level),
             if_refused::omit);
  } else {
    into.set(events + "qos", "1", at);
  }
}

} // namespace

void import_emqx_deliveries(import_draft& into, const hocon_value& conf) {
  const import_place whole_file{*conf.file};
  carry_defaults(into, whole_file);
  if (!into.has("mqtt.retry_interval"))
    into.leave_out(whole_file,
                   "mqtt.retry_interval is not set, so messages are sent again "
                   "only after a reconnect, as since EMQX 5.8. For an earlier "
                   "release, set it to 30s");
  auto_subscription_list list{into};
  for (const auto* one :
       enabled_entries(conf.find("auto_subscribe", "topics"))) {
    config::text_table entry;
    for (const auto& member : one->members)
      entry[member.key] =
        boost::replace_all_copy(member.value.text, "${host}", "${peerhost}");
    list.add(entry, place_of(*one));
  }
}

void import_emqx4_deliveries(import_draft& into, emqx4_conf& conf,
                             const emqx4_delivery_modules& loaded,
                             const import_place& at) {
  into.set("delayed.enable",
           loaded.delayed || loaded.may_assume ? "true" : "false", at);
  if (loaded.delayed)
    into.set("auth.acl.sees_delayed_prefix", "true", at);
  else if (loaded.may_assume)
    into.leave_out(at, "loaded_modules was not found and no ACL restricts "
                       "clients, so $delayed/ and any automatic subscriptions "
                       "are turned on; add that file to the command if EMQX "
                       "does not load them");
  else if (!loaded.is_listed)
    into.leave_out(at, "delayed.enable is written as false, because "
                       "loaded_modules was not found; add that file to the "
                       "command if clients publish to $delayed/");
  carry_defaults(into, at);
  if (!into.has("mqtt.retry_interval"))
    into.set_text("mqtt.retry_interval", "30s", at);
  carry_emqx4_presence(into, conf, loaded.presence, at);
  if (loaded.rewrite.value_or(loaded.may_assume))
    import_emqx4_rewrites(into, conf, loaded);
  else if (const auto* rule = conf.first_below("module.rewrite.");
           rule != nullptr && !loaded.rewrite.has_value())
    into.close_all(place_of(*rule),
                   "it is not known whether EMQX applies its topic rewrites, "
                   "which decide what the ACL allows; add data/loaded_modules "
                   "to the command");
  if (loaded.subscription || loaded.may_assume)
    carry_emqx4_subscriptions(into, conf);
  else if (const auto* unused = conf.first_below("module.subscription."))
    into.leave_out(place_of(*unused),
                   "automatic subscriptions are left out, because their module "
                   "is not loaded, or loaded_modules was not found");
}

} // namespace troupe::cli
