#pragma once
// The SUBSCRIBE and UNSUBSCRIBE packets of one session that have no answer yet.

#include "protocol/control_packet.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {

/// A request is answered once all its parts are done: the pass over its
/// filters, and each command that it gave to a shard. Not thread-safe.
class subscription_requests {
public:
  /// Where a validated packet continues. The input buffer may move between two
  /// parts, so positions count from the end of the packet.
  struct remainder {
    std::size_t filter_bytes = 0; ///< of the filters that have no answer
    std::size_t properties_from_end = 0;
    std::size_t properties_bytes = 0;
    std::uint32_t subscription_identifier = 0;
  };
  struct request {
    std::uint32_t token = 0;
    bool subscribe = false;
    std::uint16_t packet_identifier = 0;
    std::size_t waiting = 0; ///< parts that are not done
    std::vector<protocol::reason_code> reasons;
    std::vector<std::uint32_t> reads; ///< retained scans to start after SUBACK
    bool forgets = false; ///< shards will store less for this session
    std::vector<std::string> routes{}; ///< from `prepare_route`
    bool is_from_client = false;       ///< Only such a request gets an answer.
    remainder rest{};                  ///< only while the request is open
    /// It has the automatic subscriptions, and CONNACK stands for its SUBACK.
    bool is_automatic = false;
    std::function<void()> then{}; ///< is called when such a request ends
  };
  /// An `$exclusive/` filter that the cluster has to decide about.
  struct claim {
    std::uint32_t token; ///< of the SUBSCRIBE
    std::size_t answer;  ///< its index in `request::reasons`
    std::string filter;
    protocol::subscription_options options;
    std::uint32_t identifier;
    std::string sent{};     ///< empty unless the filter is rewritten
    bool withdrawn = false; ///< by UNSUBSCRIBE
  };

  bool empty() const noexcept { return requests_.empty(); }
  std::size_t size() const noexcept { return requests_.size(); }
  /// There must be a request.
  std::uint32_t oldest_token() const { return requests_.front().token; }
  bool any_forgets() const noexcept;
  /// Whether the client, and not an operator or the broker, has sent any.
  bool any_of_client() const noexcept;
  bool any_automatic() const noexcept;
  /// There must be such a request.
  request& automatic() noexcept;
  /// Whether some filters of the latest packet are still to be handled.
  bool has_open() const noexcept { return open_ != 0; }
  /// The open request, or else a new one with room for `filters` answers.
  /// @param token  not 0, and never used by this session before.
  request& open(std::uint32_t token, bool subscribe,
                std::uint16_t packet_identifier, std::size_t filters);
  /// There must be an open request.
  request& current() noexcept { return *find(open_); }
  /// Ends the pass over the filters. @returns the request's token.
  std::uint32_t close() noexcept;
  /// Adds a request of the broker itself that has to wait for shards.
  void add(request&& x) { requests_.push_back(std::move(x)); }
  request* find(std::uint32_t token) noexcept;
  template <class F>
  void for_each(F&& f) {
    for (auto& x : requests_)
      f(x);
  }
  /// Removes and returns the request if this was its last part.
  std::optional<request> complete_part(std::uint32_t token);

  /// Makes `owner` wait for the decision about the filter that it handles now.
  void add_claim(request& owner, std::string_view filter,
                 const protocol::subscription_options& options,
                 std::uint32_t identifier, std::string_view sent = {});
  std::optional<claim> take_claim(std::uint32_t token, std::string_view filter);
  bool has_claim(std::string_view filter) const noexcept;
  /// @returns whether there was a claim that had not been withdrawn.
  bool withdraw_claims(std::string_view filter) noexcept;

private:
  std::vector<request> requests_;
  std::vector<claim> claims_;
  std::uint32_t open_ = 0; ///< a token, 0: none
};

} // namespace troupe::actors
