#include "rules/connectors/mqtt/link_session.hpp"

#include <boost/json/serialize.hpp>

namespace troupe::rules::connectors {

link_session::link_session(source_host& host, const http_options& api,
                           const std::string& client_id,
                           const std::vector<std::string>& topics,
                           bool has_resumed)
  : host_{host} {
  const auto stored = parse_object(host.recall().notes);
  const bool is_known = text_of(stored, "client") == client_id;
  was_lost_ = is_known && !has_resumed;
  if (is_known && has_resumed)
    notes_ = stored;
  const auto earlier = texts_of(notes_, "topics");
  stale_filters_.insert(earlier.begin(), earlier.end());
  stale_filters_.insert(topics.begin(), topics.end());
  notes_["client"] = client_id;
  notes_["topics"] =
    boost::json::array(stale_filters_.begin(), stale_filters_.end());
  for (const auto& filter : topics)
    stale_filters_.erase(filter);
  host.remember(boost::json::serialize(notes_));

  api_.emplace(api, task_.stop_token());
  task_.start({"link session"}, [this, client_id] {
    auto row = api_->client(client_id);
    const std::lock_guard lock(mutex_);
    answer_ = std::move(row);
    return std::chrono::seconds{2};
  });
}

void link_session::report() {
  std::unique_lock lock(mutex_);
  const auto answer = std::exchange(answer_, std::nullopt);
  lock.unlock();
  if (!answer)
    return;
  if (!*answer || !**answer)
    return host_.report_backlog(
      0, "dropped messages would go unnoticed, because "
           + (*answer ? "the broker of move.api does not know the link's "
                        "session; check that move.server names the same broker"
                      : answer->error().message));
  const auto count = [&row = ***answer](std::string_view name) {
    return std::max<std::int64_t>(0, integer_of(row, name));
  };
  host_.report_backlog(static_cast<std::uint64_t>(count("mqueue_len")), {});
  const auto dropped = count("mqueue_dropped");
  const auto known = integer_of(notes_, "dropped");
  if (dropped <= known)
    return;
  host_.report_gap("the other broker has dropped "
                   + std::to_string(dropped - known)
                   + " messages from the link's full queue; give the link a "
                     "listener whose zone has max_mqueue_len = 0");
  notes_["dropped"] = dropped;
  host_.remember(boost::json::serialize(notes_));
}

} // namespace troupe::rules::connectors
