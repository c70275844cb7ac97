// The function jq(program, input, milliseconds).

#include "rules/sql/functions/call.hpp"
#include "rules/sql/jq/exact_integers.hpp"
#include "rules/sql/jq/process.hpp"
#include "rules/sql/json.hpp"

#include <algorithm>

namespace troupe::rules::sql {

namespace {

bool ran_out(const jq::reply& reply) {
  return reply.end == jq::outcome::out_of_time
         || reply.end == jq::outcome::out_of_memory;
}

/// Makes of an input one of the same shape in which nothing is large, long,
/// tiny or zero.
struct input_tamer {
  static constexpr std::size_t items_kept = 2;

  arena& memory;
  std::size_t values_left = 64;

  value tame(value x) {
    --values_left;
    if (x.is_array()) {
      array_builder items{memory};
      for (std::size_t i = 0;
           i < std::min(x.size(), items_kept) && values_left > 0; ++i)
        items.add(tame(x.as_array()[i]));
      return items.finish();
    }
    if (x.is_map()) {
      map_builder members{memory};
      for (std::size_t i = 0; i < x.size() && values_left > 0; ++i)
        members.put(x.as_map()[i].key.substr(0, 32), tame(x.as_map()[i].value));
      return members.finish();
    }
    return x.is_number() ? value::integer(1)
           : x.is_text() ? value::text("1")
                         : x;
  }
};

/// The rule is to blame if its program does not end for a tame input either.
culprit find_culprit(const call& in) {
  if (!in.site().operands[0].is_constant())
    return culprit::message;
  const auto input =
    in[1].is_text() ? parse_json(in.text(1), in.memory()) : in[1];
  if (!input)
    return culprit::message;
  const auto tame = to_json(input_tamer{in.memory()}.tame(*input));
  return ran_out(jq::run(in.text(0), tame, time_max)) ? culprit::rule
                                                      : culprit::message;
}

[[noreturn]] void give_up(const call& in, const jq::reply& reply,
                          std::chrono::milliseconds time) {
  switch (reply.end) {
  case jq::outcome::out_of_time:
    throw bound_reached{"the program needs more than "
                          + std::to_string(time.count())
                          + " ms of processor time",
                        find_culprit(in)};
  case jq::outcome::out_of_memory:
    throw bound_reached{"the program needs more than "
                          + std::to_string(jq::memory_max >> 20)
                          + " MiB of memory, or has too much output",
                        find_culprit(in)};
  case jq::outcome::unavailable:
    // The messages of a stopped rule wait; those that fail are gone.
    throw bound_reached{"its process cannot be started: " + reply.text,
                        culprit::rule};
  case jq::outcome::refused:
    fail(reply.text);
  default:
    fail("libjq crashed on this input");
  }
}

value run_jq(const call& in) {
  in.note_cost_from(0);
  in.note_cost_from(1);
  in.limits().weigh(in[1], text_max);
  const auto input = in[1].is_text() ? std::string{in.text(1)} : to_json(in[1]);
  if (input.empty())
    fail("the input is not JSON: it is empty");
  const auto time =
    in.size() == 3
      ? std::min(std::chrono::milliseconds{in.integer_in(2, 1)}, time_max)
      : time_max;
  const auto reply = jq::run(in.text(0), input, time);
  if (reply.end != jq::outcome::done)
    give_up(in, reply, time);
  // A constant program is compiled once, which is no cost of this message.
  const bool is_constant = in.site().operands[0].is_constant();
  in.limits().spend_elsewhere(is_constant
                                ? reply.time_running
                                : reply.time_running + reply.time_compiling);
  const auto outputs = parse_json(reply.text, in.memory());
  if (!outputs)
    fail("the output is nested too deeply");
  return jq::with_exact_integers(*outputs, input, in.memory());
}

bool prepare_jq(expression& site) {
  if (!site.operands[0].is_constant_text())
    return false;
  const auto reply = jq::run(site.operands[0].constant.as_text(), "", time_max);
  if (reply.end == jq::outcome::refused)
    fail(reply.text);
  // A machine without room for a process does not make the statement wrong.
  if (reply.end != jq::outcome::done && reply.end != jq::outcome::unavailable)
    fail("libjq cannot compile the program within its bounds; simplify it");
  return true;
}

constexpr function jq_table[] = {
  {"jq", 2, 3, run_jq, {}, prepare_jq},
};

} // namespace

function_family jq_functions() { return jq_table; }

} // namespace troupe::rules::sql
