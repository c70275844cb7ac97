// The bounds of one evaluation, and how it ends early.
#pragma once

#include "rules/sql/context.hpp"
#include "rules/sql/value.hpp"

#include <string>

namespace troupe::rules::sql {

/// Processor time for one message.
inline constexpr std::chrono::milliseconds time_max{1000};
/// Bytes of a text that a function makes.
inline constexpr std::size_t text_max = std::size_t{16} << 20;
/// Items of a range, and outputs of FOREACH.
inline constexpr std::size_t items_max = 100'000;

/// The rule has no answer for this message.
class evaluation_failure : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

enum class culprit { rule, message };

/// Time or memory has run out.
class bound_reached : public std::runtime_error {
public:
  bound_reached(const std::string& reason, culprit whose)
    : std::runtime_error{reason},
      blamed{whose} {}

  culprit blamed;
};

/// @throws evaluation_failure
[[noreturn]] void fail(const std::string& reason);

/// Counts work, and looks at the clock only after much of it: an ordinary
/// evaluation never does.
class budget {
public:
  explicit budget(context& world) noexcept : world_{world} {}

  /// @param work  about the bytes or items that were looked at.
  /// @throws bound_reached
  void spend(std::size_t work) {
    work_ += work + work_of_a_step;
    if (work_ >= work_between_checks)
      check_time();
  }

  /// Time that another process took.
  /// @throws bound_reached
  void spend_elsewhere(std::chrono::nanoseconds time);

  /// The rule works on `size` bytes that a sender chose.
  void note_input(std::size_t size) noexcept {
    if (size > small_input_max)
      blame_message();
  }

  /// An external registry is asked this. All answers that one message needs
  /// must fit into a cache at once, or it would wait for ever.
  /// @throws evaluation_failure
  void note_question(std::size_t hash);

  void blame_message() noexcept { suspect_ = culprit::message; }

  /// Who is to blame if a bound is reached now: the rule only if all its input
  /// was small, so that no sender can have it stopped.
  culprit suspect() const noexcept { return suspect_; }

  /// Values share their parts, so a small one in memory can be huge when it is
  /// written. Call this before anything that visits all of `x`.
  /// @returns about the bytes of `x` as JSON.
  /// @throws evaluation_failure  above `bytes_max`, or deeper than `depth_max`.
  std::size_t weigh(value x, std::size_t bytes_max);

private:
  static constexpr std::size_t work_of_a_step = 16;
  static constexpr std::size_t work_between_checks = std::size_t{32} << 10;
  static constexpr std::size_t small_input_max = 512;

  void check_time();

  context& world_;
  std::size_t work_ = 0;
  std::optional<std::chrono::nanoseconds> first_check_;
  std::chrono::nanoseconds elsewhere_{0};
  culprit suspect_ = culprit::rule;
  std::vector<std::size_t> questions_;
};

/// @throws evaluation_failure  above `depth_max`.
void check_depth(std::size_t depth);
/// @throws evaluation_failure  above `text_max`.
void check_text_size(std::size_t size);

} // namespace troupe::rules::sql
