#include "cli/setup/node_argument.hpp"

#include "base/ascii.hpp"
#include "config/text.hpp"
#include "net/certificate_authority.hpp"

#include <algorithm>

namespace troupe::cli {

namespace {

/// The last label of a host name is never a number (RFC 1123, 2.1).
bool ends_with_numeric_label(std::string_view host) {
  const auto label = host.substr(host.rfind('.') + 1);
  return label.find_first_not_of("0123456789") == label.npos;
}

bool is_host_name(std::string_view host) {
  if (host.ends_with('.'))
    host.remove_suffix(1);
  if (host.size() > 253 || ends_with_numeric_label(host))
    return false;
  // Label by label, because the whole name need not fit into a Common Name.
  for (;;) {
    const auto label = host.substr(0, host.find('.'));
    if (!net::is_server_name(label) || label.find(':') != label.npos)
      return false;
    if (label.size() == host.size())
      return true;
    host.remove_prefix(label.size() + 1);
  }
}

/// Refuses unspecified, multicast and broadcast addresses, and those that mean
/// something on one machine only.
bool is_dialable(const std::string& ip) {
  if (ip.find(':') == ip.npos) {
    const int first = std::stoi(ip);
    return first != 0 && first < 224;
  }
  const auto first = ip.substr(0, ip.find(':'));
  return ip != "::" && !ip.starts_with("::ffff:") && ip.find('%') == ip.npos
         && first != "fe80" && !(first.size() == 4 && first.starts_with("ff"));
}

} // namespace

base::result<node_argument> read_node_argument(const std::string& text) {
  const auto refuse = [&](const std::string& why) {
    return base::error{base::error_kind::invalid,
                       config::quoted(text) + ": " + why};
  };
  const auto equals = text.find('=');
  node_argument node{text.substr(0, equals), {}, 0};
  if (!net::is_server_name(node.name)
      || node.name.find_first_of("*:") != text.npos
      || config::read_address(node.name + ":1"))
    return refuse("a node is written NAME=HOST or NAME=HOST:PORT. Its name has "
                  "up to 62 letters, digits and - _ . like a host name, and is "
                  "not an IP address");
  if (equals == text.npos)
    return node;

  node.host = text.substr(equals + 1);
  if (!node.host.starts_with('[') && std::ranges::count(node.host, ':') > 1)
    return refuse("the address has several colons: write HOST:PORT, with an "
                  "IPv6 address in brackets, such as [2001:db8::1]:7883");
  if (const auto colon = node.host.rfind(':');
      colon != text.npos && !node.host.ends_with(']')) {
    const auto port = config::read_integer(node.host.substr(colon + 1));
    if (!port || *port < 1 || *port > 65'535)
      return refuse("the address does not end with a port from 1 to 65535");
    node.port = static_cast<std::uint16_t>(*port);
    node.host.resize(colon);
  }
  if (const auto ip = config::read_address(node.host + ":1");
      ip && !ip->host.empty()) {
    if (!is_dialable(ip->host))
      return refuse("other nodes cannot connect to " + node.host
                    + ": give the address under which they reach this node");
    node.host = node.host.starts_with('[') ? '[' + ip->host + ']' : ip->host;
    return node;
  }
  if (!is_host_name(node.host))
    return refuse(config::quoted(node.host)
                  + " is neither a host name nor an IP address");
  node.host = base::lower_case(node.host);
  return node;
}

bool is_loopback_host(const std::string& host) {
  const auto ip = config::read_address(host + ":1");
  return host == "localhost" || (ip && ip->is_loopback());
}

} // namespace troupe::cli
