#include "auth/backends/jwt_key_set.hpp"

#include "auth/backends/http_request_template.hpp"
#include "auth/backends/login_fields.hpp"
#include "net/drivers/failure.hpp"

#include <boost/json/parse.hpp>

#include <algorithm>

namespace troupe::auth::backends {

namespace json = boost::json;
namespace drivers = net::drivers;

namespace {

constexpr std::chrono::seconds refetch_interval{10};
/// How long keys stay in use after their refresh was due.
constexpr std::chrono::minutes outdated_keys_max{10};

class jwks_backend final : public backend {
public:
  jwks_backend(const json::object& settings,
               std::shared_ptr<jwt_key_store> store)
    : options_{service_options(settings, "endpoint")},
      lifetime_{
        std::chrono::seconds{drivers::integer_of(settings, "refresh_interval")}
        + outdated_keys_max},
      store_{std::move(store)} {
    const http_request_template requests{options_.base, settings,
                                         template_scope::client};
    const identity nobody{};
    request_ = requests.request_of(requests.render({nobody}));
  }

  std::unique_ptr<backend_connection>
  connect(const std::stop_token&) const override {
    return std::make_unique<fetcher>(*this);
  }
  std::vector<std::string> secrets() const override { return options_.secrets; }

private:
  using clock = jwt_key_store::clock;

  class fetcher final : public backend_connection {
  public:
    explicit fetcher(const jwks_backend& owner) : owner_{owner} {}

    void check(const std::stop_token& stop) override { owner_.fetch(stop); }
    reply ask(const query& asked, const std::stop_token& stop) override {
      owner_.fetch_for(asked, stop);
      return {};
    }

  private:
    const jwks_backend& owner_;
  };

  void fetch_for(const query& asked, const std::stop_token& stop) const {
    const auto now = clock::now();
    if (const auto keys = store_->current(now);
        keys && !asked.values.empty() && keys->knows(asked.values.front()))
      return;
    if (now >= next_refetch_) {
      next_refetch_ = now + refetch_interval;
      fetch(stop);
    } else if (!last_error_.empty()) {
      // The key may exist, so the token must not count as a wrong one.
      throw drivers::misconfigured(last_error_);
    }
  }

  /// Every failure is `misconfigured`, so that the pool does not repeat it.
  void fetch(const std::stop_token& stop) const {
    last_error_ = drivers::attempt([&] { download(stop); }).reason;
    if (!last_error_.empty())
      throw drivers::misconfigured(last_error_);
  }

  void download(const std::stop_token& stop) const {
    const auto response = drivers::http_client{options_}.ask(request_, stop);
    if (response.status != 200)
      throw drivers::rejected("the JWKS endpoint answered with HTTP status "
                              + std::to_string(response.status));
    auto keys = jwt_key_set::from_jwks(response.body);
    if (!keys)
      throw drivers::rejected(keys.error().message);
    store_->replace(std::move(*keys), clock::now() + lifetime_);
  }

  drivers::http_options options_;
  drivers::http_request request_;
  clock::duration lifetime_;
  std::shared_ptr<jwt_key_store> store_;
  // Only one worker uses these, and they must outlast its connections.
  mutable clock::time_point next_refetch_{};
  mutable std::string last_error_;
};

} // namespace

base::result<jwt_key_set> jwt_key_set::from_jwks(std::string_view document) {
  json::error_code error;
  const auto parsed = json::parse(document, error);
  const auto* list =
    parsed.is_object() ? member_of(parsed.get_object(), "keys") : nullptr;
  if (list == nullptr || !list->is_array())
    return base::error{base::error_kind::invalid,
                       "the JWKS is not a JSON object with a list of keys"};
  if (list->get_array().size() > keys_max)
    return base::error{base::error_kind::invalid, "the JWKS has more than "
                                                    + std::to_string(keys_max)
                                                    + " keys"};
  std::vector<jwt_public_key> keys;
  std::vector<jwt_shared_key> secrets;
  for (const auto& item : list->get_array()) {
    if (!item.is_object())
      continue;
    if (auto key = jwt_public_key::from_jwk(item.get_object()))
      keys.push_back(std::move(*key));
    else if (auto secret = jwt_shared_key::from_jwk(item.get_object()))
      secrets.push_back(std::move(*secret));
  }
  // Accepting this would refuse every valid token without an alarm. An empty
  // list is different, because it revokes all keys.
  if (keys.empty() && secrets.empty() && !list->get_array().empty())
    return base::error{base::error_kind::invalid,
                       "no key in the JWKS is usable; publish an RSA key with "
                       "2048 bits or more, an EC key, an EdDSA key, or an oct "
                       "key with 32 bytes or more"};
  return jwt_key_set{std::move(keys), std::move(secrets)};
}

bool jwt_key_set::knows(std::string_view key_id) const {
  const auto has_id = [key_id](const auto& key) { return key.id() == key_id; };
  return key_id.empty() || std::any_of(keys_.begin(), keys_.end(), has_id)
         || std::any_of(secrets_.begin(), secrets_.end(), has_id);
}

bool jwt_key_set::verifies(const jwt_token& token) const {
  const auto has_signed = [&token](const auto& key) {
    return (token.key_id.empty() || key.id().empty()
            || key.id() == token.key_id)
           && key.verifies(token);
  };
  return std::any_of(keys_.begin(), keys_.end(), has_signed)
         || std::any_of(secrets_.begin(), secrets_.end(), has_signed);
}

void jwt_key_store::replace(jwt_key_set keys, clock::time_point expires_at) {
  auto shared = std::make_shared<const jwt_key_set>(std::move(keys));
  const std::lock_guard lock{mutex_};
  keys_.swap(shared);
  expires_at_ = expires_at;
}

std::shared_ptr<const jwt_key_set>
jwt_key_store::current(clock::time_point now) const {
  const std::lock_guard lock{mutex_};
  return now < expires_at_ ? keys_ : nullptr;
}

std::shared_ptr<const backend>
make_jwks_backend(const json::object& settings,
                  std::shared_ptr<jwt_key_store> store) {
  return std::make_shared<jwks_backend>(settings, std::move(store));
}

} // namespace troupe::auth::backends
