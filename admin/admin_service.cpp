#include "admin/admin_service.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/observation/trace_event.hpp"
#include "admin/downloads/download_listener.hpp"
#include "admin/http_service.hpp"
#include "admin/operations/certificates/renewal_service.hpp"
#include "admin/operations/cluster/admission_watch.hpp"
#include "admin/operations/cluster/drain_service.hpp"
#include "admin/operations/cluster/repair_steps.hpp"
#include "admin/operations/cluster/verification_service.hpp"
#include "admin/operations/devices/device_import_service.hpp"
#include "admin/operations/jobs/job_condition.hpp"
#include "admin/operations/node/configuration.hpp"
#include "admin/start_desk.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/move/link_options.hpp"
#include "server/settings/checked_settings.hpp"
#include "server/settings/options.hpp"
#include "server/settings/shared_settings.hpp"

namespace troupe::admin {

admin_service::admin_service(server::broker& broker,
                             boost::asio::io_context& control)
  : broker_(broker),
    services_(broker.settings().node.data_dir, broker.settings().node.name),
    runner_(broker, control, services_),
    admission_(std::make_unique<admission_watch>(runner_)),
    verification_(
      std::make_unique<verification_service>(runner_, broker, control)),
    imports_(std::make_unique<device_import_service>()),
    answers_(runner_, control),
    http_(std::make_unique<http_service>(
      broker.settings(), broker, runner_, control,
      page_sources{
        broker.settings().node.name,
        [this] { return broker_.stopping(); },
        [this] { return broker_.look(); },
        [this] {
          auto reason = broker_.unready();
          return reason.empty() ? admission_->unready() : reason;
        },
        {},
        [this] { return broker_.node().shared().drain.unready.load(); },
        [this] { return broker_.node().shared().drain.standby.load(); }})),
    downloads_(
      std::make_unique<download_listener>(broker.settings().device_files)),
    ctl_(control, broker.settings().ctl.group_access,
         [this](std::string_view request, const std::string& user,
                const ctl_server::reply& reply) {
           answers_.answer(request, user, reply);
         }) {
  services_.runner = &runner_;
  services_.verification = verification_.get();
  services_.imports = imports_.get();
  services_.addresses = [this] { return addresses(); };
}

admin_service::~admin_service() = default;

void admin_service::read_files(const config::settings& settings,
                               bool reads_keys) {
  if (reads_keys)
    next_file_keys_ = keys_of_file(settings);
  else if (drain_) // Before the start, the keys are not in force yet.
    next_file_keys_ = services_.file_keys;
  next_login_policy_ = login_policy_of(settings);
  next_ca_ = renewal_ca_of(settings.device_renewal);
  next_api_v4_ = settings.http.api_v4;
  std::vector<std::string> reported_by_check_settings;
  server::attempt(reported_by_check_settings,
                  [&] { next_link_ = server::link_options_of(settings.move); });
}

std::vector<std::string> admin_service::open(const tls& https) {
  const auto& settings = broker_.settings();
  auto& listener = http_->listener();
  std::vector<std::string> problems;
  if (settings.http.enable)
    server::attempt(problems, [&] { listener.open(settings.http.bind); });
  if (settings.https.enable)
    server::attempt(problems,
                    [&] { listener.open_tls(settings.https.bind, https); });
  server::attempt(problems, [&] { downloads_->open(https); });
  server::attempt(problems, [&] {
    ctl_.open(ctl_socket_path(settings.node.data_dir, settings.ctl.socket));
  });
  return problems;
}

std::vector<admin_service::address> admin_service::addresses() {
  const auto& listener = http_->listener();
  std::vector<address> all{{"http", listener.address()},
                           {"https", listener.tls_address()},
                           {"files", downloads_->address()}};
  std::erase_if(all, [](const address& each) { return each.text.empty(); });
  return all;
}

void admin_service::report_progress(const server::start_wait& wait) {
  const auto& settings = broker_.settings();
  progress_ = std::make_unique<start_desk>(
    settings, settings.serves_http() ? &http_->listener() : nullptr, ctl_, wait,
    broker_.log());
}

void admin_service::start() {
  progress_.reset();
  drain_ = std::make_unique<drain_service>(runner_);
  services_.drain = drain_.get();
  admission_->start(broker_);
  verification_->start();
  trimmer_.start(
    broker_.node(), [&log = broker_.log()](const std::string& what) {
      log.error("streams", "cannot apply the size limits of streams: " + what);
    });
  broker_.node().shared().devices->condition_filter = &keep_matching_devices;
  services_.audit.start(broker_.node(),
                        [&log = broker_.log()](const std::string& message) {
                          log.error("audit", message);
                        });
  if (const auto& reset = broker_.api_settings().reset_at_start();
      !reset.empty()) {
    auto entry = without_secrets(ops::audited_values(reset)).as_object();
    entry.insert({{"at", actors::utc_of(base::wall_ms())},
                  {"who", "the owner of the data directory"},
                  {"from", "troupe config reset"},
                  {"method", "ctl"},
                  {"path", "config reset"},
                  {"status", 200}});
    services_.audit.add(std::move(entry), audit_kind::change);
  }
  services_.file_keys = std::move(next_file_keys_);
  services_.logins.set(next_login_policy_);
  http_->api_v4().set_enabled(next_api_v4_);
  http_->api_v4().set_link(next_link_);
  if (broker_.settings().serves_http())
    http_->start(services_.file_keys,
                 server::node_options_of(broker_.settings(), {}).mqtt);
  downloads_->start(broker_.node().shared());
  if (next_ca_)
    renewals_ = std::make_unique<renewal_service>(
      broker_.node().shared(), services_.audit,
      broker_.settings().device_renewal, next_ca_);
  ctl_.start();
}

void admin_service::apply_reload(const actors::mqtt_options& mqtt,
                                 const tls& https) {
  services_.file_keys = std::move(next_file_keys_);
  services_.logins.set(next_login_policy_);
  http_->api_v4().set_enabled(next_api_v4_);
  http_->api_v4().set_link(next_link_);
  if (broker_.settings().serves_http())
    http_->apply_reload(services_.file_keys, mqtt);
  if (renewals_)
    renewals_->set_ca(next_ca_);
  if (https) {
    http_->set_tls(https);
    downloads_->set_tls(https);
  }
}

void admin_service::answer_peer(const std::string& request,
                                const std::function<void(std::string)>& reply) {
  runner_.answer_peer(request, reply);
}

base::result<void> admin_service::prepare_repair() {
  return admin::prepare_repair(runner_);
}

void admin_service::join() {
  if (renewals_)
    renewals_->join();
  admission_->join();
  drain_->join();
  verification_->join();
  trimmer_.join();
  imports_->join(); // HTTP handlers may be waiting for an import.
  http_->join();
  downloads_->join();
  answers_.join();
  runner_.join();
  services_.audit.stop();
}

} // namespace troupe::admin
