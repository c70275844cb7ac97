#pragma once
// Paths and queries of requests, and the call that they mean.

#include "admin/api/api_call.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::admin {

/// `%41` and the like as what they mean. @param plus  `+` is a space, as in
/// queries.
/// @returns nullopt: a wrong escape, a NUL, or not UTF-8.
std::optional<std::string> decode_url(std::string_view text, bool plus);

/// Finds the call for a method and a path. Thread-safe.
class api_router {
public:
  explicit api_router(std::span<const api_subject> all);

  struct found {
    const api_call* call = nullptr;
    /// Segments that the path's places have, as they came.
    std::vector<std::pair<std::string_view, std::string_view>> places{};
    /// The path ends with a slash, after which another route takes a name.
    bool may_lack_name = false;
  };
  /// Why there is none.
  struct missing {
    std::string allowed{}; ///< methods that the path has; empty: no such path
  };
  /// @param path  below the API's own, without query: `/clients/a%2Fb`. It is
  ///              split before anything is decoded.
  std::variant<found, missing> find(std::string_view method,
                                    std::string_view path) const;

private:
  struct route {
    std::vector<std::string_view> segments;
    const api_call* call;
  };
  std::vector<route> routes_; ///< those without places before others
};

/// The segments between slashes; an empty last one is left out.
std::vector<std::string_view> segments_of(std::string_view path);

} // namespace troupe::admin
