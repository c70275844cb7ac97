#include "cli/import/emqx4_backends.hpp"

#include "base/ascii.hpp"
#include "cli/import/emqx_values.hpp"
#include "config/text.hpp"
#include "net/drivers/settings.hpp"

#include <boost/algorithm/string/replace.hpp>

#include <array>

namespace troupe::cli {

namespace {

struct flat_placeholder {
  std::string_view theirs;
  std::string_view ours;
};

constexpr auto client_placeholders =
  std::to_array<flat_placeholder>({{"%u", "${username}"},
                                   {"%c", "${clientid}"},
                                   {"%C", "${cert_common_name}"},
                                   {"%d", "${cert_subject}"},
                                   {"%a", "${peerhost}"}});

/// A template in which `${` has no meaning.
std::string constant_template(const std::string& text) {
  return boost::algorithm::replace_all_copy(text, "${", "${$}{");
}

/// EMQX 4 binds only a placeholder that is alone in single quotes.
std::string sql_template(const std::string& query) {
  auto text = constant_template(query);
  for (const auto& one : client_placeholders)
    boost::algorithm::replace_all(text, '\'' + std::string{one.theirs} + '\'',
                                  one.ours);
  return text;
}

/// EMQX 4 replaces only the first of each placeholder.
std::string redis_template(const std::string& command) {
  auto text = constant_template(command);
  for (const auto& one : client_placeholders)
    if (one.theirs != "%a")
      boost::algorithm::replace_first(text, one.theirs, one.ours);
  return text;
}

/// A placeholder is the whole value of a parameter.
/// @returns nullopt for a placeholder that this broker lacks.
std::optional<std::string> parameter_template(const std::string& value,
                                              bool is_login) {
  for (const auto& one : client_placeholders)
    if (one.theirs == value)
      return std::string{one.ours};
  // A login has no mountpoint yet.
  if (value == "%p" || value == "%k" || (value == "%m" && is_login))
    return std::nullopt;
  if (value == "%r")
    return "${proto_name}";
  if (value == "%m")
    return "${mountpoint}";
  // EMQX 4 sends `null` for a value that a request does not have.
  if (value == "%P")
    return is_login ? "${password}" : "null";
  if (value == "%A")
    return is_login ? "null" : "${access}";
  if (value == "%t")
    return is_login ? "null" : "${topic}";
  return constant_template(value);
}

/// `sha256`, `salt,sha256`, `sha256,salt` or `pbkdf2,sha256,1000,20`.
hocon_value hash_algorithm_of(const hocon_value& setting) {
  const auto parts = texts_of(setting);
  auto algorithm = object_from(setting);
  const auto put = [&](const char* key, const std::string& text) {
    algorithm.merge(key, plain_from(setting, text));
  };
  if (parts.size() == 4 && parts[0] == "pbkdf2") {
    put("name", parts[0]);
    put("mac_fun", parts[1]);
    put("iterations", parts[2]);
    put("dk_length", parts[3]);
  } else if (parts.size() == 2 && (parts[0] == "salt" || parts[1] == "salt")) {
    put("name", parts[parts[0] == "salt" ? 1 : 0]);
    put("salt_position", parts[0] == "salt" ? "prefix" : "suffix");
  } else {
    put("name", setting.text);
    put("salt_position", "disable");
  }
  return algorithm;
}

/// Reads the settings below `auth.TYPE.`.
class plugin_reader {
public:
  plugin_reader(import_draft& into, emqx4_conf& conf, const std::string& type,
                const hocon_value& origin)
    : into_(into),
      conf_(conf),
      type_(type),
      prefix_("auth." + type + '.'),
      origin_(origin),
      common_(object_from(origin)) {}

  emqx4_links run() {
    if (type_ == "http")
      read_http();
    else if (type_ == "jwt")
      read_jwt();
    else if (type_ == "ldap")
      read_ldap();
    else
      read_database();
    for (const auto& unknown : conf_.take_rest(prefix_))
      for (auto* link : {&links_.login, &links_.source}) {
        // The setting may be the one that makes the plugin a link.
        if (!*link)
          link->emplace(emqx4_link{object_from(*unknown.value), {}});
        (*link)->obstacle = "the setting " + prefix_ + unknown.name
                            + " is unknown and may restrict access";
      }
    return std::move(links_);
  }

private:
  const hocon_value* take(const std::string& name) {
    return conf_.take(prefix_ + name);
  }

