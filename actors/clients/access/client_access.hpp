#pragma once
// Decides what one client may publish, subscribe to and receive, and whether it
// may stay connected.

#include "actors/clients/access/permissions.hpp"
#include "actors/clients/client_info.hpp"
#include "actors/clients/client_view.hpp"
#include "actors/devices/topic_access.hpp"

#include <memory>
#include <optional>
#include <string>

namespace troupe::actors {

class session;

/// The answer of an ACL source that could not decide at once.
struct acl_answer {
  permissions::question asked;
  std::uint64_t generation; ///< of the ACL that was asked
  auth::decision decided;
  std::string by; ///< A reload may destroy the source and its name.
  auth::validity valid_for;
};

/// The answer of the device registry about a name in a topic.
struct device_answer {
  std::string name;
  std::optional<device_registration> registration; ///< nullopt: it has failed
};

/// Asks the ACL, the device registry and the client's tenant, and returns their
/// decisions as values. It counts, logs and traces them, but never acts on the
/// client. After `later`, `deadline` has changed, and an `acl_answer` or a
/// `device_answer` will reach the mailbox of `client_view::self`.
class client_access {
public:
  using time_point = std::chrono::steady_clock::time_point;

  /// The client has to be disconnected.
  struct dismissal {
    protocol::reason_code reason;
    std::string cause;
    bool discard = false; ///< Its session ends, too.
  };
  /// What follows from an `acl_answer`.
  struct consequences {
    bool frees_packet = false;   ///< The held packet is to be handled again.
    bool revokes = false;        ///< A subscription that was asked about ends.
    bool frees_delivery = false; ///< The session has waited for the answer.
    bool has_failed = false;     ///< The source has not decided.
  };
  enum class overdue : std::uint8_t { nothing, delivery, packet, recheck };

  // ---- packets; `later` holds the packet -----------------------------------

  /// Whether the client has just been allowed an equal PUBLISH.
  bool repeats_allowed(client_reactor& on,
                       const protocol::publish_packet& in) const;
  auth::decision may_publish(const client_view& client,
                             const protocol::publish_packet& in,
                             device_publication& how);
  auth::decision may_subscribe(const client_view& client,
                               const protocol::subscription_request& one);
  /// @param whole_topic  with the `$delayed/SECONDS/` that `what` lacks
  /// @returns `ignore` if the client connects without its Will.
  auth::decision may_leave_will(const client_view& client,
                                const auth::request& what,
                                std::string_view whole_topic,
                                device_publication& how);
  /// Decides about a stored subscription before CONNACK.
  auth::decision may_resume(const client_view& client,
                            const subscription_info& one);
  // See `permissions` for these.
  bool begin_packet() noexcept {
    return permissions_ && permissions_->begin_packet();
  }
  bool end_packet() noexcept {
    return permissions_ && permissions_->end_packet();
  }
  bool holds() const noexcept { return permissions_ && permissions_->holds(); }
  /// These three are for a client whose packet it `holds`.
  time_point held_since() const noexcept { return permissions_->held_since(); }
  time_point blind_ping_at() const noexcept {
    return permissions_->blind_ping_at();
  }
  void note_blind_ping(time_point now) { permissions_->note_blind_ping(now); }
  bool looks_again() const noexcept {
    return permissions_ && permissions_->looks_again();
  }
  bool was_held() const noexcept {
    return permissions_ && permissions_->is_ready();
  }
  /// After a failure: holds the packet until the source is asked again.
  /// @returns false once the source has failed for `auth.acl.outage_wait`.
  bool pause_packet(client_reactor& on);
  /// @returns whether a paused packet is to be handled again now.
  bool end_pause() noexcept {
    return permissions_ && permissions_->end_pause(time_point::max());
  }
  bool has_failed_packet() const noexcept {
    return permissions_ && permissions_->has_failed_packet();
  }
  /// @returns false, and holds nothing, for null.
  bool hold_for(const client_reactor& on,
                std::shared_ptr<hooked_packet> hooked);
  bool hook_answered(const hooked_packet& hooked) noexcept {
    return permissions_->hook_answered(hooked);
  }
  hooked_packet* hook_answer() const noexcept {
    return permissions_ ? permissions_->hook_answer() : nullptr;
  }

  // ---- deliveries; see `client_link` ---------------------------------------

  auth::decision may_have(const client_view& client, std::string_view topic,
                          protocol::qos qos);
  /// @param subscriber  null if the connection has ended.
  auth::decision may_receive(const client_view& client,
                             const protocol::message& message,
                             protocol::qos qos, const session* subscriber);
  bool names_visible_device(const client_view& client,
                            std::string_view filter) const;
  static bool concerns_devices(const client_view& client,
                               std::string_view topic) noexcept;

  // ---- late answers --------------------------------------------------------

