#include "admin/operations/devices/device_condition.hpp"

#include "actors/devices/device_catalog.hpp"
#include "admin/operations/devices/device_columns.hpp"
#include "admin/operations/errors.hpp"
#include "base/wall_time.hpp"
#include "devices/events.hpp"
#include "rules/sql/json.hpp"

#include <chrono>
#include <string>

namespace troupe::admin {

namespace {

namespace sql = rules::sql;

/// Makes a column only when the condition asks for it.
class device_columns final : public sql::columns {
public:
  device_columns(const devices::device& subject, const devices::shadow* shadow,
                 const actors::device_catalog& catalog)
    : device_(subject),
      shadow_(shadow),
      catalog_(catalog) {}

  sql::value get(std::string_view name, sql::arena& memory) const override {
    if (name == "attributes")
      return attributes(memory);
    if (name == "reported" || name == "desired")
      return section(name, memory);
    if (name == "group")
      return make_text(memory, catalog_.path_of(device_.settings.group));
    if (name.starts_with("certificate_"))
      return certificate_field(name);
    return field(name);
  }
  std::span<const std::string_view> names() const override { return {}; }

private:
  sql::value field(std::string_view name) const {
    const auto& settings = device_.settings;
    const auto& presence = device_.presence;
    const auto time_of = [](std::int64_t ms) {
      return ms == 0 ? sql::value{} : sql::value::integer(ms);
    };
    const sql::member fields[] = {
      {"name", sql::value::text(device_.name)},
      {"kind", sql::value::text(settings.kind)},
      {"namespace", sql::value::text(settings.tenant)},
      {"enabled", sql::value::boolean(settings.enabled)},
      {"gateway", sql::value::text(settings.gateway)},
      {"status", sql::value::text(devices::name_of(presence.status))},
      {"missing", sql::value::boolean(presence.missing)},
      {"address", sql::value::text(presence.address)},
      {"connected_at", time_of(presence.connected_at_ms)},
      {"disconnected_at", time_of(presence.disconnected_at_ms)},
      {"disconnect_reason", sql::value::text(presence.disconnect_reason)}};
    for (const auto& one : fields)
      if (one.key == name)
        return one.value;
    return {};
  }

  sql::value certificate_field(std::string_view name) const {
    const auto& facts = device_.certificate;
    if (!facts)
      return {};
    if (name == "certificate_issuer")
      return sql::value::text(facts->issuer);
    if (name == "certificate_serial")
      return sql::value::text(facts->serial);
    if (name == "certificate_expires_at")
      return sql::value::integer(facts->expires_at_ms);
    const std::chrono::milliseconds left{facts->expires_at_ms
                                         - base::wall_ms()};
    return sql::value::integer(
      std::chrono::floor<std::chrono::days>(left).count());
  }

  sql::value attributes(sql::arena& memory) const {
    sql::map_builder all{memory, device_.settings.attributes.size()};
    for (const auto& attribute : device_.settings.attributes)
      all.put(attribute.first, sql::value::text(attribute.second));
    return all.finish();
  }

  sql::value section(std::string_view name, sql::arena& memory) const {
    if (shadow_ != nullptr && state_.is_undefined())
      state_ = parse_json(shadow_->state, memory).value_or(sql::value::null());
    return state_.find(name);
  }

  const devices::device& device_;
  const devices::shadow* shadow_;
  const actors::device_catalog& catalog_;
  mutable sql::value state_; ///< of `shadow_`, once it is parsed
};

} // namespace

base::result<rules::sql::statement>
parse_device_condition(std::string_view text) try {
  auto condition = sql::statement::parse_condition(text);
  if (const auto valid = check_device_columns(condition); !valid)
    return valid.error();
  return condition;
} catch (const sql::syntax_error& failure) {
  return ops::invalid(std::string{"where: "} + failure.what());
}

bool may_read_shadow(std::string_view condition) {
  return condition.find("reported") != std::string_view::npos
         || condition.find("desired") != std::string_view::npos;
}

device_condition::device_condition(const sql::statement& condition,
                                   const actors::device_catalog& catalog,
                                   bool sees_shadows)
  : condition_(condition),
    catalog_(catalog) {
  for (const auto& use : condition.column_uses())
    if (!sees_shadows && (use.name == "reported" || use.name == "desired"))
      is_forbidden_ = true;
}

base::result<bool> device_condition::matches(const devices::device& subject,
                                             const devices::shadow* shadow) {
  if (is_forbidden_)
    return base::error{base::error_kind::forbidden,
                       "where: only administrators, and viewers with the scope "
                       "payloads, may search in shadows"};
  memory_.reset();
  const device_columns input{subject, shadow, catalog_};
  const auto done = condition_.evaluate(input, context_, memory_, outputs_);
  if (done.at_bound)
    return ops::invalid("where: " + done.reason);
  return done.verdict == sql::verdict::passed;
}

} // namespace troupe::admin
