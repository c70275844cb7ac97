#include "auth/ban_file.hpp"

#include "base/time_text.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <functional>
#include <iterator>
#include <tuple>

namespace troupe::auth {

namespace {

namespace json = boost::json;

constexpr std::string_view infinity = "infinity";
/// A number between these counts seconds (of 1973 to 5138): in milliseconds it
/// would be a moment before March 1973. What is read is never between them.
constexpr std::int64_t least_seconds = 100'000'000;
constexpr std::int64_t least_ms = 1'000 * least_seconds;

std::string line_of(json::object&& fields) {
  return json::serialize(fields) + '\n';
}

/// What is banned, and for which clients.
json::object target_of(const ban& b) {
  json::object made{{"as", to_string(b.as)}, {"who", b.who}};
  if (!b.user_name.empty())
    made["username"] = b.user_name;
  if (!b.peerhost.empty())
    made["peerhost"] = b.peerhost;
  return made;
}

/// Reads "at" or "until".
/// @returns what is wrong and how to mend it, or nothing.
std::string read_moment(const std::string& name, const json::value& from,
                        std::int64_t& into) {
  const bool is_end = name == "until";
  if (const auto* text = from.if_string()) {
    const std::string_view said{text->data(), text->size()};
    if (is_end && said == infinity) {
      into = ban::never;
      return {};
    }
    if (const auto time = base::read_time(said); time && *time >= least_ms) {
      into = *time;
      return {};
    }
  }
  if (const auto* const number = from.if_int64(); number && *number >= 0) {
    const bool seconds = *number >= least_seconds && *number < least_ms;
    into = seconds ? *number * 1'000 : *number;
    if (!is_end || into >= least_ms)
      return {};
  }
  return '"' + name
         + "\" must be a time: 2026-07-01T12:00:00Z, or milliseconds or "
           "seconds since 1970"
         + (is_end ? ", or \"infinity\"; for a ban without an end leave it out"
                   : "");
}

/// Reads one object.
/// @param deleted  whether it lifts the ban instead.
/// @returns what is wrong and how to mend it, or nothing.
std::string read(const json::value& value, ban& into, bool& deleted) {
  const auto* const fields = value.if_object();
  if (!fields)
    return "is not an object: expected {\"as\":\"clientid\",\"who\":\"x\"}";
  bool kind = false;
  bool who = false;
  for (const auto& field : *fields) {
    const std::string name{field.key().data(), field.key().size()};
    const auto* const string = field.value().if_string();
    if (name == "as") {
      const auto found =
        string ? ban_kind_from({string->data(), string->size()}) : std::nullopt;
      if (!found)
        return "\"as\" must be one of clientid, username, peerhost, "
               "peerhost_net, clientid_re, username_re";
      into.as = *found;
      kind = true;
    } else if (name == "who" || name == "by" || name == "reason"
               || name == "username" || name == "peerhost") {
      if (!string)
        return "\"" + name + "\" must be a string";
      (name == "who"        ? into.who
       : name == "by"       ? into.by
       : name == "username" ? into.user_name
       : name == "peerhost" ? into.peerhost
                            : into.reason)
        .assign(string->data(), string->size());
      who = who || name == "who";
    } else if (name == "at" || name == "until") {
      if (auto wrong = read_moment(name, field.value(),
                                   name == "at" ? into.at_ms : into.until_ms);
          !wrong.empty())
        return wrong;
    } else if (name == "deleted" && field.value().is_bool()) {
      deleted = field.value().get_bool();
    } else {
      return "has an unknown field \"" + name.substr(0, 100)
             + "\": there are as, who, username, peerhost, by, reason, at, "
               "until, and deleted, which is true";
    }
  }
  return kind && who ? std::string{}
                     : "does not say whom it bans: \"as\" and \"who\" are "
                       "needed";
}

/// The list in an answer of `troupe ctl ban list --json` or of EMQX, or the
/// value itself if it is one.
const json::array* list_in(const json::value& value) {
  const auto* const object = value.if_object();
  const auto* const data = object ? object->if_contains("data") : nullptr;
  return data ? data->if_array() : value.if_array();
}

class ban_reader {
public:
  ban_reader(const std::string& file, std::int64_t now_ms, ban_table& into)
    : file_(file),
      now_ms_(now_ms),
      into_(into) {}

