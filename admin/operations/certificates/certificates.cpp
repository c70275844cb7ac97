#include "admin/operations/certificates/certificates.hpp"

#include "admin/operations/operation_table.hpp"
#include "base/wall_time.hpp"
#include "server/broker.hpp"

namespace troupe::admin::ops {

operation_result list_certificates::run(const control_context& context) const {
  constexpr std::int64_t day_ms = 86'400'000;
  const auto now_ms = base::wall_ms();
  const auto warning = context.broker.settings().alarms.certificate_expiry;
  boost::json::array rows;
  for (const auto& one : context.broker.certificates()) {
    const auto left_ms = one.expires_at_ms - now_ms;
    rows.push_back(boost::json::object{
      {"used_by", one.used_by},
      {"kind", std::string{one.kind}},
      {"file", one.file},
      {"subject", one.subject},
      {"not_after", base::print_time(one.expires_at_ms)},
      {"days_left", left_ms / day_ms - (left_ms < 0 ? 1 : 0)},
      {"expires_soon", one.expires_soon(now_ms, warning)}});
  }
  return boost::json::value(std::move(rows));
}

operation_list certificate_operations() {
  return entries_of<list_certificates>;
}

} // namespace troupe::admin::ops
