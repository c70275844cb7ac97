#include "auth/backends/database_replies.hpp"

#include "auth/backends/acl_rules.hpp"
#include "auth/backends/login_fields.hpp"
#include "auth/tenant_name.hpp"
#include "base/ascii.hpp"
#include "net/drivers/failure.hpp"

#include <boost/json/parse.hpp>

namespace troupe::auth::backends {
namespace {

/// The first row's value in the column `name`, in any case. Null for NULL.
const std::string* first_row_field(const net::drivers::row_set& found,
                                   std::string_view name) {
  for (std::size_t i = 0; i < found.columns.size(); ++i)
    if (const auto& field = found.rows.front()[i];
        field && base::lower_case(found.columns[i]) == name)
      return &*field;
  return nullptr;
}

void read_account(const net::drivers::row_set& found, account& who) {
  constexpr auto prefix = client_attributes::placeholder_prefix;
  for (std::size_t i = 0; i < found.columns.size(); ++i)
    if (const auto& field = found.rows.front()[i];
        field && found.columns[i].starts_with(prefix))
      set_attribute(who, found.columns[i].substr(prefix.size()), *field);
  for (std::size_t i = 0; i < found.columns.size(); ++i)
    if (const auto column = base::lower_case(found.columns[i]);
        column == tenant_attribute || column == "client_attrs.tns")
      set_tenant(who, found.rows.front()[i].value_or(std::string{}));
  if (const auto* id = first_row_field(found, "clientid_override"))
    who.client_id = *id;
  if (const auto* flag = first_row_field(found, "is_superuser"))
    who.superuser = means_true(boost::json::value(std::string_view{*flag}));
}

/// A list in a column is JSON.
boost::json::value rule_field(std::string_view column, std::string_view text) {
  if ((column == "topics" || column == "qos") && text.starts_with('[')) {
    boost::json::error_code error;
    auto list = boost::json::parse(text, error);
    if (!error)
      return list;
  }
  return boost::json::value(text);
}

} // namespace

bool has_password_placeholder(const boost::json::object& checked,
                              std::string_view name) {
  return net::drivers::text_of(checked, name).find("${password}")
         != std::string::npos;
}

reply reply_of(password_match match) {
  if (match == password_match::right)
    return {.what = decision::allow, .cause = "password"};
  if (match == password_match::wrong)
    return {.what = decision::deny, .cause = "wrong password"};
  return {.what = decision::deny,
          .cause = "the stored password is missing or has another format",
          .wrong_password = false};
}

reply login_reply(const net::drivers::row_set& found, const hash_scheme& scheme,
                  std::string_view password) {
  if (found.rows.empty())
    return {};
  const auto* stored = first_row_field(found, "password_hash");
  if (stored == nullptr)
    stored = first_row_field(found, "password");
  if (stored == nullptr)
    return reply_of(password_match::unreadable);
  const auto* salt = first_row_field(found, "salt");
  auto made = reply_of(
    scheme.compare(password, *stored, salt != nullptr ? *salt : std::string{}));
  // A wrong password counts towards the lockout of this name, too.
  if (const auto* name = first_row_field(found, "username"))
    made.who.user_name = *name;
  if (made.what == decision::allow)
    read_account(found, made.who);
  return made;
}

void demand_columns(const std::vector<std::string>& columns, purpose used_for) {
  const auto demand = [&](std::string_view name, std::string_view alias) {
    std::string found;
    for (const auto& column : columns) {
      const auto lower = base::lower_case(column);
      if (lower == name || lower == alias)
        return;
      found.append(found.empty() ? "" : ", ").append(column);
    }
    throw net::drivers::misconfigured(
      "query: returns no column " + std::string{name} + "; its columns are "
      + net::drivers::cited(found) + ". Select it, or rename a column with AS");
  };
  if (used_for == purpose::authentication)
    return demand("password_hash", "password");
  demand("permission", "permission");
  demand("action", "action");
  demand("topic", "topics");
}

boost::json::array rules_in(const net::drivers::row_set& found) {
  boost::json::array rules;
  rules.reserve(found.rows.size());
  for (const auto& row : found.rows) {
    boost::json::object fields;
    for (std::size_t i = 0; i < row.size(); ++i)
      if (const auto column = base::lower_case(found.columns[i]); row[i])
        fields[column] = rule_field(column, *row[i]);
    rules.emplace_back(std::move(fields));
  }
  return rules;
}

reply acl_reply(const boost::json::array& rules) {
  auto parsed = acl_from_rules(rules);
  if (!parsed)
    throw net::drivers::rejected(parsed.error().message);
  return {.cause = "no ACL rule matches",
          .rules = std::move(parsed->rules),
          .flaw = std::move(parsed->flaw)};
}

} // namespace troupe::auth::backends
