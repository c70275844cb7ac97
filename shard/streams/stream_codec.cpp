#include "shard/streams/stream_codec.hpp"

#include "shard/audit/audit_format.hpp"
#include "shard/streams.capnp.h"
#include "shard/wire_records.hpp"
#include "storage/keys.hpp"

namespace troupe::shard {

namespace {
namespace stream_parts {

// The other marks of the family `applied` are in docs/formats/state.md.
constexpr std::uint8_t stream_mark = 8;
constexpr std::uint8_t segment_mark = 9;
constexpr std::size_t position_size = sizeof(std::uint64_t);
/// The shard, the mark, the stream and the first position.
constexpr std::size_t segment_key_size = 3 + 2 * position_size;

capnp::Data::Reader as_data(const std::string& bytes) {
  return {reinterpret_cast<const capnp::byte*>(bytes.data()), bytes.size()};
}

std::string as_string(capnp::Data::Reader bytes) {
  return std::string{chars_of(bytes)};
}

/// @param extra  the words of everything behind the root.
template <class Root, class F>
std::string encode(std::size_t extra, F&& fill) {
  flat_builder built{2 + words_of<Root> + extra};
  fill(built.initRoot<Root>());
  return built.take();
}

template <class Root, class F>
auto decode(std::string_view bytes, F&& take) {
  constexpr time_base unused{time_point{}, 0};
  return read_record<Root>(bytes_of(bytes), unused, std::forward<F>(take));
}

std::size_t words_for(const stream_definition& x) {
  return words_of<stream_wire::Definition> + data_words(x.name.size())
         + data_words(x.tenant.size()) + data_words(x.filter.size());
}

void put(stream_wire::Definition::Builder to, const stream_definition& x) {
  to.setId(x.id);
  to.setName(as_data(x.name));
  to.setTenant(as_data(x.tenant));
  to.setFilter(as_data(x.filter));
  to.setRetention(x.retention_ms);
  to.setMaxBytes(x.max_bytes);
}

stream_definition get(stream_wire::Definition::Reader from) {
  stream_definition x{from.getId(),
                      as_string(from.getName()),
                      as_string(from.getTenant()),
                      as_string(from.getFilter()),
                      from.getRetention(),
                      from.getMaxBytes()};
  if (x.id == 0 || x.retention_ms <= 0
      || !protocol::is_valid_topic_filter(x.filter))
    throw record_error{"a stream lacks its ID, retention or filter"};
  return x;
}

void put(stream_wire::Segment::Builder to, const stream_segment& x) {
  to.setFirst(x.first);
  to.setLast(x.last);
  to.setMessages(x.messages);
  to.setBytes(x.bytes);
  to.setOldest(x.oldest_ms);
  to.setNewest(x.newest_ms);
}

stream_segment get(stream_wire::Segment::Reader from) {
  return {from.getFirst(), from.getLast(),   from.getMessages(),
          from.getBytes(), from.getOldest(), from.getNewest()};
}

/// Without the struct itself.
std::size_t words_for(const stream_message& x) {
  return data_words(x.topic.size()) + data_words(x.payload.size())
         + data_words(x.properties.size()) + data_words(x.publisher.size());
}

void put(stream_wire::Message::Builder to, const stream_message& x) {
  to.setPosition(x.position);
  to.setQos(static_cast<std::uint8_t>(x.qos));
  to.setTopic(as_data(x.topic));
  to.setPayload(as_data(x.payload));
  to.setProperties(as_data(x.properties));
  to.setPublisher(as_data(x.publisher));
}

stream_message get(stream_wire::Message::Reader from) {
  constexpr std::size_t text_max = 0xFFFF;
  stream_message x{from.getPosition(),
                   read_qos(from.getQos()),
                   as_string(from.getTopic()),
                   as_string(from.getPayload()),
                   as_string(from.getProperties()),
                   as_string(from.getPublisher())};
  if (x.topic.empty() || x.topic.size() > text_max
      || x.publisher.size() > text_max)
    throw record_error{"a stream's message has an invalid topic or publisher"};
  return x;
}

void put(stream_wire::AuditItem::Builder to, const audit_item& x) {
  to.setWriter(as_data(x.writer));
  to.setNumber(x.number);
  to.setFromRecord(x.is_from_record);
  to.setSort(as_data(x.sort));
  to.setTenant(as_data(x.tenant));
  to.setAt(x.at_ms);
  to.setSummary(as_data(x.summary));
  to.setDevices(as_data(x.devices));
  to.setLine(as_data(x.line));
}

audit_item get(stream_wire::AuditItem::Reader from) {
  constexpr std::size_t text_max = 0xFFFF;
  constexpr std::size_t writer_max = 256;
  audit_item x{as_string(from.getWriter()),  from.getNumber(),
               from.getFromRecord(),         as_string(from.getSort()),
               as_string(from.getTenant()),  from.getAt(),
               as_string(from.getSummary()), as_string(from.getDevices()),
               as_string(from.getLine())};
  if (x.writer.size() > writer_max || x.summary.size() < audit_rank_size
      || x.summary.size() > text_max || x.devices.size() > text_max
      || !x.line.ends_with('}'))
    throw record_error{"an entry for the audit log is invalid"};
  return x;
}

void put(stream_wire::AuditQuery::Builder to, const audit_filter& x) {
  to.setKinds(as_data(x.kinds));
  to.setWho(as_data(x.who));
  to.setPath(as_data(x.path));
  to.setAddress(as_data(x.from));
  to.setMethod(as_data(x.method));
  to.setNode(as_data(x.node));
  to.setStatus(as_data(x.status));
  to.setDevice(as_data(x.device));
  to.setTenant(as_data(x.tenant));
  to.setAfter(as_data(x.after));
  to.setBefore(as_data(x.before));
}

audit_filter get(stream_wire::AuditQuery::Reader from) {
  return {as_string(from.getKinds()),  as_string(from.getWho()),
          as_string(from.getPath()),   as_string(from.getAddress()),
          as_string(from.getMethod()), as_string(from.getNode()),
          as_string(from.getStatus()), as_string(from.getDevice()),
          as_string(from.getTenant()), as_string(from.getAfter()),
          as_string(from.getBefore())};
}

void put(stream_wire::AuditMatch::Builder to, const audit_match& x) {
  to.setRank(as_data(x.rank));
  to.setLine(as_data(x.line));
}

audit_match get(stream_wire::AuditMatch::Reader from) {
  return {as_string(from.getRank()), as_string(from.getLine())};
}

void put(stream_wire::AuditChain::Builder to, const audit_chain& x) {
  to.setStream(x.stream);
  to.setSort(as_data(x.sort));
  to.setTenant(as_data(x.tenant));
  to.setEntries(x.entries);
  to.setBytes(x.bytes);
  to.setMaxBytes(x.max_bytes);
  to.setOldest(x.oldest_ms);
  to.setFloor(x.floor);
  to.setLast(x.last);
  to.setSequence(x.sequence);
  to.setHash(as_data(x.hash));
}

audit_chain get(stream_wire::AuditChain::Reader from) {
  return {
    from.getStream(),   as_string(from.getSort()), as_string(from.getTenant()),
    from.getEntries(),  from.getBytes(),           from.getMaxBytes(),
    from.getOldest(),   from.getFloor(),           from.getLast(),
    from.getSequence(), as_string(from.getHash())};
}

template <class List, class T>
void put_all(List to, const std::vector<T>& all) {
  for (unsigned i = 0; i < to.size(); ++i)
    put(to[i], all[i]);
}

template <class T, class List>
std::vector<T> get_all(List from, const source& in) {
  std::vector<T> all;
  all.reserve(checked(from, in).size());
  for (const auto one : from)
    all.push_back(get(one));
  return all;
}

void put(stream_wire::Usage::Builder to, const stream_usage& x) {
  to.setStream(x.stream);
  put(to.initTotal(), x.total);
  put_all(to.initSegments(size_of(x.segments)), x.segments);
}

} // namespace stream_parts
} // namespace

// ---- keys -------------------------------------------------------------------

std::string stream_keys(std::uint16_t shard) {
  return storage::key_of(shard, stream_parts::stream_mark);
}

std::string stream_key(std::uint16_t shard, std::uint64_t stream) {
  return storage::key_of(shard, stream_parts::stream_mark, stream);
}

std::string segment_keys(std::uint16_t shard) {
  return storage::key_of(shard, stream_parts::segment_mark);
}

std::string segment_key(std::uint16_t shard, std::uint64_t stream,
                        std::uint64_t first) {
  return storage::key_of(shard, stream_parts::segment_mark, stream, first);
}

std::string stream_message_key(std::string_view segment,
                               std::uint64_t position) {
  std::string key;
  key.reserve(segment.size() + 1 + sizeof position);
  key.append(segment).push_back(static_cast<char>(segment_part::messages));
  storage::put(key, position);
  return key;
}

std::string stream_index_key(std::string_view segment, segment_part index,
                             std::string_view term, std::uint64_t position) {
  std::string key;
  key.reserve(segment.size() + term.size() + 2 + sizeof position);
  key.append(segment).push_back(static_cast<char>(index));
  key.append(term).push_back('\0');
  storage::put(key, position);
  return key;
}

void check_segment_row(std::string_view key, std::string_view value) {
  using stream_parts::position_size;
  using stream_parts::segment_key_size;
  if (key.size() < segment_key_size + 1 + position_size)
    throw record_error{"the key is cut off"};
  const auto part = static_cast<segment_part>(key[segment_key_size]);
  const auto end = key.size() - position_size;
  if (part == segment_part::messages) {
    if (key
        != stream_message_key(key.substr(0, segment_key_size),
                              decode_stream_message(value).position))
      throw record_error{"the key is not that of the message's position"};
  } else if ((part != segment_part::by_publisher
              && part != segment_part::by_topic)
             || key[end - 1] != '\0' || !value.empty()) {
    throw record_error{"the row is no entry of a stream's index"};
  }
}

// ---- encoding ---------------------------------------------------------------

std::string encode_stream_part(const std::vector<stream_definition>& all) {
  std::size_t size = 0;
  for (const auto& one : all)
    size += stream_parts::words_for(one);
  return stream_parts::encode<stream_wire::Definitions>(
    size, [&](stream_wire::Definitions::Builder to) {
      stream_parts::put_all(to.initAll(size_of(all)), all);
    });
}

std::string encode_stream_part(const stream_row& row) {
  return stream_parts::encode<stream_wire::Stream>(
    stream_parts::words_for(row.definition) + data_words(row.hash.size())
      + list_words<stream_wire::Segment>(row.segments),
    [&](stream_wire::Stream::Builder to) {
      stream_parts::put(to.initDefinition(), row.definition);
      to.setFloor(row.floor);
      to.setLast(row.last);
      stream_parts::put_all(to.initSegments(size_of(row.segments)),
                            row.segments);
      to.setSequence(row.sequence);
      if (!row.hash.empty()) // Earlier programs have a null pointer here.
        to.setHash(stream_parts::as_data(row.hash));
    });
}

std::string encode_stream_part(const stream_message& message) {
  return stream_parts::encode<stream_wire::Message>(
    stream_parts::words_for(message),
    [&](stream_wire::Message::Builder to) { stream_parts::put(to, message); });
}

std::string encode_stream_part(const stream_read_query& query) {
  const auto& wanted = query.selection;
  return stream_parts::encode<stream_wire::ReadQuery>(
    data_words(wanted.filter.size()) + data_words(wanted.publisher.size()),
    [&](stream_wire::ReadQuery::Builder to) {
      to.setStream(wanted.stream);
      to.setFilter(stream_parts::as_data(wanted.filter));
      to.setPublisher(stream_parts::as_data(wanted.publisher));
      to.setUpTo(wanted.up_to);
      to.setAfter(query.after);
      to.setLimit(query.limit);
      to.setMaxBytes(query.max_bytes);
      to.setOnlyTopics(query.only_topics);
    });
}

std::string encode_stream_part(const stream_page& page) {
  auto size = list_words<stream_wire::Message>(page.messages);
  for (const auto& one : page.messages)
    size += stream_parts::words_for(one);
  return stream_parts::encode<stream_wire::Page>(
    size, [&](stream_wire::Page::Builder to) {
      to.setExists(page.exists);
      to.setAtEnd(page.at_end);
      to.setFloor(page.floor);
      to.setLast(page.last);
      to.setExamined(page.examined);
      to.setExaminedBytes(page.examined_bytes);
      stream_parts::put_all(to.initMessages(size_of(page.messages)),
                            page.messages);
    });
}

std::string encode_stream_part(const stream_usage_query& query) {
  return stream_parts::encode<stream_wire::UsageQuery>(
    query.streams.size(), [&](stream_wire::UsageQuery::Builder to) {
      write_sequences(query.streams,
                      [&](unsigned size) { return to.initStreams(size); });
      to.setWithSegments(query.with_segments);
    });
}

std::string encode_stream_part(const stream_usages& usages) {
  auto size = list_words<stream_wire::Usage>(usages.rows);
  for (const auto& row : usages.rows)
    size +=
      words_of<
        stream_wire::Segment> + list_words<stream_wire::Segment>(row.segments);
  return stream_parts::encode<stream_wire::Usages>(
    size, [&](stream_wire::Usages::Builder to) {
      auto rows = to.initRows(size_of(usages.rows));
      for (unsigned i = 0; i < rows.size(); ++i)
        stream_parts::put(rows[i], usages.rows[i]);
      to.setFreeBytes(usages.free_bytes);
    });
}

std::string encode_stream_part(const stream_floor& floor) {
  return storage::key_of(floor.stream, floor.position);
}

std::string encode_audit_batch(const std::vector<audit_item>& items) {
  std::size_t size = 1;
  for (const auto& item : items)
    size += data_words(item.bytes());
  return stream_parts::encode<stream_wire::AuditBatch>(
    size, [&](stream_wire::AuditBatch::Builder to) {
      stream_parts::put_all(to.initItems(size_of(items)), items);
    });
}

std::string encode_audit_query(const audit_query& query) {
  const auto& x = query.filter;
  std::size_t size = 0;
  for (const auto* text :
       {&x.kinds, &x.who, &x.path, &x.from, &x.method, &x.node, &x.status,
        &x.device, &x.tenant, &x.after, &x.before})
    size += data_words(text->size());
  return stream_parts::encode<stream_wire::AuditQuery>(
    size, [&](stream_wire::AuditQuery::Builder to) {
      stream_parts::put(to, x);
      to.setSkip(query.skip);
      to.setLimit(query.limit);
      to.setCountMax(query.count_max);
    });
}

std::string encode_audit_answer(const audit_answer& answer) {
  auto size = list_words<stream_wire::AuditMatch>(answer.matches)
              + list_words<stream_wire::AuditChain>(answer.chains);
  for (const auto& one : answer.matches)
    size += data_words(one.rank.size()) + data_words(one.line.size());
  for (const auto& one : answer.chains)
    size += data_words(one.sort.size()) + data_words(one.tenant.size())
            + data_words(one.hash.size());
  return stream_parts::encode<stream_wire::AuditAnswer>(
    size, [&](stream_wire::AuditAnswer::Builder to) {
      stream_parts::put_all(to.initMatches(size_of(answer.matches)),
                            answer.matches);
      to.setCount(answer.count);
      stream_parts::put_all(to.initChains(size_of(answer.chains)),
                            answer.chains);
    });
}

// ---- decoding ---------------------------------------------------------------

std::vector<stream_definition> decode_stream_list(std::string_view bytes) {
  return stream_parts::decode<stream_wire::Definitions>(
    bytes, [](stream_wire::Definitions::Reader from, const source& in) {
      return stream_parts::get_all<stream_definition>(from.getAll(), in);
    });
}

stream_row decode_stream_row(std::string_view bytes) {
  return stream_parts::decode<stream_wire::Stream>(
    bytes, [](stream_wire::Stream::Reader from, const source& in) {
      stream_row row{
        stream_parts::get(from.getDefinition()),
        from.getFloor(),
        from.getLast(),
        stream_parts::get_all<stream_segment>(from.getSegments(), in),
        from.getSequence(),
        stream_parts::as_string(from.getHash())};
      if (row.is_audit_chain()
          && !row.definition.name.starts_with(audit_stream_prefix))
        throw record_error{"a chain of the audit log has an invalid name"};
      return row;
    });
}

stream_message decode_stream_message(std::string_view bytes) {
  return stream_parts::decode<stream_wire::Message>(
    bytes, [](stream_wire::Message::Reader from, const source&) {
      return stream_parts::get(from);
    });
}

stream_read_query decode_stream_read_query(std::string_view bytes) {
  return stream_parts::decode<stream_wire::ReadQuery>(
    bytes, [](stream_wire::ReadQuery::Reader from, const source&) {
      return stream_read_query{
        {from.getStream(), stream_parts::as_string(from.getFilter()),
         stream_parts::as_string(from.getPublisher()), from.getUpTo()},
        from.getAfter(),
        from.getLimit(),
        from.getMaxBytes(),
        from.getOnlyTopics()};
    });
}

stream_page decode_stream_page(std::string_view bytes) {
  return stream_parts::decode<stream_wire::Page>(
    bytes, [](stream_wire::Page::Reader from, const source& in) {
      return stream_page{
        from.getExists(),
        from.getAtEnd(),
        from.getFloor(),
        from.getLast(),
        from.getExamined(),
        from.getExaminedBytes(),
        stream_parts::get_all<stream_message>(from.getMessages(), in)};
    });
}

stream_usage_query decode_stream_usage_query(std::string_view bytes) {
  return stream_parts::decode<stream_wire::UsageQuery>(
    bytes, [](stream_wire::UsageQuery::Reader from, const source& in) {
      return stream_usage_query{read_sequences(from.getStreams(), in),
                                from.getWithSegments()};
    });
}

stream_usages decode_stream_usages(std::string_view bytes) {
  return stream_parts::decode<stream_wire::Usages>(
    bytes, [](stream_wire::Usages::Reader from, const source& in) {
      stream_usages found{{}, from.getFreeBytes()};
      for (const auto row : checked(from.getRows(), in))
        found.rows.push_back(
          {row.getStream(), stream_parts::get(row.getTotal()),
           stream_parts::get_all<stream_segment>(row.getSegments(), in)});
      return found;
    });
}

stream_floor decode_stream_floor(std::string_view bytes) {
  if (bytes.size() != 2 * sizeof(std::uint64_t))
    throw record_error{"the floor of a stream has the wrong size"};
  return {storage::get<std::uint64_t>(bytes),
          storage::get<std::uint64_t>(bytes, sizeof(std::uint64_t))};
}

std::vector<audit_item> decode_audit_batch(std::string_view bytes) {
  return stream_parts::decode<stream_wire::AuditBatch>(
    bytes, [](stream_wire::AuditBatch::Reader from, const source& in) {
      return stream_parts::get_all<audit_item>(from.getItems(), in);
    });
}

audit_query decode_audit_query(std::string_view bytes) {
  return stream_parts::decode<stream_wire::AuditQuery>(
    bytes, [](stream_wire::AuditQuery::Reader from, const source&) {
      return audit_query{stream_parts::get(from), from.getSkip(),
                         from.getLimit(), from.getCountMax()};
    });
}

audit_answer decode_audit_answer(std::string_view bytes) {
  return stream_parts::decode<stream_wire::AuditAnswer>(
    bytes, [](stream_wire::AuditAnswer::Reader from, const source& in) {
      return audit_answer{
        stream_parts::get_all<audit_match>(from.getMatches(), in),
        from.getCount(),
        stream_parts::get_all<audit_chain>(from.getChains(), in)};
    });
}

} // namespace troupe::shard
