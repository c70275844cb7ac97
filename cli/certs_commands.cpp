#include "cli/certs_commands.hpp"

#include "base/text_file.hpp"
#include "base/whole_file.hpp"
#include "net/certificate_authority.hpp"
#include "server/process/exit_codes.hpp"

#include <algorithm>
#include <cstdio>
#include <filesystem>

namespace troupe::cli {

namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t largest_file = 64U << 20U;
constexpr const char* no_sm2_for_nodes =
  "links between nodes do not use SM2: create the certificates for --node in "
  "another directory, without --sm2";

/// Names a file, so it stays in its directory and takes nobody else's place.
std::string trouble_of(const std::string& name) {
  const auto good = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
           || (c >= '0' && c <= '9') || c == '-' || c == '_' || c == '.'
           || c == '@';
  };
  if (name.empty() || name.size() > 64 || name.front() == '.'
      || name.front() == '-' || !std::all_of(name.begin(), name.end(), good))
    return '"' + name
           + "\" is not a valid certificate name: use up to 64 letters, digits "
             "and -_.@, and do not begin with - or .";
  if (name == "ca" || name == "server" || name == "crl")
    return '"' + name
           + "\" is reserved for the files of the CA and the server: choose "
             "another name";
  return {};
}

fs::path certificate_of(const fs::path& directory, const std::string& name) {
  return directory / (name + ".pem");
}

fs::path key_of(const fs::path& directory, const std::string& name) {
  return directory / (name + ".key");
}

void tell(const fs::path& made, std::string_view what) {
  std::printf("%s  %.*s\n", made.c_str(), static_cast<int>(what.size()),
              what.data());
}

void write(const fs::path& directory, const std::string& name,
           const net::certificate_pair& what) {
  write_key_or_certificate(key_of(directory, name), what.key);
  write_key_or_certificate(certificate_of(directory, name), what.certificate);
}

std::string read(const fs::path& file) try {
  return base::read_text_file(file, largest_file);
} catch (const base::wrong_encoding& why) {
  throw net::certificate_error(why.what());
}

} // namespace

void certs_commands::add_to(CLI::App& app) {
  certs_ = app.add_subcommand(
    "certs",
    "Create a certificate authority (CA) and certificates for servers, "
    "clients and nodes. The CA's key is stored unencrypted beside them, so "
    "keep DIR private and copy only the files that a machine needs");
  certs_
    ->add_option("DIR", directory_,
                 "The output directory, which is created if it is missing")
    ->required();
  certs_
    ->add_option("--name", names_,
                 "A host name or address of the server (default: localhost, "
                 "127.0.0.1 and ::1)")
    ->type_name("NAME")
    ->take_all();
  certs_
    ->add_option("--client", clients_,
                 "Create NAME.pem and NAME.key for a client")
    ->type_name("NAME")
    ->take_all();
  certs_
    ->add_option("--node", nodes_,
                 "Create NAME.pem and NAME.key for the cluster node whose "
                 "node.name is NAME")
    ->type_name("NAME")
    ->take_all();
  certs_
    ->add_option("--revoke", revoke_,
                 "Add the certificate NAME.pem to the revocation list crl.pem")
    ->type_name("NAME")
    ->take_all();
  certs_
    ->add_option("--days", days_, "How many days new certificates are valid")
    ->type_name("N")
    ->check(CLI::Range(1U, ca_days))
    ->capture_default_str();
  certs_->add_flag("--sm2", sm2_,
                   "Create an SM2 CA, for listeners with ssl_options.national. "
                   "Later certificates in DIR follow the CA's algorithm");
}

int certs_commands::run() const {
  try {
    check();
    return make();
  } catch (const net::certificate_error& e) {
    std::fprintf(stderr, "troupe: %s\n", e.what());
    return server::exit_usage;
  } catch (const fs::filesystem_error& e) {
    std::fprintf(stderr, "troupe: %s: %s\n", e.path1().c_str(),
                 e.code().message().c_str());
    return server::exit_unavailable;
  }
}

