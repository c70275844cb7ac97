#include "shard/log/raft_records.hpp"

#include "shard/flat_record.hpp"
#include "shard/wire_records.hpp"
#include "storage/keys.hpp"

#include <array>

namespace troupe::shard {

namespace {

constexpr std::uint16_t hard_state_format = 1;
constexpr std::uint16_t log_start_format = 1;
/// Of an entry: term and type.
constexpr std::size_t head_size = sizeof(std::uint64_t) + 1;

void check_format(const char* what, std::uint16_t found, std::uint16_t known) {
  if (found == 0 || found > known)
    throw record_error{std::string{what} + " has format "
                       + std::to_string(found) + ", this version knows "
                       + std::to_string(known)};
}

template <class List>
void put_nodes(List to, const std::vector<node_id>& from) {
  for (unsigned i = 0; i < from.size(); ++i)
    to.set(i, static_cast<std::uint64_t>(from[i]));
}

template <class List>
std::vector<node_id> nodes_of(List from) {
  std::vector<node_id> made;
  for (const auto x : from)
    made.push_back(static_cast<node_id>(x));
  return made;
}

/// A number of Protocol Buffers: seven bits a byte, the last one below 128.
std::uint64_t take_varint(std::span<const std::uint8_t>& from) {
  std::uint64_t x = 0;
  for (unsigned shift = 0; shift < 64 && !from.empty(); shift += 7) {
    const std::uint8_t byte = from.front();
    from = from.subspan(1);
    x |= static_cast<std::uint64_t>(byte & 0x7fU) << shift;
    if (byte < 0x80)
      return x;
  }
  throw record_error{"a membership change is damaged"};
}

} // namespace

std::string encode_hard_state(const hard_state& x) {
  flat_builder built{1 + words_of<wire::HardState>};
  auto root = built.initRoot<wire::HardState>();
  root.setTerm(x.term);
  root.setVote(x.vote);
  root.setCommit(x.commit);
  root.setFormat(hard_state_format);
  return built.take();
}

hard_state decode_hard_state(std::span<const std::uint8_t> in) {
  const time_base no_times{time_point{}, 0};
  return read_record<wire::HardState>(
    in, no_times, [](wire::HardState::Reader from, const source&) {
      check_format("the hard state", from.getFormat(), hard_state_format);
      return hard_state{from.getTerm(), from.getVote(), from.getCommit()};
    });
}

std::string start_key(std::uint16_t shard) {
  return storage::key_of(shard, std::uint8_t{1});
}

std::string encode_log_start(const log_start& x) {
  const auto& [voters, learners] = x.members;
  flat_builder built{1 + words_of<wire::LogStart> + voters.size()
                     + learners.size()};
  auto root = built.initRoot<wire::LogStart>();
  root.setIndex(x.index);
  root.setTerm(x.term);
  put_nodes(root.initVoters(static_cast<unsigned>(voters.size())), voters);
  put_nodes(root.initLearners(static_cast<unsigned>(learners.size())),
            learners);
  root.setFormat(log_start_format);
  return built.take();
}

log_start decode_log_start(std::span<const std::uint8_t> in) {
  const time_base no_times{time_point{}, 0};
  return read_record<wire::LogStart>(
    in, no_times, [](wire::LogStart::Reader from, const source& all) {
      check_format("the start of a log", from.getFormat(), log_start_format);
      return log_start{from.getIndex(),
                       from.getTerm(),
                       {nodes_of(checked(from.getVoters(), all)),
                        nodes_of(checked(from.getLearners(), all))}};
    });
}

std::string encode_raft_entry(const raft_entry& x) {
  std::string made;
  made.reserve(head_size + x.bytes.size());
  put_number(made, x.term);
  put_number(made, static_cast<std::uint8_t>(x.type));
  put_bytes(made, x.bytes);
  return made;
}

raft_entry decode_raft_entry(std::span<const std::uint8_t> in) {
  if (in.size() < head_size)
    throw record_error{"an entry is shorter than its term and type"};
  raft_entry x;
  x.term = take_number<std::uint64_t>(in);
  const auto type = take_number<std::uint8_t>(in);
  if (type > static_cast<std::uint8_t>(entry_type::members))
    throw record_error{"an entry is of the unknown type "
                       + std::to_string(type)};
  x.type = static_cast<entry_type>(type);
  x.bytes = in;
  return x;
}

member_change decode_member_change(std::span<const std::uint8_t> in) {
  // The fields id, type and node_id, each behind its tag, in this order.
  std::array<std::uint64_t, 3> fields{};
  std::uint8_t tag = 0x08;
  for (auto& x : fields) {
    if (in.empty() || in.front() != tag)
      throw record_error{"a membership change is damaged"};
    in = in.subspan(1);
    x = take_varint(in);
    tag += 0x08;
  }
  const member_change made{static_cast<member_change::what>(fields[1]),
                           static_cast<node_id>(fields[2])};
  if (!in.empty() || fields[1] == 2 || fields[1] > 3
      || made.node == node_id::none)
    throw record_error{"a membership change has an unknown form"};
  return made;
}

} // namespace troupe::shard
