#include "auth/backends/emqx4_replies.hpp"

#include "auth/backends/emqx4_dialect.hpp"
#include "net/drivers/failure.hpp"

#include <boost/algorithm/string/replace.hpp>

namespace troupe::auth::backends {
namespace {

using emqx4_row = std::vector<std::optional<std::string>>;

struct acl_column {
  enum : std::uint8_t { allow, ipaddr, username, clientid, access, topic, end };
};

bool read_emqx4_access(std::string_view access, acl_rule& rule) {
  if (access != "1" && access != "2" && access != "3")
    return false;
  rule.subscribe = access != "2";
  rule.publish = access != "1";
  return true;
}

bool read_emqx4_topic(std::string_view text, acl_rule& rule) {
  if (!text.starts_with("eq "))
    return emqx4_topic{text}.add_to(rule);
  auto filter = rule_filter::parse(text.substr(3), true);
  if (text.find("${") != std::string_view::npos
      || !std::holds_alternative<rule_filter>(filter))
    return false;
  rule.topics.push_back(std::get<rule_filter>(std::move(filter)));
  return true;
}

/// All columns that are neither NULL nor empty have to fit the client.
/// @returns what is wrong, or an empty text.
std::string_view read_emqx4_clients(const emqx4_row& row, acl_rule& rule) {
  const auto& address = row[acl_column::ipaddr];
  const auto& user = row[acl_column::username];
  const auto& client = row[acl_column::clientid];
  if (user == "$all")
    return {};
  if (!address && !user && !client)
    return "ipaddr, username and clientid are NULL; the username $all means "
           "all clients";
  if (user && !user->empty())
    rule.users.push_back(*user);
  if (client && !client->empty())
    rule.clients.push_back(*client);
  if (!address || address->empty())
    return {};
  const auto parsed = network::parse(*address);
  if (!std::holds_alternative<network>(parsed))
    return "ipaddr must be an address or a network";
  rule.addresses.push_back(std::get<network>(parsed));
  return {};
}

/// A column that cannot be read does not restrict the rule.
/// @returns what is wrong, or an empty text.
std::string_view read_emqx4_row(const emqx4_row& row, acl_rule& rule) {
  rule.allow = row[acl_column::allow] == "1";
  auto flaw = read_emqx4_clients(row, rule);
  if (!read_emqx4_topic(row[acl_column::topic].value_or(""), rule)) {
    rule.all_topics = true;
    flaw = "topic must be a topic filter without ${, %cida and %cna";
  }
  if (!read_emqx4_access(row[acl_column::access].value_or(""), rule))
    flaw = "access must be 1, 2 or 3";
  if (!rule.allow && row[acl_column::allow] != "0")
    flaw = "allow must be 0 or 1";
  return flaw;
}

/// Whether EMQX 4 could read the row. Otherwise it used no row of the answer.
bool is_valid_in_emqx4(const emqx4_row& row) {
  auto plain = row; // EMQX 4 takes any topic, and host bits in a network.
  if (auto& topic = plain[acl_column::topic])
    topic = "#";
  if (auto& address = plain[acl_column::ipaddr])
    address = address->substr(0, address->find('/'));
  acl_rule unused;
  return read_emqx4_row(plain, unused).empty();
}

/// @param may_allow  false leaves only the rules that deny.
reply reply_with_rules(std::vector<acl_rule> rules, std::string flaw,
                       bool may_allow) {
  std::erase_if(rules, [may_allow](const acl_rule& rule) {
    return (rule.allow && !may_allow)
           || (rule.topics.empty() && !rule.all_topics);
  });
  return {.cause = "no ACL rule matches",
          .rules =
            std::make_shared<const acl>(std::move(rules), decision::ignore),
          .flaw = std::move(flaw)};
}

} // namespace

reply emqx4_login_reply(const net::drivers::row_set& found,
                        const hash_scheme& scheme, std::string_view password) {
  if (found.rows.empty())
    return {};
  if (found.rows.size() > 1)
    return {.cause = "the query returns several rows for the user"};
  const auto& row = found.rows.front();
  if (row.empty() || !row[0] || (row.size() > 1 && !row[1]))
    return reply_of(password_match::unreadable);
  const auto* salt = row.size() > 1 ? &*row[1] : nullptr;
  if (!scheme.fits_emqx4(*row[0], salt))
    return {.what = decision::deny,
            .cause = "the stored hash is not in lower case, or the salt does "
                     "not fit salt_position",
            .wrong_password = false};
  return reply_of(
    scheme.compare(password, *row[0], salt != nullptr ? *salt : std::string{}));
}

void demand_emqx4_columns(const std::vector<std::string>& columns,
                          purpose used_for, bool is_mysql) {
  const bool is_login = used_for == purpose::authentication;
  if (is_login && is_mysql && !columns.empty()
      && (columns[0] != "password"
          || (columns.size() > 1 && columns[1] != "salt")))
    throw net::drivers::misconfigured(
      "query: in the dialect emqx4, MySQL's columns must be named password "
      "and, if there is one, salt; rename them with AS");
  if (is_login ? columns.size() == 1 || columns.size() == 2
               : columns.size() == acl_column::end)
    return;
  throw net::drivers::misconfigured(
    "query: returns " + std::to_string(columns.size())
    + " columns; in the dialect emqx4, select "
    + (is_login ? "the password and, if there is one, the salt"
                : "allow, ipaddr, username, clientid, access and topic")
    + ", in this order");
}

reply emqx4_acl_reply(const net::drivers::row_set& found) {
  std::vector<acl_rule> rules;
  rules.reserve(found.rows.size());
  std::string first_flaw;
  bool may_allow = true;
  if (found.has_bit_column && !found.rows.empty()) {
    first_flaw = "ACL rows with a BIT column allow nothing, as in EMQX 4; "
                 "select the column as NAME + 0";
    may_allow = false;
  }
  for (auto number = found.rows.size(); number != 0; --number) {
    acl_rule rule;
    rule.where = "rule " + std::to_string(number);
    const auto flaw = read_emqx4_row(found.rows[number - 1], rule);
    rule.is_unreadable = !flaw.empty();
    if (rule.is_unreadable) {
      first_flaw = "ACL " + rule.where + ": " + std::string{flaw};
      may_allow = may_allow && is_valid_in_emqx4(found.rows[number - 1]);
    }
    if (!rule.is_unreadable || !rule.allow)
      rules.push_back(std::move(rule));
  }
  return reply_with_rules(std::move(rules), std::move(first_flaw), may_allow);
}

reply emqx4_hash_reply(
  const std::vector<std::pair<std::string, std::string>>& fields) {
  std::vector<acl_rule> rules;
  std::string flaw;
  bool may_allow = true;
  for (const auto& [topic, access] : fields) {
    if (access == "0")
      continue;
    acl_rule rule;
    rule.where = topic;
    rule.allow = true;
    // In Redis, a placeholder may also be a part of a level.
    auto text = boost::algorithm::replace_all_copy(topic, "%u", "${username}");
    boost::algorithm::replace_all(text, "%c", "${clientid}");
    auto filter = rule_filter::parse(text, false);
    if (!read_emqx4_access(access, rule) || topic.find("${") != topic.npos
        || !std::holds_alternative<rule_filter>(filter)) {
      flaw = "the ACL rule for " + net::drivers::cited(topic)
             + " needs a topic filter as its field, and 1, 2 or 3 as its value";
      // EMQX 4 gives the hash up at a value that is no number.
      may_allow = may_allow && !access.empty()
                  && access.find_first_not_of("0123456789") == access.npos;
      continue;
    }
    rule.topics.push_back(std::get<rule_filter>(std::move(filter)));
    rules.push_back(std::move(rule));
  }
  if (!fields.empty()) {
    auto& rest = rules.emplace_back();
    rest.where = "no field";
    rest.all_topics = true;
  }
  return reply_with_rules(std::move(rules), std::move(flaw), may_allow);
}

} // namespace troupe::auth::backends
