// The calls about a move from another broker.

#include "admin/api/api_errors.hpp"
#include "admin/api/api_server.hpp"
#include "admin/api/calls/calls.hpp"
#include "admin/move/move_operations.hpp"

namespace troupe::admin {

namespace {
namespace move_routes {

constexpr api_field branch_fields[] = {
  text("name", "The branch, as the lists name it").must(),
  integer("devices", "The clients of its longest list").must(),
  integer("here", "Those that are on this broker").must(),
  integer("there", "Those that are on the other broker").must(),
  integer("no_session", "Those that had no session to move").must(),
  integer("unknown", "The client IDs that neither broker knows").must(),
  integer("failed", "Those that the latest command could not move").must(),
  text("last_action", "What the latest command did")
    .one_of("take|back|count")
    .must(),
  text("updated_at", "When the numbers last changed, in RFC 3339").must(),
};
constexpr api_field move_fields[] = {
  boolean("configured", "Whether this node has the section [move]").must(),
  text("server", "The other broker's MQTT listener, or empty").must(),
  integer("devices", "The sum of all branches").must(),
  integer("here", "Those that are on this broker").must(),
  integer("there", "Those that are on the other broker").must(),
  integer("no_session", "Those that had no session to move").must(),
  integer("unknown", "The client IDs that neither broker knows").must(),
  object("branches", "At most 1,000, ordered by name", branch_fields)
    .many()
    .must(),
};
constexpr api_outcome shown[] = {{200, "The branches", object(move_fields)}};

constexpr api_call calls[] = {
  {.method = api_method::get,
   .path = "/move",
   .summary = "Show how many devices of each branch are on which broker",
   .access = api_access::read,
   .answer = &run_plain<ops::show_move>,
   .outcomes = shown},
};

} // namespace move_routes
} // namespace

std::span<const api_call> move_calls() { return move_routes::calls; }

} // namespace troupe::admin
