#pragma once
// The fields that connectors, actions, sources and access back ends share.

#include "admin/api/api_call.hpp"

namespace troupe::admin::driver_schema {

inline constexpr api_field node_fields[] = {
  text("node", "The name of the node").must(),
  text("status", "The status on that node").must(),
  text("status_reason", "The last error on that node").or_null(),
};
inline constexpr api_field nodes =
  object("node_status", "The status on each node", node_fields).many();

/// Among the fields of a response, this says that the object also has the
/// settings of its type. Generated clients would otherwise drop or refuse them.
inline constexpr api_field further_settings = any("*", {});

/// A row of `drivers::describe`.
inline constexpr api_field setting_fields[] = {
  text("name", "The name; ssl.enable is enable in the object ssl").must(),
  text("type", "The type of the value")
    .one_of("text|secret|text_template|integer|boolean|duration|texts|map|any")
    .must(),
  text("help", "The description of the setting").must(),
  boolean("required", "Whether a definition must have the setting").must(),
  any("default", "The default value, or null").must(),
  text("choices", "The allowed values; empty means any").many().must(),
};

} // namespace troupe::admin::driver_schema
