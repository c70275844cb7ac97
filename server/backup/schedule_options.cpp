#include "server/backup/schedule_options.hpp"

#include "net/drivers/settings.hpp"
#include "server/settings/encryption_keys.hpp"

#include <boost/json.hpp>

#include <stdexcept>
#include <string>
#include <utility>

namespace troupe::server {

namespace {

void require_s3_setting(const std::string& name, const std::string& value) {
  if (value.empty())
    throw net::drivers::bad_setting{name + ": is missing"};
}

/// The settings in the form that connectors have, so that they are read alike.
boost::json::object s3_connection_settings(const config::backup_s3& settings) {
  boost::json::object tls;
  if (settings.tls_verify != config::server_verify::verify_peer)
    tls["verify"] = "verify_none";
  tls["cacertfile"] = settings.cacertfile;
  tls["certfile"] = settings.certfile;
  tls["keyfile"] = settings.keyfile;
  boost::json::object all;
  all["secret_access_key"] = settings.secret_access_key;
  all["ssl"] = std::move(tls);
  return all;
}

schedule_options::upload_target
upload_target_of(const config::settings& settings) {
  const auto& s3 = settings.backup_s3;
  auto connection = s3_options_of(s3);
  if (s3.bucket.empty() || s3.bucket.find('/') != std::string::npos)
    throw std::runtime_error{
      "backup.s3.bucket: write the name of an existing bucket, without s3:// "
      "and without folders"};
  const auto folder = s3_folder::parse(std::string{s3_folder::scheme}
                                       + s3.bucket + '/' + s3.prefix);
  if (!folder)
    throw std::runtime_error{"backup.s3.bucket, backup.s3.prefix: "
                             + folder.error().message};
  if (!has_encryption_keys(settings) && !settings.backup.allow_unencrypted)
    throw std::runtime_error{
      "backup.s3: the uploads would have readable messages and secrets, "
      "because storage.encryption_key_file is not set; encrypt this node, or "
      "set backup.allow_unencrypted = true"};
  return {std::move(connection), *folder};
}

} // namespace

net::drivers::s3_options s3_options_of(const config::backup_s3& settings) try {
  namespace drivers = net::drivers;
  require_s3_setting("url", settings.url);
  require_s3_setting("access_key_id", settings.access_key_id);
  require_s3_setting("secret_access_key", settings.secret_access_key);
  const auto address = drivers::parse_url(settings.url, "url");
  if ((!address.path.empty() && address.path != "/") || !address.query.empty())
    throw drivers::bad_setting{
      "url: must end after the host and port; the bucket and the prefix have "
      "settings of their own"};
  if (!settings.path_style && drivers::is_address(address.server.host))
    throw drivers::bad_setting{
      "path_style: must be true, because url has an IP address"};
  // Both become a part of the header Authorization.
  if (drivers::percent_encoded(settings.region) != settings.region)
    throw drivers::bad_setting{"region: must be a name such as us-east-1"};
  if (settings.access_key_id.find_first_of(" \t\r\n") != std::string::npos)
    throw drivers::bad_setting{"access_key_id: must not contain white space"};
  const auto connection = s3_connection_settings(settings);
  auto http = drivers::http_options_of(connection, address);
  if (http.tls.enable && !address.https)
    throw drivers::bad_setting{
      "url: must begin with https://, because the settings of ssl ask for TLS"};
  http.aws_region = settings.region;
  http.username = settings.access_key_id;
  http.password = drivers::secret_of(connection, "secret_access_key");
  return {std::move(http), settings.path_style};
} catch (const net::drivers::bad_setting& wrong) {
  throw std::runtime_error{std::string{"[backup.s3] "} + wrong.what()};
}

schedule_options schedule_options_of(const config::settings& settings) {
  schedule_options options;
  options.keep = settings.backup.keep;
  options.allow_unencrypted = settings.backup.allow_unencrypted;
  if (settings.backup.schedule.empty())
    return options;
  const auto schedule = backup_schedule::parse(settings.backup.schedule);
  if (!schedule)
    throw std::runtime_error{"backup.schedule: " + schedule.error().message};
  options.schedule = *schedule;
  // An edge node makes no scheduled backup, so it needs no credentials.
  if (settings.cluster.role == config::node_role::edge)
    return options;
  if (!settings.storage.enable)
    throw std::runtime_error{"backup.schedule: there is nothing to back up, "
                             "because storage.enable is false"};
  const auto& s3 = settings.backup_s3;
  if (!s3.url.empty() || !s3.bucket.empty() || !s3.access_key_id.empty())
    options.upload = upload_target_of(settings);
  return options;
}

} // namespace troupe::server
