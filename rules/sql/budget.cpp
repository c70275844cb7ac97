#include "rules/sql/budget.hpp"

#include "rules/sql/json.hpp"

#include <algorithm>
#include <utility>

namespace troupe::rules::sql {

namespace {

struct scales {
  static constexpr std::size_t bytes_of_a_value = 8;

  std::size_t bytes_max;
  std::size_t bytes = 0;

  void add(value x, std::size_t depth) {
    bytes += bytes_of_a_value + x.size();
    if (bytes > bytes_max)
      fail("the result is too large");
    if (x.is_array() || x.is_map())
      add_parts(x, depth + 1);
  }

  void add_parts(value x, std::size_t depth) {
    check_depth(depth);
    if (x.is_array()) {
      for (const auto item : x.as_array())
        add(item, depth);
      return;
    }
    for (const auto& [key, item] : x.as_map()) {
      bytes += key.size();
      add(item, depth);
    }
  }
};

} // namespace

void fail(const std::string& reason) { throw evaluation_failure{reason}; }

void budget::spend_elsewhere(std::chrono::nanoseconds time) {
  elsewhere_ += time;
  check_time();
}

void budget::note_question(std::size_t hash) {
  constexpr std::size_t questions_max = 64;
  if (std::ranges::count(questions_, hash) == 0)
    questions_.push_back(hash);
  if (questions_.size() > questions_max)
    fail("one message needs more than " + std::to_string(questions_max)
         + " schemas of external registries");
}

std::size_t budget::weigh(value x, std::size_t bytes_max) {
  scales total{bytes_max};
  total.add(x, 0);
  spend(total.bytes);
  return total.bytes;
}

void budget::check_time() {
  if (!world_.grants_steps(std::exchange(work_, 0)))
    throw bound_reached{"one message needs too many steps", suspect_};
  const auto used = world_.processor_time();
  if (!first_check_)
    first_check_ = used;
  if (used - *first_check_ + elsewhere_ > time_max)
    throw bound_reached{"one message needs more than "
                          + std::to_string(time_max.count())
                          + " ms of processor time",
                        suspect_};
}

void check_depth(std::size_t depth) {
  if (depth > depth_max)
    fail("a value is nested deeper than " + std::to_string(depth_max)
         + " levels");
}

void check_text_size(std::size_t size) {
  if (size > text_max)
    fail("the result is longer than " + std::to_string(text_max) + " bytes");
}

} // namespace troupe::rules::sql
