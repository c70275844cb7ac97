#include "actors/routing/operator_questions.hpp"

namespace troupe::actors {

client_ref operator_questions::add(answered f) {
  auto who = whose_;
  do {
    last_ = (last_ + 1) & ~first;
    who.slot = first | last_;
    who.generation = 1;
  } while (open_.contains(who.slot));
  open_.emplace(who.slot, std::move(f));
  return who;
}

void operator_questions::handle(client_ref who, client_event& what) {
  const auto found = open_.find(who.slot);
  if (found == open_.end())
    return;
  // It may ask something else, which may move the table.
  const auto f = std::move(found->second);
  open_.erase(found);
  if (f(what))
    open_.emplace(who.slot, f);
}

} // namespace troupe::actors
