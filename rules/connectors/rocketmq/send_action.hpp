#pragma once
// What an output of a rule is in RocketMQ: topic, key, tag and body.

#include "rules/connectors/connector.hpp"
#include "rules/connectors/rocketmq/route.hpp"
#include "rules/sql/text_template.hpp"

namespace troupe::rules::connectors::rocketmq {

/// Returns the name of a topic or group with the namespace in front.
/// @param setting_name  for the message.
/// @throws bad_setting  RocketMQ does not accept the name.
std::string full_name(const std::string& prefix, const std::string& name,
                      std::string_view setting_name);

class send_action final : public action {
public:
  /// The parts of its records. A key or tag that is missing is empty.
  enum part : std::uint8_t { topic, key, tag, body };

  static settings parameters();
  /// An upper bound of the bytes that the record takes in a batch, once the
  /// broker has added its own fields.
  static std::size_t stored_size(const record& of);

  /// @param prefix    of topics.
  /// @param size_max  the greatest `stored_size`.
  /// @throws bad_setting
  send_action(const boost::json::object& given, std::string prefix,
              std::size_t size_max);

  void render(const sql::value& output, sql::arena& memory,
              record& to) const override;
  routing destinations() const override { return routing::reported; }
  std::string destination_of(const record& made) const override {
    return *made.parts[topic];
  }
  std::uint32_t partition_hash(const record& made) const override {
    return java_hash(queue_key(made));
  }

  /// With the prefix. Empty if it depends on the message.
  const std::string& constant_topic() const { return constant_topic_; }
  /// Records in which this is equal go to the same queue.
  std::string_view queue_key(const record& of) const {
    return by_key_ ? std::string_view{*of.parts[key]} : of.topic;
  }

private:
  sql::text_template topic_;
  sql::text_template key_;
  sql::text_template tag_;
  sql::text_template body_;
  std::string prefix_;
  std::string constant_topic_;
  bool by_key_;
  std::size_t size_max_;
};

} // namespace troupe::rules::connectors::rocketmq
