// Of programs that were built without the replicated log.

#include "base/wall_time.hpp"
#include "server/membership/membership.hpp"
#include "server/membership/recover_command.hpp"
#include "server/process/exit_codes.hpp"
#include "storage/member_data.hpp"

#include <cstdio>
#include <stdexcept>

namespace troupe::server {

struct membership::state {};

void membership::check(const config::settings& from) {
  if (from.cluster.enable)
    throw std::runtime_error(
      "cluster.enable is true, but this program was built without clusters "
      "(TROUPE_RAFT): use one that was built with Go, or set cluster.enable = "
      "false");
}

membership::membership(const config::settings& from,
                       const actors::node_options& /*alone*/,
                       log_writer& /*log*/, start_wait& /*wait*/,
                       boost::asio::io_context& /*control*/,
                       std::function<void(std::string_view)> /*on_failure*/,
                       std::function<void(std::string_view)> /*on_removed*/,
                       answerer /*answers*/) {
  check(from);
  if (from.storage.enable)
    storage::require_alone(from.node.data_dir);
}

void membership::prepare_directory(
  const config::settings& /*from*/,
  // NOLINTNEXTLINE(performance-unnecessary-value-param): as declared
  std::shared_ptr<const storage::key_ring> /*keys*/, log_writer& /*log*/,
  start_wait& /*wait*/) {}

membership::~membership() = default;
void membership::join(actors::node_options& /*options*/) {}
void membership::wait_for_place() const {}
void membership::follow_site(actors::shared_state& /*node*/) {}
void membership::stop() {}
std::optional<std::int64_t> membership::wall_ms() const {
  return base::wall_ms();
}

bool membership::is_refilling() const { return false; }
bool membership::is_standby() const noexcept { return false; }
void membership::reload_certificates(const config::settings& /*from*/) {}
void membership::look_around() {}
void membership::reloaded(const config::settings& /*configured*/) {}
void membership::changed(const config::settings& /*in_force*/,
                         const std::vector<std::string>& /*overridden*/) {}
std::optional<cluster::members::cluster_view> membership::view() const {
  return {};
}
cluster::members::site_status membership::sites() const { return {}; }
base::cluster_version membership::data_version() const { return 0; }
std::vector<std::string> membership::others() const { return {}; }
void membership::ask(const std::vector<std::string>& /*nodes*/,
                     const std::string& /*question*/,
                     std::chrono::milliseconds /*patience*/,
                     std::function<void(std::vector<said>)> told) {
  told({});
}

namespace {

[[noreturn]] void refuse() {
  throw std::runtime_error{
    "this node is not in a cluster: cluster.enable is false"};
}

} // namespace

void membership::raise_data_version(base::cluster_version /*version*/) {
  refuse();
}
void membership::join_node(const config::cluster_node& /*x*/,
                           const std::string& /*site*/) {
  refuse();
}
bool membership::remove_node(const std::string& /*name*/) { refuse(); }
bool membership::let_lead(const std::string& /*name*/, bool /*leads*/) {
  refuse();
}

base::result<void> membership::set_replicas(std::uint32_t /*replicas*/) {
  refuse();
}
base::result<void> membership::switch_site(std::string_view /*target*/) {
  refuse();
}
base::result<void> membership::cancel_site_switch() { refuse(); }
base::result<std::string> membership::fail_back() { refuse(); }

base::result<cluster::members::promotion_preview>
membership::promote(const cluster::members::promotion_request& /*request*/) {
  return base::error{base::error_kind::conflict,
                     "this node is not in a cluster: cluster.enable is false"};
}

int recover_cluster(const config::settings& /*from*/,
                    const recovery_request& /*request*/) {
  std::fputs("troupe: this program was built without clusters (TROUPE_RAFT)\n",
             stderr);
  return exit_failure;
}

} // namespace troupe::server
