#pragma once
// Which series of a page of metrics a caller may see.

#include "admin/api/api_request.hpp"

#include <string>
#include <string_view>

namespace troupe::admin {

/// Where tenants exist, a caller without credentials gets only the series whose
/// labels are known to have no name that a user has chosen, so a new label is
/// hidden by default. A tenant gets the series with its `namespace`.
class metrics_audience {
public:
  metrics_audience(const api_caller& who, bool has_tenants)
    : tenant_(who.tenant),
      is_stranger_(has_tenants && who.as == api_caller::kind::nobody) {}

  /// @param page  in the text format of Prometheus
  std::string filter(std::string page) const;

private:
  bool sees(std::string_view sample) const;

  std::string tenant_; ///< empty: none
  bool is_stranger_;
};

} // namespace troupe::admin
