#include "cluster/members/own_address.hpp"

#include <string_view>

namespace troupe::cluster::members {

namespace {

std::string_view host_in_address(std::string_view address) {
  return address.substr(0, address.rfind(':'));
}

std::string_view port_in_address(std::string_view address) {
  return address.substr(address.rfind(':') + 1);
}

bool is_loopback_host(std::string_view host) {
  return host == "localhost" || host == "[::1]" || host.starts_with("127.");
}

/// Returns why `configured` must not replace `listed`, or an empty text.
std::string_view address_objection(std::string_view listed,
                                   std::string_view configured,
                                   std::string_view bind) {
  const auto host = host_in_address(configured);
  if (host == "0.0.0.0" || host == "[::]"
      || (is_loopback_host(host) && !is_loopback_host(host_in_address(listed))))
    return "other machines cannot reach that host";
  if (host == host_in_address(listed)
      && port_in_address(listed) == port_in_address(bind))
    return "cluster.bind has the listed port";
  return {};
}

} // namespace

own_address::decision own_address::compare(const node_list& list) {
  const auto* entry = list.find(configured_.number);
  if (entry == nullptr || entry->is != node_list::standing::member
      || entry->who.address == configured_.address)
    return {};
  const auto& listed = entry->who.address;
  const auto& wanted = configured_.address;
  const auto objection = address_objection(listed, wanted, bind_);
  decision result;
  if (objection.empty())
    result.address = wanted;
  if (std::exchange(reported_, listed) == listed)
    return result;
  if (objection.empty())
    result.message = "this node changes its address in the member list from "
                     + listed + " to " + wanted + ", as its configuration says";
  else
    result.message = "this node keeps the address " + listed
                     + " in the member list, although its configuration has "
                     + wanted + ", because " + std::string{objection}
                     + ": correct this node's entry in cluster.nodes, or if "
                       "that is right, remove the node and join it again";
  return result;
}

} // namespace troupe::cluster::members
