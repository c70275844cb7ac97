#pragma once
// `troupe ctl receipt`: its arguments and its output.

#include "admin/ctl/ctl_lists.hpp"
#include "admin/operations/messages/receipts.hpp"

namespace troupe::admin {

inline constexpr ctl_argument receipt_place[] = {
  {"ID", "id", "The id with which the message was accepted"},
};
inline constexpr ctl_argument receipt_list_arguments[] = {
  {"CLIENT", "client_id", "The client ID, or the name of the device"},
  {"--state", "state",
   "Only receipts that are waiting, acknowledged, expired or discarded"},
  limit_option,
};

std::string print_receipts(const boost::json::value& answer);

} // namespace troupe::admin
