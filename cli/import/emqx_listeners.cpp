#include "cli/import/emqx_listeners.hpp"

#include "config/text.hpp"

#include <algorithm>
#include <array>

namespace troupe::cli {

namespace {

using cli::hocon_value;
using kind = hocon_value::kind;

/// Dials of EMQX's own machinery: no client notices that they are gone.
constexpr auto without_effect =
  std::to_array<std::string_view>({"acceptors",
                                   "current_connections",
                                   "id",
                                   "name",
                                   "parse_unit",
                                   "running",
                                   "type",
                                   "tcp_options.active_n",
                                   "tcp_options.buffer",
                                   "tcp_options.keepalive",
                                   "tcp_options.recbuf",
                                   "tcp_options.reuseaddr",
                                   "tcp_options.send_timeout_close",
                                   "tcp_options.sndbuf",
                                   "ssl_options.client_renegotiation",
                                   "ssl_options.gc_after_handshake",
                                   "ssl_options.hibernate_after",
                                   "ssl_options.log_level",
                                   "ssl_options.reuse_sessions",
                                   "ssl_options.secure_renegotiate",
                                   "websocket.idle_timeout",
                                   "websocket.max_frame_size",
                                   "websocket.validate_utf8"});

struct kind_defaults {
  std::string_view kind;
  std::string_view bind;
  bool encrypted;
};

/// What EMQX opens if nothing is said.
constexpr auto kinds =
  std::to_array<kind_defaults>({{"tcp", "0.0.0.0:1883", false},
                                {"ssl", "0.0.0.0:8883", true},
                                {"ws", "0.0.0.0:8083", false},
                                {"wss", "0.0.0.0:8084", true}});

std::string lower_case(std::string text) {
  for (auto& c : text)
    if (c >= 'A' && c <= 'Z')
      c = static_cast<char>(c - 'A' + 'a');
  return text;
}

/// A list, or a text with commas in it.
std::vector<std::string> texts_of(const hocon_value& x) {
  std::vector<std::string> all;
  for (const auto& one : x.items)
    all.push_back(one.text);
  if (x.what == kind::text)
    all = config::read_text_list(x.text).texts;
  return all;
}

std::string joined(const std::vector<std::string>& all) {
  std::string text;
  for (const auto& x : all)
    text += (text.empty() ? "" : ":") + x;
  return text;
}

class listener_importer {
public:
  listener_importer(import_draft& into, const import_files& from,
                    const hocon_value& conf, std::string file)
    : into_(into),
      from_(from),
      conf_(conf),
      file_(std::move(file)) {}

  void run() {
    const auto* const all = conf_.find("listeners");
    if (all != nullptr)
      for (const auto& [name, value] : all->members)
        if (std::none_of(kinds.begin(), kinds.end(),
                         [&, its = std::string_view{name}](const auto& x) {
                           return x.kind == its;
                         }))
          for (const auto& [inner, x] : value.members)
            into_.leave_out(place(x), "listeners." + name + '.' + inner
                                        + ": there are no listeners of this "
                                          "kind");
    for (const auto& x : kinds)
      carry_kind(x, all == nullptr ? nullptr : all->find(x.kind));
  }

private:
  static import_place place(const hocon_value& x) { return {*x.file, x.line}; }

  void carry_kind(const kind_defaults& of, const hocon_value* all) {
    const std::string name_of_kind{of.kind};
    if (all != nullptr)
      for (const auto& [name, value] : all->members)
        carry(of, name, value);
    if (all != nullptr && all->find("default") != nullptr)
      return;
    const import_place nowhere{file_, 0};
    if (of.encrypted)
      into_.leave_out(nowhere, "EMQX opens " + std::string{of.bind}
                                 + " with certificates for trying things out; "
                                   "this broker does when listeners."
                                 + name_of_kind + ".default has some");
    else
      into_.set_text("listeners." + name_of_kind + ".default.bind",
                     std::string{of.bind}, nowhere);
  }

  void carry(const kind_defaults& of, const std::string& name,
             const hocon_value& listener) {
    const auto section =
      "listeners." + std::string{of.kind} + '.' + lower_case(name);
    into_.set_text(section + ".bind", std::string{of.bind}, place(listener));
    carry_members(section, "", listener);
    const auto* const check = listener.find("websocket", "check_origin_enable");
    const auto* const origins = listener.find("websocket", "check_origins");
    if (check != nullptr && check->text == "true" && origins != nullptr)
      into_.set(section + ".websocket.check_origins",
                config::print(config::text_list{texts_of(*origins)}),
                place(*origins));
    if (of.encrypted)
      carry_names(section, listener);
  }

  void carry_members(const std::string& section, const std::string& prefix,
                     const hocon_value& from) {
    for (const auto& [name, x] : from.members) {
      const auto key = prefix + name;
      if (std::find(without_effect.begin(), without_effect.end(), key)
          != without_effect.end())
        continue;
      if (x.what == kind::object && key != "ssl_options.ocsp"
          && key != "websocket.deflate_opts" && key != "authentication")
        carry_members(section, key + '.', x);
      else
        carry_one(section, key, x);
    }
  }

