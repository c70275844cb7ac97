// All that a rule can reach besides its message.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

namespace troupe::rules::sql {

class schema_store;

/// The context lacks something through no fault of the message, which is to be
/// evaluated again later.
class not_at_hand : public std::runtime_error {
public:
  enum class cause { asked_for, unavailable, misconfigured };

  not_at_hand(const std::string& reason, cause of)
    : std::runtime_error{reason},
      why{of} {}

  cause why;
};

/// What `kv_store_put` keeps: in memory, bounded. Thread-safe.
class key_value_store {
public:
  explicit key_value_store(std::size_t bytes_max = std::size_t{64} << 20)
    : bytes_max_{bytes_max} {}

  std::optional<std::string> get(const std::string& key) const;
  /// @returns false, and changes nothing, if there is no room.
  bool put(const std::string& key, const std::string& bytes);
  void erase(const std::string& key);

private:
  mutable std::mutex mutex_;
  std::map<std::string, std::string> entries_;
  std::size_t bytes_ = 0;
  std::size_t bytes_max_;
};

/// Called by every thread that evaluates with it.
class context {
public:
  virtual ~context() = default;

  virtual std::chrono::system_clock::time_point now() = 0;
  /// How far local time is ahead of UTC at that moment.
  virtual std::chrono::seconds local_offset(std::chrono::sys_seconds at) = 0;
  /// What the calling thread has used. The time bound is measured in this, so
  /// that a busy machine stops no rule.
  virtual std::chrono::nanoseconds processor_time() = 0;
  virtual std::uint64_t random() = 0;
  /// @param name  starts with `EMQXVAR_`.
  virtual std::optional<std::string> getenv(const std::string& name) = 0;
  virtual key_value_store& store() = 0;
  /// May be null.
  virtual const schema_store* schemas() = 0;
  /// Counts the work that a `budget` reports. False ends the evaluation.
  virtual bool grants_steps(std::size_t) { return true; }
};

/// The machine's clocks, randomness and environment, and a store of its own.
/// Thread-safe: one serves all rules of a node.
class system_context : public context {
public:
  /// @param schemas  outlives it.
  explicit system_context(const schema_store* schemas = nullptr)
    : schemas_{schemas} {}

  std::chrono::system_clock::time_point now() override;
  std::chrono::seconds local_offset(std::chrono::sys_seconds at) override;
  std::chrono::nanoseconds processor_time() override;
  std::uint64_t random() override;
  std::optional<std::string> getenv(const std::string& name) override;
  key_value_store& store() override { return store_; }
  const schema_store* schemas() override { return schemas_; }

private:
  key_value_store store_;
  const schema_store* schemas_;
};

} // namespace troupe::rules::sql
