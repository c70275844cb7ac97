#pragma once
// An action that archives the outputs of a rule as JSON Lines in a bucket.

#include "net/drivers/s3_client.hpp"
#include "rules/connectors/connector.hpp"
#include "rules/connectors/s3/object_names.hpp"

#include <chrono>
#include <cstdint>
#include <stop_token>
#include <string>

namespace troupe::rules::connectors {

/// Sinks write its objects with an `archive_lane`. Only replayed dead letters
/// go through `connection::send`.
class s3_action final : public action {
public:
  /// @param parameters  checked, and with the action's name as `action`.
  /// @throws bad_setting
  s3_action(s3_options storage, const boost::json::object& parameters);

  /// The only part is a line of JSON, with its line feed.
  void render(const sql::value& output, sql::arena& memory,
              record& to) const override;
  std::chrono::milliseconds batch_time_min() const override {
    return std::chrono::milliseconds{250};
  }

  s3_client client_for(std::string name, std::stop_token stop) const;

  const std::string bucket;
  const object_names names;
  // An object stands for at most so many messages, and bytes of messages:
  const std::uint64_t messages_max;
  const std::uint64_t bytes_max;

private:
  s3_options storage_;
};

} // namespace troupe::rules::connectors
