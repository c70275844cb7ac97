#include "auth/backends/runtime.hpp"

#include "auth/backends/backend_types.hpp"
#include "auth/backends/pooled_link.hpp"

#include <boost/json/serialize.hpp>

#include <algorithm>
#include <set>

namespace troupe::auth::backends {

namespace drivers = net::drivers;

namespace {

/// Stands in for a definition that this node cannot use. Leaving the link out
/// of its chain would let clients pass that it might have refused.
class unusable_backend final : public backend {
public:
  explicit unusable_backend(std::string reason) : reason_{std::move(reason)} {}

  std::unique_ptr<backend_connection>
  connect(const std::stop_token&) const override {
    throw drivers::misconfigured(reason_);
  }

private:
  std::string reason_;
};

class running_link final : public backend_link {
public:
  running_link(std::shared_ptr<link_common> common, link_parts parts)
    : common_{std::move(common)},
      parts_{std::move(parts)} {}
  running_link(const running_link&) = delete;
  running_link& operator=(const running_link&) = delete;
  ~running_link() override {
    for (const auto& pool : parts_.pools)
      pool->retire();
  }

  std::shared_ptr<authenticator> as_authenticator() const override {
    return parts_.login;
  }
  std::shared_ptr<authorizer> as_authorizer() const override {
    return parts_.source;
  }

  link_status status() const override {
    auto now = parts_.pools.empty() ? link_status{link_status::state::connected}
                                    : parts_.pools.front()->status();
    now.has_keys = parts_.has_keys && parts_.has_keys();
    return now;
  }

  link_stats stats() const override {
    link_stats sum;
    common_->add_to(sum);
    for (const auto& pool : parts_.pools)
      pool->add_to(sum);
    return sum;
  }

  void reset_cache() override {
    for (const auto& pool : parts_.pools)
      pool->reset_cache();
  }

private:
  std::shared_ptr<link_common> common_;
  link_parts parts_;
};

/// Verdicts refer to the name of a link, and may outlive the link.
std::string_view permanent_name(const std::string& id) {
  static std::mutex mutex;
  static std::set<std::string> names;
  const std::lock_guard lock{mutex};
  return *names.insert(id).first;
}

} // namespace

runtime::runtime() : threads_{std::make_unique<thread_group>()} {}

runtime::~runtime() { stop(); }

std::shared_ptr<backend_link>
runtime::start(purpose used_for, const boost::json::object& definition,
               const link_options& options) {
  const auto common = std::make_shared<link_common>(
    permanent_name(id_of(used_for, definition)),
    drivers::text_of(definition, "on_error") == "ignore");
  // The request for superusers has no say in the login.
  auto login = definition;
  for (const auto* key : {"super_req", "super_query", "super_cmd"})
    login.erase(key);
  const auto text = boost::json::serialize(login);
  common->has_user_name = text.contains("${username}");
  common->has_client_id = text.contains("${clientid}");
  worker_pool::options chosen{.link = options, .queue_max = 50'000};
  if (used_for == purpose::authentication) {
    chosen.link.stale_max = {};
    // A client that waits for its account gets in soon. Until then, it is
    // refused anew at most 16 times a minute, which is below the default
    // lockout.
    chosen.link.refusal_ttl = std::chrono::seconds{4};
  }

  const auto parsed = parse_definition(used_for, definition);
  std::shared_ptr<const backend> target;
  if (parsed) {
    const auto count = [&](std::string_view name) {
      return static_cast<std::size_t>(
        drivers::integer_of(parsed->settings, name));
    };
    chosen.size = count("pool_size");
    chosen.queue_max = count("queue_max");
    for (const auto* name :
         {"connect_timeout", "request_timeout", "query_timeout"})
      if (const auto limit = drivers::duration_of(parsed->settings, name);
          limit.count() != 0)
        chosen.quick_failure = std::min(chosen.quick_failure, limit / 2);
    target = parsed->target;
  } else {
    target = std::make_shared<unusable_backend>(parsed.error().message);
  }
  return std::make_shared<running_link>(
    common, parsed && common->name == jwt_type().id
              ? jwt_parts(common, target, *threads_, chosen)
              : pooled_parts(used_for, common,
                             worker_pool::start(*threads_, target, chosen)));
}

void runtime::stop() { threads_->stop(); }

} // namespace troupe::auth::backends