  ban_reading run(std::string_view text) {
    // A file system may have kept the size of what was written last alone.
    if (text.ends_with('\0')) {
      text.remove_suffix(
        text.size() - 1
        - std::min(text.find_last_not_of('\0'), text.size() - 1));
      made_.cut_off = true;
    }
    const auto first = text.find_first_not_of(" \t\r\n");
    const auto second =
      first == text.npos ? first : text.find_first_not_of(" \t\r", first + 1);
    // One document over several lines begins with a bracket alone.
    if (second != text.npos && text[second] == '\n') {
      line_ = 1;
      read_document(text, false);
      return std::move(made_);
    }
    made_.can_grow = text.ends_with('\n') && !made_.cut_off;
    for (line_ = 1; !text.empty(); ++line_) {
      const auto end = text.find('\n');
      const auto one = text.substr(0, end);
      const bool last = end == text.npos;
      text.remove_prefix(last ? text.size() : end + 1);
      if (one.find_first_not_of(" \t\r") != one.npos)
        read_document(one, last);
    }
    return std::move(made_);
  }

private:
  void wrong(std::string text) {
    made_.problems.push_back(
      {file_ + ":" + std::to_string(line_) + ":1", std::move(text)});
  }

  /// @param may_be_cut_off  it has no line's end, as after a crash while it
  ///                        was written.
  void read_document(std::string_view text, bool may_be_cut_off) {
    ++made_.lines;
    if (may_be_cut_off && text.starts_with('{') && !text.ends_with('}')) {
      made_.cut_off = true;
      return;
    }
    json::error_code error;
    const auto value = json::parse(text, error);
    if (error == json::error::incomplete && may_be_cut_off) {
      made_.cut_off = true;
      return;
    }
    if (error)
      return wrong("is not JSON: " + error.message()
                   + "; a ban is one line, such as "
                     "{\"as\":\"clientid\",\"who\":\"x\"}");
    if (const auto* const list = list_in(value))
      for (const auto& one : *list)
        take(one);
    else
      take(value);
  }

  void take(const json::value& value) {
    ban one;
    bool deleted = false;
    auto problem = read(value, one, deleted);
    // The newest line about somebody counts.
    if (problem.empty() && (deleted || !one.in_force(now_ms_))) {
      into_.remove(one);
      if (deleted)
        made_.lifted.push_back(std::move(one));
      else
        ++made_.over;
    } else if (problem.empty()) {
      problem = into_.add(std::move(one));
    }
    if (!problem.empty())
      wrong(std::move(problem));
  }

  const std::string& file_;
  std::int64_t now_ms_;
  ban_table& into_;
  std::size_t line_ = 0;
  ban_reading made_;
};

} // namespace

std::string to_text(const ban& b) {
  auto line = target_of(b);
  line["by"] = b.by;
  line["reason"] = b.reason;
  line["at"] = b.at_ms;
  if (b.until_ms == ban::never)
    line["until"] = infinity;
  else
    line["until"] = b.until_ms;
  return line_of(std::move(line));
}

std::string to_deletion(const ban& b) {
  auto line = target_of(b);
  line["deleted"] = true;
  return line_of(std::move(line));
}

std::string to_text(const ban_list& bans) {
  std::vector<const ban*> sorted;
  sorted.reserve(bans.size());
  bans.for_each([&sorted](const ban& b) { sorted.push_back(&b); });
  std::sort(sorted.begin(), sorted.end(), [](const ban* a, const ban* b) {
    return std::tie(a->as, a->who, a->user_name, a->peerhost)
           < std::tie(b->as, b->who, b->user_name, b->peerhost);
  });
  std::string text;
  for (const auto* const one : sorted)
    text += to_text(*one);
  return text;
}

ban_changes changes_between(const ban_list& before, const ban_list& now) {
  const auto unshared = [](const ban_list& list, const ban_list& other) {
    std::vector<const ban*> all;
    list.for_each_unshared(other, [&all](const ban& x) { all.push_back(&x); });
    return all;
  };
  auto old = unshared(before, now);
  auto fresh = unshared(now, before);
  // A list has the bans that it shares with the other in the same order, so
  // that after one change there is next to nothing left to compare.
  const auto front =
    std::mismatch(old.begin(), old.end(), fresh.begin(), fresh.end());
  old.erase(old.begin(), front.first);
  fresh.erase(fresh.begin(), front.second);
  const auto back =
    std::mismatch(old.rbegin(), old.rend(), fresh.rbegin(), fresh.rend());
  old.erase(back.first.base(), old.end());
  fresh.erase(back.second.base(), fresh.end());
  std::sort(old.begin(), old.end(), std::less<>{});
  std::sort(fresh.begin(), fresh.end(), std::less<>{});
  ban_changes made;
  std::set_difference(old.begin(), old.end(), fresh.begin(), fresh.end(),
                      std::back_inserter(made.removed), std::less<>{});
  std::set_difference(fresh.begin(), fresh.end(), old.begin(), old.end(),
                      std::back_inserter(made.added), std::less<>{});
  return made;
}

ban_reading read_bans(std::string_view text, const std::string& file_name,
                      std::int64_t now_ms, ban_table& into) {
  return ban_reader{file_name, now_ms, into}.run(text);
}

} // namespace troupe::auth
