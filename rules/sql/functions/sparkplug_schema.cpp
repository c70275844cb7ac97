#include "rules/sql/functions/sparkplug_schema.hpp"

namespace troupe::rules::sql::sparkplug {

namespace {

constexpr bool repeated = true;

constexpr field payload_fields[] = {
  {"timestamp", type::uint64}, {"metrics", type::metric, repeated},
  {"seq", type::uint64},       {"uuid", type::string},
  {"body", type::string},
};

constexpr field metric_fields[] = {
  {"name", type::string},
  {"alias", type::uint64},
  {"timestamp", type::uint64},
  {"datatype", type::uint32},
  {"is_historical", type::boolean},
  {"is_transient", type::boolean},
  {"is_null", type::boolean},
  {"metadata", type::metadata},
  {"properties", type::property_set},
  {"int_value", type::uint32},
  {"long_value", type::uint64},
  {"float_value", type::float32},
  {"double_value", type::float64},
  {"boolean_value", type::boolean},
  {"string_value", type::string},
  {"bytes_value", type::bytes},
  {"dataset_value", type::data_set},
  {"template_value", type::metric_template},
};

constexpr field metadata_fields[] = {
  {"is_multi_part", type::boolean},
  {"content_type", type::string},
  {"size", type::uint64},
  {"seq", type::uint64},
  {"file_name", type::string},
  {"file_type", type::string},
  {"md5", type::string},
  {"description", type::string},
};

constexpr field property_set_fields[] = {
  {"keys", type::string, repeated},
  {"values", type::property_value, repeated},
};

constexpr field property_set_list_fields[] = {
  {"propertyset", type::property_set, repeated},
};

constexpr field property_value_fields[] = {
  {"type", type::uint32},
  {"is_null", type::boolean},
  {"int_value", type::uint32},
  {"long_value", type::uint64},
  {"float_value", type::float32},
  {"double_value", type::float64},
  {"boolean_value", type::boolean},
  {"string_value", type::string},
  {"propertyset_value", type::property_set},
  {"propertysets_value", type::property_set_list},
};

constexpr field data_set_fields[] = {
  {"num_of_columns", type::uint64},
  {"columns", type::string, repeated},
  {"types", type::uint32, repeated},
  {"rows", type::row, repeated},
};

constexpr field row_fields[] = {
  {"elements", type::data_set_value, repeated},
};

constexpr field data_set_value_fields[] = {
  {"int_value", type::uint32},      {"long_value", type::uint64},
  {"float_value", type::float32},   {"double_value", type::float64},
  {"boolean_value", type::boolean}, {"string_value", type::string},
};

constexpr field metric_template_fields[] = {
  {"version", type::string},
  {"metrics", type::metric, repeated},
  {"parameters", type::parameter, repeated},
  {"template_ref", type::string},
  {"is_definition", type::boolean},
};

constexpr field parameter_fields[] = {
  {"name", type::string},           {"type", type::uint32},
  {"int_value", type::uint32},      {"long_value", type::uint64},
  {"float_value", type::float32},   {"double_value", type::float64},
  {"boolean_value", type::boolean}, {"string_value", type::string},
};

} // namespace

std::span<const field> fields_of(type message) {
  switch (message) {
  case type::payload:
    return payload_fields;
  case type::metric:
    return metric_fields;
  case type::metadata:
    return metadata_fields;
  case type::property_set:
    return property_set_fields;
  case type::property_set_list:
    return property_set_list_fields;
  case type::property_value:
    return property_value_fields;
  case type::data_set:
    return data_set_fields;
  case type::row:
    return row_fields;
  case type::data_set_value:
    return data_set_value_fields;
  case type::metric_template:
    return metric_template_fields;
  case type::parameter:
    return parameter_fields;
  default:
    return {};
  }
}

} // namespace troupe::rules::sql::sparkplug