  void carry_one(const std::string& section, const std::string& key,
                 const hocon_value& x) {
    const auto leave_out = [&](std::string_view why) {
      into_.leave_out(place(x), section + '.' + key + ": " + std::string{why});
    };
    const auto set = [&](std::string_view ours, std::string toml) {
      into_.set(section + '.' + std::string{ours}, std::move(toml), place(x));
    };
    if (key == "enabled")
      set("enable", toml_of(x));
    else if (key == "enable_authn")
      set(key, x.text == "false" ? "false" : "true");
    else if (key == "access_rules") {
      if (texts_of(x) != std::vector<std::string>{"allow all"})
        leave_out("clients of all addresses can connect: keep others out with "
                  "troupe ctl ban add peerhost_net");
    } else if (key == "zone") {
      if (x.text != "default")
        leave_out("there are no zones: give the listener its settings");
    } else if (key == "authentication")
      leave_out("all listeners have the same users");
    else if (key == "websocket.deflate_opts"
             || key == "websocket.check_origin_enable"
             || key == "websocket.check_origins")
      return; // the last two belong together
    else if (key == "websocket.proxy_address_header"
             || key == "websocket.proxy_port_header")
      leave_out("a balancer tells addresses by the PROXY protocol "
                "(proxy_protocol)");
    else if (key == "websocket.supported_subprotocols")
      set(key, config::print(config::text_list{texts_of(x)}));
    else if (key == "ssl_options.versions")
      carry_versions(section, x);
    else if (key == "ssl_options.ciphers")
      carry_ciphers(section, x);
    else if (key == "ssl_options.certfile" || key == "ssl_options.keyfile"
             || key == "ssl_options.cacertfile")
      set(key, config::quoted(from_.place_of(x.text, *x.file)));
    else if (key == "ssl_options.ocsp") {
      if (const auto* const on = x.find("enable_ocsp_stapling");
          on != nullptr && on->text == "true")
        leave_out("set ssl_options.ocsp.responder_url, with the issuer's "
                  "certificate behind the server's in certfile");
    } else if (key == "ssl_options.enable_crl_check") {
      if (x.text == "true")
        leave_out("revoked certificates are taken until ssl_options.crlfile "
                  "names lists");
    } else
      set(key, toml_of(x));
  }

  void carry_versions(const std::string& section, const hocon_value& x) {
    const auto all = texts_of(x);
    const auto has = [&](std::string_view version) {
      return std::find(all.begin(), all.end(), version) != all.end();
    };
    if (has("tlsv1.3") && !has("tlsv1.2"))
      into_.set_text(section + ".ssl_options.min_version", "tlsv1.3", place(x));
    if (has("tlsv1.2") && !has("tlsv1.3"))
      into_.set_text(section + ".ssl_options.max_version", "tlsv1.2", place(x));
    if (has("tlsv1.1") || has("tlsv1"))
      into_.leave_out(place(x), section
                                  + ".ssl_options.versions: TLS before 1.2 is "
                                    "not spoken");
  }

  void carry_ciphers(const std::string& section, const hocon_value& x) {
    std::vector<std::string> of_1_2;
    std::vector<std::string> of_1_3;
    for (auto& one : texts_of(x))
      (one.starts_with("TLS_") ? of_1_3 : of_1_2).push_back(std::move(one));
    if (!of_1_2.empty())
      into_.set_text(section + ".ssl_options.ciphers", joined(of_1_2),
                     place(x));
    if (!of_1_3.empty())
      into_.set_text(section + ".ssl_options.ciphersuites", joined(of_1_3),
                     place(x));
  }

  /// EMQX has one setting for the certificates of all listeners.
  void carry_names(const std::string& section, const hocon_value& listener) {
    const auto* const verify = listener.find("ssl_options", "verify");
    if (verify == nullptr || verify->text != "verify_peer")
      return;
    for (const auto* const name :
         {"peer_cert_as_username", "peer_cert_as_clientid"})
      if (const auto* const x = conf_.find("mqtt", name);
          x != nullptr && x->text != "disabled")
        into_.set_text(section + ".ssl_options." + name, x->text, place(*x));
  }

  import_draft& into_;
  const import_files& from_;
  const hocon_value& conf_;
  std::string file_;
};

} // namespace

std::string toml_of(const hocon_value& x) {
  if (x.what == kind::list)
    return config::print(config::text_list{texts_of(x)});
  if (x.text == "true" || x.text == "false")
    return x.text;
  const auto is_number =
    !x.text.empty() && x.text.size() < 19 && x.text.front() != '.'
    && x.text.back() != '.'
    && x.text.find_first_not_of("0123456789.") == x.text.npos
    && std::count(x.text.begin(), x.text.end(), '.') < 2;
  return is_number ? x.text : config::quoted(x.text);
}

void import_emqx_listeners(import_draft& into, const import_files& from,
                           const hocon_value& conf, const std::string& file) {
  listener_importer{into, from, conf, file}.run();
}

} // namespace troupe::cli
