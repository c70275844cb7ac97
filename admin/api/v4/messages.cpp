// Publishing, subscribing and unsubscribing, singly and in batches.

#include "admin/api/v4/json_source.hpp"
#include "admin/api/v4/routes.hpp"
#include "admin/operations/errors.hpp"
#include "base/secrets.hpp"
#include "protocol/topic.hpp"
#include "server/text/json_fields.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <memory>

namespace troupe::admin::v4 {

namespace json = boost::json;

namespace {

// The limits of one request. The first three are those of /api/v5.
constexpr std::size_t messages_max = default_items_max;
constexpr std::size_t filters_max = 1'000;
constexpr std::size_t target_max = 8'192; ///< The audit log keeps the path.
/// Bytes that `topics` may add by repeating payloads.
constexpr std::size_t copies_max = std::size_t{16} << 20;

/// The body of a single request, or one item of a batch.
struct work_item {
  json::object echo{}; ///< what the answer to a batch repeats of the item
  std::vector<std::string> topics{}; ///< empty if the item is invalid
  /// The request to /api/v5 for one topic is `{"topic":…` and this text.
  std::string rest = "}";
  std::string target{};
  outcome ending{};
  json::array message_ids{};

  void refuse(result_code code, std::string message) {
    topics.clear();
    ending = {code, std::move(message)};
  }
  std::string body_for(std::string_view topic) const {
    return R"({"topic":)" + json::serialize(json::string(topic)) + rest;
  }
};

bool is_subscription(std::string_view filter) noexcept {
  return static_cast<bool>(protocol::parse_subscription_filter(filter));
}

/// EMQX 4 leaves out invalid topics as long as one is valid.
void read_topics(const json::object& fields, bool splits_topic,
                 bool (*is_valid)(std::string_view), work_item& item) {
  const auto* single = member_of(fields, "topic");
  const auto* given = single != nullptr ? single : member_of(fields, "topics");
  if (given != nullptr && !given->is_string())
    return item.refuse(result_code::bad_parameter,
                       "topic and topics have to be strings; separate several "
                       "topics with commas");
  std::string_view list;
  if (given != nullptr)
    list = given->get_string().subview();
  item.echo["topic"] = list;
  const bool splits = splits_topic || single == nullptr;
  std::string problem;
  while (!list.empty() && item.topics.size() <= messages_max) {
    const auto topic = splits ? list.substr(0, list.find(',')) : list;
    list.remove_prefix(std::min(list.size(), topic.size() + 1));
    if (is_valid(topic))
      item.topics.emplace_back(topic);
    else if (problem.empty() && !topic.empty())
      problem =
        ops::in_quotes(server::shortened(topic, 200)) + " is not a valid topic";
  }
  if (item.topics.empty())
    item.refuse(result_code::bad_topic,
                problem.empty() ? "topic or topics is missing" : problem);
  else if (!problem.empty())
    item.ending.message = problem + ", and was left out";
}

/// EMQX 4 reads an empty array as an empty object.
const json::value* filled_member(const json::object& from,
                                 std::string_view name) {
  const auto* found = member_of(from, name);
  return found != nullptr && found->is_array() && found->get_array().empty()
           ? nullptr
           : found;
}

/// Merges the two places where User Properties can be.
base::result<json::object> properties_in(const json::object& fields) {
  json::object properties;
  if (const auto* given = filled_member(fields, "properties")) {
    if (!given->is_object())
      return ops::invalid("properties has to be an object");
    properties = given->get_object();
  }
  json::object user_properties;
  for (const auto* given : {filled_member(fields, "user_properties"),
                            filled_member(properties, "user_properties")}) {
    if (given == nullptr)
      continue;
    if (!given->is_object())
      return ops::invalid("user_properties has to be an object");
    for (const auto& each : given->get_object())
      user_properties[each.key()] = each.value();
  }
  properties["user_properties"] = std::move(user_properties);
  properties.erase("subscription_identifier"); // A subscriber chooses its own.
  return properties;
}

/// EMQX 4 publishes an empty message if `payload` is missing. That deletes a
/// retained one, so it must not happen because the name is misspelt.
void refuse_misspelt_payload(const json::object& fields, work_item& item) {
  constexpr auto known = std::to_array<std::string_view>(
    {"topic", "topics", "clientid", "encoding", "qos", "retain", "properties",
     "user_properties", "return"});
  if (item.topics.empty() || fields.contains("payload"))
    return;
  for (const auto& field : fields) {
    const std::string_view name{field.key().data(), field.key().size()};
    if (std::find(known.begin(), known.end(), name) == known.end())
      return item.refuse(result_code::bad_parameter,
                         "payload is missing, and there is no field "
                           + ops::in_quotes(server::shortened(name, 64))
                           + "; correct the name, or send an empty payload");
  }
}

/// @param source  the JSON text of `fields`
work_item read_message(const json::object& fields, std::string_view source) {
  work_item item;
  read_topics(fields, true, &protocol::is_valid_topic_name, item);
  const auto* given = fields.if_contains("payload");
  const bool is_text = given == nullptr || given->is_string();
  auto payload = is_text ? server::text_in(fields, "payload")
                         : compact_source(source_member(source, "payload"));
  const bool is_encoded = server::text_in(fields, "encoding") == "base64";
  const auto* sender = member_of(fields, "clientid");
  auto properties = properties_in(fields);
  if (sender != nullptr && !sender->is_string())
    item.refuse(result_code::bad_parameter, "clientid has to be a string");
  else if (is_encoded && !is_text)
    item.refuse(result_code::bad_parameter,
                "payload has to be a string if encoding is base64");
  else if (!properties)
    item.refuse(result_code::bad_parameter, properties.error().message);
  refuse_misspelt_payload(fields, item);
  if (item.topics.empty())
    return item;
  json::object message;
  if (is_encoded) { // Encoders for MIME break their lines.
    std::erase_if(payload, [](char c) {
      return c == '\r' || c == '\n' || c == ' ' || c == '\t';
    });
    message["payload_encoding"] = "base64";
  }
  message["payload"] = payload;
  message["properties"] = std::move(*properties);
  for (const auto* name : {"qos", "retain"})
    if (const auto* value = member_of(fields, name))
      message[name] = *value;
  item.rest = json::serialize(message);
  item.rest.front() = ',';
  return item;
}

enum class change : std::uint8_t { subscribe, unsubscribe };

work_item read_subscription(const json::object& fields, change what) {
  work_item item;
  const bool subscribes = what == change::subscribe;
  read_topics(fields, subscribes, &is_subscription, item);
  const auto client = server::text_in(fields, "clientid");
  item.echo["clientid"] = client;
  item.target = "/clients/" + url_encoded(client)
                + (subscribes ? "/subscribe" : "/unsubscribe");
  const auto qos = server::text_in(fields, "qos");
  if (client.empty() || !fields.at("clientid").is_string()
      || !protocol::is_valid_utf8(client) || item.target.size() > target_max)
    item.refuse(result_code::bad_parameter,
                "clientid has to be a string that names a client");
  else if (subscribes && (qos == "0" || qos == "1" || qos == "2"))
    item.rest = R"(,"qos":)" + qos + '}';
  else if (subscribes && !qos.empty() && !item.topics.empty())
    item.refuse(result_code::bad_qos, "qos has to be 0, 1 or 2");
  return item;
}

/// Reads each item of a batch with `read(fields, index)`.
template <class Reader>
std::vector<work_item> read_batch(const v4_request& request,
                                  const Reader& read) {
  std::vector<work_item> items(request.items.size());
  for (std::size_t i = 0; i < items.size(); ++i)
    if (const auto* fields = request.items[i].if_object())
      items[i] = read(*fields, i);
    else
      items[i].refuse(result_code::bad_parameter,
                      "each item has to be an object");
  return items;
}

api_result too_many(std::size_t limit) {
  return bad_parameter("a request may have at most " + std::to_string(limit)
                       + " items and topics; send fewer in one request");
}

std::size_t topics_in(const std::vector<work_item>& items) {
  std::size_t count = 0;
  for (const auto& item : items)
    count += item.topics.size();
  return count;
}

/// After a refusal or an outage, the rest of a batch is not tried.
void fail_from(std::size_t first, const outcome& ending,
               std::vector<work_item>& items) {
  for (auto i = first; i < items.size(); ++i)
    if (!items[i].topics.empty())
      items[i].ending = ending;
}

/// The request as a whole fails only if an item met a refusal or an outage.
api_result batch_result(std::vector<work_item>& items) {
  outcome overall;
  json::array rows;
  for (auto& item : items) {
    if (overall.status == 200 && item.ending.status != 200)
      overall = item.ending;
    item.echo["code"] = static_cast<int>(item.ending.code);
    if (!item.ending.message.empty())
      item.echo["message"] = item.ending.message;
    rows.push_back(std::move(item.echo));
  }
  auto result = result_of(overall);
  result.body->as_object()["data"] = std::move(rows);
  return result;
}

/// What the answer to a publish contains.
enum class receipt : std::uint8_t { code, message_id, message_ids, batch };

/// Publishes all items with one request. /api/v5 publishes nothing if one
/// message is invalid, whereas EMQX 4 publishes the others, so a refused range
/// of items is sent again in two halves, one after the other.
///
/// A request with an idempotency key is never split, because /api/v5 recognizes
/// a repeated message by its position in the request.
class publication : public std::enable_shared_from_this<publication> {
public:
  publication(std::vector<work_item> items, receipt wanted, bool has_key)
    : items_(std::move(items)),
      wanted_(wanted),
      has_key_(has_key),
      range_ends_(1, items_.size()) {}

