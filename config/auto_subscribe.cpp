#include "config/auto_subscribe.hpp"

#include "config/text.hpp"
#include "protocol/topic.hpp"

namespace troupe::config {
namespace {

base::error invalid_subscription(std::string why) {
  return {base::error_kind::invalid, std::move(why)};
}

bool has_unknown_placeholder(std::string_view topic) {
  for (auto at = topic.find("${"); at != topic.npos; at = topic.find("${")) {
    topic.remove_prefix(at + 2);
    if (!topic.starts_with("clientid}") && !topic.starts_with("username}")
        && !topic.starts_with("peerhost}"))
      return true;
  }
  return false;
}

base::result<protocol::subscription_options>
read_subscription_options(const text_table& entry) {
  protocol::subscription_options options;
  for (const auto& [key, text] : entry) {
    if (key == "topic")
      continue;
    const bool is_flag = key == "nl" || key == "rap";
    if (!is_flag && key != "qos" && key != "rh")
      return invalid_subscription(
        config::quoted(key) + " is unknown: use topic, qos, nl, rap and rh");
    if (text != "0" && text != "1" && (is_flag || text != "2"))
      return invalid_subscription(
        key + " is " + config::quoted(text)
        + (is_flag ? ": write 0 or 1" : ": write 0, 1 or 2"));
    const int number = text.front() - '0';
    if (key == "qos")
      options.maximum_qos = static_cast<protocol::qos>(number);
    else if (key == "rh")
      options.handling = static_cast<protocol::retain_handling>(number);
    else if (key == "nl")
      options.no_local = number != 0;
    else
      options.retain_as_published = number != 0;
  }
  return options;
}

} // namespace

base::result<protocol::auto_subscription>
read_auto_subscription(const text_table& entry) {
  using filter_kind = protocol::subscription_filter::kind;
  const auto options = read_subscription_options(entry);
  if (!options)
    return options.error();
  const auto found = entry.find("topic");
  if (found == entry.end())
    return invalid_subscription(R"(add a topic, such as "down/${clientid}")");
  const auto& topic = found->second;
  const auto refusal = [&topic](const char* why) {
    return invalid_subscription(config::quoted(topic) + why);
  };
  const auto parsed = protocol::parse_subscription_filter(topic);
  if (!parsed)
    return refusal(" is not a valid topic filter");
  if (has_unknown_placeholder(topic))
    return refusal(" has an unknown placeholder: use ${clientid}, ${username} "
                   "or ${peerhost}");
  if (const auto levels = '/' + topic + '/';
      levels.find("/%c/") != levels.npos || levels.find("/%u/") != levels.npos)
    return refusal(" has a placeholder of EMQX 4: write ${clientid} for %c, "
                   "and ${username} for %u");
  // These topics have access checks of their own.
  const auto filter = parsed.value().filter;
  if (parsed.value().what == filter_kind::exclusive
      || filter.starts_with("$aws/") || filter.starts_with("$reply/")
      || filter.starts_with("$stream/"))
    return refusal(
      " is a reserved topic, to which clients have to subscribe themselves");
  // A client must not complete such a name either.
  if (filter.starts_with('$') && !filter.starts_with("${")
      && filter.find("${") < filter.find('/'))
    return refusal(" has a placeholder in a first level that begins with $: "
                   "move it to a later level");
  if (parsed.value().what == filter_kind::shared && options->no_local)
    return refusal(" is shared, so nl has to be 0");
  return protocol::auto_subscription{
    topic.substr(0, topic.size() - filter.size()), std::string{filter},
    *options};
}

} // namespace troupe::config
