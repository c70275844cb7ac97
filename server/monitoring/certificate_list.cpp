#include "server/monitoring/certificate_list.hpp"

#include "net/crl_store.hpp"
#include "net/drivers/named_files.hpp"
#include "net/pem_files.hpp"
#include "net/tls_library.hpp"
#include "server/access/backend_set.hpp"
#include "server/text/json_fields.hpp"

#include <openssl/pem.h>

#include <algorithm>
#include <ctime>
#include <filesystem>

namespace troupe::server {

namespace {

/// Collects the certificates of one user of TLS.
class certificate_reader {
public:
  certificate_reader(std::string used_by, std::vector<used_certificate>& into)
    : used_by_(std::move(used_by)),
      into_(into) {}

  void read_chain(const std::string& file) {
    read(file, "certificate", "issuer");
  }

  void read_cas(const std::string& file) {
    // The system's bundle always has some CA that is about to expire.
    if (std::error_code ignored;
        !std::filesystem::equivalent(file, net::system_ca_file(), ignored))
      read(file, "ca", "ca");
  }

  void read_server(const net::tls_context& tls,
                   const config::ssl_options& options) {
    for (const auto& own : tls.certificates()) // also those of sni_dir
      read_chain(own.file);
    if (options.verify == config::verify_mode::verify_peer)
      read_cas(options.cacertfile);
  }

  /// @param definition  of a connector, a schema registry or a back end
  void read_client(const boost::json::object& definition) {
    if (const auto* oauth2 = definition.if_contains("oauth2");
        oauth2 != nullptr && oauth2->is_object())
      read_client(oauth2->get_object());
    const auto* section = definition.if_contains("ssl");
    if (section == nullptr || !section->is_object())
      return;
    const auto& options = section->get_object();
    bool uses_tls = text_in(options, "enable") == "true";
    for (const auto* key : {"url", "endpoint", "server", "token_endpoint"}) {
      const auto address = text_in(definition, key);
      uses_tls = uses_tls || address.starts_with("https://")
                 || address.starts_with("mqtts://");
    }
    if (!uses_tls)
      return;
    read_chain(net::drivers::resolved_path(text_in(options, "certfile")));
    if (text_in(options, "verify") != "verify_none")
      read_cas(net::drivers::resolved_path(text_in(options, "cacertfile")));
  }

private:
  void read(const std::string& file, std::string_view first_kind,
            std::string_view further_kind) {
    // A path from the HTTP API may name a pipe, which would block this thread.
    if (std::error_code ignored;
        !std::filesystem::is_regular_file(file, ignored))
      return;
    std::string text;
    try {
      text = net::text_of(file);
    } catch (const net::tls_error&) {
      return; // The user of the file reports this.
    }
    const auto input = net::bio_of(text);
    for (auto kind = first_kind;; kind = further_kind) {
      const net::x509_ptr certificate{
        PEM_read_bio_X509_AUX(input.get(), nullptr, nullptr, nullptr)};
      if (!certificate)
        break;
      // The year 9999 is common, and does not fit into a `time_point`.
      std::tm expiry{};
      if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &expiry) == 1)
        into_.push_back({used_by_, kind, file, net::subject_of(*certificate),
                         std::int64_t{::timegm(&expiry)} * 1'000});
    }
    ERR_clear_error();
  }

