#include "rules/connectors/time_series/rest_dialect.hpp"

#include "net/drivers/login_gate.hpp"

namespace troupe::rules::connectors {

std::string rest_dialect::post(http_client& client, const std::string& target,
                               std::string body, const std::stop_token& stop,
                               std::string_view rows_name) const {
  const auto headers = "Content-Type: " + std::string{content_type} + '\n';
  auto response = client.ask({"POST", target, headers, std::move(body)}, stop);
  sql::arena memory;
  const auto answer =
    sql::parse_json(response.body, memory).value_or(sql::value{});
  const auto code = answer.find("code");
  // Most errors come with the status 200.
  if (code.is_integer() && code.as_integer() != success) {
    const auto message = sql::to_text(answer.find(message_name));
    const auto summary = std::string{title} + ", error " + sql::to_text(code);
    const auto reason = summary + ": " + message;
    if (code.as_integer() == wrong_password)
      throw refused_login{reason};
    throw failure{kind_of(code.as_integer(), message), reason, summary};
  }
  const bool is_genuine = rows_name.empty()
                            ? code.is_integer()
                            : !answer.find(rows_name).is_undefined();
  if (!is_genuine && response.status <= 400) {
    const auto summary = "this is not a response of " + std::string{title};
    throw failure{outcome::kind::misconfigured, summary + ": " + response.body,
                  summary};
  }
  response.demand_success();
  return std::move(response.body);
}

} // namespace troupe::rules::connectors
