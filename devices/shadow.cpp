#include "devices/shadow.hpp"

#include "devices/shadow_state.hpp"
#include "net/number_text.hpp"

#include <utility>

namespace troupe::devices {

namespace {

constexpr std::size_t shadow_token_bytes_max = 64;
/// The keys and array indexes on the way from a section to a value.
constexpr std::size_t shadow_levels_max = 8;

struct shadow_refusal {
  std::uint16_t code = 400;
  std::string message{};
  /// What to correct. The messages are those of AWS IoT, and do not say it.
  std::string detail{};
};
using shadow_check = std::optional<shadow_refusal>;

shadow_refusal invalid_node(std::string detail) {
  return {400, "State contains an invalid node", std::move(detail)};
}

shadow_refusal nested_too_deeply() {
  return {400, "JSON contains too many levels of nesting; maximum is 8"};
}

shadow_refusal too_large(std::string detail) {
  return {413, "The payload exceeds the maximum size allowed",
          std::move(detail)};
}

shadow_check check_values(const shadow_node& node, std::size_t level,
                          bool is_in_array) {
  if (level > shadow_levels_max)
    return nested_too_deeply();
  if (is_in_array && node.is_null())
    return invalid_node("an array may not contain null");
  for (const auto& item : node.items)
    if (auto refusal =
          check_values(item, level + 1, is_in_array || !node.is_object()))
      return refusal;
  return std::nullopt;
}

shadow_check check_state(const shadow_node* state) {
  if (state == nullptr)
    return shadow_refusal{400, "Missing required node: state"};
  if (!state->is_object() && !state->is_null())
    return shadow_refusal{400, "State node must be an object"};
  for (const auto& section : state->items) {
    const bool is_desired = section.key == "desired";
    if (!is_desired && section.key != "reported")
      return invalid_node("state may contain only desired and reported");
    if (!section.is_object() && !section.is_null())
      return shadow_refusal{400, is_desired
                                   ? "Desired node must be an object"
                                   : "Reported node must be an object"};
    if (auto refusal = check_values(section, 0, false))
      return refusal;
  }
  return std::nullopt;
}

/// Writes the members that all documents of a shadow have, without braces.
std::string document_members(std::string_view state, std::string_view metadata,
                             std::uint64_t version) {
  std::string members;
  members.reserve(state.size() + metadata.size() + 48);
  members.append(R"("state":)").append(state);
  members.append(R"(,"metadata":)").append(metadata);
  members.append(R"(,"version":)").append(std::to_string(version));
  return members;
}

std::string document_members(const shadow& stored) {
  return document_members(stored.state, stored.metadata, stored.version);
}

shadow to_shadow(const shadow_node& state, std::uint64_t version) {
  shadow written{version};
  append_json(written.state, state);
  append_metadata(written.metadata, state);
  return written;
}

/// Handles one request.
class shadow_handler {
public:
  explicit shadow_handler(const shadow_request& request) : request_(request) {}

  shadow_result run() {
    if (const auto refusal = handle())
      reject(*refusal);
    return std::move(result_);
  }

private:
  /// Changes `result_` only if it accepts the request.
  shadow_check handle() {
    // Every refusal needs the token, so the payload is read first.
    auto malformed = read_payload();
    if (request_.throttled)
      return shadow_refusal{429, "Too Many Requests"};
    if (!request_.device_exists)
      return shadow_refusal{404, "Thing not found"};
    if (malformed)
      return malformed;
    if (request_.topic.kind == topic_kind::shadow_update)
      return update();
    if (request_.current == nullptr) {
      const auto& topic = request_.topic;
      const auto name = topic.subject.empty() ? topic.device : topic.subject;
      return shadow_refusal{404, "No shadow exists with name: '"
                                   + std::string{name} + '\''};
    }
    if (request_.topic.kind == topic_kind::shadow_delete)
      return erase();
    get();
    return std::nullopt;
  }

  shadow_check read_payload() {
    const auto payload = request_.payload;
    if (payload.empty())
      return std::nullopt;
    if (payload.size() > shadow_request_bytes_max)
      return too_large("the request has more than "
                       + std::to_string(shadow_request_bytes_max) + " bytes");
    const auto parsed = parse_shadow_json(payload, body_);
    if (parsed == parse_outcome::too_deep)
      return nested_too_deeply();
    if (parsed != parse_outcome::parsed || !body_.is_object())
      return shadow_refusal{400, "Invalid JSON"};
    const auto* token = find_optional("clientToken");
    if (token != nullptr
        && (token->type != shadow_node::kind::string
            || token->text.size() > shadow_token_bytes_max))
      return shadow_refusal{400, "Invalid clientToken"};
    token_ = token;
    return std::nullopt;
  }

  /// Serializers write null for a field that is not set.
  const shadow_node* find_optional(std::string_view key) const {
    const auto* member = body_.find(key);
    return member != nullptr && !member->is_null() ? member : nullptr;
  }

