#pragma once
// The Protobuf messages of EMQX's service `HookProvider`.

#include "auth/hooks/hook_table.hpp"

#include <chrono>

namespace troupe::auth::hooks {

/// `v1` is that of EMQX 4.3 and 4.4, `v2` of 5.0 to 5.8, and `v3` of later
/// ones.
enum class hook_version : std::uint8_t { v1 = 1, v2, v3 };

std::string version_name(hook_version version);
/// The name in EMQX 5, such as `client.authorize`.
std::string_view point_name(hook_point point);

/// What requests say about the broker.
struct broker_facts {
  std::string node;
  std::string cluster;
  std::chrono::steady_clock::time_point started_at =
    std::chrono::steady_clock::now();
};

class hook_encoder {
public:
  hook_encoder(hook_version version, broker_facts broker);

  hook_version version() const noexcept { return version_; }
  std::string path_of(std::string_view method) const;
  const std::string& path_of(hook_point point) const {
    return paths_[index_of(point)];
  }

  std::string provider_loaded() const;
  std::string provider_unloaded() const;
  std::string encode(const hook_request& request) const;

private:
  hook_version version_;
  broker_facts broker_;
  std::string meta_; ///< the encoded `RequestMeta`, which `v1` lacks
  std::array<std::string, hook_point_count> paths_;
};

/// @throws net::drivers::failure  The answer is malformed.
registration decode_registration(std::string_view answer);
/// The reply borrows from `answer`.
/// @throws net::drivers::failure  The answer is malformed.
hook_reply decode_reply(hook_point point, std::string_view answer);

} // namespace troupe::auth::hooks
