#include "shard/streams/stream_scan.hpp"

#include "protocol/origin.hpp"
#include "shard/record_error.hpp"
#include "shard/state/row_reads.hpp"
#include "shard/streams/stream_codec.hpp"
#include "shard/streams/stream_store.hpp"
#include "storage/keys.hpp"

#include <algorithm>

namespace troupe::shard {

namespace {

/// Examines messages in order, until the page reaches one of its limits.
class stream_page_builder {
public:
  stream_page_builder(const stream_read_query& query, const stream_row& row,
                      std::uint64_t floor)
    : wanted_(query.selection),
      limit_(std::min<std::size_t>(query.limit, messages_max)),
      bytes_max_(query.max_bytes == 0
                   ? stream_page_bytes_max
                   : std::min(query.max_bytes, stream_page_bytes_max)),
      only_topics_(query.only_topics) {
    page_.exists = true;
    page_.floor = std::max(floor, row.floor);
    page_.last = row.last;
    page_.examined = std::max(query.after, page_.floor);
  }

  /// The messages behind `examined` and up to `end` are still to be examined.
  std::uint64_t examined() const noexcept { return page_.examined; }
  std::uint64_t end() const noexcept {
    return std::min(page_.last, wanted_.up_to);
  }
  std::size_t room() const noexcept { return limit_ - page_.messages.size(); }
  bool is_full() const noexcept {
    return room() == 0 || bytes_ >= bytes_max_ || count_ >= examined_max
           || page_.examined_bytes >= examined_bytes_max;
  }

  /// @returns whether the message is selected, and `add` has to follow.
  bool examine(std::uint64_t position, std::string_view topic,
               std::string_view publisher, std::size_t bytes) {
    page_.examined = position;
    page_.examined_bytes += bytes;
    ++count_;
    return (wanted_.publisher.empty() || wanted_.publisher == publisher)
           && protocol::matches(wanted_.filter, topic);
  }
  void add(stream_message&& message) {
    if (only_topics_)
      page_.messages.push_back(
        {message.position, message.qos, std::move(message.topic)});
    else
      page_.messages.push_back(std::move(message));
    bytes_ += page_.messages.back().memory();
  }
  /// Nothing else is selected up to this position.
  void pass(std::uint64_t position) noexcept {
    page_.examined = std::max(page_.examined, std::min(position, end()));
  }
  stream_page finish(bool at_end) {
    page_.at_end = at_end;
    return std::move(page_);
  }

private:
  static constexpr std::size_t messages_max = 1'000;
  static constexpr std::size_t examined_max = 8'192;
  static constexpr std::size_t examined_bytes_max = std::size_t{1} << 20;

  const stream_selection& wanted_;
  std::size_t limit_;
  std::size_t bytes_max_;
  bool only_topics_;
  std::size_t bytes_ = 0; ///< of the selected messages
  std::size_t count_ = 0; ///< of the examined messages
  stream_page page_;
};

/// Adds the selected messages of one segment to a page.
class segment_scan {
public:
  segment_scan(storage::row_cursor& rows, std::string segment,
               const stream_selection& wanted, stream_page_builder& page)
    : rows_(rows),
      segment_(std::move(segment)),
      wanted_(wanted),
      page_(page) {}

  /// @param takes_all  whether the filter selects every message of the stream.
  /// @returns false if the page ends within the segment.
  bool run(bool takes_all) {
    return look_up(takes_all) ? read_found() : read_all();
  }

private:
  /// Beyond so many topics, reading all messages is cheaper than the index.
  static constexpr std::size_t topics_max = 64;
  static constexpr std::size_t position_size = sizeof(std::uint64_t);

  /// Fills `found_` from an index. @returns false if no index helps.
  bool look_up(bool takes_all) {
    const auto& filter = wanted_.filter;
    const auto wildcard = filter.find_first_of("+#");
    if (wildcard == std::string::npos) {
      add_term(segment_part::by_topic, filter);
    } else if (!wanted_.publisher.empty()) {
      add_term(segment_part::by_publisher, wanted_.publisher);
    } else if (takes_all || wildcard == 0
               || !add_topics_below(filter.substr(0, wildcard))) {
      return false;
    } else if (filter[wildcard] == '#') { // It matches its parent level too.
      add_term(segment_part::by_topic, filter.substr(0, wildcard - 1));
    }
    return true;
  }

  void add_term(segment_part index, std::string_view term) {
    auto key = stream_index_key(segment_, index, term, page_.examined() + 1);
    rows_.seek(key);
    key.resize(key.size() - position_size);
    for (auto left = page_.room(); left != 0 && is_within(key); --left) {
      if (rows_.key().size() != key.size() + position_size)
        throw record_error{"an entry of a stream's index has no position"};
      found_.push_back(storage::get<std::uint64_t>(rows_.key(), key.size()));
      rows_.next();
    }
  }

