#include "rules/connectors/read_positions.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

namespace troupe::rules::connectors {

read_positions::read_positions(source_memory memory)
  : memory_{std::move(memory)} {
  if (memory_.notes.empty())
    return;
  try {
    const auto notes = boost::json::parse(memory_.notes);
    topic_id_ = text_of(notes.as_object(), "topic_id");
    for (const auto& one : notes.at("positions").as_object()) {
      const auto& x = one.value().as_array();
      const record_mark last{
        x.at(1).as_int64(), x.at(2).to_number<std::uint32_t>(),
        x.at(3).to_number<std::int32_t>(), x.at(4).as_int64()};
      const read_position at{x.at(0).as_int64(), last, x.at(5).as_bool()};
      all_[std::string{one.key()}] = {read_cursor{at},
                                      x.at(6).to_number<std::uint64_t>()};
    }
  } catch (const std::exception&) {
    all_.clear();
  }
}

std::string read_positions::encode() const {
  boost::json::object positions;
  for (const auto& [log, one] : all_) {
    const auto& at = one.cursor.position();
    positions[log] =
      boost::json::array{at.next,       at.last.offset,     at.last.hash,
                         at.last.epoch, at.last.written_ms, at.is_locating,
                         one.revision};
  }
  return boost::json::serialize(boost::json::object{
    {"topic_id", topic_id_}, {"positions", std::move(positions)}});
}

read_cursor* read_positions::find(const std::string& log) {
  const auto found = all_.find(log);
  return found == all_.end() ? nullptr : &found->second.cursor;
}

read_cursor* read_positions::resume(const std::string& log,
                                    std::optional<group_offset> committed) {
  using author = group_offset::author;
  if (const auto found = all_.find(log); found != all_.end()) {
    auto& known = found->second;
    const auto next = known.cursor.position().next;
    const bool was_stopped =
      std::exchange(known.revision, memory_.revision) != memory_.revision;
    // A commit of Troupe is ahead if the cluster was restored from a backup.
    const bool is_asked_for = committed && committed->offset != next
                              && (committed->by == author::other
                                  || (was_stopped
                                      && (committed->by == author::unknown
                                          || committed->offset > next)));
    if (!is_asked_for)
      return &known.cursor;
  }
  return committed
           ? &place(log, read_position::at(committed->offset, memory_.now_ms))
           : nullptr;
}

read_cursor& read_positions::place(const std::string& log,
                                   const read_position& at) {
  return (all_[log] = {read_cursor{at}, memory_.revision}).cursor;
}

read_cursor& read_positions::place_at_first_start(const std::string& log,
                                                  std::int64_t end,
                                                  bool is_late) {
  // The end does not depend on anybody's clock.
  return place(log, memory_.is_first_attempt && !is_late
                      ? read_position::at(end, memory_.now_ms)
                      : read_position::since(memory_.started_ms, end));
}

bool read_positions::set_topic_id(const std::string& id) {
  if (id.empty() || id == topic_id_ || std::exchange(topic_id_, id).empty())
    return false;
  for (auto& one : all_)
    one.second = {read_cursor{}, memory_.revision};
  return true;
}

} // namespace troupe::rules::connectors
