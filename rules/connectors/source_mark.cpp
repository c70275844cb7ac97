#include "rules/connectors/source_mark.hpp"

#include "base/secrets.hpp"
#include "protocol/origin.hpp"
#include "protocol/topic.hpp"
#include "rules/connectors/rendering.hpp"

namespace troupe::rules::connectors {
namespace {

// The offsets of the parts of a mark.
constexpr std::size_t hash_size = 16;
constexpr std::size_t qos_at = 1;
constexpr std::size_t retain_at = 2;
constexpr std::size_t server_at = 3;
constexpr std::size_t remote_topic_at = server_at + hash_size;
constexpr std::size_t local_topic_at = remote_topic_at + hash_size;
constexpr std::size_t filter_at = local_topic_at + hash_size;

} // namespace

std::string source_mark::encode(const arrival& what, std::string_view server,
                                std::string_view filter) {
  return std::string{'<', static_cast<char>('0' + what.qos),
                     what.retain ? '1' : '0'}
         + fingerprint(server) + fingerprint(what.topic)
         + fingerprint(what.local_topic) + base::to_hex(filter) + ' ';
}

source_mark::source_mark(const record& made) {
  if (made.message == nullptr)
    return;
  const auto rules = protocol::decode_origin(made.message->origin()).rules;
  const auto end = leads(rules) ? rules.find(' ') : std::string_view::npos;
  if (end == std::string_view::npos || end < filter_at)
    return;
  text_ = rules.substr(0, end);
  is_direct_ = end + 1 == rules.size();
}

bool source_mark::returns_from(std::string_view server,
                               std::string_view topic) const {
  if (text_.empty()
      || text_.substr(server_at, hash_size) != fingerprint(server))
    return false;
  if (text_.substr(remote_topic_at, hash_size) == fingerprint(topic))
    return true;
  const auto filter = base::from_hex(text_.substr(filter_at)).value_or("");
  return !filter.empty() && protocol::matches(filter, topic);
}

bool source_mark::was_published(std::string_view topic, unsigned qos,
                                bool retain) const {
  return is_direct_ && qos <= static_cast<unsigned>(text_[qos_at] - '0')
         && (!retain || text_[retain_at] == '1')
         && text_.substr(local_topic_at, hash_size) == fingerprint(topic);
}

} // namespace troupe::rules::connectors
