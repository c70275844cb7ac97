#pragma once
// What all systems have in common that are reached over HTTP.

#include "net/drivers/http_client.hpp"
#include "net/drivers/login_gate.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/connectors/http/target_template.hpp"

namespace troupe::rules::connectors {

inline constexpr auto http_settings = joined(
  std::to_array<setting>({
    timeout_setting("connect_timeout", "How long connecting may take.",
                    R"("15s")"),
    timeout_setting(
      "request_timeout",
      "After this time without an answer a request is made again.", R"("30s")"),
  }),
  tls_settings,
  ignored("pool_type", "enable_pipelining", "max_inactive", "max_retries",
          "retry_interval"));

/// Of a database: its `base` has no query, and no `/` at the end.
/// @param address      the name of the setting: a URL, or host and port.
/// @param credentials  what stands before `username` and `password`.
/// @throws bad_setting
http_options database_options_of(const boost::json::object& checked,
                                 const std::string& address,
                                 std::uint16_t default_port,
                                 const std::string& credentials);

/// Its calls throw `failure`.
class http_action : public action {
public:
  /// Makes one request, with as many of the first records as fit into it.
  /// @returns how many; at least one.
  virtual std::size_t send_first(http_client& client, std::string_view sink,
                                 std::span<const record> what,
                                 const std::stop_token& stop) const = 0;
  /// Whether what it names is there, if the system tells.
  virtual void check(http_client&, const std::stop_token&) const {}
  /// Besides those of its connector.
  virtual std::vector<std::string> secrets() const { return {}; }
};

/// Its actions are `http_action`s.
class http_connector : public connector {
public:
  explicit http_connector(http_options options)
    : options_{std::move(options)},
      gate_{"http", options_.base.server.text(), options_.username,
            options_.password} {}

  std::unique_ptr<connection> open() const final;
  /// @throws failure
  virtual void check(http_client& client,
                     const std::stop_token& stop) const = 0;
  const http_options& options() const { return options_; }
  const login_gate& gate() const { return gate_; }

private:
  http_options options_;
  login_gate gate_;
};

} // namespace troupe::rules::connectors