void certs_commands::check() const {
  std::string problems;
  const auto wrong = [&](const std::string& what) {
    if (!what.empty())
      problems += (problems.empty() ? "" : "\ntroupe: ") + what;
  };
  const fs::path at{directory_};
  const auto taken = [&](const std::string& name) {
    for (const auto& file : {certificate_of(at, name), key_of(at, name)})
      if (fs::exists(file))
        wrong(file.string()
              + " exists already; move it away to create a new one");
  };
  for (const auto& one : names_)
    if (!net::is_server_name(one))
      wrong('"' + one + "\" is neither a host name nor an IP address");
  if (!names_.empty())
    taken("server");
  auto all = clients_;
  all.insert(all.end(), nodes_.begin(), nodes_.end());
  std::sort(all.begin(), all.end());
  if (std::adjacent_find(all.begin(), all.end()) != all.end())
    wrong("a client or a node is named twice");
  for (const auto& one : nodes_)
    if (!net::is_server_name(one))
      wrong('"' + one
            + "\" is not valid for --node: it has to be a valid host name");
  for (const auto& one : all) {
    const auto trouble = trouble_of(one);
    wrong(trouble);
    if (trouble.empty())
      taken(one);
  }
  for (const auto& one : revoke_)
    if (one != "server" && !trouble_of(one).empty())
      wrong(trouble_of(one));
    else if (!fs::exists(certificate_of(at, one)))
      wrong(certificate_of(at, one).string() + " does not exist");
  if (sm2_ && !nodes_.empty())
    wrong(no_sm2_for_nodes);
  const bool has_ca = fs::exists(at / "ca.pem");
  for (const auto* file : {"ca.key", "crl.pem"})
    if (fs::exists(at / file) != has_ca)
      wrong((at / file).string() + (has_ca ? " is missing" : " exists")
            + (has_ca ? ", although ca.pem exists" : " without ca.pem")
            + "; use another directory, or restore the missing files");
  if (!problems.empty())
    throw net::certificate_error(problems);
}

int certs_commands::make() const {
  const fs::path at{directory_};
  base::make_directories(at);
  const base::edit_lock lock{at / "ca.pem"};
  const auto now = std::chrono::system_clock::now();
  const bool is_new = !fs::exists(at / "ca.pem");
  auto authority =
    is_new ? net::certificate_authority::make(
               "Troupe CA", valid_for(ca_days, now),
               sm2_ ? net::key_algorithm::sm2 : net::key_algorithm::ecdsa_p256)
           : read_ca(at);
  const bool is_sm2 = authority.algorithm() == net::key_algorithm::sm2;
  if (sm2_ && !is_sm2)
    throw net::certificate_error(
      "the certificate authority in " + at.string()
      + " has no SM2 key: use --sm2 with a new directory");
  if (is_sm2 && !nodes_.empty())
    throw net::certificate_error(no_sm2_for_nodes);
  auto when = valid_for(days_, now);
  when.to = std::min(when.to, authority.good_until());
  for (const auto& one : revoke_)
    try {
      authority.revoke(read(certificate_of(at, one)), now);
    } catch (const net::certificate_error& e) {
      throw net::certificate_error(certificate_of(at, one).string() + ' '
                                   + e.what());
    }
  if (is_new) {
    write(at, "ca", authority.own());
    tell(at / "ca.pem",
         "the CA certificate, with which clients verify the server");
  }
  if (is_new || !revoke_.empty()) {
    write_key_or_certificate(at / "crl.pem", authority.revoked(now));
    tell(at / "crl.pem", "certificates that were revoked");
  }
  if (!fs::exists(at / "server.pem")) {
    write(at, "server",
          authority.issue_server(
            names_.empty()
              ? std::vector<std::string>{"localhost", "127.0.0.1", "::1"}
              : names_,
            when));
    tell(at / "server.pem", "the server's certificate, and server.key");
  }
  for (const auto& one : clients_) {
    write(at, one, authority.issue_client(one, when));
    tell(certificate_of(at, one), "a client certificate, and " + one + ".key");
  }
  for (const auto& one : nodes_) {
    write(at, one, authority.issue_node(one, when));
    tell(certificate_of(at, one), "a node certificate, and " + one + ".key");
  }
  return server::exit_success;
}

} // namespace troupe::cli
