#include "auth/backends/request_template.hpp"

#include "auth/placeholders.hpp"
#include "net/drivers/failure.hpp"
#include "net/drivers/settings.hpp"

namespace troupe::auth::backends {

enum class variable::kind : std::uint8_t {
  client,
  password,
  topic,
  action,
  qos,
  retain,
  access,
};

variable::variable(std::string_view name, template_scope scope,
                   std::string_view setting)
  : kind_{kind::client},
    name_{name} {
  struct scoped {
    std::string_view name;
    template_scope scope;
    kind meaning;
  };
  static constexpr scoped further[] = {
    {"password", template_scope::login, kind::password},
    {"topic", template_scope::topic, kind::topic},
    {"action", template_scope::topic, kind::action},
    {"qos", template_scope::topic, kind::qos},
    {"retain", template_scope::topic, kind::retain},
    {"access", template_scope::topic, kind::access}};
  if (placeholder_text(name, identity{}))
    return;
  std::string known = "username, clientid, peerhost, peerport, cert_subject, "
                      "cert_common_name, cert_pem, listener, zone, "
                      "proto_name, mountpoint, client_attrs.NAME";
  for (const auto& one : further) {
    if (one.scope != scope)
      continue;
    if (one.name == name) {
      kind_ = one.meaning;
      return;
    }
    known.append(", ").append(one.name);
  }
  throw net::drivers::bad_setting{
    std::string{setting} + ": there is no placeholder "
    + net::drivers::cited(name) + " here; the placeholders are " + known};
}

std::string variable::value(const client_values& client) const {
  if (kind_ == kind::client)
    return placeholder_text(name_, client.who).value_or("");
  if (kind_ == kind::password)
    return std::string{client.password};
  if (client.what == nullptr)
    return {};
  const auto& what = *client.what;
  const bool publishes = what.what == action::publish;
  switch (kind_) {
  case kind::action:
    return publishes ? "publish" : "subscribe";
  case kind::qos:
    return std::to_string(static_cast<int>(what.qos));
  case kind::retain:
    return what.retain ? "true" : "false";
  case kind::access:
    return publishes ? "2" : "1";
  default:
    return std::string{what.topic};
  }
}

request_template::request_template(std::string_view text, template_scope scope,
                                   std::string_view setting) {
  while (!text.empty()) {
    const auto begin = text.find("${");
    if (begin != 0)
      parts_.push_back({std::string{text.substr(0, begin)}});
    if (begin == std::string_view::npos)
      break;
    const auto end = text.find('}', begin);
    if (end == std::string_view::npos)
      throw net::drivers::bad_setting{
        std::string{setting}
        + ": a placeholder lacks its closing brace; write ${$} for a dollar "
          "sign"};
    const auto name = text.substr(begin + 2, end - begin - 2);
    if (name == "$")
      parts_.push_back({"$"});
    else
      parts_.push_back({"", variable{name, scope, setting}});
    text.remove_prefix(end + 1);
  }
}

std::string request_template::render(const client_values& client,
                                     escape escaped) const {
  std::string text;
  for (const auto& one : parts_) {
    if (!one.placeholder)
      text += one.text;
    else if (escaped != nullptr)
      text += escaped(one.placeholder->value(client));
    else
      text += one.placeholder->value(client);
  }
  return text;
}

} // namespace troupe::auth::backends
