#pragma once
// The operators' interfaces of a running broker: HTTP and `troupe ctl`.

#include "admin/ctl/ctl_answers.hpp"
#include "admin/ctl/ctl_server.hpp"
#include "admin/operations/messages/stream_trimmer.hpp"
#include "admin/operations/node_services.hpp"
#include "server/operator_interfaces.hpp"

#include <memory>
#include <string>
#include <vector>

namespace troupe::server {
struct link_options;
} // namespace troupe::server

namespace troupe::admin {

class admission_watch;
class device_import_service;
class download_listener;
class drain_service;
class http_service;
class renewal_ca;
class renewal_service;
class start_desk;
class verification_service;

/// Owns the operations, the HTTP service, the listener for firmware files and
/// the socket of `troupe ctl`. It belongs to the thread that runs `control`.
/// The constructor's arguments outlive it.
class admin_service final : public server::operator_interfaces {
public:
  admin_service(server::broker& broker, boost::asio::io_context& control);
  ~admin_service();
  admin_service(const admin_service&) = delete;
  admin_service& operator=(const admin_service&) = delete;

  void read_files(const config::settings& settings, bool reads_keys) override;
  std::vector<std::string> open(const tls& https) override;
  std::vector<address> addresses() override;
  void report_progress(const server::start_wait& wait) override;
  void start() override;
  void apply_reload(const actors::mqtt_options& mqtt,
                    const tls& https) override;
  void answer_peer(const std::string& request,
                   const std::function<void(std::string)>& reply) override;
  base::result<void> prepare_repair() override;
  void join() override;

private:
  server::broker& broker_;
  node_services services_;
  operation_runner runner_;
  std::unique_ptr<admission_watch> admission_;
  std::unique_ptr<drain_service> drain_; ///< once the node has started
  std::unique_ptr<verification_service> verification_;
  std::unique_ptr<device_import_service> imports_;
  std::unique_ptr<renewal_service> renewals_; ///< null if renewals are off
  stream_trimmer trimmer_;
  ctl_answers answers_;
  std::vector<api_key> next_file_keys_; ///< read, and not in force yet
  login_policy next_login_policy_;
  std::shared_ptr<const renewal_ca> next_ca_;
  bool next_api_v4_ = false;
  std::shared_ptr<const server::link_options> next_link_;
  std::unique_ptr<http_service> http_;
  std::unique_ptr<download_listener> downloads_;
  ctl_server ctl_;
  std::unique_ptr<start_desk> progress_; ///< while a cluster node starts
};

} // namespace troupe::admin
