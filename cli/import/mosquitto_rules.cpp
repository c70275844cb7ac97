#include "cli/import/mosquitto_rules.hpp"

#include "base/ascii.hpp"

#include <boost/algorithm/string/replace.hpp>

#include <algorithm>
#include <map>
#include <optional>

namespace troupe::cli {

namespace {

/// Takes the first word of `rest`.
std::string word_of(std::string_view& rest) {
  rest = base::trimmed(rest);
  const auto end = std::min(rest.find_first_of(" \t"), rest.size());
  std::string word{rest.substr(0, end)};
  rest = base::trimmed(rest.substr(end));
  return word;
}

/// Calls `use` with the number, first word and rest of each line that says
/// something.
template <class F>
void each_line(std::string_view text, F&& use) {
  for (std::size_t number = 1; !text.empty(); ++number) {
    auto line = take_trimmed_line(text);
    if (line.empty() || line.front() == '#')
      continue;
    const auto word = word_of(line);
    use(number, word, line);
  }
}

struct entry {
  std::string topic;
  std::string access; ///< read, write, readwrite, deny
  std::size_t line = 0;
};

struct acl_lines {
  std::vector<entry> anonymous;
  std::map<std::string, std::vector<entry>> users;
  std::vector<entry> patterns;
  bool malformed = false;
};

acl_lines read_lines(import_draft& into, const import_file& file) {
  acl_lines made;
  auto* current = &made.anonymous;
  // The line may have been meant to deny, or to begin another user's rules.
  const auto refuse = [&](std::size_t line, const std::string& why) {
    made.malformed = true;
    into.leave_out(
      {file.name, line},
      why
        + ". No rule of this file is carried over, so nobody may "
          "publish or subscribe; correct the line, and import again");
  };
  each_line(file.text, [&](std::size_t line, const std::string& word,
                           std::string_view rest) {
    if (word == "user" && !rest.empty()) {
      current = &made.users[std::string{rest}];
      return;
    }
    if ((word != "topic" && word != "pattern") || rest.empty()) {
      refuse(line, "a line must be user NAME, topic [ACCESS] FILTER or "
                   "pattern [ACCESS] FILTER");
      return;
    }
    entry one{std::string{rest}, "readwrite", line};
    auto behind = rest;
    const auto first = word_of(behind);
    if (!behind.empty()) {
      if (first != "read" && first != "write" && first != "readwrite"
          && first != "deny") {
        refuse(line, "the access must be read, write, readwrite or deny");
        return;
      }
      one = {std::string{behind}, first, line};
    }
    (word == "topic" ? *current : made.patterns).push_back(std::move(one));
  });
  return made;
}

/// What a filter for whole topics means for what is behind the mount point.
/// @param denies  a placeholder may then match a level of the mount point
/// @returns none if it matches nothing there.
std::optional<std::string> behind(std::string mount, std::string_view filter,
                                  bool denies) {
  if (mount.starts_with('$')
      && (filter.starts_with('+') || filter.starts_with('#')))
    return std::nullopt;
  while (!mount.empty()) {
    const auto end = std::min(mount.find('/'), mount.size());
    const auto level = filter.substr(0, filter.find('/'));
    if (level == "#")
      return "#";
    const bool matches = level == "+" || level == mount.substr(0, end)
                         || (denies && level.find('%') != level.npos);
    if (level.size() == filter.size() || !matches)
      return std::nullopt;
    filter.remove_prefix(level.size() + 1);
    mount.erase(0, std::min(end + 1, mount.size()));
  }
  return std::string{filter};
}

/// Writes the rules of one view.
class writer {
public:
  writer(import_draft& into, const import_file& file,
         const mosquitto_view& view)
    : into_(into),
      file_(file),
      view_(view) {}