  step next() {
    for (; !range_ends_.empty(); end_range()) {
      std::string body;
      std::size_t count = 0;
      for (auto i = first_; i < range_ends_.back(); ++i)
        for (const auto& topic : items_[i].topics)
          body.append(count++ == 0 ? "" : ",")
            .append(items_[i].body_for(topic));
      if (count == 0)
        continue;
      return {
        count == 1
          ? v5_request{api_method::post, "/publish", std::move(body)}
          : v5_request{api_method::post, "/publish/bulk", '[' + body + ']'},
        [self = shared_from_this()](api_result&& answer) {
          self->take(answer);
          return self->next();
        }};
    }
    return result();
  }

private:
  void end_range() {
    first_ = range_ends_.back();
    range_ends_.pop_back();
  }

  void take(const api_result& answer) {
    const auto& body = answer.body.value();
    const auto size = range_ends_.back() - first_;
    if (answer.status == 400 && size > 1 && has_key_) {
      auto ending = outcome_of(answer);
      ending.message.insert(0, "a batch with an Idempotency-Key is refused as "
                               "a whole: ");
      fail_from(first_, ending, items_);
      end_range();
    } else if (answer.status == 400 && size > 1) {
      range_ends_.push_back(first_ + size / 2);
    } else if (answer.status == 400) {
      const auto reason = static_cast<protocol::reason_code>(
        server::number_in(body.as_object(), "reason_code"));
      const bool is_topic =
        reason == protocol::reason_code::not_authorized
        || reason == protocol::reason_code::topic_name_invalid;
      items_[first_].ending = outcome_of(
        answer, is_topic ? result_code::bad_topic : result_code::bad_parameter);
      end_range();
    } else if (answer.status < 300 || answer.status == 422 || body.is_array()) {
      std::size_t position = 0;
      for (auto i = first_; i < range_ends_.back(); ++i)
        for (auto left = items_[i].topics.size(); left != 0; --left)
          note((body.is_array() ? body.at(position++) : body).as_object(),
               items_[i]);
      end_range();
    } else {
      fail_from(first_, outcome_of(answer), items_);
      range_ends_.clear();
    }
  }