  std::string used_by_;
  std::vector<used_certificate>& into_;
};

used_certificate row_of_list(const std::string& used_by,
                             const net::crl_facts& list) {
  used_certificate row{used_by, "crl", list.source, list.issuer,
                       list.expires_at_ms};
  // Vault, for example, issues the next list when a sixth of the time is left.
  // A failed download has an alarm of its own.
  row.warning_max_ms =
    (list.expires_at_ms - list.issued_at_ms) / (list.is_downloaded ? 8 : 3);
  // The links between nodes go on using an expired list.
  if (used_by == used_certificate::of_cluster)
    row.warning_max_ms = std::numeric_limits<std::int64_t>::min();
  return row;
}

std::shared_ptr<const net::crl_store>
lists_of_links(const std::string& file) try {
  net::tls_options options;
  options.crl_file = file;
  return std::make_shared<const net::crl_store>(options);
} catch (const net::tls_error&) {
  return nullptr; // The links report this.
}

std::shared_ptr<const net::crl_store>
lists_of_server(const net::tls_context* tls) {
  return tls != nullptr && tls->settings().ask_client ? tls->crls() : nullptr;
}

} // namespace

void certificate_list::read_settings(const config::settings& settings,
                                     const net::tls_context* https) {
  of_settings_.clear();
  if (settings.cluster.enable) {
    certificate_reader reader{std::string{used_certificate::of_cluster},
                              of_settings_};
    reader.read_chain(settings.cluster.certfile);
    reader.read_cas(settings.cluster.cacertfile);
    crls_[std::string{used_certificate::of_cluster}] =
      lists_of_links(settings.cluster.crlfile);
  }
  crls_["https"] = lists_of_server(https);
  if (https != nullptr)
    certificate_reader{"https", of_settings_}.read_server(*https,
                                                          settings.https_tls);
  const auto read_client = [this](const char* used_by, const auto& section) {
    certificate_reader reader{used_by, of_settings_};
    reader.read_chain(section.certfile);
    if (section.tls_verify == config::server_verify::verify_peer)
      reader.read_cas(section.cacertfile);
  };
  if (settings.dashboard_ldap.enable && settings.dashboard_ldap.tls)
    read_client("dashboard.sso.ldap", settings.dashboard_ldap);
  if (settings.dashboard_oidc.enable)
    read_client("dashboard.sso.oidc", settings.dashboard_oidc);
  if (settings.backup_s3.url.starts_with("https://"))
    read_client("backup.s3", settings.backup_s3);
  if (const auto& renewal = settings.device_renewal; renewal.enable) {
    certificate_reader reader{"devices.renewal", of_settings_};
    reader.read_cas(renewal.ca_certfile);
    reader.read_chain(renewal.certfile);
    reader.read_cas(renewal.cacertfile);
  }
  // A reload restarts the back ends whose files have changed.
  backend_definitions_.clear();
  of_backends_.clear();
}

void certificate_list::read_listeners(
  const config::settings& settings,
  const std::vector<actors::listener_options>& listeners) {
  of_listeners_.clear();
  std::erase_if(crls_, [](const auto& entry) {
    return entry.first.starts_with("listener ");
  });
  for (const auto& listener : listeners)
    crls_["listener " + listener.id()] = lists_of_server(listener.tls.get());
  config::for_each_kind(settings.listeners, [&](auto kind, const auto& all) {
    for (const auto& entry : all) {
      const auto id = config::listener_id(kind, entry.first);
      for (const auto& listener : listeners)
        if (listener.tls && listener.id() == id)
          certificate_reader{"listener " + id, of_listeners_}.read_server(
            *listener.tls, entry.second.ssl);
    }
  });
}

void certificate_list::follow(const actors::record_board& records,
                              const backend_set& backends) {
  using rules::sinks::subject;
  for (const auto kind : {subject::connector, subject::registry}) {
    const auto prefix = std::string{name_of(kind)} + ' ';
    const auto changes = tracker_.take_changes(records, kind);
    for (const auto& id : changes.removed)
      of_definitions_.erase(prefix + id);
    for (const auto& definition : changes.changed) {
      auto& found = of_definitions_[prefix + definition.id];
      found.clear();
      if (definition.enabled())
        certificate_reader{prefix + definition.id, found}.read_client(
          definition.settings);
    }
  }
  std::vector<boost::json::object> definitions;
  for (const auto kind : chain_kinds)
    for (const auto& link : backends.links(kind))
      definitions.push_back(link.definition);
  if (definitions == backend_definitions_)
    return;
  backend_definitions_ = std::move(definitions);
  of_backends_.clear();
  for (const auto kind : chain_kinds)
    for (const auto& link : backends.links(kind))
      if (backends.find(kind, link.id) != nullptr)
        certificate_reader{std::string{chain_name(kind)} + ' ' + link.id,
                           of_backends_}
          .read_client(link.definition);
}

std::vector<used_certificate> certificate_list::all() const {
  auto found = of_settings_;
  found.append_range(of_listeners_);
  found.append_range(of_backends_);
  for (const auto& entry : of_definitions_)
    found.append_range(entry.second);
  for (const auto& entry : crls_)
    if (entry.second)
      for (const auto& list : entry.second->facts())
        found.push_back(row_of_list(entry.first, list));
  std::stable_sort(found.begin(), found.end(),
                   [](const used_certificate& a, const used_certificate& b) {
                     return a.expires_at_ms < b.expires_at_ms;
                   });
  return found;
}

} // namespace troupe::server
