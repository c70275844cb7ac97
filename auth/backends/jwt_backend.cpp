// The JWT authenticator. An HMAC is verified on the calling thread. Public keys
// are too slow for a reactor, so workers verify those signatures.
#include "auth/backends/backend_types.hpp"
#include "auth/backends/emqx4_dialect.hpp"
#include "auth/backends/jwt_key_set.hpp"
#include "auth/backends/pooled_link.hpp"
#include "base/secrets.hpp"
#include "base/text_file.hpp"
#include "base/wall_time.hpp"
#include "net/drivers/named_files.hpp"
#include "net/drivers/tls.hpp"

#include <algorithm>
#include <filesystem>

namespace troupe::auth::backends {

namespace json = boost::json;
namespace drivers = net::drivers;

namespace {

constexpr auto jwt_settings = drivers::joined(
  std::to_array<drivers::setting>({
    {"from", drivers::setting::kind::text,
     "The field of CONNECT that has the token.", R"("password")", false,
     "password|username"},
    {"algorithm", drivers::setting::kind::text,
     "Whether tokens are verified with secret or with public_key. It is not "
     "needed with use_jwks.",
     "", false, "hmac-based|public-key"},
    {"secret", drivers::setting::kind::secret,
     "The secret for HS256, HS384 and HS512."},
    {"secret_base64_encoded", drivers::setting::kind::boolean,
     "Whether the secret is written in base64.", "false"},
    {"public_key", drivers::setting::kind::text,
     "The public key in PEM format, or the path of its file."},
    {"use_jwks", drivers::setting::kind::boolean,
     "Whether the keys are fetched from endpoint.", "false"},
    {.name = "endpoint", .help = "The URL of the JWKS.", .is_url = true},
    {"headers", drivers::setting::kind::map,
     "The headers of the request for the JWKS."},
    {"refresh_interval", drivers::setting::kind::integer,
     "The seconds between two requests for the JWKS.", "300", false, "", 1,
     31'536'000},
    {"name_claim", drivers::setting::kind::text,
     "The claim that has the client's user name, such as sub. With any, the "
     "token does not prove the user name."},
    {"audience", drivers::setting::kind::text,
     "The value that the claim aud must have. With any, tokens for the "
     "issuer's other services are accepted too."},
    {"verify_claims", drivers::setting::kind::any,
     R"(The claims that a token must have, such as {"sub": "${username}"}.)"},
    {"acl_claim_name", drivers::setting::kind::text,
     "The claim that has the client's ACL rules.", R"("acl")", true},
    {"disconnect_after_expire", drivers::setting::kind::boolean,
     "Whether a client is disconnected when its token expires.", "true"},
    {"on_missing_jwt", drivers::setting::kind::text,
     "The answer for a client without a token.", R"("ignore")", false,
     "ignore|deny"},
    drivers::timeout_setting(
      "connect_timeout", "The time limit for connecting to the JWKS endpoint.",
      R"("5s")"),
    drivers::timeout_setting(
      "request_timeout", "The time limit for fetching the JWKS.", R"("5s")"),
  }),
  dialect_settings, drivers::tls_settings);

constexpr std::string_view pem_marker = "-----BEGIN ";
constexpr std::string_view bad_signature =
  "no key fits the token's signature, alg and kid";

jwt_secret secret_in(const json::object& settings) {
  auto secret = drivers::secret_of(settings, "secret");
  if (drivers::boolean_of(settings, "secret_base64_encoded")) {
    std::replace(secret.begin(), secret.end(), '+', '-');
    std::replace(secret.begin(), secret.end(), '/', '_');
    auto decoded = from_base64url(secret);
    if (!decoded)
      throw drivers::bad_setting{
        "secret: must be base64, since secret_base64_encoded is true"};
    secret = std::move(*decoded);
  }
  if (secret.empty())
    throw drivers::bad_setting{"secret: is needed for hmac-based"};
  if (secret.find(pem_marker) != std::string::npos
      && secret.find("PRIVATE KEY-----") == std::string::npos)
    throw drivers::bad_setting{
      "secret: is a public key, with which anybody could sign tokens; use "
      "algorithm public-key and public_key"};
  return jwt_secret{secret};
}

jwt_public_key public_key_in(const json::object& settings) {
  auto pem = drivers::text_of(settings, "public_key");
  if (pem.empty())
    throw drivers::bad_setting{"public_key: is needed for public-key"};
  if (pem.find(pem_marker) == std::string::npos) {
    try {
      pem = base::read_text_file(pem.starts_with("file://")
                                   ? pem.substr(7)
                                   : drivers::resolved_path(pem),
                                 65'535);
    } catch (const std::filesystem::filesystem_error& failed) {
      throw drivers::bad_setting{
        "public_key: is not in PEM format, and cannot be read as a file: "
        + failed.code().message()};
    } catch (const base::wrong_encoding& why) {
      throw drivers::bad_setting{std::string{"public_key: "} + why.what()};
    }
  }
  auto key = jwt_public_key::from_pem(pem);
  if (!key)
    throw drivers::bad_setting{"public_key: " + key.error().message};
  return std::move(*key);
}

/// EMQX 4 takes any three parts for a token if the second one is base64url.
bool is_token_for_emqx4(std::string_view text) {
  if (std::count(text.begin(), text.end(), '.') != 2)
    return false;
  const auto begin = text.find('.') + 1;
  return from_base64url(text.substr(begin, text.rfind('.') - begin))
    .has_value();
}

/// Verifies the token in a query with the current public keys.
class signature_checker final : public backend_connection {
public:
  explicit signature_checker(const jwt_key_store& store) : store_{store} {}

  void check(const std::stop_token&) override {}

  reply ask(const query& asked, const std::stop_token&) override {
    const auto keys = store_.current(jwt_key_store::clock::now());
    if (!keys)
      throw drivers::rejected("the keys of the JWKS are out of date");
    const auto token = jwt_token::parse(asked.values.at(0));
    if (token && keys->verifies(*token))
      return {decision::allow, "token"};
    return {decision::ignore, bad_signature};
  }

private:
  const jwt_key_store& store_;
};

class signature_backend final : public backend {
public:
  explicit signature_backend(std::shared_ptr<const jwt_key_store> store)
    : store_{std::move(store)} {}

  std::unique_ptr<backend_connection>
  connect(const std::stop_token&) const override {
    return std::make_unique<signature_checker>(*store_);
  }

private:
  std::shared_ptr<const jwt_key_store> store_;
};

/// The parsed settings. As a back end, it serves the connection test.
struct jwt_backend final : backend {
  explicit jwt_backend(const json::object& settings)
    : claims{settings},
      from_user_name{drivers::text_of(settings, "from") == "username"},
      requires_token{drivers::text_of(settings, "on_missing_jwt") == "deny"},
      speaks_emqx4{is_emqx4(settings)},
      refresh_interval{drivers::integer_of(settings, "refresh_interval")} {
    const auto algorithm = drivers::text_of(settings, "algorithm");
    if (drivers::text_of(settings, "public_key").find("PRIVATE KEY-----")
        != std::string::npos) // It would be shown, even if it is not used.
      public_key_in(settings);
    if (drivers::boolean_of(settings, "use_jwks")) {
      jwks = make_jwks_backend(settings, keys);
    } else if (algorithm == "hmac-based") {
      secret = secret_in(settings);
    } else if (algorithm == "public-key") {
      keys->replace(jwt_key_set{std::vector{public_key_in(settings)}},
                    jwt_key_store::clock::time_point::max());
    } else {
      throw drivers::bad_setting{"algorithm: must be hmac-based or public-key, "
                                 "unless use_jwks is true"};
    }
  }

  std::unique_ptr<backend_connection>
  connect(const std::stop_token& stop) const override {
    if (jwks)
      return jwks->connect(stop);
    return std::make_unique<signature_checker>(*keys);
  }
  std::vector<std::string> secrets() const override {
    return jwks ? jwks->secrets() : std::vector<std::string>{};
  }

  claims_policy claims;
  bool from_user_name;
  bool requires_token;
  bool speaks_emqx4;
  std::chrono::seconds refresh_interval;
  std::optional<jwt_secret> secret;
  std::shared_ptr<jwt_key_store> keys = std::make_shared<jwt_key_store>();
  std::shared_ptr<const backend> jwks;
};

class jwt_authenticator final
  : public backend_authenticator,
    public std::enable_shared_from_this<jwt_authenticator> {
public:
  /// @param verifiers  is null with a secret.
  /// @param fetcher    is null without a JWKS.
  jwt_authenticator(std::shared_ptr<link_common> common,
                    std::shared_ptr<const jwt_backend> jwt,
                    std::shared_ptr<worker_pool> verifiers,
                    std::shared_ptr<worker_pool> fetcher)
    : backend_authenticator{std::move(common)},
      jwt_{std::move(jwt)},
      verifiers_{std::move(verifiers)},
      fetcher_{std::move(fetcher)} {}

  void authenticate(std::shared_ptr<const credentials> login,
                    answered then) override {
    const auto text = text_in(*login);
    if (text.size() > token_bytes_max)
      return conclude(without_token("the token is larger than 32 KiB"), text,
                      then);
    auto token = jwt_token::parse(text);
    if (!token)
      return conclude(without_token("no token"), text, then);
    if (jwt_->secret && jwt_->secret->verifies(*token))
      return finish(decide(*token, *login), then);
    if (jwt_->secret || !may_have_key_for(token->algorithm))
      return conclude(authentication_answer::ignored(bad_signature), text,
                      then);
    find_key(std::make_shared<const attempt>(
      attempt{std::move(login), std::move(*token), std::move(then)}));
  }

private:
  struct attempt {
    std::shared_ptr<const credentials> login; ///< owns the text of the token
    jwt_token token;
    answered then;
  };

  std::string_view text_in(const credentials& login) const {
    const auto& field =
      jwt_->from_user_name ? login.who.user_name : login.password;
    return field ? std::string_view{*field} : std::string_view{};
  }

  /// EMQX 4 asks no further link about a token that it cannot verify.
  void conclude(authentication_answer answer, std::string_view text,
                const answered& then) const {
    if (answer.what == authentication_answer::outcome::ignore
        && jwt_->speaks_emqx4 && is_token_for_emqx4(text)) {
      answer.what = authentication_answer::outcome::deny;
      answer.reason = protocol::reason_code::bad_user_name_or_password;
    }
    finish(std::move(answer), then);
  }

  /// EMQX 4 uses only the keys of a JWKS that have the token's `kid`.
  bool lacks_key_id_for_emqx4(const jwt_token& token) const {
    if (!jwt_->speaks_emqx4 || !fetcher_)
      return false;
    const auto keys = jwt_->keys->current(jwt_key_store::clock::now());
    return token.key_id.empty() || (keys && !keys->knows(token.key_id));
  }

  authentication_answer without_token(std::string_view cause) const {
    return jwt_->requires_token ? authentication_answer::wrong_password(cause)
                                : authentication_answer::ignored(cause);
  }

  authentication_answer decide(const jwt_token& token,
                               const credentials& login) const {
    const auto who = login.who.view();
    const auto password =
      login.password ? std::string_view{*login.password} : std::string_view{};
    return jwt_->claims.decide(token, {who, password}, base::wall_ms());
  }

  bool may_have_key_for(std::string_view algorithm) const {
    if (!fetcher_ || !is_hmac_algorithm(algorithm))
      return is_public_key_algorithm(algorithm);
    const auto keys = jwt_->keys->current(jwt_key_store::clock::now());
    return !keys || keys->has_secrets();
  }

  /// The answer for a token that no key has verified. With a JWKS, its key may
  /// be newer than this node's keys, also under an old `kid` or without one.
  authentication_answer unverified(const query_result& checked) const {
    using guess = authentication_answer::guess;
    auto answer = login_answer_of(checked);
    if (!fetcher_ || !checked.answer)
      return answer;
    fetcher_->ask_and_call({}, [](const query_result&) {});
    // Beside a token in the user name, later links may check any password.
    answer.attempt = jwt_->from_user_name ? guess::repeated : guess::none;
    return answer;
  }

  /// Only tokens with an unknown `kid` wait for the JWKS endpoint.
  void find_key(const std::shared_ptr<const attempt>& client) {
    const auto keys = jwt_->keys->current(jwt_key_store::clock::now());
    if (!fetcher_ || (keys && keys->knows(client->token.key_id)))
      return verify(client);
    fetcher_->ask_and_call(
      {.values = {client->token.key_id}},
      [self = shared_from_this(), client](const query_result& fetched) {
        if (fetched.answer)
          self->verify(client);
        else
          self->finish(login_answer_of(fetched), client->then);
      });
  }

  void verify(const std::shared_ptr<const attempt>& client) {
    if (lacks_key_id_for_emqx4(client->token)) {
      auto refusal = authentication_answer::wrong_password(bad_signature);
      refusal.attempt = authentication_answer::guess::none;
      return finish(std::move(refusal), client->then);
    }
    verifiers_->ask_and_call(
      {.values = {std::string{text_in(*client->login)}}},
      [self = shared_from_this(), client](const query_result& checked) {
        const bool is_signed =
          checked.answer && checked.answer->what == decision::allow;
        self->conclude(is_signed ? self->decide(client->token, *client->login)
                                 : self->unverified(checked),
                       self->text_in(*client->login), client->then);
      });
  }

  std::shared_ptr<const jwt_backend> jwt_;
  std::shared_ptr<worker_pool> verifiers_;
  std::shared_ptr<worker_pool> fetcher_;
};

std::unique_ptr<backend> make_jwt_backend(const json::object& settings) {
  return std::make_unique<jwt_backend>(settings);
}

} // namespace

backend_type jwt_type() {
  return {purpose::authentication, "jwt", "JWT", jwt_settings,
          make_jwt_backend};
}

link_parts jwt_parts(std::shared_ptr<link_common> common,
                     const std::shared_ptr<const backend>& target,
                     thread_group& threads, worker_pool::options options) {
  auto jwt = std::static_pointer_cast<const jwt_backend>(target);
  // Nothing is cached, so a key that leaves the JWKS stops working at once.
  options.link.cache_ttl = {};
  link_parts parts;
  std::shared_ptr<worker_pool> fetcher;
  if (jwt->jwks) {
    auto single = options;
    single.size = 1;
    single.check_interval = jwt->refresh_interval;
    single.failure_hold = {}; // The check does all that a request does.
    fetcher = worker_pool::start(threads, jwt->jwks, single);
    parts.pools.push_back(fetcher);
    parts.has_keys = [keys = jwt->keys] {
      return keys->current(jwt_key_store::clock::now()) != nullptr;
    };
  }
  std::shared_ptr<worker_pool> verifiers;
  if (!jwt->secret) {
    verifiers = worker_pool::start(
      threads, std::make_shared<signature_backend>(jwt->keys), options);
    parts.pools.push_back(verifiers);
  }
  parts.login = std::make_shared<jwt_authenticator>(
    std::move(common), std::move(jwt), std::move(verifiers),
    std::move(fetcher));
  return parts;
}

} // namespace troupe::auth::backends
