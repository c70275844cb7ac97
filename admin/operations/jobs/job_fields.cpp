#include "admin/operations/jobs/job_fields.hpp"

#include "admin/operations/errors.hpp"
#include "devices/job.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace troupe::admin {

namespace json = boost::json;

namespace {

std::optional<std::string> job_field_text(const json::value& value) {
  if (const auto* text = value.if_string())
    return std::string{text->data(), text->size()};
  if (value.is_int64())
    return std::to_string(value.get_int64());
  return std::nullopt;
}

} // namespace

job_fields::job_fields(const json::value* object, std::string path,
                       std::initializer_list<std::string_view> known,
                       std::optional<base::error>& first_error)
  : object_(object == nullptr ? nullptr : object->if_object()),
    path_(std::move(path)),
    first_error_(first_error) {
  if (object_ == nullptr) {
    if (object != nullptr)
      fail((path_.empty() ? "the job" : path_) + " has to be a JSON object");
    return;
  }
  for (const auto& field : *object_) {
    const std::string_view name{field.key().data(), field.key().size()};
    if (std::find(known.begin(), known.end(), name) != known.end())
      continue;
    fail("there is no field "
         + path_to(server::printable(server::shortened(name, 64)))
         + fmt::format("; there are: {}",
                       fmt::join(known.begin(), known.end(), ", ")));
    return;
  }
}

bool job_fields::names(std::string_view name) const {
  return object_ != nullptr && object_->contains(name);
}

const json::value* job_fields::find(std::string_view name) const {
  const auto* value = object_ == nullptr ? nullptr : object_->if_contains(name);
  return value == nullptr || value->is_null() ? nullptr : value;
}

std::optional<std::string> job_fields::text(std::string_view name,
                                            std::size_t bytes_max) const {
  const auto* value = find(name);
  if (value == nullptr)
    return std::nullopt;
  if (auto found = job_field_text(*value); found && found->size() <= bytes_max)
    return found;
  refuse(name, "a text of at most " + std::to_string(bytes_max) + " bytes");
  return std::nullopt;
}

std::vector<std::string> job_fields::texts(std::string_view name,
                                           std::size_t items_max) const {
  std::vector<std::string> items;
  const auto* value = find(name);
  if (value == nullptr)
    return items;
  const auto* array = value->if_array();
  if (array != nullptr && !array->empty() && array->size() <= items_max) {
    for (const auto& item : *array)
      if (auto found = job_field_text(item))
        items.push_back(std::move(*found));
    if (items.size() == array->size())
      return items;
  }
  refuse(name, "an array of 1 to " + std::to_string(items_max) + " texts");
  return {};
}

std::optional<std::uint32_t> job_fields::integer(std::string_view name,
                                                 std::uint32_t least,
                                                 std::uint32_t most) const {
  const auto* value = find(name);
  if (value == nullptr)
    return std::nullopt;
  boost::system::error_code error;
  const auto number = value->to_number<std::uint32_t>(error);
  if (!error && number >= least && number <= most)
    return number;
  refuse(name, "a whole number from " + std::to_string(least) + " to "
                 + std::to_string(most));
  return std::nullopt;
}

std::optional<std::uint32_t> job_fields::share(std::string_view name,
                                               bool may_be_zero) const {
  const auto* value = find(name);
  if (value == nullptr)
    return std::nullopt;
  const auto hundredths =
    value->is_number() ? std::round(value->to_number<double>() * 100) : -1.0;
  if (hundredths >= (may_be_zero ? 0 : 1) && hundredths <= devices::whole_share)
    return static_cast<std::uint32_t>(hundredths);
  refuse(name,
         may_be_zero ? "a number from 0 to 100" : "a number from 0.01 to 100");
  return std::nullopt;
}

job_fields
job_fields::inner(std::string_view name,
                  std::initializer_list<std::string_view> known) const {
  return {find(name), path_to(name), known, first_error_};
}

void job_fields::refuse(std::string_view name,
                        std::string_view expected) const {
  fail(path_to(name).append(" has to be ").append(expected));
}

void job_fields::refuse_missing(std::string_view name,
                                std::string_view expected) const {
  fail(path_to(name).append(" is missing: it has to be ").append(expected));
}

std::string job_fields::path_to(std::string_view name) const {
  return (path_.empty() ? path_ : path_ + '.') + std::string{name};
}

void job_fields::fail(std::string message) const {
  if (!first_error_)
    first_error_ = ops::invalid(std::move(message));
}

} // namespace troupe::admin
