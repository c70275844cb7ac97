#include "admin/operations/node/listeners.hpp"

#include "admin/operations/errors.hpp"
#include "admin/operations/operation_table.hpp"
#include "base/wall_time.hpp"
#include "config/text.hpp"
#include "net/tls_context.hpp"
#include "server/broker.hpp"

#include <stdexcept>

namespace troupe::admin::ops {

namespace json = boost::json;

namespace {

json::value limit_or_infinity(std::uint64_t x) {
  return x == 0 ? json::value("infinity") : json::value(x);
}

json::value rate_or_infinity(const actors::rate_limit& x) {
  if (x.count == 0)
    return "infinity";
  return json::value(config::print(config::rate{x.count, x.per}));
}

std::string print_expiry(std::chrono::system_clock::time_point x) {
  return base::print_time(
    std::chrono::duration_cast<std::chrono::milliseconds>(x.time_since_epoch())
      .count());
}

json::object listener_object(const actors::node::known_listener& x) {
  json::array certificates;
  if (x.of.tls)
    for (const auto& one : x.of.tls->certificates())
      certificates.push_back(
        json::object{{"file", one.file},
                     {"subject", one.subject},
                     {"not_after", print_expiry(one.not_after)}});
  const auto& limits = x.of.limits;
  return {{"id", x.of.id()},
          {"type", x.of.kind_name()},
          {"name", x.of.name},
          {"running", !x.address.empty()},
          {"bind", x.of.bind},
          {"address", text_or_null(x.address)},
          {"current_connections", x.connections},
          {"max_connections", limit_or_infinity(x.of.max_connections)},
          {"max_conn_rate", rate_or_infinity(x.of.max_conn_rate)},
          {"messages_rate", rate_or_infinity(x.of.messages_rate)},
          {"bytes_rate", rate_or_infinity(x.of.bytes_rate)},
          {"max_packet_size", field_codec::encode(limits.max_packet_size)},
          {"max_inflight", field_codec::encode(limits.max_inflight)},
          {"max_qos_allowed", field_codec::encode(limits.max_qos_allowed)},
          {"mountpoint", x.of.mountpoint},
          {"namespace", x.of.tenant},
          {"enable_authn", x.of.authentication},
          {"enable_authz", x.of.authorization},
          {"proxy_protocol", x.of.proxy_protocol},
          {"certificates", std::move(certificates)}};
}

base::error no_such_listener(std::string_view id) {
  return not_found(
    "no listener " + in_quotes(id)
    + " is configured; troupe ctl listeners list shows all listeners");
}

operation_result show_listener(actors::node& node, const std::string& id) {
  for (const auto& listener : node.known_listeners())
    if (listener.of.id() == id)
      return json::value(listener_object(listener));
  return no_such_listener(id);
}

} // namespace

operation_result list_listeners::run(const control_context& context) const {
  json::array rows;
  for (const auto& listener : context.node.known_listeners())
    rows.push_back(listener_object(listener));
  return json::value(std::move(rows));
}

operation_result start_listener::run(const control_context& context) const {
  try {
    if (!context.node.start_listener(id))
      return no_such_listener(id);
  } catch (const std::runtime_error& failure) {
    return unavailable(failure.what());
  }
  context.broker.log().info("listening", id + " was started by the operator");
  return show_listener(context.node, id);
}

std::string start_listener::log_text() const { return log_word(id); }

operation_result stop_listener::run(const control_context& context) const {
  if (!context.node.stop_listener(id))
    return no_such_listener(id);
  context.broker.log().info("listening", id + " was stopped by the operator");
  return show_listener(context.node, id);
}

std::string stop_listener::log_text() const { return log_word(id); }

operation_list listener_operations() {
  return entries_of<list_listeners, start_listener, stop_listener>;
}

} // namespace troupe::admin::ops
