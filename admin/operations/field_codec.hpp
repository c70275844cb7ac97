#pragma once
// Converts the fields of an operation to and from JSON, for the trip to another
// node. The fields are those that BOOST_DESCRIBE_STRUCT lists.

#include <boost/describe/class.hpp>
#include <boost/describe/members.hpp>
#include <boost/json.hpp>
#include <boost/mp11/algorithm.hpp>

#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

namespace troupe::admin::field_codec {

template <class T>
boost::json::value encode(const T& field) {
  if constexpr (std::is_enum_v<T>) {
    return static_cast<int>(field);
  } else if constexpr (std::is_integral_v<
                         T> || std::is_same_v<T, std::string>) {
    return boost::json::value(field);
  } else if constexpr (boost::mp11::mp_similar<T, std::optional<int>>::value) {
    return field ? encode(*field) : boost::json::value(nullptr);
  } else {
    boost::json::array items;
    for (const auto& item : field)
      items.push_back(encode(item));
    return items;
  }
}

/// Numbers and `true` may also come as text, as `troupe ctl` sends them.
/// @returns false if the value does not fit the type.
template <class T>
bool decode(const boost::json::value& value, T& field) {
  const auto* text = value.if_string();
  if constexpr (std::is_same_v<T, std::string>) {
    if (text != nullptr)
      field.assign(text->data(), text->size());
    return text != nullptr;
  } else if constexpr (std::is_same_v<T, bool>) {
    field = value == true || value == "true";
    return field || value == false || value == "false";
  } else if constexpr (std::is_enum_v<T>) {
    std::underlying_type_t<T> number{};
    const bool valid = decode(value, number);
    field = static_cast<T>(number);
    return valid;
  } else if constexpr (std::is_integral_v<T>) {
    if (text != nullptr) {
      const auto read = std::from_chars(text->begin(), text->end(), field);
      return read.ec == std::errc{} && read.ptr == text->end();
    }
    boost::system::error_code error;
    field = value.to_number<T>(error);
    return !error;
  } else if constexpr (boost::mp11::mp_similar<T, std::optional<int>>::value) {
    field.reset();
    return value.is_null() || decode(value, field.emplace());
  } else {
    field.clear();
    if (!value.is_array())
      return false;
    for (const auto& item : value.get_array())
      if (!decode(item, field.emplace_back()))
        return false;
    return true;
  }
}

template <class Struct, class F>
void for_each_field([[maybe_unused]] F visit) {
  namespace describe = boost::describe;
  if constexpr (!std::is_empty_v<Struct>)
    boost::mp11::mp_for_each<
      describe::describe_members<Struct, describe::mod_public>>(visit);
}

/// Leaves out the fields that have their default value.
template <class Struct>
boost::json::object encode_fields(const Struct& source) {
  const Struct defaults{};
  boost::json::object fields;
  for_each_field<Struct>([&](auto field) {
    if (source.*field.pointer != defaults.*field.pointer)
      fields[field.name] = encode(source.*field.pointer);
  });
  return fields;
}

struct decoded_fields {
  std::size_t count = 0;      ///< of the keys that name a field
  std::string_view invalid{}; ///< a field whose value does not fit, if any
};

template <class Struct>
decoded_fields decode_fields(const boost::json::object& fields,
                             Struct& target) {
  decoded_fields decoded;
  for_each_field<Struct>([&](auto field) {
    if (const auto* value = fields.if_contains(field.name)) {
      ++decoded.count;
      if (!decode(*value, target.*field.pointer))
        decoded.invalid = field.name;
    }
  });
  return decoded;
}

} // namespace troupe::admin::field_codec
