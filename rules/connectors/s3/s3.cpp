// The type `s3`: an archive in S3-compatible storage.
#include "base/wall_time.hpp"
#include "rules/connectors/connector_types.hpp"
#include "rules/connectors/rendering.hpp"
#include "rules/connectors/s3/gzip_stream.hpp"
#include "rules/connectors/s3/s3_action.hpp"

#include <utility>

namespace troupe::rules::connectors {
namespace {

constexpr auto s3_settings = joined(
  std::to_array<setting>({
    {"host",
     setting::kind::text,
     "The storage, without the bucket: s3.eu-west-1.amazonaws.com.",
     {},
     true},
    {"port",
     setting::kind::integer,
     "The port. With 443, the connection uses TLS.",
     "443",
     false,
     {},
     1,
     65'535},
    {"region", setting::kind::text,
     "The region. The default is the one in an AWS host, or us-east-1."},
    {"access_key_id", setting::kind::text, "The access key's ID.", {}, true},
    {"secret_access_key", setting::kind::secret, "Its secret.", {}, true},
    {"access_method", setting::kind::text,
     "Whether the bucket is in the path or in the host name.", R"("path")",
     false, "path|vhost"},
  }),
  tls_settings);

constexpr auto s3_parameters = joined(
  std::to_array<setting>({
    {"bucket", setting::kind::text, "An existing bucket.", {}, true},
    {"key", setting::kind::text,
     "The folder of the objects, with ${action}, ${date} and ${hour} in UTC.",
     R"("${action}/${date}")"},
    {"aggregation.time_interval",
     setting::kind::duration,
     "An object has the messages of at most this period.",
     R"("30m")",
     false,
     {},
     1'000,
     86'400'000},
    {"aggregation.max_records",
     setting::kind::integer,
     "An object is written when this many messages wait in a shard.",
     "100000",
     false,
     {},
     1},
    {"aggregation.max_bytes",
     setting::kind::integer,
     "An object is written when the messages in a shard have this many bytes.",
     "268435456",
     false,
     {},
     1'024,
     std::int64_t{16} << 30},
    {"headers", setting::kind::map,
     "Headers of each object, such as x-amz-storage-class."},
    {"mode", setting::kind::text, "An object has many records.",
     R"("aggregated")", false, "aggregated"},
    {"container.type", setting::kind::text,
     "The format, which is compressed with gzip.", R"("json_lines")", false,
     "json_lines"},
  }),
  ignored("min_part_size", "max_part_size"));

std::string s3_region_of(const boost::json::object& checked,
                         std::string_view host) {
  if (auto given = text_of(checked, "region"); !given.empty())
    return given;
  const auto aws = host.find(".amazonaws.com");
  const auto before = host.substr(0, aws);
  auto label = before.substr(before.rfind('.') + 1);
  if (label.starts_with("s3-"))
    label.remove_prefix(3);
  return std::string{aws != host.npos && label.contains('-') ? label
                                                             : "us-east-1"};
}

s3_options s3_options_from(const boost::json::object& checked) {
  const auto host = text_of(checked, "host");
  if (host.contains('/'))
    throw bad_setting{"host: must be a host name, without https:// and without "
                      "a bucket; port and ssl.enable choose TLS"};
  const auto port = static_cast<std::uint16_t>(integer_of(checked, "port"));
  url address{.server = parse_endpoint(host, port, "host")};
  address.https = address.server.port == 443;
  s3_options options{.http = http_options_of(checked, std::move(address)),
                     .path_style = text_of(checked, "access_method") == "path",
                     .address_settings = "host, port, region and access_method",
                     .virtual_host_advice =
                       "set access_method = vhost, and leave the bucket "
                       "out of host"};
  auto& http = options.http;
  if (!options.path_style && is_address(http.base.server.host))
    throw bad_setting{
      "access_method: must be path, because host is an IP address"};
  http.aws_region = s3_region_of(checked, http.base.server.host);
  http.username = text_of(checked, "access_key_id");
  http.password = secret_of(checked, "secret_access_key");
  http.secrets = {http.password};
  // Both become a part of the header Authorization.
  if (!is_word(http.aws_region, "-_"))
    throw bad_setting{"region: must be a name such as us-east-1"};
  if (http.username.empty() || http.username.contains(' ')
      || has_control(http.username))
    throw bad_setting{"access_key_id: must be one word"};
  return options;
}

outcome outcome_in(const s3_client& client, const base::error& error) {
  return {client.refusal().empty() ? outcome::kind::unavailable
                                   : outcome::kind::misconfigured,
          error.message};
}

class s3_connection final : public connection {
public:
  explicit s3_connection(const s3_options& storage) : storage_(storage) {}

  outcome check(std::stop_token stop) override {
    return attempt([&] { check_s3_access(storage_, stop); },
                   storage_.http.secrets);
  }

  /// Lists a prefix of today's folder that no object has.
  outcome check(const action& of, std::stop_token stop) override {
    const auto& archive = static_cast<const s3_action&>(of);
    auto client = archive.client_for(archive.bucket, stop);
    const auto listed =
      client.list(archive.names.folder_of(base::wall_ms()) + "health-check");
    return listed ? outcome{} : outcome_in(client, listed.error());
  }

  /// Batches of dead letters differ when a replay is repeated, so each record
  /// gets an object, which its position names.
  outcome send(const action& of, std::string_view sink,
               std::span<const record> what, std::stop_token stop) override {
    const auto& archive = static_cast<const s3_action&>(of);
    auto client = archive.client_for(archive.bucket, stop);
    for (std::size_t taken = 0; taken < what.size(); ++taken) {
      const auto key = archive.names.key_of(sink, what[taken].at);
      const auto written = client.exists(key).and_then([&](bool exists) {
        gzip_stream object;
        object.write(*what[taken].parts.front(), true);
        return exists ? base::result<void>{}
                      : client.put(key, std::move(object.output()));
      });
      if (!written) {
        auto answer = outcome_in(client, written.error());
        answer.taken = taken;
        return answer;
      }
    }
    return {};
  }

private:
  const s3_options& storage_;
};

class s3_connector final : public connector {
public:
  explicit s3_connector(const boost::json::object& checked)
    : storage_(s3_options_from(checked)) {}

  std::unique_ptr<connection> open() const override {
    return std::make_unique<s3_connection>(storage_);
  }
  std::unique_ptr<action> make_action(const boost::json::object& parameters,
                                      std::size_t) const override {
    return std::make_unique<s3_action>(storage_, parameters);
  }

private:
  const s3_options storage_;
};

} // namespace

connector_type s3_type() {
  return {
    "s3", "S3", s3_settings, s3_parameters, {}, 100, construct<s3_connector>};
}

} // namespace troupe::rules::connectors