  /// Takes the result of one message.
  void note(const json::object& row, work_item& item) const {
    const auto reason = server::number_in(row, "reason_code");
    const bool reuses_key =
      static_cast<protocol::reason_code>(reason)
      == protocol::reason_code::implementation_specific_error;
    const bool is_invalid =
      reuses_key || server::text_in(row, "code") == "VALIDATION_FAILED";
    if (is_invalid && item.ending.status == 200) // An outage counts more.
      item.ending = {result_code::bad_parameter,
                     server::text_in(row, "message")};
    else if (!is_invalid && reason >= 0x80)
      item.ending = {
        result_code::other,
        "the message was not stored: " + server::text_in(row, "message"), 503};
    if (wanted_ == receipt::code || wanted_ == receipt::batch)
      return;
    // /api/v5 shows no ID for a message without subscribers.
    const auto id = server::text_in(row, "id");
    item.message_ids.emplace_back(
      id.empty() ? base::to_hex(base::random_bytes(16)) : id);
  }

  api_result result() {
    if (wanted_ == receipt::batch)
      return batch_result(items_);
    auto& item = items_.front();
    auto answer = result_of(item.ending);
    if (wanted_ == receipt::code || item.ending.code != result_code::success)
      return answer;
    auto& data = answer.body->as_object()["data"].emplace_object();
    if (wanted_ == receipt::message_id)
      data["msgid"] = item.message_ids.back();
    else
      data["msgids"] = std::move(item.message_ids);
    return answer;
  }

