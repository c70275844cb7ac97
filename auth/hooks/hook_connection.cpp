#include "auth/hooks/hook_connection.hpp"

#include "net/drivers/failure.hpp"

namespace troupe::auth::hooks {

namespace drivers = net::drivers;

hook_connection::hook_connection(const hook_address& address,
                                 const broker_facts& broker,
                                 const drivers::patience& limit, int bell)
  : channel_{address.server, address.tls, limit, bell} {
  for (const auto version :
       {hook_version::v3, hook_version::v2, hook_version::v1}) {
    encoder_.emplace(version, broker);
    auto answer = call("OnProviderLoaded", encoder_->provider_loaded(), limit);
    if (answer.what == drivers::grpc_answer::kind::unimplemented)
      continue;
    if (answer.what != drivers::grpc_answer::kind::message)
      throw drivers::unavailable("OnProviderLoaded: " + answer.text + ": "
                                 + answer.detail);
    loaded_ = std::move(answer.text);
    decode_registration(loaded_);
    return;
  }
  throw drivers::misconfigured(
    address.server.text()
    + " implements no HookProvider of emqx.exhook.v1, v2 or v3");
}

drivers::grpc_answer hook_connection::call(std::string_view method,
                                           const std::string& request,
                                           const drivers::patience& limit) {
  constexpr std::size_t answer_bytes_max = 1U << 20U;
  channel_.start(encoder_->path_of(method), request, answer_bytes_max);
  for (;;) {
    channel_.flush(limit);
    if (channel_.wait(limit.slice()))
      channel_.receive();
    if (auto answers = channel_.take_answers(); !answers.empty())
      return std::move(answers.front());
    limit.demand();
  }
}

void hook_connection::unload(const drivers::patience& limit) {
  call("OnProviderUnloaded", encoder_->provider_unloaded(), limit);
}

base::result<void> test_hook_server(const boost::json::object& checked,
                                    const broker_facts& broker,
                                    const std::stop_token& stop) {
  const auto tried = drivers::attempt([&] {
    const drivers::patience limit{hook_settings{checked}.request_timeout, stop};
    const hook_connection probe{address_of(checked), broker, limit};
  });
  if (tried.what != drivers::outcome::kind::done)
    return base::error{base::error_kind::unavailable, tried.reason};
  return {};
}

} // namespace troupe::auth::hooks
