#include "shard/split/split_record.hpp"

#include "protocol/topic_keys.hpp"

#include <algorithm>
#include <sstream>

namespace troupe::shard {

bool split_record::is_ready(node_life life) const noexcept {
  return std::find(ready.begin(), ready.end(), life) != ready.end();
}

bool split_record::has_common_limit(std::uint64_t stream) const noexcept {
  return std::binary_search(streams.begin(), streams.end(), stream);
}

// A pattern may have any character but U+0000, which therefore precedes each.
std::optional<split_record> split_record::parse(std::string_view record) {
  std::istringstream parts{std::string{record}};
  std::string part;
  std::getline(parts, part, '\0');
  std::istringstream numbers{part};
  split_record found;
  numbers >> found.shards >> found.sequence >> found.position;
  for (std::uint32_t life = 0; numbers >> life;)
    found.ready.push_back(node_life{life});
  numbers.clear();
  if (char slash = 0; numbers >> slash)
    numbers >> found.next_delayed.emplace();
  for (std::uint64_t stream = 0; numbers >> stream;)
    found.streams.push_back(stream);
  while (std::getline(parts, part, '\0'))
    found.topic_keys.push_back(part);
  if (found.shards < 2 || found.shards > shards_max || found.text() != record
      || !protocol::topic_keys::problem_of(found.topic_keys).empty())
    return std::nullopt;
  return found;
}

std::string split_record::text() const {
  auto made = std::to_string(shards) + ' ' + std::to_string(sequence) + ' '
              + std::to_string(position);
  for (const auto life : ready)
    made += ' ' + std::to_string(static_cast<std::uint32_t>(life));
  if (next_delayed)
    made += " / " + std::to_string(*next_delayed);
  for (const auto stream : streams)
    made += ' ' + std::to_string(stream);
  for (const auto& pattern : topic_keys)
    made.append(1, '\0').append(pattern);
  return made;
}

} // namespace troupe::shard
