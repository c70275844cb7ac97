#pragma once
// Decides when an OAuth2 access token is used, and when a new one is fetched.

#include <chrono>
#include <string>

namespace troupe::net::drivers {

/// Callers pass the time. Not thread-safe.
class token_policy {
public:
  using clock = std::chrono::steady_clock;
  static constexpr std::chrono::seconds pause_min{1};
  static constexpr std::chrono::seconds pause_max{10};

  /// Empty if there is none that is valid.
  std::string token(clock::time_point now) const;
  /// Whether a token is missing, refused or in the last quarter of its life,
  /// while no pause lasts.
  bool should_fetch(clock::time_point now) const;
  /// Whether the present token has been refused. It may still serve for other
  /// requests during a pause.
  bool is_refused() const { return is_refused_; }

  /// @param asked_at  when the request for the token began
  void fetched(std::string token, clock::time_point asked_at,
               clock::duration lifetime);
  /// Begins a pause. The old token serves until it expires, unless it has been
  /// refused.
  void fetch_failed(clock::time_point now);
  /// A service has answered 401. The refusal of an earlier token is ignored.
  void refused(const std::string& token);
  /// A service has also refused the replacement, so more tokens will not help
  /// soon. This begins a pause.
  void replacement_refused(clock::time_point now);
  void replacement_accepted() { next_pause_ = pause_min; }

private:
  void pause(clock::time_point now);

  std::string token_;
  bool is_refused_ = false;
  clock::time_point renews_at_{};
  clock::time_point expires_at_{};
  clock::time_point paused_until_{};
  std::chrono::seconds next_pause_ = pause_min;
};

} // namespace troupe::net::drivers
