#include "admin/http_service.hpp"

#include "admin/operations/api_keys.hpp"
#include "admin/operations/audit_log.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"
#include "server/settings/shared_settings.hpp"

#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <boost/json.hpp>

#include <sched.h>

namespace troupe::admin {

namespace asio = boost::asio;

void page_handler::answer(const http_request& request, const http_reply& to) {
  asio::dispatch(answers_on_, [this, to, method = std::string{request.method},
                               target = std::string{request.target}] {
    auto made = answer_page(method, target, sources_);
    asio::dispatch(connections_on_, [to, made = std::move(made)]() mutable {
      http_answer all{made.status, made.content_type, std::move(made.body)};
      if (made.status == 405)
        all.headers.emplace_back("Allow", "GET, HEAD");
      to(std::move(all));
    });
  });
}

http_service::http_service(const config::settings& settings, server::broker& of,
                           ctl_answers& ctl, asio::io_context& control,
                           page_sources sources)
  : broker_(of),
    pages_(io_, control, std::move(sources)),
    files_(settings.dashboard.root),
    api_(io_, control, of, ctl, settings),
    server_(io_, settings.http.max_connections, *this) {}

http_service::~http_service() {
  io_.stop();
  if (thread_.joinable())
    thread_.join();
}

void http_service::start(const std::vector<api_key>& of_file,
                         const actors::mqtt_options& mqtt) {
  api_.start(of_file, mqtt);
  monitor_.emplace(broker_.node());
  sample();
  server_.start();
  thread_ = std::thread([this] {
    // In the real-time class of a broker, reactors would wait for each answer.
    const sched_param ordinary{};
    ::sched_setscheduler(0, SCHED_OTHER, &ordinary);
    const auto work = asio::make_work_guard(io_);
    while (!io_.stopped()) {
      io_.run_one();
      io_.poll();
      turn_ends();
    }
  });
}

void http_service::set_tls(std::shared_ptr<const net::tls_context> with) {
  asio::post(io_, [this, with = std::move(with)]() mutable {
    server_.set_tls(std::move(with));
  });
}

void http_service::handshake_failed(std::string_view address,
                                    std::string_view why) {
  broker_.log().write({.level = actors::log_level::info,
                       .cause = "handshake.failed",
                       .text = why,
                       .peer = address,
                       .listener = "https"});
}

void http_service::sample() {
  using namespace std::chrono;
  const auto now = system_clock::now();
  monitor_->sample(duration_cast<milliseconds>(now.time_since_epoch()).count());
  timer_.expires_at(time_point_cast<monitor::step>(now) + monitor::step{1});
  timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error)
      sample();
  });
}

boost::json::array http_service::figures(std::string_view which,
                                         std::uint64_t latest) {
  if (which == "audit")
    return api_.changes().latest(latest);
  if (which == "troubles")
    return troubles_.find(broker_.node(), broker_.log().refusals(), latest);
  if (which == "prometheus")
    return {
      boost::json::object{{"text", server::prometheus_text(broker_.look())}}};
  if (which == "settings")
    return {broker_.api_settings().state()};
  if (!monitor_) // nobody asks this node over HTTP
    return which == "samples" ? boost::json::array{}
                              : boost::json::array{figures_of(broker_.node())};
  if (which == "samples")
    return monitor_->samples(base::wall_ms()
                             - static_cast<std::int64_t>(latest) * 1'000);
  if (which == "current")
    return {monitor_->current(base::wall_ms())};
  auto all = figures_of(broker_.node());
  const auto& log = broker_.settings().log.file;
  std::error_code no_directory;
  all["log_path"] =
    std::filesystem::absolute(log, no_directory).parent_path().string();
  monitor_->add_peaks(all["stats"].as_object());
  return {std::move(all)};
}

http_handler& http_service::handler_for(const http_request& x) {
  const auto path = x.target.substr(0, x.target.find('?'));
  if (path.starts_with(api_base)
      && (path.size() == api_base.size() || path[api_base.size()] == '/'))
    return api_;
  return is_page(path) ? static_cast<http_handler&>(pages_) : files_;
}

std::variant<std::uint64_t, http_answer>
http_service::admit(const http_request& head) {
  return handler_for(head).admit(head);
}

void http_service::answer(const http_request& request, const http_reply& to) {
  handler_for(request).answer(request, to);
}

void http_service::turn_ends() { api_.turn_ends(); }

} // namespace troupe::admin
