#pragma once
// Which series of a page of metrics a caller may see.

#include "admin/api/api_request.hpp"

#include <string>
#include <string_view>

namespace troupe::admin {

/// A caller who `is_kept_from_names` gets only the series whose labels are
/// known to have no name that a user has chosen, so a new label is hidden by
/// default. A tenant gets the series with its `namespace`.
class metrics_audience {
public:
  explicit metrics_audience(const api_caller& who)
    : tenant_(who.tenant),
      is_stranger_(who.is_kept_from_names) {}

  /// @param page  in the text format of Prometheus
  std::string filter(std::string page) const;

private:
  bool sees(std::string_view sample) const;

  std::string tenant_; ///< empty: none
  bool is_stranger_;
};

} // namespace troupe::admin
