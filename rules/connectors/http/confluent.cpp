#include "rules/connectors/confluent.hpp"

#include "rules/connectors/http/http_connector.hpp"

#include <boost/json/serialize.hpp>

namespace troupe::rules::connectors {
namespace {

namespace json = boost::json;
using kind = setting::kind;

constexpr auto registry_settings =
  joined(std::to_array<setting>({
           {"url", kind::text, "Such as http://registry:8081", {}, true},
           {"auth", kind::any, "none, or username and password", R"("none")"},
           {"auth.mechanism",
            kind::text,
            "The authentication mechanism",
            {},
            false,
            "basic"},
           {"auth.username", kind::text, "For Basic authentication"},
           {"auth.password", kind::secret, "For Basic authentication"},
         }),
         http_settings);

// Values of `error_code`. The status alone may be that of a wrong URL.
constexpr int schema_not_found = 40403;
constexpr int invalid_subject = 42208;

failure no_registry() {
  return misconfigured(
    "its answer is not that of a schema registry; check url");
}

std::string source_in(const http_response& answer) {
  auto said = parse_object(answer.body);
  if (answer.body.size() > UINT16_MAX && answer.body.starts_with('{'))
    throw rejected("it is larger than 64 KiB");
  if (!said["schema"].is_string())
    throw no_registry();
  if (!said["schemaType"].is_null() && said["schemaType"] != "AVRO")
    throw rejected("it is not of the type AVRO");
  return std::string{said["schema"].get_string()};
}

class confluent_client final : public registry_client {
public:
  explicit confluent_client(http_options options)
    : options_{std::move(options)} {}

  outcome fetch(std::int32_t id, std::string& source,
                const std::stop_token& stop) override {
    const auto work = [&] {
      source = source_in(ask({"GET", "/schemas/ids/" + std::to_string(id)},
                             schema_not_found, stop));
    };
    return attempt(work, options_.secrets);
  }

  outcome enter(std::string_view subject, std::string_view source,
                std::int32_t& id, const std::stop_token& stop) override {
    const auto work = [&] {
      auto said = parse_object(
        ask({"POST", "/subjects/" + percent_encoded(subject) + "/versions",
             "Content-Type: application/vnd.schemaregistry.v1+json\n",
             json::serialize(json::object{{"schema", source}})},
            invalid_subject, stop)
          .body);
      json::error_code error;
      id = said["id"].to_number<std::int32_t>(error);
      if (error || id < 0)
        throw no_registry();
    };
    return attempt(work, options_.secrets);
  }

private:
  /// @param final_code  the only error that is the fault of the question.
  http_response ask(http_request request, int final_code,
                    const std::stop_token& stop) {
    if (!client_)
      client_.emplace(options_);
    request.target.insert(0, options_.base.path);
    auto answer = client_->ask(request, stop);
    try {
      answer.demand_success();
    } catch (const failure& e) {
      if (e.kind == outcome::kind::unavailable)
        throw;
      if (parse_object(answer.body)["error_code"] == final_code)
        throw rejected(e.what());
      throw misconfigured(e.what());
    }
    return answer;
  }

  http_options options_;
  std::optional<http_client> client_;
};

} // namespace

settings confluent_settings() { return registry_settings; }

std::unique_ptr<registry_client>
make_confluent_client(const json::object& checked) {
  if (checked.at("auth") != "none" && text_of(checked, "auth.username").empty())
    throw bad_setting{R"(auth: must be "none", or have username and password)"};
  return std::make_unique<confluent_client>(
    database_options_of(checked, "url", 0, "auth."));
}

} // namespace troupe::rules::connectors
