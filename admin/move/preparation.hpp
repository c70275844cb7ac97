#pragma once
// The operations that precede a hand-over. Each does one bounded step, and
// `troupe ctl` repeats it.

#include "admin/operations/operation.hpp"

namespace troupe::admin::ops {

/// Compares one page of the other broker's clients or subscriptions with this
/// broker, and with the first page also the rules. The reply has `findings`,
/// the `count` of rows, the numbers of `unchecked` things, and `hasnext`.
struct check_move {
  /// It changes nothing, but it uses the link's rights, so it is audited.
  static constexpr operation_traits traits{
    .name = "move check", .changes = true, .takes_long = true};
  /// EMQX reads all earlier rows for each page, so pages are large.
  static constexpr std::size_t page_size_max = 10'000;
  std::string like{};   ///< a part of the client IDs
  std::string groups{}; ///< for `listed_filters`
  bool of_subscriptions = false;
  std::size_t page = 1;
  std::size_t page_size = page_size_max;
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(check_move, (),
                      (like, groups, of_subscriptions, page, page_size))

/// Copies the other broker's retained messages to topics that have none here,
/// and replaces or deletes earlier copies. No subscriber, rule or link receives
/// them.
struct copy_retained {
  static constexpr operation_traits traits{
    .name = "move retained", .changes = true, .takes_long = true};
  /// By default, EMQX queues 1,000 messages for a client and drops the others.
  static constexpr std::size_t topics_max = 500;
  std::string text{}; ///< a topic in each line
  /// If set, the reply only has the topics of some earlier `copies`, and the
  /// next value for this field as `after` unless they are the last ones.
  std::optional<std::string> copies_after{};
  operation_result run(const operation_context& context) const;
};
BOOST_DESCRIBE_STRUCT(copy_retained, (), (text, copies_after))

} // namespace troupe::admin::ops
