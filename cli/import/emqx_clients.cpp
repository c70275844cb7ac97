#include "cli/import/emqx_clients.hpp"

#include "auth/address.hpp"
#include "cli/import/emqx_values.hpp"
#include "config/text.hpp"

namespace troupe::cli {

void import_emqx_leniency(import_draft& into, const std::string& section,
                          const import_place& at,
                          const hocon_value* strict_mode) {
  const bool is_strict = strict_mode != nullptr && !is_off(strict_mode);
  into.set(section + ".lenient", is_strict ? "false" : "true", at);
  if (is_strict) {
    into.set("mqtt.strict_clientid_length_3_1", "false", at);
    into.leave_out(place_of(*strict_mode),
                   "strict_mode becomes lenient = false, which also refuses "
                   "some clients that EMQX admits, such as those with a denied "
                   "Will; see docs/reference/lenient.md");
  }
  if (into.has("mqtt.session_owner_check"))
    return;
  into.set("mqtt.session_owner_check", "false", at);
  into.leave_out({at.file},
                 "mqtt.session_owner_check is written as false, because in "
                 "EMQX any user can take over the session of a client ID; set "
                 "it to true unless your devices change their user names");
}

void import_emqx_proxies(import_draft& into, const emqx_listener& listener) {
  const auto setting = [&listener](std::string_view name) {
    const auto* group = listener.find("websocket");
    return group == nullptr ? nullptr : group->find(name);
  };
  // These defaults are those of EMQX before 6.3.
  const auto header =
    text_or(setting("proxy_address_header"), "x-forwarded-for");
  const auto port = text_or(setting("proxy_port_header"), "x-forwarded-port");
  if (header.empty() || is_on(listener.find("proxy_protocol")))
    return;
  const auto key = listener.section + ".websocket.";
  into.set_text(key + "proxy_address_header", header, listener.at);
  into.set_text(key + "proxy_port_header", port, listener.at, if_refused::omit);

  if (const auto* allowed = setting("proxy_address_allow")) {
    const config::text_list proxies{texts_of(*allowed)};
    for (const auto& text : proxies.texts)
      if (const auto parsed = auth::network::parse(text);
          std::holds_alternative<std::string>(parsed))
        into.close(listener.section, place_of(*allowed),
                   "proxy_address_allow: " + std::get<std::string>(parsed));
    into.set(key + "trusted_proxies", config::print(proxies),
             place_of(*allowed));
    return;
  }
  // EMQX believes every peer, so its files do not name the proxies. The clients
  // of an unknown one must not get the rights of its address.
  into.set(key + "trusted_proxies", R"(["127.0.0.1", "::1"])", listener.at);
  into.set(key + "refuse_other_proxies", "true", listener.at);
  into.leave_out(listener.at,
                 '[' + listener.section
                   + "] trusts only an HTTP proxy on this machine, and refuses "
                     "the clients of other proxies; add the addresses of yours "
                     "to websocket.trusted_proxies");
}

} // namespace troupe::cli
