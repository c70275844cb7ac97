#pragma once
// The subscriptions of one connected session.

#include "actors/clients/client_info.hpp"
#include "actors/clients/connection/recent_rate.hpp"
#include "actors/clients/groups/member_load.hpp"
#include "actors/clients/session/keyed_list.hpp"
#include "actors/routing/subscription_index.hpp"
#include "protocol/topic.hpp"

#include <functional>
#include <memory>
#include <string_view>
#include <vector>

namespace troupe::actors {

class client_reactor;

/// Owns the session's entries in the node's `subscription_index` and keeps the
/// two in step. Filters include the client's mountpoint. `on` is always the
/// session's reactor, on whose thread every method runs.
class subscriptions {
public:
  /// A subscription that is not shared.
  struct plain {
    filter_node* node;
    std::uint32_t slot; ///< in the node's list of this reactor
    packed_options options;
    bool exclusive; ///< `$exclusive/`
  };
  struct membership {
    shared_group* group;
    packed_options options;
    bool left; ///< unsubscribed, but messages may still be in flight
    std::uint32_t identifier;
    recent_rate finished{}; ///< of the group's messages
  };
  /// What a new subscription has replaced [MQTT-3.8.4-3].
  struct replaced {
    bool existed = false;
    bool held = false; ///< see `has_backlog_for`
    bool exclusive = false;
    bool is_same = false;         ///< nothing has changed
    packed_options options = 0;   ///< only of an unshared one
    std::uint32_t identifier = 0; ///< only of an unshared one
  };

  std::size_t size() const noexcept;
  bool contains(client_reactor& on, const protocol::subscription_filter& what);
  /// QoS 0 if there is no such subscription.
  protocol::qos granted_qos(client_reactor& on,
                            const protocol::subscription_filter& what);
  /// Whether any subscription matches `topic`.
  bool matches(std::string_view topic) const;
  /// Calls `f(filter, granted QoS)` for those that do, until it returns true.
  template <class F>
  bool any_matching(std::string_view topic, F&& f) const {
    const auto takes = [&](const filter_node& node, packed_options options) {
      return protocol::matches(node.text(), topic)
             && f(node.text(), static_cast<protocol::qos>(options & 3U));
    };
    for (const auto& x : plain_)
      if (takes(*x.node, x.options))
        return true;
    if (groups_)
      for (const auto& x : *groups_)
        if (!x.left && takes(*x.group->filter, x.options))
          return true;
    return false;
  }
  /// Whether a shared one does, and no other.
  bool matches_only_groups(std::string_view topic) const;
  /// Whether one that is not shared and has QoS 0 does.
  bool matches_at_qos0(std::string_view topic) const;
  /// Whether one with `subscription_options::keeps_qos0` does.
  bool keeps_qos0(std::string_view topic) const;
  /// @param sent  if not empty, only the rewritten ones that it has led to.
  std::vector<subscription_info> describe(client_reactor& on,
                                          std::string_view sent = {}) const;
  /// Null unless a rewrite rule has made the subscription.
  protocol::sent_filters_ptr
  sent_for(client_reactor& on, const protocol::subscription_filter& what) const;
  /// The subscription must exist.
  void set_sent(client_reactor& on, const protocol::subscription_filter& what,
                protocol::sent_filters_ptr sent);
  bool has_rewritten() const noexcept { return rewritten_ != nullptr; }
  /// Tells the shards of a split of the routes and groups, and calls `track`
  /// for each shard that stores messages of another subscription.
  void switch_shards(client_reactor& on,
                     const std::function<void(std::uint16_t)>& track) const;
  /// Removes everything from the index. Call `leave_all` first.
  void clear(client_reactor& on);

  // ---- subscriptions that are not shared -----------------------------------

  plain* find(client_reactor& on, std::string_view filter);
  replaced subscribe(client_reactor& on, session& owner,
                     std::string_view filter, packed_options options,
                     std::uint32_t identifier, bool exclusive);
  /// @param x  a result of `find`.
  void unsubscribe(client_reactor& on, plain& x);
  /// The session's entry in the list of `node` has moved to `slot`.
  void moved(const filter_node& node, std::uint32_t slot) noexcept;
  bool has_exclusive() const noexcept;
  /// Calls `f(filter)` for each `$exclusive/` subscription.
  template <class F>
  void for_each_exclusive(F&& f) const {
    for (const auto& x : plain_)
      if (x.exclusive)
        f(x.node->text());
  }

  // ---- shared subscriptions ------------------------------------------------

  /// Whether the session is or was a member of any group.
  bool has_groups() const noexcept { return groups_ && !groups_->empty(); }
  bool is_member(const shared_group& group) const noexcept {
    const auto* x = groups_ ? groups_->find(&group) : nullptr;
    return x != nullptr && !x->left;
  }
  /// The client has acknowledged a message of the group, or got it at QoS 0.
  void note_finished(const protocol::receiver_group& group,
                     recent_rate::time_point now) noexcept {
    const auto* key = static_cast<const shared_group*>(&group);
    if (auto* x = groups_ ? groups_->find(key) : nullptr) {
      x->finished.add(now);
      groups_->load->note_finished();
    }
  }
  /// Calls `f(const membership&)` for each group that the session is in.
  template <class F>
  void for_each_membership(F&& f) const {
    if (groups_)
      for (const auto& x : *groups_)
        if (!x.left)
          f(x);
  }
  /// Tells the senders of its groups how long the session's queue is now.
  void report_queue(client_reactor& on, std::size_t length, std::size_t bytes,
                    bool seeks_witness);
  /// The client has acknowledged a message. It must have groups.
  void note_ack(member_load::time_point now) noexcept {
    groups_->load->note_ack(now);
  }
  /// The session must have groups.
  member_load& load() const noexcept { return *groups_->load; }
  /// Tells them the limits of that queue.
  void report_limits(client_reactor& on, client_ref who);
  struct joined {
    shared_group* group;
    replaced before;
  };
  joined join(client_reactor& on, std::string_view share_name,
              std::string_view filter, const group_member& member);
  /// The group stays valid until `clear`, for the messages in flight.
  /// @returns null if the session is not a member.
  const membership* leave(client_reactor& on, std::string_view share_name,
                          std::string_view filter, client_ref who);
  /// Leaves each group, and then calls `f(const shared_group&)` for it.
  template <class F>
  void leave_all(client_reactor& on, client_ref who, F&& f) {
    if (!groups_)
      return;
    for (auto& x : *groups_)
      if (!x.left) {
        leave_group(on, x, who);
        f(*x.group);
      }
  }

private:
  struct group_list : keyed_list<membership, &membership::group> {
    std::size_t active = 0; ///< the memberships that are not `left`
    std::unique_ptr<member_load> load = std::make_unique<member_load>();
  };

  struct rewritten {
    const void* key; ///< the `filter_node`, or the `shared_group`
    protocol::sent_filters_ptr sent;
  };

  protocol::sent_filters_ptr sent_at(const void* key) const;
  void set_sent_at(const void* key, protocol::sent_filters_ptr sent);
  membership* find_membership(client_reactor& on, std::string_view share_name,
                              std::string_view filter);
  void leave_group(client_reactor& on, membership& x, client_ref who);
  static void remove_from_index(client_reactor& on, const plain& x);

  keyed_list<plain, &plain::node> plain_;
  std::unique_ptr<group_list> groups_; ///< null: it never joined a group
  /// Null if there is none.
  std::unique_ptr<keyed_list<rewritten, &rewritten::key>> rewritten_;
};

} // namespace troupe::actors
