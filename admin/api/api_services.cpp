#include "admin/api/api_services.hpp"

#include "admin/operations/node_services.hpp"
#include "rules/sinks/rule_service.hpp"
#include "server/broker.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

namespace troupe::admin {

base::token_rate token_rate_of(const std::optional<config::rate>& setting) {
  return setting ? base::token_rate{setting->count, setting->per}
                 : base::token_rate{};
}

std::vector<std::string> settle_here(group_consumers& consumers,
                                     const ops::settle_leases& request) {
  if (request.extend_s)
    return consumers.extend(request.ids,
                            std::chrono::seconds{*request.extend_s});
  return consumers.end(request.ids, request.returned
                                      ? group_consumers::ending::returned
                                      : group_consumers::ending::done);
}

api_services::api_services(boost::asio::io_context& context,
                           operation_runner& operations,
                           const config::settings& settings)
  : io(context),
    runner(operations),
    client_list_limit(token_rate_of(settings.http.client_list_rate_limit)),
    consumer_max_deliveries(settings.http.consumer_max_deliveries),
    channel(std::make_shared<net::descriptor_channel>()),
    traces(context, operations) {}

void api_services::start(const actors::mqtt_options& mqtt) {
  publisher.emplace(io, runner.node(), mqtt);
  door.emplace(runner.node().shared(), channel);
  devices.emplace(io, runner.node(), *door, *publisher);
  consumers.emplace(io, runner.node(), *door, consumer_max_deliveries,
                    [this](std::span<const rules::sinks::dead_letter> letters) {
                      auto& engine = *runner.on_control(
                        [](server::broker& broker) { return &broker.rules(); });
                      return engine.dead_letters().add(letters,
                                                       engine.stopping());
                    });
  traces.start();
  runner.services().settle = [this](const ops::settle_leases& request) {
    std::packaged_task<std::vector<std::string>()> task{
      [&] { return settle_here(*consumers, request); }};
    auto unknown = task.get_future();
    boost::asio::post(io, [task = std::move(task)]() mutable { task(); });
    return unknown.get();
  };
}

void api_services::apply_reload(const actors::mqtt_options& mqtt) {
  boost::asio::post(io, [this, mqtt] { publisher->set_limits(mqtt); });
}

void api_services::join() {
  stopping = true;
  workers.join();
  if (consumers)
    consumers->stop_writing();
  traces.join();
}

} // namespace troupe::admin