  void run(const acl_lines& from) {
    for (const auto& [name, all] : from.users)
      write(all, false, [&, user = name](import_rule& x) { x.users = {user}; });
    const bool nameless = view_.anonymous && !from.anonymous.empty();
    write_patterns(from.patterns, nameless);
    if (!nameless)
      return;
    // What follows is for clients without a user name alone.
    import_rule others;
    others.user_patterns = {"*"};
    others.all_topics = true;
    add(std::move(others), from.anonymous.front().line);
    write(from.anonymous, false, [](import_rule&) {});
    std::vector<entry> of_all;
    for (const auto& x : from.patterns)
      if (x.topic.find("%u") == x.topic.npos)
        of_all.push_back(x);
    write_patterns(of_all, false);
  }

private:
  void add(import_rule rule, std::size_t line) {
    rule.from = {file_.name, line};
    rule.listeners = view_.listeners;
    into_.add(std::move(rule));
  }

  /// Mosquitto looks at `deny` first, then at the others in their order.
  template <class F>
  void write(const std::vector<entry>& all, bool are_patterns, F&& narrow) {
    for (const bool denies : {true, false})
      for (const auto& x : all) {
        if ((x.access == "deny") != denies)
          continue;
        auto topic = behind(view_.mount_point, x.topic, denies);
        // Behind a mount point Mosquitto's wildcards also match a level that
        // begins with `$`, so an earlier deny rule could miss such a topic.
        if (!topic
            || (!denies && !view_.mount_point.empty()
                && topic->starts_with('$')))
          continue;
        import_rule rule;
        rule.allow = !denies;
        if (x.access == "read")
          rule.action = "subscribe";
        else if (x.access == "write")
          rule.action = "publish";
        import_topic filter{std::move(*topic)};
        if (filter.filter.find("${") != std::string::npos)
          filter.unsupported = "${";
        if (are_patterns) {
          boost::replace_all(filter.filter, "%c", "${clientid}");
          boost::replace_all(filter.filter, "%u", "${username}");
        }
        // A pattern with %u says nothing about clients without a user name.
        if (are_patterns && x.topic.find("%u") != x.topic.npos)
          rule.user_patterns = {"*"};
        rule.topics = {std::move(filter)};
        narrow(rule);
        add(std::move(rule), x.line);
      }
  }

  void write_patterns(const std::vector<entry>& all, bool of_users) {
    if (all.empty())
      return;
    const auto narrow = [of_users](import_rule& x) {
      if (of_users)
        x.user_patterns = {"*"};
    };
    // Mosquitto applies no pattern to a client with a wildcard in a name.
    for (const auto names :
         {&import_rule::user_regexes, &import_rule::client_regexes}) {
      import_rule wildcard;
      wildcard.*names = {"[+#]"};
      wildcard.all_topics = true;
      narrow(wildcard);
      add(std::move(wildcard), all.front().line);
    }
    write(all, true, narrow);
  }

  import_draft& into_;
  const import_file& file_;
  const mosquitto_view& view_;
};

} // namespace

bool is_mosquitto_acl(std::string_view text) {
  bool has_topic = false;
  bool only = true;
  each_line(text, [&](std::size_t, const std::string& word, std::string_view) {
    has_topic = has_topic || word == "topic" || word == "pattern";
    only = only && (word == "topic" || word == "pattern" || word == "user");
  });
  return has_topic && only;
}

void import_mosquitto_rules(import_draft& into, const import_file& file,
                            const std::vector<mosquitto_view>& views) {
  const auto lines = read_lines(into, file);
  into.decide_otherwise(false);
  if (lines.malformed)
    return;
  const bool anonymous = std::any_of(views.begin(), views.end(),
                                     [](const auto& x) { return x.anonymous; });
  if (!lines.anonymous.empty() && !anonymous)
    into.leave_out(
      {file.name, lines.anonymous.front().line},
      "the rules before the first user line are left out: they apply to "
      "clients without a user name, which may not connect");
  for (const auto& view : views) {
    if (!view.mount_point.empty() && !view.mount_point.ends_with('/')) {
      into.leave_out(
        {file.name, 0},
        "mount_point " + view.mount_point
          + " does not end with a slash, so the rules cannot be converted for "
            "it; its clients may use no topic until you add rules to acl.toml");
      continue;
    }
    writer{into, file, view}.run(lines);
  }
  into.leave_out(
    {file.name, 0},
    "Mosquitto accepts every subscription and withholds the messages that a "
    "client may not read. This broker refuses such a subscription, so a client "
    "that subscribes to # needs a rule for #");
}

} // namespace troupe::cli