  consequences take(const client_view& client, const acl_answer& answer,
                    bool has_session);
  void remember_device(const client_view& client, std::string_view name,
                       const device_registration& registration);
  /// Remembers the device, and frees the held packet if it has waited for it.
  /// @returns whether the caller must handle that packet now.
  [[nodiscard]] bool device_found(const client_view& client,
                                  std::string_view name,
                                  const device_registration& registration);
  /// When `check_expiry` and `check_deadlines` are due for a connected client.
  time_point deadline(client_reactor& on, const client_account& account) const;
  overdue check_deadlines(const client_view& client);

  // ---- changed rights ------------------------------------------------------

  /// The question about the Will. Only while `may_leave_will` holds the packet.
  auth::request will() const { return will_->request(); }
  /// Leaves the later checks of the Will to its shard.
  void forget_will() noexcept { will_.reset(); }
  /// Whether the ACL now denies a Will that its shard cannot check.
  bool is_will_denied(const client_view& client);
  /// Decides again about a subscription. A failure changes `deadline`.
  /// @param denied  one of its sent filters, after which it goes on
  auth::decision may_keep(const client_view& client,
                          const subscription_info& one,
                          std::string_view denied = {});
  /// Whether a subscription stays after an answer that `revokes`.
  /// @param was_for_packet  The answer belongs to a SUBSCRIBE.
  auth::decision may_keep_after(const client_view& client,
                                const subscription_info& one,
                                const permissions::question& denied,
                                bool was_for_packet);
  /// Takes over the current ACL rules of a device's kind.
  /// @returns whether they have changed.
  bool follow_device_kind(client_reactor& on, client_account& account);
  /// Checks the bans, the revocation lists and the client's tenant.
  static std::optional<dismissal> check_admission(const client_view& client);
  /// Checks that the authenticators would still accept the client.
  static std::optional<dismissal> check_login(const client_view& client);
  static std::optional<dismissal> check_expiry(client_reactor& on,
                                               client_account& account);

  // ---- the limits of a tenant ----------------------------------------------

  static void reserve_session(const client_account& account,
                              shard::claim_command& claim);
  /// Charges a PUBLISH to the tenant's rates.
  /// @returns the time until which the packet has to wait, if it may.
  static std::optional<time_point> publish_delay(client_reactor& on,
                                                 const client_account& account,
                                                 std::size_t bytes,
                                                 bool may_wait);
  static void count_publish(client_reactor& on, const client_account& account,
                            std::size_t payload_bytes);

private:
  /// What happens if an ACL source cannot answer at once.
  enum class if_late : std::uint8_t {
    hold_packet,
    go_on,      ///< The answer arrives in `take`.
    do_not_ask, ///< The source is not asked at all.
  };

  /// Asks the ACL about the Will of a client to which it does not apply.
  auth::decision may_leave_exempt_will(client_view client,
                                       const auth::request& what,
                                       std::string_view whole_topic);
  permissions& ensure_permissions(const client_reactor& on);
  /// Asks about `$delayed/SECONDS/TOPIC` if `auth.acl.sees_delayed_prefix` is
  /// on.
  auth::decision may_delay(const client_view& client, auth::request what,
                           std::string_view whole_topic);
  auth::decision may(const client_view& client, const auth::request& what,
                     if_late late);
  /// Remembers which source and rule have denied a request.
  void note_denial(const client_view& client, const auth::request& what,
                   std::string_view by);
  /// Reports a decision that was made earlier.
  void report_known(const client_view& client, const auth::request& what,
                    auth::decision answer) const;
  /// Logs a denied packet with the source and the rule that have decided.
  void log_denial(const client_view& client, auth::request what,
                  std::string_view text, std::string_view topic) const;
  /// A subscription stays while the ACL allows any filter that has led to it.
  auth::decision may_hold(const client_view& client,
                          const subscription_info& one, if_late late,
                          std::string_view denied = {});
  auth::authorization_chain::verdict
  ask_chain(const client_view& client, auth::request what, if_late late);
  /// Like `may_have`, for a topic or filter without the mountpoint.
  auth::decision may_deliver(const client_view& client,
                             const auth::request& what);
  // client_access_devices.cpp
  /// Whether an explicit rule allows it. Only if no ACL source answers late.
  bool has_rule_at_once(const client_view& client, auth::request what);
  /// Null unless the device in the topic was looked up lately.
  const device_registration* registration_for(const client_view& client,
                                              std::string_view topic) const;
  void look_up_device(const client_view& client, std::string_view topic);
  auth::decision may_with(const client_view& client, topic_right right,
                          auth::request what);
  /// @param may_request  see `right_to_publish`.
  auth::decision may_publish_for_device(const client_view& client,
                                        const auth::request& what,
                                        bool may_request,
                                        device_publication& how);
  auth::decision may_subscribe_to_device(const client_view& client,
                                         const auth::request& what);
  auth::decision has_rule_to_receive(const client_view& client,
                                     const session& subscriber,
                                     std::string_view topic, protocol::qos qos);

  std::unique_ptr<permissions> permissions_; ///< null: nothing was asked
  /// After the login, it is kept only for `is_will_denied`.
  std::unique_ptr<permissions::question> will_;
};

} // namespace troupe::actors