  void put_text(hocon_value& entry, const std::string& key, std::string text) {
    entry.merge(key, text_from(origin_, std::move(text)));
  }

  void copy_text(const std::string& key, const std::string& name) {
    if (const auto* value = take(name); value && !value->text.empty())
      common_.merge(key, *value);
  }

  /// A timeout of 0 means none, and the default here takes its place.
  void copy_number(const std::string& key, const hocon_value* value) {
    if (value != nullptr && !value->text.empty() && value->text != "0")
      common_.merge(key, plain_from(*value, value->text));
  }

  /// Begins a link with the settings that the plugin's links share.
  emqx4_link& add_link(bool is_login, const hocon_value& origin) {
    auto entry = object_from(origin);
    const auto name = type_ == "pgsql" ? "postgresql" : type_;
    if (is_login)
      put_text(entry, "mechanism", type_ == "jwt" ? "jwt" : "password_based");
    if (type_ != "jwt")
      put_text(entry, is_login ? "backend" : "type", name);
    put_text(entry, "dialect", "emqx4");
    for (const auto& member : common_.members)
      entry.merge(member.key, member.value);
    return (is_login ? links_.login : links_.source)
      .emplace(emqx4_link{std::move(entry), {}});
  }

  void read_http() {
    copy_number("pool_size", take("pool_size"));
    copy_number(
      "request_timeout",
      conf_.take_any({prefix_ + "timeout", prefix_ + "request.timeout"}));
    copy_number("connect_timeout",
                conf_.take_any({prefix_ + "connect_timeout",
                                prefix_ + "request.connect_timeout"}));
    take_emqx4_tls(conf_, prefix_, common_);
    take("enable_pipelining");
    conf_.take_rest(prefix_ + "request.retry_");
    const auto headers = conf_.take_rest(prefix_ + "header.");
    for (const std::string name : {"auth_req", "super_req", "acl_req"}) {
      const auto* url =
        conf_.take_any({prefix_ + name + ".url", prefix_ + name});
      const bool is_superuser = name == "super_req";
      if (url == nullptr || (is_superuser && !links_.login)) {
        conf_.take_rest(prefix_ + name + '.');
        continue;
      }
      auto& link =
        is_superuser ? *links_.login : add_link(name == "auth_req", *url);
      auto request = object_from(*url);
      put_text(request, "url", constant_template(url->text));
      put_emqx4_headers(headers, request);
      read_request(name, request, link.obstacle);
      if (is_superuser)
        link.entry.merge(name, std::move(request));
      else
        for (auto& member : request.members)
          link.entry.merge(member.key, std::move(member.value));
    }
  }

  void read_request(const std::string& name, hocon_value& request,
                    std::string& obstacle) {
    put_text(request, "method", text_or(take(name + ".method"), "post"));
    // Releases before 4.3 have this setting, also without `application/`.
    const auto type =
      text_or(take(name + ".content_type"), "x-www-form-urlencoded");
    put_at(request, {"headers", "content-type"},
           text_from(origin_, type.find('/') == std::string::npos
                                ? "application/" + type
                                : type));
    put_emqx4_headers(conf_.take_rest(prefix_ + name + ".headers."), request);
    const auto parameters = text_or(take(name + ".params"), "");
    for (const auto parameter : net::drivers::split(parameters, ',')) {
      if (parameter.empty())
        continue;
      const auto equals = std::min(parameter.find('='), parameter.size());
      const std::string value{
        parameter.substr(std::min(equals + 1, parameter.size()))};
      if (const auto text = parameter_template(value, name != "acl_req"))
        put_at(request, {"body", std::string{parameter.substr(0, equals)}},
               text_from(origin_, *text));
      else
        obstacle = "the placeholder " + value + " in " + prefix_ + name
                   + ".params has no counterpart; remove it, or write a "
                     "constant";
    }
  }

