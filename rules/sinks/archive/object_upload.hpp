#pragma once
// One attempt to write a range of messages as an object.

#include "rules/connectors/s3/gzip_stream.hpp"
#include "rules/sinks/archive/archive_note.hpp"
#include "rules/sinks/delivery/batch.hpp"
#include "rules/sinks/delivery/skip_request.hpp"

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace troupe::rules::sinks {

/// Holds one page of messages and one part of the object in memory. Every
/// object is a multipart upload, because a successor can abort such an upload,
/// and so knows that no earlier attempt appears later (ADR 97).
class object_upload {
public:
  /// @param note  has the range, and the previous attempt if there was one.
  object_upload(const archive_context& context, archive_note note);

  /// Works for some milliseconds, or sends one part. After a `conflict` or
  /// `not_found`, the attempt is over. Other steps can be repeated.
  /// @param skip  gives up messages that wait for a schema; may be null.
  base::result<void> step(skip_request* skip);
  bool is_done() const { return stage_ == stage::done; }
  const archive_note& note() const { return note_; }

private:
  enum class stage : std::uint8_t { opening, filling, closing, done };

  /// Aborts the previous attempt. @returns whether it has made the object.
  base::result<bool> settle_previous();
  base::result<void> open();
  base::result<void> fill(skip_request* skip);
  /// Takes the first message of the page.
  base::result<void> take(skip_request*& skip);
  base::result<void> store_dead_letters();
  base::result<void> send_part();
  base::result<void> close();
  base::result<void> conclude();

  const archive_context& context_;
  archive_note note_;
  connectors::s3_client client_;
  batch batch_;
  stage stage_ = stage::opening;
  std::uint64_t read_ = 0; ///< sequence
  std::deque<item> page_;
  bool is_rule_confirmed_ = false; ///< since the page was read
  bool has_given_up_ = false;      ///< since the note was saved
  connectors::gzip_stream gzip_;
  std::uint64_t records_ = 0;
  std::vector<std::string> etags_;
};

} // namespace troupe::rules::sinks
