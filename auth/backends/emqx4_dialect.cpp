#include "auth/backends/emqx4_dialect.hpp"

#include "auth/backends/acl_rules.hpp"
#include "auth/backends/login_fields.hpp"

#include <boost/json/value.hpp>

#include <stdexcept>

namespace troupe::auth::backends {

namespace {

class emqx4_backend final : public backend {
public:
  /// @param type  such as `http`
  emqx4_backend(std::shared_ptr<const backend> target, std::string_view type)
    : target_{std::move(target)} {
    no_certificate_.subject = no_certificate_.common_name =
      type == "http" ? "null" : "undefined";
    if (type != "redis")
      return;
    no_user_name_ = "%u";
    no_certificate_.subject = "%d";
    no_certificate_.common_name = "%C";
  }

  std::vector<std::string> render(const client_values& client) const override {
    auto who = client.who;
    const auto name = who.user_name.value_or(no_user_name_);
    if (client.what != nullptr && name.starts_with('$'))
      throw std::invalid_argument{"the user name begins with $"};
    who.user_name = name;
    if (who.tls == nullptr)
      who.tls = &no_certificate_;
    if (who.mountpoint.empty())
      who.mountpoint = undefined;
    const bool has_password = client.password.data() != nullptr;
    return target_->render(
      {who, has_password ? client.password : undefined, client.what});
  }
  bool checks_password() const noexcept override {
    return target_->checks_password();
  }
  bool gates_anonymous() const noexcept override {
    return target_->gates_anonymous();
  }
  std::unique_ptr<backend_connection>
  connect(const std::stop_token& stop) const override {
    return target_->connect(stop);
  }
  std::vector<std::string> secrets() const override {
    return target_->secrets();
  }

private:
  static constexpr std::string_view undefined = "undefined";

  std::shared_ptr<const backend> target_;
  std::string_view no_user_name_ = undefined;
  certificate no_certificate_;
};

} // namespace

bool is_emqx4(const boost::json::object& checked) {
  return net::drivers::text_of(checked, "dialect") == "emqx4";
}

void check_dialect(const boost::json::object& checked) {
  const auto text_in = [&checked](const std::string& name) {
    const auto* given = net::drivers::find_setting(checked, name);
    return given != nullptr ? as_plain_text(*given) : std::string{};
  };
  if (!is_emqx4(checked)) {
    for (const std::string name :
         {"super_query", "super_cmd", "super_req", "mountpoint_attribute"})
      if (!text_in(name).empty())
        throw net::drivers::bad_setting{
          name + ": needs dialect = \"emqx4\"; set that, or leave it out"};
    return;
  }
  // Each setting, with the quote that EMQX 4 expects around a placeholder.
  constexpr std::pair<const char*, const char*> templates[] = {
    {"query", "'"},    {"super_query", "'"}, {"cmd", ""},
    {"super_cmd", ""}, {"body", "\""},       {"super_req.body", "\""}};
  for (const auto& [name, quote] : templates)
    for (const std::string variable : {"%u", "%c"})
      if (text_in(name).find(quote + variable + quote) != std::string::npos)
        throw net::drivers::bad_setting{
          std::string{name}
          + ": write ${username} for %u and ${clientid} for %c, or let troupe "
            "import emqx convert the file"};
}

std::shared_ptr<const backend>
with_emqx4_values(std::shared_ptr<const backend> target,
                  const boost::json::object& checked) {
  const auto type = net::drivers::text_of(
    checked, checked.contains("type") ? "type" : "backend");
  if (type.empty()) // JWT sends no values.
    return target;
  return std::make_shared<const emqx4_backend>(std::move(target), type);
}

emqx4_topic::emqx4_topic(std::string_view text) : all_topics{text == "#"} {
  if (text.find("${") != std::string_view::npos)
    unsupported = "${";
  for (std::size_t at = 0; at <= text.size();) {
    const auto end = std::min(text.find('/', at), text.size());
    const auto level = text.substr(at, end - at);
    for (const std::string_view alias : {"%cida", "%cna"})
      if (level == alias)
        unsupported = alias;
    filter.append(at == 0 ? "" : "/")
      .append(level == "%u"   ? std::string_view{"${username}"}
              : level == "%c" ? std::string_view{"${clientid}"}
                              : level);
    at = end + 1;
  }
}

bool emqx4_topic::add_to(acl_rule& rule) const {
  if (!unsupported.empty())
    return false;
  // Subscriptions are checked without these prefixes, so they match nothing.
  if (filter.starts_with("$share/") || filter.starts_with("$queue/"))
    return true;
  auto parsed = rule_filter::parse(filter, false);
  if (!std::holds_alternative<rule_filter>(parsed))
    return false;
  rule.topics.push_back(std::get<rule_filter>(std::move(parsed)));
  rule.dollar_topics = !rule.allow;
  rule.all_topics = rule.all_topics || all_topics;
  return true;
}

std::shared_ptr<const acl> emqx4_token_acl(const boost::json::value& claim) {
  if (!claim.is_object())
    return nullptr;
  std::vector<acl_rule> rules;
  for (const std::string_view name : {"all", "pub", "sub"}) {
    const auto* list = member_of(claim.get_object(), name);
    if (list == nullptr || !list->is_array())
      continue;
    acl_rule rule;
    rule.where = name;
    rule.allow = true;
    rule.publish = name != "sub";
    rule.subscribe = name != "pub";
    for (const auto& topic : list->get_array())
      if (topic.is_string() && rule.topics.size() < acl_topics_max)
        emqx4_topic{as_plain_text(topic)}.add_to(rule);
    if (!rule.topics.empty())
      rules.push_back(std::move(rule));
  }
  return std::make_shared<const acl>(std::move(rules), decision::deny);
}

} // namespace troupe::auth::backends
