#include "net/drivers/tls.hpp"

#include "net/drivers/endpoint.hpp"
#include "net/drivers/named_files.hpp"
#include "net/pem_files.hpp"
#include "net/tls_library.hpp"

namespace troupe::net::drivers {
namespace {

std::string path_of(const boost::json::object& in, const std::string& name) {
  auto path = text_of(in, name);
  // EMQX takes the content here too. It would be shown, and it may be a key.
  if (path.find("-----BEGIN") != std::string::npos)
    throw bad_setting{name + ": must be the path of a file, not its content"};
  return resolved_path(std::move(path));
}

net::ssl_ctx_ptr context_for(const tls_options& tls) {
  net::ssl_ctx_ptr made{SSL_CTX_new(TLS_client_method())};
  if (!made)
    throw std::bad_alloc{};
  SSL_CTX_set_min_proto_version(made.get(), TLS1_2_VERSION);
  SSL_CTX_set_verify(made.get(), tls.verify ? SSL_VERIFY_PEER : SSL_VERIFY_NONE,
                     nullptr);
  if (!tls.cacertfile.empty())
    net::trust_authorities(made.get(), tls.cacertfile);
  else if (tls.verify)
    net::trust_system_authorities(made.get());
  if (!tls.certfile.empty())
    net::use(made.get(), net::read_identity(tls.certfile, tls.keyfile, ""),
             tls.certfile);
  return made;
}

} // namespace

tls_options tls_options_of(const boost::json::object& checked, bool implied) {
  tls_options made{.enable = implied || asks_for_tls(checked),
                   .verify = text_of(checked, "ssl.verify") != "verify_none",
                   .cacertfile = path_of(checked, "ssl.cacertfile"),
                   .certfile = path_of(checked, "ssl.certfile"),
                   .keyfile = path_of(checked, "ssl.keyfile")};
  if (!made.enable)
    return {};
  constexpr auto indication = "ssl.server_name_indication";
  const auto name = text_of(checked, indication);
  if (!name.empty() && name != "disable" && name != "auto") // words of EMQX
    made.server_name = parse_endpoint(name, 443, indication).host;
  if (made.certfile.empty() != made.keyfile.empty())
    throw bad_setting{"ssl.certfile, ssl.keyfile: give both or neither"};
  try {
    made.context = context_for(made);
  } catch (const net::tls_error& failed) {
    throw bad_setting{std::string{"ssl: "} + failed.what()};
  }
  return made;
}

} // namespace troupe::net::drivers
