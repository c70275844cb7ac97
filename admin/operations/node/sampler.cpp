#include "admin/operations/node/sampler.hpp"

#include "admin/operations/node/node_reports.hpp"
#include "admin/operations/node_services.hpp"
#include "server/broker.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

namespace troupe::admin {

sampler::sampler(boost::asio::io_context& io, operation_runner& runner,
                 boost::asio::io_context& control, server::broker& broker)
  : runner_(runner),
    control_(control),
    broker_(broker),
    sample_timer_(io),
    collect_timer_(io) {}

void sampler::start() {
  runner_.services().history.emplace(runner_.node());
  sample();
}

// All nodes take their samples at every full ten seconds.
void sampler::sample() {
  namespace chrono = std::chrono;
  const auto now = chrono::system_clock::now();
  runner_.services().history->sample(
    chrono::duration_cast<chrono::milliseconds>(now.time_since_epoch())
      .count());
  boost::asio::post(control_, [this] {
    runner_.services().history->sample_access(
      broker_.accounts().backends().reports());
  });
  sample_timer_.expires_at(chrono::time_point_cast<monitor::step>(now)
                           + monitor::step{1});
  sample_timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error)
      sample();
  });
  if (!runner_.node().shared().clustered())
    return;
  collect_timer_.expires_after(chrono::seconds{1});
  collect_timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error) // If the worker is busy, the next collection has these samples.
      static_cast<void>(worker_.submit([this] { collect(); }));
  });
}

void sampler::collect() try {
  boost::json::array samples;
  const ops::node_report report{ops::report_kind::samples, uncollected_s};
  for (const auto& reply : runner_.gather(report, {}))
    if (reply.result)
      for (const auto& row : reply.result->as_array())
        samples.push_back(row);
  runner_.services().totals.add_samples(samples);
} catch (const std::exception& e) {
  runner_.log_error("monitor",
                    std::string{"cannot collect the samples of the nodes: "}
                      + e.what());
}

} // namespace troupe::admin
