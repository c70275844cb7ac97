// The authenticator and the ACL source of Redis.
#include "auth/backends/emqx4_dialect.hpp"
#include "auth/backends/emqx4_replies.hpp"
#include "base/ascii.hpp"
#include "net/drivers/error_codes.hpp"
#include "net/drivers/redis_router.hpp"
#include "net/drivers/server_error.hpp"

#include <boost/json/parse.hpp>

namespace troupe::auth::backends {
namespace {

constexpr auto redis_source_settings = net::drivers::joined(
  net::drivers::redis_settings(false),
  std::to_array<net::drivers::setting>({
    {"cmd", net::drivers::setting::kind::text_template,
     "For logins, HMGET or HGET with a key and fields, such as HMGET "
     "mqtt_user:${username} "
     "password_hash salt. For ACL rules, HGETALL with a key.",
     "", true},
  }),
  dialect_settings, database_timeouts, net::drivers::tls_settings);
constexpr auto redis_login_settings = net::drivers::joined(
  redis_source_settings, hash_settings,
  std::to_array<net::drivers::setting>({
    {"super_cmd", net::drivers::setting::kind::text_template,
     "In the dialect emqx4, the HGET or GET that is sent after an allowed "
     "login. The value 1 marks a superuser."},
  }));

/// Splits at white space outside of quotes, and removes the quotes.
std::vector<std::string> command_words(std::string_view command) {
  std::vector<std::string> words;
  bool in_word = false;
  char quote = '\0';
  for (const char c : command) {
    if (quote == '\0' && std::isspace(static_cast<unsigned char>(c)) != 0) {
      in_word = false;
      continue;
    }
    if (!std::exchange(in_word, true))
      words.emplace_back();
    if (c == quote)
      quote = '\0';
    else if (quote == '\0' && (c == '"' || c == '\''))
      quote = c;
    else
      words.back() += c;
  }
  if (quote != '\0')
    throw net::drivers::bad_setting{"cmd: a quote is not closed"};
  return words;
}

/// The name of the command in lower case, the key's template, and the fields.
std::vector<std::string> checked_command(std::string_view command,
                                         purpose used_for) {
  auto words = command_words(command);
  const auto name = words.empty() ? std::string{} : base::lower_case(words[0]);
  if (used_for == purpose::authorization) {
    if (name != "hgetall" || words.size() != 2)
      throw net::drivers::bad_setting{
        "cmd: must be HGETALL and a key, such as HGETALL mqtt_acl:${username}"};
  } else {
    const auto fields =
      std::span{words}.subspan(std::min<std::size_t>(2, words.size()));
    const auto is_hash = [](const std::string& field) {
      return field == "password_hash" || field == "password";
    };
    if ((name != "hmget" && (name != "hget" || fields.size() != 1))
        || std::none_of(fields.begin(), fields.end(), is_hash))
      throw net::drivers::bad_setting{
        "cmd: must be HMGET or HGET, a key, and fields that include "
        "password_hash, such as "
        "HMGET mqtt_user:${username} password_hash salt"};
    for (const auto& field : fields)
      if (field.find("${") != std::string::npos)
        throw net::drivers::bad_setting{
          "cmd: only the key may have placeholders"};
  }
  words[0] = name;
  return words;
}

/// The words of a login's command in the dialect `emqx4`, in which the fields
/// may have any names, and placeholders.
std::vector<std::string> emqx4_command(const boost::json::object& checked,
                                       const std::string& setting) {
  auto words = command_words(net::drivers::text_of(checked, setting));
  const bool may_have_fields = setting == "cmd";
  if (words.empty() && !may_have_fields)
    return words;
  const auto name = words.empty() ? std::string{} : base::lower_case(words[0]);
  if (!(name == "get" && words.size() == 2)
      && !(name == "hget" && words.size() == 3)
      && !(name == "hmget" && words.size() > 2 && may_have_fields))
    throw net::drivers::bad_setting{
      setting + ": must be GET with a key, or HGET with a key and a field"
      + (may_have_fields ? ", or HMGET with a key and fields" : "")};
  words[0] = name;
  return words;
}

[[noreturn]] void fail_on_unfit_reply() {
  throw net::drivers::unavailable(
    "the reply of Redis does not fit the command");
}

void throw_if_redis_error(const redisReply& answer) {
  const auto error = net::drivers::error_of(answer);
  if (!error)
    return;
  const auto code = error->substr(0, error->find(' '));
  throw net::drivers::server_error{
    code == "WRONGTYPE" ? net::drivers::outcome::kind::rejected
                        : net::drivers::kind_of_redis_error(*error),
    *error, net::drivers::summary_of_redis_error(*error)};
}

void ping_redis(net::drivers::redis_client& client,
                const net::drivers::patience& limit) {
  client.add({"PING"});
  // A user that may only read hashes is not allowed to ping.
  if (const auto error = net::drivers::error_of(*client.next_reply(limit));
      error && !error->starts_with("NOPERM"))
    throw net::drivers::failure{net::drivers::kind_of_redis_error(*error),
                                *error};
}

std::optional<std::string> redis_text(const redisReply* item) {
  if (item->type == REDIS_REPLY_NIL)
    return std::nullopt;
  if (item->type != REDIS_REPLY_STRING)
    fail_on_unfit_reply();
  return std::string{item->str, item->len};
}

std::vector<std::optional<std::string>> redis_texts(const redisReply* list) {
  if (list->type != REDIS_REPLY_ARRAY)
    fail_on_unfit_reply();
  std::vector<std::optional<std::string>> texts(list->elements);
  std::transform(list->element, list->element + list->elements, texts.begin(),
                 redis_text);
  return texts;
}

/// @param value  an action, or JSON with `action`, `qos` and `retain`.
boost::json::object redis_rule(std::string_view topic, std::string_view value) {
  boost::json::error_code error;
  auto parsed = boost::json::parse(value, error);
  boost::json::object rule;
  if (!error && parsed.is_object())
    rule = std::move(parsed.get_object());
  else
    rule["action"] = value;
  // The fields of a hash have no order, so a denial could come too late.
  if (const auto* permission = rule.if_contains("permission");
      permission != nullptr && *permission != "allow")
    throw net::drivers::rejected(
      "the ACL rule for " + net::drivers::cited(topic)
      + " does not allow; rules in Redis can only allow");
  rule.erase("topics");
  rule["permission"] = "allow";
  rule["topic"] = topic;
  return rule;
}

class redis_backend final : public backend {
public:
  redis_backend(const boost::json::object& checked, purpose used_for)
    : server_{checked, ""},
      timeouts_{checked},
      is_emqx4_{is_emqx4(checked)},
      words_{
        is_emqx4_ && used_for == purpose::authentication
          ? emqx4_command(checked, "cmd")
          : checked_command(net::drivers::text_of(checked, "cmd"), used_for)},
      sends_password_{has_password_placeholder(checked, "cmd")} {
    if (used_for == purpose::authentication)
      scheme_.emplace(checked);
    for (const auto& word : words_)
      templates_.emplace_back(
        word, scheme_ ? template_scope::login : template_scope::client, "cmd");
    for (const auto& word : emqx4_command(checked, "super_cmd"))
      templates_.emplace_back(word, template_scope::client, "super_cmd");
  }

