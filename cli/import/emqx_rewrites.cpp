#include "cli/import/emqx_rewrites.hpp"

#include "actors/clients/access/topic_rewrites.hpp"
#include "cli/import/emqx_values.hpp"
#include "config/text.hpp"

#include <boost/algorithm/string/replace.hpp>

#include <algorithm>
#include <sstream>

namespace troupe::cli {

namespace {

using placed_rewrite = std::pair<config::text_table, import_place>;

/// A rule may confine clients, so one that is missing closes the listeners.
/// @param rules  in the order in which EMQX tries them
void carry_rewrites(import_draft& into,
                    const std::vector<placed_rewrite>& rules) {
  if (rules.empty())
    return;
  actors::topic_rewrites checked;
  config::table_list kept;
  for (const auto& rule : rules) {
    const auto source = rule.first.find("source_topic");
    const auto name =
      "the topic rewrite for "
      + config::quoted(source == rule.first.end() ? "" : source->second);
    if (const auto added = checked.add(rule.first))
      kept.tables.push_back(rule.first);
    else
      into.close_all(rule.second, name + " cannot be carried over: "
                                    + added.error().message);
  }
  into.set("rewrite.rules", config::print(kept), rules.front().second);
  into.leave_out(rules.front().second,
                 "topic rewrites also apply to automatic subscriptions and to "
                 "the API's, but not to the messages of $SYS/. Their order is "
                 "reversed, because EMQX tries the last one first");
}

/// Releases before 4.3 rewrite a subscription first, and then ask the ACL.
void carry_order_of_acl(import_draft& into, const import_place& at,
                        const emqx4_delivery_modules& loaded) {
  const std::string key = "auth.acl.sees_rewritten_filter";
  if (loaded.is_before_4_3.value_or(false)) {
    into.set(key, "true", at);
    into.leave_out(at, key
                         + " is set, because the files are those of EMQX 4.0 "
                           "to 4.2, which ask the ACL about the new filter");
  } else if (!loaded.is_before_4_3 && loaded.has_acl) {
    into.close_all(
      at, "EMQX 4.0 to 4.2 ask the ACL about the rewritten filter, and later "
          "releases about the old one, but the files do not show the release; "
          "add the file of emqx_ctl data export, or set "
            + key + " = true for a release before 4.3");
  }
}

} // namespace

void import_emqx_rewrites(import_draft& into, const hocon_value& conf) {
  std::vector<placed_rewrite> rules;
  for (const auto* one : enabled_entries(conf.find("rewrite"))) {
    config::text_table entry;
    for (const auto& member : one->members)
      entry[member.key] = member.value.text;
    rules.emplace_back(entry, place_of(*one));
  }
  // EMQX's manual says that the first rule wins, but its code reverses them.
  std::reverse(rules.begin(), rules.end());
  carry_rewrites(into, rules);
}

void import_emqx4_rewrites(import_draft& into, emqx4_conf& conf,
                           const emqx4_delivery_modules& loaded) {
  std::vector<placed_rewrite> rules;
  for (const std::string kind : {"rule", "pub.rule", "sub.rule"}) {
    auto settings = conf.take_rest("module.rewrite." + kind + '.');
    // The lines count, and not the numbers in the keys.
    std::reverse(settings.begin(), settings.end());
    std::stable_sort(settings.begin(), settings.end(), [](auto& x, auto& y) {
      return x.value->line > y.value->line;
    });
    for (const auto& setting : settings) {
      config::text_table entry{{"action", kind == "rule"       ? "all"
                                          : kind == "pub.rule" ? "publish"
                                                               : "subscribe"}};
      std::istringstream words{setting.value->text};
      auto& destination = entry["dest_topic"];
      words >> entry["source_topic"] >> entry["re"] >> destination;
      if (std::string more; words >> more)
        destination.clear(); // EMQX refuses such a line too.
      boost::algorithm::replace_all(destination, "%c", "${clientid}");
      boost::algorithm::replace_all(destination, "%u", "${username}");
      rules.emplace_back(entry, place_of(*setting.value));
    }
  }
  carry_rewrites(into, rules);
  const auto first = std::ranges::find_if(rules, [](const auto& rule) {
    return rule.first.at("action") != "publish";
  });
  if (first != rules.end())
    carry_order_of_acl(into, first->second, loaded);
}

} // namespace troupe::cli
