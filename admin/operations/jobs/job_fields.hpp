#pragma once
// Reads the fields of one JSON object in the definition of a job.

#include "base/result.hpp"

#include <boost/json/value.hpp>

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::admin {

/// `troupe ctl` passes a file on unchecked, so the API's validation is not
/// enough. A missing, `null` or invalid field gives nullopt or an empty value.
class job_fields {
public:
  /// @param object  is borrowed; null is like an object without fields.
  /// @param path    names the object in messages; it is empty for the job.
  /// @param first_error  is shared by the readers of one definition.
  job_fields(const boost::json::value* object, std::string path,
             std::initializer_list<std::string_view> known,
             std::optional<base::error>& first_error);

  /// Whether the field is given, even as `null`.
  bool names(std::string_view name) const;
  /// Returns null if the field is missing or `null`.
  const boost::json::value* find(std::string_view name) const;

  std::optional<std::string> text(std::string_view name,
                                  std::size_t bytes_max) const;
  /// Numbers are taken as text, because the ID of a group is one.
  std::vector<std::string> texts(std::string_view name,
                                 std::size_t items_max) const;
  std::optional<std::uint32_t>
  integer(std::string_view name, std::uint32_t least, std::uint32_t most) const;
  /// Reads a percentage as a share of `devices::whole_share`.
  std::optional<std::uint32_t> share(std::string_view name,
                                     bool may_be_zero) const;
  job_fields inner(std::string_view name,
                   std::initializer_list<std::string_view> known) const;

  /// Notes the error "NAME has to be EXPECTED", unless there is an earlier one.
  void refuse(std::string_view name, std::string_view expected) const;
  /// Like `refuse`, with the error "NAME is missing: it has to be EXPECTED".
  void refuse_missing(std::string_view name, std::string_view expected) const;

private:
  std::string path_to(std::string_view name) const;
  void fail(std::string message) const;

  const boost::json::object* object_;
  std::string path_;
  std::optional<base::error>& first_error_;
};

} // namespace troupe::admin