  std::uint64_t present_version() const {
    return request_.current != nullptr ? request_.current->version
                                       : request_.last_version;
  }

  shadow_check check_version() const {
    const auto* given = find_optional("version");
    if (given == nullptr)
      return std::nullopt;
    std::uint64_t version = 0;
    if (given->type != shadow_node::kind::number
        || !net::read_number(given->text, version))
      return shadow_refusal{400, "Invalid version"};
    if (version != present_version())
      return shadow_refusal{409, "Version conflict"};
    return std::nullopt;
  }

  /// Checks the sections that the request has changed and not emptied.
  shadow_check check_schemas(const shadow_node& state,
                             const shadow_node& change) const {
    for (const auto& section : state.items) {
      const auto* check = section.key == "desired" ? request_.desired_schema
                                                   : request_.reported_schema;
      if (check == nullptr || change.find(section.key) == nullptr)
        continue;
      std::string text;
      append_json(text, section);
      if (const auto violation = (*check)(text))
        return invalid_node("after the update, " + section.key
                            + " would not match the schema of the device's "
                              "kind: "
                            + *violation);
    }
    return std::nullopt;
  }

  shadow_check update() {
    const auto* sent = body_.find("state");
    if (auto refusal = check_state(sent))
      return refusal;
    if (auto refusal = check_version())
      return refusal;
    if (request_.current == nullptr && !request_.has_room)
      return shadow_refusal{400, "Too many named shadows; maximum is "
                                   + std::to_string(named_shadows_max)};
    auto change = *sent;
    set_update_time(change, request_.now_s);
    auto state = load_state(request_.current);
    const bool is_report =
      change.is_object() && change.find("desired") == nullptr;
    const auto earlier = is_report ? shadow_node{} : state;
    merge_state(state, change);
    shadow updated{present_version() + 1};
    append_json(updated.state, state);
    if (updated.state.size() > shadow_state_bytes_max)
      return too_large(
        "the state would have " + std::to_string(updated.state.size())
        + " bytes, and the limit is " + std::to_string(shadow_state_bytes_max));
    if (auto refusal = check_schemas(state, change))
      return refusal;
    append_metadata(updated.metadata, state);

    publish(answer_kind::accepted,
            document_members(to_shadow(change, updated.version)));
    if (const auto delta = delta_of(state); !delta.items.empty())
      publish(answer_kind::delta,
              document_members(to_shadow(delta, updated.version)));
    std::string documents;
    if (request_.current != nullptr)
      documents =
        R"("previous":{)" + document_members(*request_.current) + "},";
    documents += R"("current":{)" + document_members(updated) + '}';
    publish(answer_kind::documents, documents);
    result_.updated = std::move(updated);
    if (!is_report)
      result_.desired_changes = changed_desired_keys(earlier, state);
    return std::nullopt;
  }

  /// Ignores `version`, because AWS's first SDK sends its outdated one here.
  void get() {
    const auto& current = *request_.current;
    auto state = current.state;
    if (const auto delta = delta_of(load_state(&current));
        !delta.items.empty()) {
      state.pop_back(); // the brace after `desired` or `reported`
      state += R"(,"delta":)";
      append_json(state, delta);
      state += '}';
    }
    publish(answer_kind::accepted,
            document_members(state, current.metadata, current.version));
  }

  shadow_check erase() {
    if (auto refusal = check_version())
      return refusal;
    publish(answer_kind::accepted,
            R"("version":)" + std::to_string(present_version()));
    result_.deleted = true;
    result_.desired_changes =
      changed_desired_keys(load_state(request_.current), load_state(nullptr));
    return std::nullopt;
  }

  void reject(const shadow_refusal& refusal) {
    result_.code = refusal.code;
    auto members =
      R"("code":)" + std::to_string(refusal.code) + R"(,"message":)";
    append_json_string(members, refusal.message);
    if (!refusal.detail.empty()) {
      members += R"(,"detail":)";
      append_json_string(members, refusal.detail);
    }
    publish(answer_kind::rejected, members);
  }

  void publish(answer_kind kind, std::string_view members) {
    std::string payload;
    payload.reserve(members.size() + 112);
    payload.append(1, '{').append(members).append(R"(,"timestamp":)");
    payload += std::to_string(request_.now_s);
    if (token_ != nullptr) {
      payload += R"(,"clientToken":)";
      append_json(payload, *token_);
    }
    payload += '}';
    result_.answers.push_back({kind, std::move(payload)});
  }

  const shadow_request& request_;
  shadow_node body_{shadow_node::kind::object};
  const shadow_node* token_ = nullptr; ///< a member of `body_`
  shadow_result result_;
};

} // namespace

shadow_result handle_shadow_request(const shadow_request& request) {
  return shadow_handler{request}.run();
}

} // namespace troupe::devices
