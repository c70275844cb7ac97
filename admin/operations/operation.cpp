#include "admin/operations/operation.hpp"

namespace troupe::admin {

operation::operation(const operation_type& type, void* request)
  : type_(&type),
    request_(request, type.destroy) {
  if (type.traits->changes)
    log_line_ = type.traits->name;
  type.append_log_text(request, log_line_);
}

} // namespace troupe::admin