  void read_database() {
    const bool is_redis = type_ == "redis";
    const auto server = text_or(take("server"), "127.0.0.1");
    const auto topology = is_redis ? text_or(take("type"), "single") : "single";
    put_text(common_, topology == "single" ? "server" : "servers", server);
    if (is_redis) {
      put_text(common_, "redis_type", topology);
      copy_text("sentinel", "sentinel");
      copy_number("database", take("database"));
    } else {
      put_text(common_, "database", text_or(take("database"), "mqtt"));
      copy_text("username", "username");
      take("encoding");
    }
    copy_text("password", "password");
    copy_number("pool_size", take("pool"));
    copy_number("query_timeout", take("query_timeout"));
    take_emqx4_tls(conf_, prefix_, common_);

    const std::string key = is_redis ? "cmd" : "query";
    const auto convert = is_redis ? redis_template : sql_template;
    const auto* hash = take("password_hash");
    const auto* superuser = take("super_" + key);
    if (const auto* request = take("acl_" + key))
      put_text(add_link(false, *request).entry, key, convert(request->text));
    const auto* request = take("auth_" + key);
    if (request == nullptr)
      return;
    auto& link = add_link(true, *request);
    put_text(link.entry, key, convert(request->text));
    if (hash == nullptr)
      link.obstacle = prefix_ + "password_hash is missing";
    else
      link.entry.merge("password_hash_algorithm", hash_algorithm_of(*hash));
    if (superuser == nullptr)
      return;
    if (is_redis && base::lower_case(superuser->text).starts_with("hmget"))
      into_.leave_out(place_of(*superuser),
                      "super_cmd is left out, because HMGET makes nobody a "
                      "superuser in EMQX 4; use HGET if you mean to");
    else
      put_text(link.entry, "super_" + key, convert(superuser->text));
  }

