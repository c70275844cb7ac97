#include "admin/downloads/download_listener.hpp"

#include "actors/devices/device_hub.hpp"

#include <boost/asio/post.hpp>

#include <sched.h>

namespace troupe::admin {

download_listener::download_listener(const config::device_files& settings)
  : settings_(settings),
    handler_(io_),
    server_(io_, settings.max_connections, handler_) {}

download_listener::~download_listener() {
  io_.stop();
  if (thread_.joinable())
    thread_.join();
}

void download_listener::open(const tls& https) {
  if (!settings_.enable)
    return;
  const std::string section = "devices.files";
  if (settings_.tls)
    server_.open_tls(settings_.bind, https, section);
  else
    server_.open(settings_.bind, section);
  address_ = settings_.tls ? server_.tls_address() : server_.address();
}

std::string download_listener::base_url() const {
  if (const auto& url = settings_.public_url; !url.empty())
    return url.substr(0, url.find_last_not_of('/') + 1);
  if (address_.empty())
    return {};
  return (settings_.tls ? "https://" : "http://") + address_;
}

void download_listener::start(actors::shared_state& node) {
  node.devices->set_file_url(base_url());
  if (address_.empty())
    return;
  handler_.start(node);
  server_.start();
  thread_ = std::thread([this] {
    // In the real-time class of a broker, downloads would delay the reactors.
    const sched_param ordinary{};
    ::sched_setscheduler(0, SCHED_OTHER, &ordinary);
    io_.run(); // The server's timer keeps it running.
  });
}

void download_listener::set_tls(const tls& https) {
  if (thread_.joinable())
    boost::asio::post(io_, [this, https] { server_.set_tls(https); });
}

} // namespace troupe::admin