  std::vector<std::string> render(const client_values& client) const override {
    std::vector<std::string> values;
    values.reserve(templates_.size());
    for (const auto& word : templates_) {
      values.push_back(word.render(client));
      // EMQX 4 splits the command there, and so never finds such a key.
      if (is_emqx4_ && values.back().find(' ') != std::string::npos)
        throw std::invalid_argument{"a key or a field has a space"};
    }
    return values;
  }
  bool checks_password() const noexcept override { return scheme_.has_value(); }
  std::unique_ptr<backend_connection>
  connect(const std::stop_token& stop) const override {
    return std::make_unique<connection>(*this, stop);
  }
  std::vector<std::string> secrets() const override {
    return server_.secrets();
  }

private:
  class connection final : public backend_connection {
  public:
    connection(const redis_backend& owner, const std::stop_token& stop)
      : owner_{owner},
        router_{owner.server_,
                net::drivers::patience{owner.timeouts_.connect, stop}} {}

    void check(const std::stop_token& stop) override {
      router_.with_each_primary({owner_.timeouts_.request, stop}, ping_redis);
    }

    reply ask(const query& question, const std::stop_token& stop) override {
      const std::span<const std::string> values{question.values};
      const auto count = owner_.words_.size();
      const auto answer = send(values.first(count), stop);
      net::drivers::without_echo(owner_.sends_password_,
                                 [&] { throw_if_redis_error(*answer); });
      if (!owner_.scheme_)
        return owner_.read_rules(answer.get());
      auto login = owner_.judge_login(answer.get(), question.password);
      if (values.size() > count && login.what == decision::allow)
        read_superuser(*send(values.subspan(count), stop), login);
      return login;
    }

