// The Protocol Buffers messages of Sparkplug B.
#pragma once

#include <span>
#include <string_view>

namespace troupe::rules::sql::sparkplug {

enum class type {
  uint32,
  uint64,
  float32,
  float64,
  boolean,
  string,
  bytes, ///< of `bytes_value`, which the spb functions have in Base64
  // Messages.
  payload,
  metric,
  metadata,
  property_set,
  property_set_list,
  property_value,
  data_set,
  row,
  data_set_value,
  metric_template,
  parameter,
};

struct field {
  std::string_view name;
  type holds;
  bool is_repeated = false;
};

/// In the order of their numbers, which count from 1. Empty if it is no
/// message.
std::span<const field> fields_of(type message);

} // namespace troupe::rules::sql::sparkplug
