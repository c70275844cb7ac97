#pragma once
// Publishes what a shard says about its devices.

#include "devices/events.hpp"
#include "devices/topics.hpp"
#include "protocol/origin.hpp"
#include "shard/devices/device_rows.hpp"
#include "shard/state/publish_handler.hpp"

#include <string_view>
#include <vector>

namespace troupe::shard {

/// Answers and events are messages of the command that causes them, so they are
/// stored exactly once.
class answer_publisher {
public:
  answer_publisher(shard_context& context, const device_rows& rows,
                   filter_table& filters, publish_handler& publisher)
    : context_(context),
      rows_(rows),
      filters_(filters),
      publisher_(publisher) {}

  /// Wants the filters of all answers that a request may have.
  void want_answers(std::string_view request, row_wants& to);
  void want_notifications(std::string_view device, row_wants& to);
  /// Stores a copy of a request if a rule reads its topic.
  void publish_request(const protocol::message& request, time_point now);
  /// @param request  the request's topic; empty for notifications alone.
  /// @param rules    those that the request came out of; see `origin::rules`.
  void publish(const devices::device& subject, std::string_view request,
               const std::vector<devices::answer>& answers, time_point now,
               std::string_view rules = {});

  void want_event(devices::device_event event, row_wants& to);
  /// Does nothing unless a rule wants the event.
  void publish_event(devices::device_event event,
                     const devices::device& subject, time_point now,
                     std::string_view action = {});
  void publish_event(const devices::receipt& finished, time_point now);
  /// @param entry  a JSON object, whose members are the event's columns.
  void publish_audit_event(const std::string& entry, time_point now);

private:
  /// @param columns  is called only if a rule wants the event.
  template <class Columns>
  void publish_columns(devices::device_event event, Columns columns,
                       time_point now);
  void publish_message(std::string_view topic, std::string_view payload,
                       protocol::origin from, time_point now);

  shard_context& context_;
  const device_rows& rows_;
  filter_table& filters_;
  publish_handler& publisher_;
};

} // namespace troupe::shard
