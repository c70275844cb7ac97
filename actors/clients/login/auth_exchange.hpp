#pragma once
// The AUTH packets of one client, MQTT 5.0 section 4.12.

#include "actors/clients/access/admission.hpp"
#include "actors/observation/metrics.hpp"
#include "auth/method.hpp"
#include "protocol/codec.hpp"

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace troupe::actors {

/// An Authentication Method that a client chose in its CONNECT, and how far the
/// client has come with it: in its login, or again while it is connected.
/// Plain rules, for one thread.
class auth_exchange {
public:
  /// What counts wrong passwords, and where logins are counted.
  struct surroundings {
    actors::admission& admission;
    metrics& numbers;
    std::chrono::steady_clock::time_point now;
  };
  struct answer {
    enum class outcome : std::uint8_t {
      challenge, ///< AUTH with Reason Code 0x18 and `data`
      success,   ///< it is `who`; `data` goes to the client
      failure,   ///< a login that is refused with `reason`
      violation, ///< the packet breaks the protocol
    };
    outcome what = outcome::violation;
    std::vector<std::uint8_t> data{};
    protocol::reason_code reason = protocol::reason_code::protocol_error;
    std::string_view cause{}; ///< a fixed text, for the log
    /// What the client is told; of a failure mostly less than the cause.
    std::string_view told{};
    auth::account who{};                  ///< of a failure: who was tried
    std::optional<auth::locked> locked{}; ///< whom this failure locks out
  };

  explicit auth_exchange(std::shared_ptr<const auth::method> how)
    : method_(std::move(how)) {}

  std::string_view method() const noexcept { return method_->name(); }

  /// CONNECT with its Authentication Data.
  answer begin(protocol::bytes_view data, const auth::identity& from,
               const surroundings& at);
  /// An AUTH packet.
  /// @param connected  the client is, as `from`: it may prove again who it is,
  ///                   but be nobody else [MQTT-4.12.1].
  answer receive(const protocol::frame& in, bool connected,
                 const auth::identity& from, const surroundings& at);

private:
  answer next(protocol::bytes_view data, bool connected,
              const auth::identity& from, const surroundings& at);

  std::shared_ptr<const auth::method> method_;
  std::unique_ptr<auth::exchange> open_; ///< null: none is under way
};

} // namespace troupe::actors