  private:
    net::drivers::redis_reply send(std::span<const std::string> words,
                                   const std::stop_token& stop) {
      const net::drivers::redis_client::command command(words.begin(),
                                                        words.end());
      return router_.ask(command, words[1], {owner_.timeouts_.request, stop});
    }

    /// As in EMQX 4, the login stays allowed after an error.
    static void read_superuser(const redisReply& answer, reply& login) {
      if (const auto error = net::drivers::error_of(answer))
        login.flaw = "super_cmd: " + *error;
      else
        login.who.superuser = redis_text(&answer) == "1";
    }

    const redis_backend& owner_;
    net::drivers::redis_router router_;
  };

  reply judge_login(const redisReply* answer, std::string_view password) const {
    net::drivers::row_set found;
    found.columns.assign(words_.begin() + 2, words_.end());
    std::vector<std::optional<std::string>> row;
    if (words_[0] == "hmget")
      row = redis_texts(answer);
    else
      row.push_back(redis_text(answer));
    if (is_emqx4_) {
      if (!row.empty() && row.front())
        found.rows.push_back(std::move(row));
      return emqx4_login_reply(found, *scheme_, password);
    }
    if (row.size() != found.columns.size())
      fail_on_unfit_reply();
    if (std::any_of(row.begin(), row.end(),
                    [](const auto& field) { return field.has_value(); }))
      found.rows.push_back(std::move(row));
    return login_reply(found, *scheme_, password);
  }

  reply read_rules(const redisReply* answer) const {
    const auto texts = redis_texts(answer);
    net::drivers::demand_few_rows(texts.size() / 2);
    std::vector<std::pair<std::string, std::string>> fields;
    for (std::size_t i = 0; i < texts.size(); i += 2) {
      if (i + 1 == texts.size() || !texts[i] || !texts[i + 1])
        fail_on_unfit_reply();
      fields.emplace_back(*texts[i], *texts[i + 1]);
    }
    if (is_emqx4_)
      return emqx4_hash_reply(fields);
    boost::json::array rules;
    for (const auto& field : fields)
      rules.emplace_back(redis_rule(field.first, field.second));
    return acl_reply(rules);
  }

  net::drivers::redis_options server_;
  timeouts timeouts_;
  bool is_emqx4_;
  std::vector<std::string> words_;
  /// The words of `cmd`, followed by those of `super_cmd`.
  std::vector<request_template> templates_;
  bool sends_password_;
  std::optional<hash_scheme> scheme_; ///< of an authenticator
};

template <purpose UsedFor>
std::unique_ptr<backend>
make_redis_backend(const boost::json::object& checked) {
  return std::make_unique<redis_backend>(checked, UsedFor);
}

} // namespace

void add_redis_types(std::vector<backend_type>& all) {
  all.push_back({purpose::authentication, "password_based:redis", "Redis",
                 redis_login_settings,
                 make_redis_backend<purpose::authentication>});
  all.push_back({purpose::authorization, "redis", "Redis",
                 redis_source_settings,
                 make_redis_backend<purpose::authorization>});
}

} // namespace troupe::auth::backends
