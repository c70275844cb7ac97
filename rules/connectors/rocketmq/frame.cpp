#include "rules/connectors/rocketmq/frame.hpp"

#include "base/secrets.hpp"
#include "net/number_text.hpp"
#include "rules/connectors/rocketmq/big_endian.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

namespace troupe::rules::connectors::rocketmq {
namespace {

/// Servers adapt to the client's version. This number stands for 4.9.4.
constexpr int client_version = 401;
/// Twice what a server accepts, and so more than its largest message.
constexpr std::size_t frame_bytes_max = 32 << 20;
constexpr std::int64_t response_flag = 1;

void sign(request& what, const credentials& keys) {
  what.fields["AccessKey"] = keys.access_key;
  if (!keys.security_token.empty())
    what.fields["SecurityToken"] = keys.security_token;
  std::string content;
  for (const auto& field : what.fields)
    content += field.second;
  content += what.body;
  what.fields["Signature"] = base::to_base64(
    base::hmac_of(base::hmac_hash::sha1, keys.secret_key, content),
    base::base64::padded);
}

frame frame_with_header(std::string_view text) try {
  const auto parsed = boost::json::parse(text);
  const auto& header = parsed.as_object();
  frame made{.is_response = (header.at("flag").as_int64() & response_flag) != 0,
             .code = static_cast<response_code>(header.at("code").as_int64()),
             .request_id = header.at("opaque").as_int64()};
  if (const auto* version = header.if_contains("version");
      version != nullptr && version->is_int64())
    made.version = version->get_int64();
  if (const auto* remark = header.if_contains("remark");
      remark != nullptr && remark->is_string())
    made.remark = std::string_view{remark->get_string()};
  if (const auto* fields = header.if_contains("extFields");
      fields != nullptr && fields->is_object())
    for (const auto& field : fields->get_object())
      if (field.value().is_string())
        made.fields.emplace(std::string_view{field.key()},
                            std::string_view{field.value().get_string()});
  return made;
} catch (const std::exception&) {
  throw malformed("header");
}

} // namespace

std::int64_t frame::offset(std::string_view name) const {
  const auto found = fields.find(name);
  std::int64_t number = 0;
  if (found == fields.end() || !net::read_number(found->second, number)
      || number < 0)
    throw malformed(std::string{name});
  return number;
}

net::drivers::failure frame::refusal(const std::string& subject) const {
  using namespace net::drivers;
  const auto says = [&](std::string_view words) {
    return remark.find(words) != std::string::npos;
  };
  // Further lines only point to RocketMQ's FAQ.
  const auto number = "code " + std::to_string(static_cast<std::int64_t>(code));
  const auto reason =
    subject + ": " + remark.substr(0, remark.find('\n')) + " (" + number + ")";
  const auto summary = "RocketMQ's " + number;
  // An oversized batch, and the ACL of RocketMQ 4, have no codes of their own.
  if (says("size exceeded") || says("exceeds maxCapacity"))
    return rejected(subject
                    + ": the message is too large for the broker's "
                      "maxMessageSize");
  if (code == response_code::no_permission || says("AclException"))
    return misconfigured(
      reason + "; check access_key, secret_key and that user's permissions");
  switch (code) {
  case response_code::illegal_message:
    return {outcome::kind::rejected, reason, summary};
  case response_code::no_topic:
  case response_code::no_group:
  case response_code::pull_consumers_refused:
    return {outcome::kind::misconfigured, reason, summary};
  case response_code::flush_timeout:
    return unavailable(subject + ": the broker's disk is too slow");
  case response_code::no_replica:
  case response_code::replica_timeout:
    return unavailable(subject + ": the broker's replica does not confirm");
  default:
    return {outcome::kind::unavailable, reason, summary};
  }
}

std::string encode(request what, std::int32_t id, const credentials& keys) {
  if (!keys.access_key.empty())
    sign(what, keys);
  boost::json::object fields;
  for (const auto& field : what.fields)
    fields[field.first] = field.second;
  const auto header = boost::json::serialize(
    boost::json::object{{"code", static_cast<int>(what.code)},
                        {"language", "CPP"},
                        {"version", client_version},
                        {"opaque", id},
                        {"flag", 0},
                        {"extFields", std::move(fields)}});
  std::string out;
  out.reserve(8 + header.size() + what.body.size());
  append_number(out, 4 + header.size() + what.body.size(), 4);
  append_number(out, header.size(), 4); // Its first byte, 0, stands for JSON.
  out += header;
  out += what.body;
  return out;
}

std::optional<frame> take_frame(std::string& input) {
  if (input.size() < 4)
    return std::nullopt;
  byte_reader all{input};
  const auto size = all.number(4);
  if (size > frame_bytes_max)
    throw net::drivers::misconfigured(
      "the server does not speak RocketMQ's remoting protocol; check the port "
      "and ssl.enable");
  if (all.rest().size() < size)
    return std::nullopt;
  byte_reader content{all.bytes(size)};
  if (content.number(1) != 0)
    throw net::drivers::misconfigured(
      "the server sends binary headers; set its rocketmq.serialize.type to "
      "JSON");
  auto made = frame_with_header(content.sized(3));
  made.body = content.rest();
  input.erase(0, 4 + size);
  return made;
}

} // namespace troupe::rules::connectors::rocketmq
