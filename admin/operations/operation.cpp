#include "admin/operations/operation.hpp"

#include "base/time_text.hpp"

namespace troupe::admin {

boost::json::value text_or_null(const std::string& text) {
  return text.empty() ? boost::json::value(nullptr) : boost::json::value(text);
}

boost::json::value time_or_null(std::int64_t ms) {
  return text_or_null(ms == 0 ? "" : base::print_time(ms));
}

operation::operation(const operation_type& type, void* request)
  : type_(&type),
    request_(request, type.destroy) {
  if (type.traits->changes)
    log_line_ = type.traits->name;
  type.append_log_text(request, log_line_);
}

} // namespace troupe::admin
