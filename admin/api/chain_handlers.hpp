#pragma once
// The handlers that the authentication and the authorization chain share.

#include "admin/api/api_server.hpp"
#include "server/access/chain_editor.hpp"

namespace troupe::server {
class shared_access;
} // namespace troupe::server

namespace troupe::admin {

/// Picks the rows of one back end from the nodes' `ops::list_backends`.
std::vector<const boost::json::object*>
rows_of_backend(const boost::json::array& rows, server::chain_kind kind,
                const std::string& id);
/// The status and the counters of all of those rows together.
boost::json::object
combined_status(const std::vector<const boost::json::object*>& rows);

server::shared_access& accounts_of(api_server& api);
/// Puts a committed change in force on this node.
api_result put_in_force(api_server& api, const base::result<void>& change);

/// Answers one request, on a worker thread.
class chain_handlers {
public:
  chain_handlers(api_server& api, const api_request& request,
                 server::chain_kind kind);

  api_result list();
  api_result show();
  api_result create();
  api_result replace();
  api_result remove();
  api_result move();
  api_result test();
  api_result types();
  /// The status of a back end on all nodes. Built-in links have another.
  api_result status();
  api_result set_no_match();
  api_result reset_cache();

private:
  bool of_logins() const { return kind_ == server::chain_kind::authentication; }
  const std::string& id() const;
  boost::json::object row_of(const server::chain_link& link) const;
  /// The rows of the links that exist with this node's settings, in order.
  boost::json::array rows();
  base::result<server::chain_link> link_of_body(bool id_from_path) const;

  api_server& api_;
  const api_request& request_;
  server::chain_kind kind_;
  server::chain_editor editor_;
};

template <server::chain_kind Kind, api_result (chain_handlers::*Handler)()>
api_result on_chain(api_server& api, const api_request& request) {
  return (chain_handlers{api, request, Kind}.*Handler)();
}

} // namespace troupe::admin
