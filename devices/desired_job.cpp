#include "devices/desired_job.hpp"

#include "devices/shadow_node.hpp"
#include "protocol/safe_text.hpp"

#include <algorithm>

namespace troupe::devices {

namespace {

/// @param actual  null: there is no such section or key.
bool has_wanted_values(const shadow_node& wanted, const shadow_node* actual) {
  if (!wanted.is_object())
    return wanted.is_null()
           || (actual != nullptr && have_equal_values(wanted, *actual));
  const bool has_members = actual != nullptr && actual->is_object();
  return std::all_of(
    wanted.items.begin(), wanted.items.end(), [&](const shadow_node& member) {
      return has_wanted_values(member, has_members ? actual->find(member.key)
                                                   : nullptr);
    });
}

} // namespace

std::string desired_request(std::string_view desired) {
  return std::string{R"({"state":{"desired":)"}.append(desired).append("}}");
}

std::string refusal_text(const shadow_result& refused) {
  shadow_node answer{shadow_node::kind::object};
  if (!refused.answers.empty())
    parse_shadow_json(refused.answers.front().payload, answer);
  for (const auto* key : {"detail", "message"})
    if (const auto* found = answer.find(key))
      return protocol::shortened(found->text, 1'024);
  return {};
}

execution_status desired_status(std::string_view desired,
                                const shadow* current) {
  shadow_node wanted;
  shadow_node state;
  if (current == nullptr
      || parse_shadow_json(desired, wanted) != parse_outcome::parsed
      || parse_shadow_json(current->state, state) != parse_outcome::parsed)
    return execution_status::canceled;
  if (has_wanted_values(wanted, state.find("reported")))
    return execution_status::succeeded;
  return has_wanted_values(wanted, state.find("desired"))
           ? execution_status::in_progress
           : execution_status::canceled;
}

} // namespace troupe::devices