  void read_jwt() {
    const auto* endpoint = take("jwks");
    const auto* key = take("pubkey");
    const auto* secret = take("secret");
    const auto* interval = take("jwks.refresh_interval");
    take("signature_format");
    copy_text("from", "from");
    copy_text("acl_claim_name", "acl_claim_name");
    common_.merge("disconnect_after_expire", plain_from(origin_, "false"));
    const bool verifies = is_in_use(take("verify_claims"));
    for (const auto& claim : conf_.take_rest(prefix_ + "verify_claims.")) {
      const auto& text = claim.value->text;
      if (verifies)
        put_at(common_, {"verify_claims", claim.name},
               text_from(origin_, text == "%u"   ? "${username}"
                                  : text == "%c" ? "${clientid}"
                                                 : constant_template(text)));
    }
    auto& link = add_link(true, origin_);
    if (endpoint != nullptr) {
      link.entry.merge("use_jwks", plain_from(origin_, "true"));
      link.entry.merge("endpoint", *endpoint);
      if (const auto time = config::read_duration(text_or(interval, "5m")))
        link.entry.merge(
          "refresh_interval",
          plain_from(origin_, std::to_string(time->count() / 1'000)));
    } else if (key != nullptr) {
      put_text(link.entry, "algorithm", "public-key");
      link.entry.merge("public_key", *key);
    } else if (secret == nullptr || secret->text == "emqxsecret") {
      link.obstacle = "it has no secret but EMQX's published default, with "
                      "which anybody can sign tokens; choose another secret";
    } else {
      put_text(link.entry, "algorithm", "hmac-based");
      link.entry.merge("secret", *secret);
    }
    for (const auto* unused :
         {endpoint != nullptr ? key : nullptr,
          endpoint != nullptr || key != nullptr ? secret : nullptr})
      if (unused != nullptr)
        into_.leave_out(place_of(*unused),
                        "this key is left out, so its tokens are refused: the "
                        "authenticator has either a JWKS, or a public key, or "
                        "a secret");
  }

  /// The conditions apply from left to right, each to all before it.
  std::string ldap_filter() {
    auto filter =
      "(objectClass=" + text_or(take("match_objectclass"), "mqttUser") + ')';
    std::string operation;
    for (int number = 1;; ++number) {
      const auto name = "filters." + std::to_string(number);
      const auto* key = take(name + ".key");
      if (key == nullptr)
        return filter;
      auto value = text_or(take(name + ".value"), "");
      // EMQX 4 tests for equality, so no character of the value is special.
      for (const auto& escape : std::to_array<flat_placeholder>(
             {{"\\", "\\5c"}, {"*", "\\2a"}, {"(", "\\28"}, {")", "\\29"}}))
        boost::algorithm::replace_all(value, escape.theirs, escape.ours);
      const auto test = '(' + key->text + '=' + value + ')';
      filter = number == 1
                 ? test
                 : (operation == "or" ? "(|" : "(&") + filter + test + ')';
      operation = text_or(take(name + ".op"), "and");
    }
  }

  void read_ldap() {
    const auto* servers = take("servers");
    const auto hosts =
      servers != nullptr ? texts_of(*servers) : std::vector<std::string>{};
    put_text(common_, "server",
             (hosts.empty() ? "127.0.0.1" : hosts.front()) + ':'
               + text_or(take("port"), "389"));
    if (hosts.size() > 1)
      into_.leave_out(place_of(*servers),
                      "only the first LDAP server is carried over");
    copy_text("username", "bind_dn");
    copy_text("password", "bind_password");
    copy_number("pool_size", take("pool"));
    copy_number("query_timeout", take("timeout"));
    take_emqx4_tls(conf_, prefix_, common_);
    const auto expanded = [&](std::string text) {
      boost::algorithm::replace_all(
        text, "${username_attr}",
        text_or(take("username.attributetype"), "uid"));
      boost::algorithm::replace_all(text, "${device_dn}",
                                    text_or(take("device_dn"), ""));
      boost::algorithm::replace_all(text, "${user}", "${username}");
      return text;
    };
    put_text(common_, "base_dn",
             expanded(text_or(take("custom_base_dn"),
                              "${username_attr}=${user},${device_dn}")));
    put_text(common_, "filter", expanded(ldap_filter()));

    auto method = object_from(origin_);
    put_text(method, "type", is_on(take("bind_as_user")) ? "bind" : "hash");
    put_text(method, "password_attribute",
             text_or(take("password.attributetype"), "userPassword"));
    add_link(true, origin_).entry.merge("method", std::move(method));
    add_link(false, origin_);
  }

  import_draft& into_;
  emqx4_conf& conf_;
  std::string type_;
  std::string prefix_;
  const hocon_value& origin_;
  hocon_value common_;
  emqx4_links links_;
};

} // namespace

void take_emqx4_tls(emqx4_conf& conf, const std::string& prefix,
                    hocon_value& entry) {
  if (const auto* enable = conf.take(prefix + "ssl"); is_in_use(enable))
    put_at(entry, {"ssl", "enable"}, plain_from(*enable, "true"));
  // Releases before 4.3 have other names.
  const auto take = [&](const std::string& name) {
    return conf.take_any(
      {prefix + "ssl." + name, prefix + "ssl_opts." + name, prefix + name});
  };
  for (const std::string name : {"cafile", "cacertfile", "certfile", "keyfile",
                                 "server_name_indication"})
    if (const auto* value = take(name); is_in_use(value))
      put_at(entry, {"ssl", name == "cafile" ? "cacertfile" : name}, *value);
  if (const auto* verify = take("verify"))
    put_at(entry, {"ssl", "verify"},
           text_from(*verify, is_off(verify) || verify->text == "verify_none"
                                ? "verify_none"
                                : "verify_peer"));
  take("tls_versions");
  take("fail_if_no_peer_cert");
}

void put_emqx4_headers(const std::vector<emqx4_conf::entry>& headers,
                       hocon_value& request) {
  for (const auto& header : headers) {
    auto name = base::lower_case(header.name);
    std::replace(name.begin(), name.end(), '_', '-');
    put_at(request, {"headers", name},
           text_from(*header.value, constant_template(header.value->text)));
  }
}

emqx4_links read_emqx4_backend(import_draft& into, emqx4_conf& conf,
                               const std::string& type) {
  constexpr auto supported = std::to_array<std::string_view>(
    {"http", "jwt", "ldap", "mysql", "pgsql", "redis"});
  const auto prefix = "auth." + type + '.';
  const auto* first = conf.first_below(prefix);
  if (first != nullptr && is_among(supported, type))
    return plugin_reader{into, conf, type, *first}.run();
  conf.take_rest(prefix);
  const emqx4_link blocked{
    {},
    is_among(supported, type)
      ? "its file is missing or has no settings; add the file to the command"
      : "this broker has no such back end"};
  return {blocked, blocked};
}

} // namespace troupe::cli
