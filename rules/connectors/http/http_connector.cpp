#include "rules/connectors/http/http_connector.hpp"

#include "net/drivers/oauth2.hpp"

namespace troupe::rules::connectors {
namespace {

class http_connection final : public connection {
public:
  explicit http_connection(const http_connector& owner) : owner_{owner} {}

  outcome check(std::stop_token stop) override {
    return watched([&] { owner_.check(client(), stop); },
                   owner_.options().secrets);
  }

  outcome check(const action& of, std::stop_token stop) override {
    const auto& requests = static_cast<const http_action&>(of);
    const auto check_both = [&] {
      owner_.check(client(), stop);
      requests.check(client(), stop);
    };
    return watched(check_both, secrets_with(requests));
  }

  outcome send(const action& of, std::string_view sink,
               std::span<const record> what, std::stop_token stop) override {
    const auto& requests = static_cast<const http_action&>(of);
    std::size_t taken = 0;
    bool lacks_token = false;
    const auto send_all = [&] {
      try {
        while (taken < what.size())
          taken +=
            requests.send_first(client(), sink, what.subspan(taken), stop);
      } catch (const missing_token&) {
        lacks_token = true;
        throw;
      }
    };
    auto result = watched(send_all, secrets_with(requests));
    result.taken = taken;
    // As culprits of an outage, the records do not become dead letters, even if
    // others have just succeeded. After progress, the first failure is
    // harmless.
    if (lacks_token && taken == 0)
      for (std::size_t index = 0; index < what.size(); ++index)
        result.culprits.push_back(index);
    return result;
  }

private:
  outcome watched(const std::function<void()>& requests,
                  std::span<const std::string> secrets) const {
    return attempt([&] { owner_.gate().watch(requests); }, secrets);
  }

  http_client& client() {
    return client_ ? *client_ : client_.emplace(owner_.options());
  }

  std::vector<std::string> secrets_with(const http_action& of) const {
    auto all = of.secrets();
    const auto& shared = owner_.options().secrets;
    all.insert(all.end(), shared.begin(), shared.end());
    return all;
  }

  const http_connector& owner_;
  std::optional<http_client> client_;
};

} // namespace

http_options database_options_of(const boost::json::object& checked,
                                 const std::string& address,
                                 std::uint16_t default_port,
                                 const std::string& credentials) {
  auto base = parse_url(text_of(checked, address), address, default_port);
  if (!base.query.empty())
    throw bad_setting{address + ": must have no query"};
  base.path = percent_encoded(base.path, "/%");
  if (base.path.ends_with('/'))
    base.path.pop_back();
  auto options = http_options_of(checked, std::move(base));
  options.username = text_of(checked, credentials + "username");
  options.password = secret_of(checked, credentials + "password");
  // IoTDB's first password is also the first word of all its paths.
  if (options.password != options.username)
    options.secrets = {options.password};
  return options;
}

std::unique_ptr<connection> http_connector::open() const {
  return std::make_unique<http_connection>(*this);
}

} // namespace troupe::rules::connectors
