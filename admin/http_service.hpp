#pragma once
// Everything that is answered over HTTP, on a thread of its own.

#include "admin/api/api_server.hpp"
#include "admin/api/metrics_audience.hpp"
#include "admin/api/static_files.hpp"
#include "admin/api/v4/adapter.hpp"
#include "admin/http/http_server.hpp"
#include "admin/operations/node/sampler.hpp"
#include "admin/pages.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>

#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace troupe::admin {

/// Pages of `pages.hpp`: on the thread of another io_context, which has what
/// they are made of.
class page_handler : public http_handler {
public:
  /// @param answers_on  may be that of the connections.
  page_handler(boost::asio::io_context& connections_on,
               boost::asio::io_context& answers_on, page_sources sources)
    : connections_on_(connections_on),
      answers_on_(answers_on),
      sources_(std::move(sources)) {}

  std::variant<std::uint64_t, http_answer> admit(const http_request&) override {
    return http_handler::small_body;
  }
  void answer(const http_request& request, const http_reply& to) override {
    answer(request, to, std::nullopt);
  }
  /// @param audience  for a page of metrics
  void answer(const http_request& request, const http_reply& to,
              std::optional<metrics_audience> audience);

private:
  boost::asio::io_context& connections_on_;
  boost::asio::io_context& answers_on_;
  page_sources sources_;
};

/// Hands requests to the API, to the pages or to the dashboard's files. Unless
/// said otherwise for the thread that runs `control`; borrows what it is given.
class http_service : private http_handler {
public:
  http_service(const config::settings& settings, server::broker& of,
               operation_runner& runner, boost::asio::io_context& control,
               page_sources sources);
  /// Nothing uses the node any more.
  ~http_service() override;

  http_server& listener() { return server_; }
  /// Certificates for connections with TLS from now on.
  void set_tls(std::shared_ptr<const net::tls_context> with);
  /// Answers from now on: the node has started.
  void start(const std::vector<api_key>& of_file,
             const actors::mqtt_options& mqtt);
  void apply_reload(const std::vector<api_key>& of_file,
                    const actors::mqtt_options& mqtt);
  v4::adapter& api_v4() { return api_v4_; }
  /// See `api_services::join`.
  void join();

private:
  std::variant<std::uint64_t, http_answer>
  admit(const http_request& head) override;
  void answer(const http_request& request, const http_reply& to) override;
  bool is_health_check(const http_request& head) const override;
  void turn_ends() override;
  void handshake_failed(std::string_view address,
                        std::string_view why) override;
  http_handler& handler_for(const http_request& x);

  server::broker& broker_;
  boost::asio::io_context io_{1};
  sampler sampler_;
  page_handler pages_;
  static_files files_;
  std::unique_ptr<api_services> services_;
  api_server api_;
  v4::adapter api_v4_;
  http_server server_;
  std::thread thread_;
};

} // namespace troupe::admin
