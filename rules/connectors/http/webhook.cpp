// The type `http`: a request for each record, or for a batch of them.
#include "base/ascii.hpp"
#include "net/drivers/oauth2.hpp"
#include "net/drivers/stream.hpp"
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/http/body_template.hpp"
#include "rules/connectors/http/http_connector.hpp"

#include <map>

namespace troupe::rules::connectors {
namespace {

namespace json = boost::json;
using kind = setting::kind;

constexpr auto connector_settings = joined(
  std::to_array<setting>({
    {.name = "url",
     .help = "The URL of the service, such as https://example.org/events",
     .required = true,
     .is_url = true},
    {"headers", kind::map, "The headers of all requests."},
  }),
  http_settings, oauth2_settings);

constexpr auto action_parameters = joined(
  std::to_array<setting>({
    {"method", kind::text, "The HTTP method. A get request has no body.",
     R"("post")", false, "post|put|patch|get|delete"},
    {.name = "path",
     .type = kind::text_template,
     .help = "The path that is appended to the connector's URL, such as "
             "/devices/${clientid}",
     .is_url = true},
    {"headers", kind::map,
     "Headers in addition to the connector's. The values are templates."},
    {"body", kind::text_template,
     "The body template. The default is the rule's output as JSON."},
  }),
  ignored("max_retries", "request_timeout"));

constexpr std::size_t header_max = 8'000; ///< of a value; servers take no more

/// By names in lower case.
using header_templates = std::map<std::string, sql::text_template>;

header_templates with_headers(header_templates all, const json::object& given,
                              const std::string& where) {
  for (const auto& [written, value] : map_of(given, "headers")) {
    const auto name = base::lower_case(written);
    const auto place = where + ", " + cited(written);
    if (!is_word(name, "!#$%&'*+-.^_`|~"))
      throw bad_setting{place + ": a name has letters, digits and hyphens"};
    if (name == "content-length" || name == "transfer-encoding")
      throw bad_setting{place + ": follows from the body; leave it out"};
    if (has_control(value) || value.size() > header_max)
      throw bad_setting{place + ": must be one line of at most 8000 bytes"};
    all[name] = parse_template(value, place);
  }
  return all;
}

/// What an answer must not show if the service repeats the request.
std::vector<std::string> secrets_in(const json::object& given,
                                    std::string_view target) {
  std::vector<std::string> all;
  auto patterns = std::string{target} + ' ' + text_of(given, "body");
  for (const auto& [name, value] : map_of(given, "headers"))
    if (names_credential(name)) // without a scheme such as `Bearer`
      all.push_back(value.substr(value.find(' ') + 1));
    else if (base::lower_case(name) != "content-type")
      patterns += ' ' + value;
  for (const auto& credential : credentials_in(target))
    all.emplace_back(credential.second);
  for (auto& word : long_constants_in(patterns))
    all.push_back(std::move(word));
  return all;
}

/// The same for the same records; empty if one of them has no position.
std::string idempotency_key(std::string_view sink,
                            std::span<const record> what) {
  std::string ids;
  for (const auto& one : what) {
    if (one.at.sequence == 0)
      return {};
    ids += record_id(sink, one.at);
  }
  return what.size() == 1
           ? ids
           : record_id(sink, what.front().at) + "-" + fingerprint(ids);
}

class webhook_action final : public http_action {
public:
  webhook_action(const url& base, const header_templates& shared,
                 std::shared_ptr<token_source> tokens,
                 const json::object& parameters, bool in_arrays)
    : tokens_{std::move(tokens)},
      method_{text_of(parameters, "method")},
      target_{base, text_of(parameters, "path")},
      headers_{with_headers(shared, parameters, "parameters.headers")},
      body_{text_of(parameters, "body"), headers_.at("content-type").source(),
            in_arrays},
      secrets_{secrets_in(parameters, text_of(parameters, "path"))},
      in_arrays_{in_arrays} {
    method_ = base::upper_case(method_);
    if (tokens_)
      token_source::refuse_own_authorization(parameters, "parameters.headers");
    if (in_arrays && method_ == "GET")
      throw bad_setting{"resource_opts.batch_size: must be 1, since the method "
                        "get has no body"};
    for (const auto& [name, value] : headers_)
      if (sql::arena memory; value.is_constant())
        constant_headers_ += name + ": " + value.render({}, memory) + "\n";
  }