  bool add_topics_below(const std::string& start) {
    const auto index = segment_ + static_cast<char>(segment_part::by_topic);
    const auto prefix = index + start;
    rows_.seek(prefix);
    for (std::size_t topics = 0; is_within(prefix); ++topics) {
      if (topics == topics_max)
        return false;
      const auto rest = rows_.key().substr(index.size());
      const std::string topic{rest.substr(0, rest.find('\0'))};
      if (protocol::matches(wanted_.filter, topic))
        add_term(segment_part::by_topic, topic);
      rows_.seek(index + topic + '\1');
    }
    return true;
  }

  bool read_found() {
    // A term may have more positions behind as many as there was room for.
    const auto known = page_.room();
    std::sort(found_.begin(), found_.end());
    for (std::size_t i = 0; i < found_.size(); ++i) {
      if (found_[i] > page_.end())
        return true;
      const auto key = stream_message_key(segment_, found_[i]);
      rows_.seek(key);
      if (!rows_.valid() || rows_.key() != key)
        throw record_error{"a stream's index names the missing message "
                           + std::to_string(found_[i])};
      examine(decode_stream_message(rows_.value()));
      if (page_.is_full() || i + 1 == known)
        return false;
    }
    return true;
  }

  bool read_all() {
    auto prefix = stream_message_key(segment_, page_.examined() + 1);
    rows_.seek(prefix);
    prefix.resize(prefix.size() - position_size);
    for (; is_within(prefix); rows_.next()) {
      auto message = decode_stream_message(rows_.value());
      if (message.position > page_.end())
        return true;
      examine(std::move(message));
      if (page_.is_full())
        return false;
    }
    return true;
  }

  void examine(stream_message&& message) {
    if (page_.examine(message.position, message.topic, message.publisher,
                      rows_.value().size()))
      page_.add(std::move(message));
  }

  bool is_within(std::string_view prefix) const {
    return rows_.valid() && rows_.key().starts_with(prefix);
  }

  storage::row_cursor& rows_;
  std::string segment_; ///< its `segment_key`
  const stream_selection& wanted_;
  stream_page_builder& page_;
  std::vector<std::uint64_t> found_; ///< positions
};

/// Recognizes only the common cases, such as all topics of a tenant.
bool selects_whole_stream(std::string_view wanted, std::string_view kept) {
  return wanted == kept
         || (wanted.ends_with('#')
             && kept.starts_with(wanted.substr(0, wanted.size() - 1)));
}

} // namespace

std::optional<stream_page>
read_resident_stream(const stream_state* stream,
                     const stream_read_query& query) {
  if (stream == nullptr)
    return stream_page{};
  stream_page_builder page{query, stream->row, 0};
  if (page.examined() >= page.end() || page.is_full())
    return page.finish(page.examined() >= page.end());
  if (page.examined() < stream->evicted)
    return std::nullopt;
  const auto& tail = stream->tail;
  auto at = std::partition_point(tail.begin(), tail.end(),
                                 [&](const stream_state::entry& x) {
                                   return x.position <= page.examined();
                                 });
  for (; at != tail.end() && at->position <= page.end(); ++at) {
    if (page.is_full())
      return page.finish(false);
    const auto& message = *at->message;
    if (page.examine(at->position, message.topic(),
                     protocol::decode_origin(message.origin()).client_id,
                     message.memory()))
      page.add(query.only_topics ? stream_message{at->position, message.qos(),
                                                  std::string{message.topic()}}
                                 : to_stream_message(*at));
  }
  page.pass(page.end());
  return page.finish(true);
}

stream_page read_stored_stream(const row_source& rows, std::uint16_t shard,
                               const stream_read_query& query,
                               std::uint64_t floor) {
  const auto& wanted = query.selection;
  const auto at = rows.open(row_family::applied, storage::key_of(shard));
  const auto key = stream_key(shard, wanted.stream);
  at->seek(key);
  if (!at->valid() || at->key() != key)
    return {};
  const auto row = decode_stream_row(at->value());
  stream_page_builder page{query, row, floor};
  for (const auto& segment : row.segments) {
    if (segment.last <= page.examined() || segment.first > page.end())
      continue;
    segment_scan scan{*at, segment_key(shard, wanted.stream, segment.first),
                      wanted, page};
    if (!scan.run(selects_whole_stream(wanted.filter, row.definition.filter)))
      return page.finish(false);
    page.pass(segment.last);
  }
  page.pass(page.end());
  return page.finish(wanted.up_to <= row.last); // Memory may have later ones.
}

} // namespace troupe::shard
