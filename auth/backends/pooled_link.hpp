#pragma once
// The authenticator and the authorizer in front of a worker pool.

#include "auth/backends/worker_pool.hpp"

#include <array>
#include <atomic>
#include <functional>

namespace troupe::auth::backends {

/// What the authenticators and authorizers of all types have. Thread-safe.
class link_common {
public:
  /// @param link_name  must be valid for as long as the process runs.
  link_common(std::string_view link_name, bool ignore_errors)
    : name{link_name},
      ignores_errors{ignore_errors} {}

  void count(decision what) noexcept;
  void count(const authentication_answer& answer) noexcept;
  void add_to(link_stats& stats) const noexcept;

  const std::string_view name;
  const bool ignores_errors;
  // Whether the definition has the placeholder. Set before the link is shared.
  bool has_user_name = true;
  bool has_client_id = false;

private:
  /// By the value of `decision`.
  std::array<std::atomic<std::uint64_t>,
             static_cast<std::size_t>(decision::busy) + 1>
    counts_{};
};

/// The base of the back ends' authenticators. It counts their answers.
class backend_authenticator : public authenticator {
public:
  explicit backend_authenticator(std::shared_ptr<link_common> common)
    : common_{std::move(common)} {}

  std::string_view name() const noexcept final { return common_->name; }
  bool ignores_errors() const noexcept final { return common_->ignores_errors; }
  bool checks_user_name() const noexcept final {
    return common_->has_user_name;
  }
  bool checks_client_id() const noexcept final {
    return common_->has_client_id;
  }
  std::optional<std::uint64_t> version_of(std::string_view) const final {
    return 0;
  }

protected:
  void finish(authentication_answer answer, const answered& then) const {
    common_->count(answer);
    then(std::move(answer));
  }

private:
  std::shared_ptr<link_common> common_;
};

/// The answer to a login for a reply or a failure.
authentication_answer login_answer_of(const query_result& result);

/// The parts of a running back end.
struct link_parts {
  std::shared_ptr<authenticator> login{};
  std::shared_ptr<authorizer> source{};
  /// The first one gives the status. Without any, the link is connected.
  std::vector<std::shared_ptr<worker_pool>> pools{};
  std::function<bool()> has_keys{}; ///< see `link_status`
};

/// The parts of a back end that answers all requests through one pool.
link_parts pooled_parts(purpose used_for, std::shared_ptr<link_common> common,
                        const std::shared_ptr<worker_pool>& pool);

/// The parts of a JWT authenticator.
/// @param target  was made by `jwt_type`.
link_parts jwt_parts(std::shared_ptr<link_common> common,
                     const std::shared_ptr<const backend>& target,
                     thread_group& threads, worker_pool::options options);

} // namespace troupe::auth::backends