  void render(const sql::value& output, sql::arena& memory,
              record& to) const override {
    to.parts.resize(3);
    to.parts[target] = target_.render(output, memory);
    to.parts[headers] = varying_headers(output, memory);
    to.parts[body] = method_ == "GET" ? "" : body_.render(output, memory);
  }

  routing destinations() const override {
    return target_.is_constant() ? routing::single : routing::inferred;
  }
  std::string destination_of(const record& made) const override {
    return *made.parts[target];
  }

  std::size_t send_first(http_client& client, std::string_view sink,
                         std::span<const record> what,
                         const std::stop_token& stop) const override {
    const auto& first = what.front().parts;
    what = what.first(in_arrays_ ? count_alike(what) : 1);
    http_request request{method_, *first[target],
                         constant_headers_ + *first[headers],
                         in_arrays_ ? array_of(what) : *first[body]};
    const auto key = idempotency_key(sink, what);
    if (!key.empty() && !headers_.contains("idempotency-key"))
      request.headers += "Idempotency-Key: " + key + "\n";
    (tokens_ ? tokens_->ask(client, request, stop) : client.ask(request, stop))
      .demand_success();
    return what.size();
  }

  std::vector<std::string> secrets() const override { return secrets_; }

private:
  enum part : std::uint8_t { target, headers, body };

  std::string varying_headers(sql::value output, sql::arena& memory) const {
    std::string lines;
    for (const auto& [name, text] : headers_) {
      if (text.is_constant())
        continue;
      const auto value = render_optional(text, "headers", output, memory);
      if (!value)
        continue;
      if (has_control(*value) || value->size() > header_max)
        throw unfit_output{
          "the header " + name
          + " would have a control character or more than 8000 bytes"};
      lines += name + ": " + *value + "\n";
    }
    return lines;
  }

  /// Only neighbours share a request: others would overtake those between.
  static std::size_t count_alike(std::span<const record> what) {
    const auto differs = [&first = what.front().parts](const record& x) {
      return x.parts[target] != first[target]
             || x.parts[headers] != first[headers];
    };
    return std::find_if(what.begin(), what.end(), differs) - what.begin();
  }

  static std::string array_of(std::span<const record> what) {
    std::string array = "[";
    for (const auto& one : what)
      array.append(*one.parts[body]).push_back(',');
    array.back() = ']';
    return array;
  }

  std::shared_ptr<token_source> tokens_; ///< null without OAuth2
  std::string method_;
  target_template target_;
  header_templates headers_;
  std::string constant_headers_;
  body_template body_;
  std::vector<std::string> secrets_;
  bool in_arrays_;
};

class webhook_connector final : public http_connector {
public:
  webhook_connector(http_options given, const json::object& checked)
    : http_connector{std::move(given)},
      headers_{with_headers({}, checked, "headers")},
      tokens_{token_source::of(checked)} {
    headers_.emplace("content-type",
                     sql::text_template::parse("application/json"));
  }

  /// Only connects: any request could have an effect.
  void check(http_client&, const std::stop_token& stop) const override {
    const stream probe{
      options().base.server, options().tls, {options().connect_timeout, stop}};
    if (tokens_)
      tokens_->token(stop);
  }

  std::unique_ptr<action> make_action(const json::object& parameters,
                                      std::size_t batch_size) const override {
    return std::make_unique<webhook_action>(options().base, headers_, tokens_,
                                            parameters, batch_size > 1);
  }

private:
  header_templates headers_;
  std::shared_ptr<token_source> tokens_; ///< null without OAuth2
};

std::unique_ptr<connector> make(const json::object& checked) {
  auto options =
    http_options_of(checked, parse_url(text_of(checked, "url"), "url"));
  if (options.tls.enable && !options.base.https)
    throw bad_setting{
      "url: must begin with https://, because the settings of ssl ask for TLS"};
  options.secrets =
    secrets_in(checked, options.base.path + '?' + options.base.query);
  return std::make_unique<webhook_connector>(std::move(options), checked);
}

} // namespace

connector_type http_type() {
  return {"http", "HTTP", connector_settings, action_parameters, {}, 1, make};
}

} // namespace troupe::rules::connectors
