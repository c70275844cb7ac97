#include "server/access/attribute_initializer.hpp"

#include "auth/placeholders.hpp"
#include "auth/tenant_name.hpp"
#include "base/ascii.hpp"
#include "config/text.hpp"
#include "protocol/codec.hpp"
#include "rules/sql/json.hpp"
#include "rules/sql/statement.hpp"

#include <cctype>
#include <memory>

namespace troupe::server {

namespace {

/// What an expression may read. The password is left out, because attributes
/// are shown to operators and rules.
class connect_columns final : public rules::sql::columns {
public:
  connect_columns(const auth::identity& who, protocol::bytes_view properties,
                  const auth::client_attributes& earlier)
    : who_(who),
      properties_(properties),
      earlier_(earlier) {}

  rules::sql::value get(std::string_view name,
                        rules::sql::arena& memory) const override {
    using rules::sql::value;
    if (name == "user_property" || name == "client_attrs") {
      rules::sql::map_builder map{memory};
      const auto put = [&](std::string_view key, std::string_view text) {
        map.put(key, value::text(text));
      };
      if (name == "user_property")
        protocol::for_each_user_property(properties_, put);
      else
        for (const auto& entry : earlier_.entries())
          put(entry.first, entry.second);
      return map.finish();
    }
    const auto text = auth::placeholder_text(name == "cn"   ? "cert_common_name"
                                             : name == "dn" ? "cert_subject"
                                                            : name,
                                             who_);
    return text && !text->empty() ? make_text(memory, *text) : value{};
  }
  std::span<const std::string_view> names() const override { return {}; }

private:
  const auth::identity& who_;
  protocol::bytes_view properties_;
  const auth::client_attributes& earlier_;
};

struct attribute_expression {
  std::string name;
  rules::sql::statement statement;
};

/// Whether the word `jq` is followed by a parenthesis.
bool calls_jq(std::string_view expression) {
  auto text = base::lower_case(expression);
  std::erase_if(text, [](unsigned char c) { return std::isspace(c) != 0; });
  return text.find("jq(") != std::string::npos;
}

base::result<attribute_expression>
compile_attribute(const config::text_table& entry) {
  const auto expression = entry.find("expression");
  const auto name = entry.find("set_as_attr");
  const auto invalid = [](std::string message) {
    return base::error{base::error_kind::invalid, std::move(message)};
  };
  if (expression == entry.end() || name == entry.end() || entry.size() != 2)
    return invalid("needs exactly the keys expression and set_as_attr");
  if (!auth::client_attributes::is_name(name->second))
    return invalid("set_as_attr = " + config::quoted(name->second)
                   + " must have 1 to 64 letters, digits, _ and -");
  if (name->second == auth::tenant_attribute)
    return invalid("set_as_attr = \"tns\" would let clients choose their "
                   "tenant; take it from the user, a back end or the listener");
  if (calls_jq(expression->second))
    return invalid("the expression calls jq, which would delay other clients");
  try {
    return attribute_expression{
      name->second, rules::sql::statement::parse("SELECT\n" + expression->second
                                                 + "\nAS result FROM \"t\"")};
  } catch (const rules::sql::syntax_error& error) {
    // The expression is the second line of the statement.
    std::string_view text = error.what();
    constexpr std::string_view own_line = "line 2, ";
    if (text.starts_with(own_line))
      text.remove_prefix(own_line.size());
    else if (const auto end = text.find(": "); end != std::string_view::npos)
      text.remove_prefix(end + 2);
    return invalid("the expression " + config::quoted(expression->second)
                   + " is invalid: " + std::string{text});
  }
}

struct attribute_expressions {
  std::vector<attribute_expression> all;
  rules::sql::system_context context;

  auth::client_attributes evaluate(const auth::identity& who,
                                   protocol::bytes_view properties) {
    auth::client_attributes made;
    const connect_columns columns{who, properties, made};
    rules::sql::arena memory{std::size_t{1} << 20U};
    std::vector<rules::sql::value> outputs;
    for (const auto& one : all) {
      memory.reset();
      if (one.statement.evaluate(columns, context, memory, outputs).verdict
          != rules::sql::verdict::passed)
        continue;
      const auto result = outputs.front().find("result");
      if (!result.is_text() && !result.is_number() && !result.is_boolean())
        continue;
      // The result may borrow from `made`, so it is copied first.
      if (const auto text = rules::sql::to_text(result); !text.empty())
        made.set(one.name, text);
    }
    return made;
  }
};

} // namespace

base::result<attribute_initializer>
make_attribute_initializer(const config::table_list& entries) {
  if (entries.tables.empty())
    return attribute_initializer{};
  const auto expressions = std::make_shared<attribute_expressions>();
  for (const auto& entry : entries.tables) {
    auto compiled = compile_attribute(entry);
    if (!compiled)
      return base::error{base::error_kind::invalid,
                         "mqtt.client_attrs_init, entry "
                           + std::to_string(expressions->all.size() + 1) + ": "
                           + compiled.error().message};
    expressions->all.push_back(std::move(*compiled));
  }
  return attribute_initializer{
    [expressions](const auth::identity& who, protocol::bytes_view properties) {
      return expressions->evaluate(who, properties);
    }};
}

} // namespace troupe::server
