#include "server/membership/srv_lookup.hpp"

#include "config/text.hpp"
#include "protocol/safe_text.hpp"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <array>
#include <netdb.h>
#include <resolv.h>

namespace troupe::server {

namespace {

constexpr std::size_t answer_max = 65'535; // RFC 1035, 4.2.2

/// The state of the system's resolver, for one question.
struct resolver {
  explicit resolver(const std::string& server) {
    if (::res_ninit(&state) != 0)
      throw dns_error(
        "the DNS resolver cannot be initialized: check /etc/resolv.conf");
    state.retrans = 2; // seconds
    state.retry = 2;
    const auto at = config::read_address(server);
    if (!at)
      return;
    state.nscount = 1;
    auto& to = state.nsaddr_list[0];
    to = {};
    to.sin_family = AF_INET;
    to.sin_port = htons(at->port);
    ::inet_pton(AF_INET, at->host.c_str(), &to.sin_addr);
  }
  ~resolver() { ::res_nclose(&state); }
  resolver(const resolver&) = delete;
  resolver& operator=(const resolver&) = delete;

  struct __res_state state {};
};

[[noreturn]] void fail(const std::string& name, const std::string& why) {
  throw dns_error("the DNS name " + protocol::printable(name) + ' ' + why);
}

[[noreturn]] void unreadable(const std::string& name) {
  fail(name, "has a malformed answer");
}

} // namespace

template <class Take>
bool dns_client::ask(const std::string& name, int type, Take&& take) const {
  resolver from{server_};
  std::vector<unsigned char> answer(answer_max);
  const auto size =
    ::res_nsearch(&from.state, name.c_str(), ns_c_in, type, answer.data(),
                  static_cast<int>(answer.size()));
  if (size < 0) {
    switch (from.state.res_h_errno) {
    case NO_DATA:
      return true; // it has records of other types
    case HOST_NOT_FOUND:
      return false;
    default:
      fail(name,
           "got no answer from "
             + (server_.empty() ? "the servers in /etc/resolv.conf" : server_));
    }
  }
  ns_msg message{};
  if (::ns_initparse(answer.data(), size, &message) != 0)
    unreadable(name);
  for (int i = 0; i < ns_msg_count(message, ns_s_an); ++i) {
    ns_rr record{};
    if (::ns_parserr(&message, ns_s_an, i, &record) != 0)
      unreadable(name);
    if (ns_rr_type(record) == type)
      take(message, record);
  }
  return true;
}

std::vector<srv_record> dns_client::services(const std::string& name) const {
  std::vector<srv_record> found;
  const auto take = [&](const ns_msg& message, const ns_rr& record) {
    constexpr std::size_t before_target = 6; // priority, weight, port
    std::array<char, NS_MAXDNAME> target{};
    const auto* const data = ns_rr_rdata(record);
    if (ns_rr_rdlen(record) <= before_target
        || ::dn_expand(ns_msg_base(message), ns_msg_end(message),
                       data + before_target, target.data(),
                       static_cast<int>(target.size()))
             < 0)
      unreadable(name);
    found.push_back(
      {target.data(), static_cast<std::uint16_t>(data[4] << 8U | data[5])});
  };
  if (!ask(name, ns_t_srv, take))
    fail(name, "is not known");
  return found;
}

std::string dns_client::find_address(const std::string& name,
                                     int family) const {
  const bool six = family == AF_INET6;
  std::string found;
  ask(name, six ? ns_t_aaaa : ns_t_a, [&](const ns_msg&, const ns_rr& record) {
    std::array<char, INET6_ADDRSTRLEN> text{};
    if (found.empty()
        && ns_rr_rdlen(record) == (six ? sizeof(in6_addr) : sizeof(in_addr))
        && ::inet_ntop(family, ns_rr_rdata(record), text.data(), text.size())
             != nullptr)
      found = six ? '[' + std::string{text.data()} + ']' : text.data();
  });
  return found;
}

std::string dns_client::address(const std::string& name) const {
  for (const auto family : {AF_INET, AF_INET6})
    if (auto found = find_address(name, family); !found.empty())
      return found;
  return {};
}

} // namespace troupe::server
