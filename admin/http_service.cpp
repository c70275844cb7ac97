#include "admin/http_service.hpp"

#include "admin/api/api_services.hpp"
#include "admin/api/v4/routes.hpp"
#include "admin/operations/node_services.hpp"
#include "server/broker.hpp"
#include "server/monitoring/log_followers.hpp"

#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>

#include <sched.h>

namespace troupe::admin {

namespace asio = boost::asio;

/// Beyond `http.max_connections`, for load balancers and Prometheus.
constexpr std::size_t health_check_connections = 64;

void page_handler::answer(const http_request& request, const http_reply& to,
                          std::optional<metrics_audience> audience) {
  asio::dispatch(answers_on_, [this, to, audience = std::move(audience),
                               method = std::string{request.method},
                               target = std::string{request.target}] {
    auto made = answer_page(method, target, sources_);
    if (audience && made.status == 200)
      made.body = audience->filter(std::move(made.body));
    asio::dispatch(connections_on_, [to, made = std::move(made)]() mutable {
      http_answer all{made.status, made.content_type, std::move(made.body)};
      if (made.status == 405)
        all.headers.emplace_back("Allow", "GET, HEAD");
      to(std::move(all));
    });
  });
}

http_service::http_service(const config::settings& settings, server::broker& of,
                           operation_runner& runner, asio::io_context& control,
                           page_sources sources)
  : broker_(of),
    sampler_(io_, runner, control, of),
    pages_(io_, control, std::move(sources)),
    files_(settings.dashboard.root),
    services_(std::make_unique<api_services>(io_, runner, settings)),
    api_(*services_, settings),
    api_v4_(api_, services_->workers, settings.http.max_body_size),
    server_(io_, settings.http.max_connections, *this,
            health_check_connections) {}

http_service::~http_service() {
  io_.stop();
  if (thread_.joinable())
    thread_.join();
  // They post to `io_`, and the broker still logs that it has stopped.
  server::log_followers::of_process().remove_all();
}

void http_service::start(const std::vector<api_key>& of_file,
                         const actors::mqtt_options& mqtt) {
  services_->start(mqtt);
  api_.start(of_file);
  sampler_.start();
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

void http_service::apply_reload(const std::vector<api_key>& of_file,
                                const actors::mqtt_options& mqtt) {
  services_->apply_reload(mqtt);
  api_.change(of_file);
}

void http_service::join() {
  api_v4_.join();
  services_->join();
  sampler_.join();
}

http_handler& http_service::handler_for(const http_request& x) {
  const auto path = x.target.substr(0, x.target.find('?'));
  if (is_page(path))
    return pages_;
  const auto is_below = [path](std::string_view prefix) {
    return path.starts_with(prefix)
           && (path.size() == prefix.size() || path[prefix.size()] == '/');
  };
  if (is_below(api_base))
    return api_;
  if (is_below(v4::base_path))
    return api_v4_;
  return files_;
}

std::variant<std::uint64_t, http_answer>
http_service::admit(const http_request& head) {
  return handler_for(head).admit(head);
}

void http_service::answer(const http_request& request, const http_reply& to) {
  if (request.target.substr(0, request.target.find('?')) != "/metrics")
    return handler_for(request).answer(request, to);
  auto admitted = api_.admit_to_metrics(request);
  if (auto* refusal = std::get_if<http_answer>(&admitted))
    return to(std::move(*refusal));
  pages_.answer(request, to, std::get<metrics_audience>(std::move(admitted)));
}

bool http_service::is_health_check(const http_request& head) const {
  return is_page(head.target.substr(0, head.target.find('?')));
}

void http_service::turn_ends() { api_.turn_ends(); }

} // namespace troupe::admin