  std::vector<work_item> items_;
  receipt wanted_;
  bool has_key_;
  std::size_t first_ = 0; ///< the first item of the range that is being sent
  std::vector<std::size_t> range_ends_; ///< the end of that range is the last
};

step start_publication(const v4_request& request, std::vector<work_item> items,
                       receipt wanted) {
  if (topics_in(items) > messages_max)
    return too_many(messages_max);
  std::size_t copies = 0;
  for (const auto& item : items)
    if (!item.topics.empty())
      copies += (item.topics.size() - 1) * item.rest.size();
  if (copies > copies_max)
    return bad_parameter("the copies of the payloads for all topics would have "
                         "more than 16 MB; name fewer topics in one request");
  return std::make_shared<publication>(std::move(items), wanted,
                                       request.has_idempotency_key)
    ->next();
}

/// Subscribes or unsubscribes one topic filter after the other.
class subscription_changes
  : public std::enable_shared_from_this<subscription_changes> {
public:
  subscription_changes(std::vector<work_item> items, change what, bool is_batch)
    : items_(std::move(items)),
      what_(what),
      is_batch_(is_batch) {}

  step next() {
    for (; item_ < items_.size(); ++item_, topic_ = 0)
      if (const auto& item = items_[item_]; topic_ < item.topics.size())
        return {v5_request{api_method::post, item.target,
                           item.body_for(item.topics[topic_++])},
                [self = shared_from_this()](api_result&& answer) {
                  self->take(answer);
                  return self->next();
                }};
    return is_batch_ ? batch_result(items_) : result_of(items_.front().ending);
  }

private:
  void take(const api_result& answer) {
    // The filter is valid, so the client had no such subscription.
    if (answer.status == 400 && what_ == change::unsubscribe)
      return;
    auto ending =
      outcome_of(answer, result_code::bad_topic, result_code::client_absent);
    if (ending.status != 200) {
      fail_from(item_, ending, items_);
      item_ = items_.size();
    } else if (ending.code != result_code::success) {
      items_[item_].ending = std::move(ending);
    }
  }

  std::vector<work_item> items_;
  change what_;
  bool is_batch_;
  std::size_t item_ = 0;
  std::size_t topic_ = 0; ///< the next one of that item
};

step start_changes(const v4_request& request, change what, bool is_batch) {
  if (request.items.size() > filters_max)
    return too_many(filters_max);
  const auto read = [what](const json::object& fields, std::size_t) {
    return read_subscription(fields, what);
  };
  auto items = is_batch ? read_batch(request, read)
                        : std::vector<work_item>(1, read(request.fields, 0));
  if (topics_in(items) > filters_max)
    return too_many(filters_max);
  return std::make_shared<subscription_changes>(std::move(items), what,
                                                is_batch)
    ->next();
}

} // namespace

step publish(const v4_request& request) {
  const auto& fields = request.fields;
  std::vector<work_item> items;
  items.push_back(read_message(fields, request.body));
  return start_publication(request, std::move(items),
                           !fields.contains("return")  ? receipt::code
                           : fields.contains("topics") ? receipt::message_ids
                                                       : receipt::message_id);
}

step publish_batch(const v4_request& request) {
  if (request.items.size() > messages_max)
    return too_many(messages_max);
  const auto sources = source_parts(request.body);
  const auto read = [&sources](const json::object& fields, std::size_t index) {
    return read_message(fields, sources.at(index));
  };
  return start_publication(request, read_batch(request, read), receipt::batch);
}

step subscribe(const v4_request& request) {
  return start_changes(request, change::subscribe, false);
}

step subscribe_batch(const v4_request& request) {
  return start_changes(request, change::subscribe, true);
}

step unsubscribe(const v4_request& request) {
  return start_changes(request, change::unsubscribe, false);
}

step unsubscribe_batch(const v4_request& request) {
  return start_changes(request, change::unsubscribe, true);
}

} // namespace troupe::admin::v4
