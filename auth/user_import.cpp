#include "auth/user_import.hpp"

#include "auth/user_import_json.hpp"
#include "base/ascii.hpp"
#include "base/cell_meaning.hpp"
#include "base/csv_file.hpp"
#include "base/tenant_name.hpp"

#include <algorithm>
#include <unordered_map>
#include <utility>

namespace troupe::auth {

namespace {

std::string_view next_line(std::string_view& rest) {
  const auto line = rest.substr(0, rest.find_first_of("\r\n"));
  rest.remove_prefix(line.size());
  if (rest.starts_with('\r'))
    rest.remove_prefix(1);
  if (rest.starts_with('\n'))
    rest.remove_prefix(1);
  return line;
}

/// How a heading's cell is called here: `User ID` and `username` are user_id.
std::string column_of(const base::csv_cell& cell) {
  auto name = base::lower_case(cell.trimmed());
  std::replace(name.begin(), name.end(), ' ', '_');
  return name == "username" ? "user_id" : name;
}

/// What a spreadsheet makes of a long number, `1.23457E+15`, whose other
/// digits are gone.
bool is_rounded_number(std::string_view text) {
  const auto e = text.find("E+");
  return e != text.npos && e != 0 && text.find_first_not_of("0123456789.,") == e
         && text.find_first_not_of("0123456789", e + 2) == text.npos;
}

bool has_outer_space(std::string_view text) {
  return text.starts_with(' ') || text.ends_with(' ');
}

class importer {
public:
  explicit importer(const import_options& options) : options_(options) {}

  imported_users run(std::string_view text) {
    if (is_json(text))
      read_json_users(text, made_.problems, [this](const import_row& row) {
        if (has_room(row.line))
          take(row);
      });
    else
      read_lines(text);
    return std::move(made_);
  }

private:
  void add(std::string text) { made_.problems.add(line_, std::move(text)); }

  /// @returns false, and says so once, when there are too many users.
  bool has_room(std::size_t line) {
    if (made_.users.size() < options_.limits.users)
      return true;
    if (!std::exchange(full_, true))
      made_.problems.add(
        line, "more than " + std::to_string(options_.limits.users)
                + " users cannot be imported at once: split the file");
    return false;
  }

  void read_lines(std::string_view rest) {
    bool first = true;
    for (line_ = 1; !rest.empty(); ++line_) {
      const auto line = next_line(rest);
      if (line.find_first_not_of(" ,;\t") == line.npos)
        continue; // an empty row of a table has separators
      if (std::exchange(first, false)) {
        if (line.size() == 5 && line.starts_with("sep=")) {
          first = true; // for spreadsheets alone
          continue;
        }
        if (find_separator(line)) {
          if (!read_heading(line))
            return;
          continue;
        }
      }
      if (separator_ == '\0' && line.front() == '#')
        continue;
      if (!has_room(line_))
        return;
      if (separator_ != '\0')
        read_cells(line);
      else
        read_pair(line);
    }
  }

  /// Whether the line names columns, and what stands between them.
  bool find_separator(std::string_view line) {
    for (const auto x : base::csv_separators) {
      const auto cells = base::csv_row(line, x);
      if (!cells || cells->size() < 2)
        continue;
      for (const auto& cell : *cells)
        if (column_of(cell) == "user_id") {
          separator_ = x;
          return true;
        }
    }
    return false;
  }

  bool read_heading(std::string_view line) {
    const auto cells = base::csv_row(line, separator_);
    for (const auto& x : *cells)
      columns_.push_back(column_of(x));
    while (columns_.back().empty()) // an empty column at the edge of a table
      columns_.pop_back();
    const auto has = [&](std::string_view x) {
      return std::count(columns_.begin(), columns_.end(), x);
    };
    for (std::size_t i = 0; i != columns_.size(); ++i)
      if (!import_row{}.field(columns_[i]))
        add("column " + std::to_string(i + 1)
            + " has an unknown heading (known are " + std::string{import_fields}
            + "): remove that column");
      else if (has(columns_[i]) > 1)
        add("the column '" + columns_[i] + "' appears twice: remove one");
    if (has("password") + has("password_hash") != 1)
      add("there must be a column password or a column password_hash");
    return made_.problems.count == 0;
  }

  void read_cells(std::string_view line) {
    auto cells = base::csv_row(line, separator_);
    // The rest of a field with a line break must not become another user.
    if (std::count(line.begin(), line.end(), '"') % 2 != 0
        && std::exchange(in_open_quote_, !cells && !in_open_quote_))
      return add("a quoted field of an earlier line ends here: remove the line "
                 "break from it");
    if (!cells)
      return add("a quoted field is not closed properly: write \"\" for a "
                 "quote inside a field");
    while (cells->size() > columns_.size() && cells->back().text.empty())
      cells->pop_back();
    if (cells->size() != columns_.size())
      return add("it has " + std::to_string(cells->size())
                 + " fields, the first line has "
                 + std::to_string(columns_.size())
                 + ": put fields with commas in quotes");
    import_row row;
    row.line = line_;
    for (std::size_t i = 0; i < columns_.size(); ++i) {
      const auto& cell = (*cells)[i];
      const bool secret = columns_[i] == "password";
      if (secret && !cell.quoted && has_outer_space(cell.text))
        return add("the password begins or ends with a space: remove it, or "
                   "put the password in quotes if the space belongs to it");
      if ((secret || columns_[i] == "user_id") && !cell.quoted
          && is_rounded_number(cell.text))
        return add("a spreadsheet has rounded the number in the column "
                   + columns_[i]
                   + ": format that column as text, and enter the "
                     "number again");
      if (!read_cell(columns_[i], cell.trimmed(), cell.quoted, row))
        return;
    }
    take(row);
  }

  /// @returns false if the cell has a problem.
  bool read_cell(const std::string& column, std::string_view text,
                 bool is_quoted, import_row& row) {
    auto& field = *row.field(column);
    if (column == "password") {
      auto secret = base::read_secret_cell(text, !is_quoted);
      field = std::move(secret.text);
      if (!secret.problem.empty())
        add("the password " + std::string{secret.problem});
      return secret.problem.empty();
    }
    if ((column == "user_id" || column == "namespace")
        && (base::is_placeholder(text) || base::is_formula_error(text))) {
      add("the column " + column
          + " has a placeholder or a spreadsheet error: correct it, or put an "
            "apostrophe before it if it is a name");
      return false;
    }
    if (!base::is_database_null(text))
      field = base::unmarked_cell(text);
    return true;
  }

  void take(const import_row& row) {
    line_ = row.line;
    imported_user made;
    made.line = row.line;
    made.who.name = row.name;
    made.password = row.password;
    const auto flag = base::lower_case(row.superuser);
    made.who.superuser = flag == "true" || flag == "1";
    if (!made.who.superuser && flag != "false" && flag != "0" && !flag.empty())
      return add("is_superuser must be true or false");
    if (!row.tenant.empty() && !base::is_namespace(row.tenant))
      return add("the user's namespace is not valid: "
                 + std::string{base::tenant_name_help});
    made.who.tenant = row.tenant;
    if (!made.password && row.hash.empty())
      return add("the user has no password: set password or password_hash");
    if (made.password && !row.hash.empty())
      return add("there is a password and a hash: remove one of them");
    if (!made.password)
      if (auto problem =
            set_emqx_credential(made, options_.hashes, row.hash, row.salt);
          !problem.empty())
        return add(std::move(problem));
    keep(std::move(made));
  }

  void read_pair(std::string_view line) {
    const auto colon = line.find(':');
    if (colon == line.npos)
      return add(std::string{"a user is name:"}
                 + (options_.plain ? "password" : "hash")
                 + ", and there is no colon; in a table the first row has to "
                   "name the columns ("
                 + std::string{import_fields} + ')');
    imported_user made;
    made.line = line_;
    made.who.name = line.substr(0, colon);
    auto value = line.substr(colon + 1);
    if (options_.plain) {
      made.password = value;
    } else {
      value = value.substr(0, value.find_last_not_of(" \t") + 1);
      auto hash = password_hash::parse(value);
      if (!hash && !value.starts_with('$'))
        return add("this is not a hash: if it is the password itself, use "
                   "troupe passwd import --plain");
      if (!hash)
        return add(std::move(hash).error());
      made.who.hash = hash.value().text();
    }
    keep(std::move(made));
  }

  void keep(imported_user x) {
    if (auto problem = problem_of_name(x.who.name); !problem.empty())
      return add(std::move(problem));
    if (x.password && x.password->empty())
      return add("the password is empty: write one");
    if (x.password && base::stands_for_secret(*x.password))
      return add("the password is a placeholder for a missing or hidden value; "
                 "enter the real one");
    const auto [at, is_new] = lines_.emplace(x.who.name, line_);
    if (!is_new)
      return add("the user is in line " + std::to_string(at->second)
                 + " already: remove one of the two");
    made_.users.push_back(std::move(x));
  }

  const import_options& options_;
  imported_users made_;
  std::unordered_map<std::string, std::size_t> lines_; ///< of each name
  std::vector<std::string> columns_;
  std::size_t line_ = 0;
  char separator_ = '\0'; ///< of a table's cells; none: lines `user:hash`
  bool full_ = false;
  bool in_open_quote_ = false;
};

} // namespace

base::parsed<password_hash>
hash_of_emqx(const std::optional<hashed_with>& known, const std::string& hash,
             const std::string& salt) {
  if (hash.starts_with('$')) // it has its salt in it
    return password_hash::parse(hash);
  const auto bytes = base::from_hex(hash);
  if (!bytes || bytes->empty())
    return std::unexpected{
      "the hash is neither hexadecimal nor one that begins "
      "with $: give this user a new password"};
  // The length of a PBKDF2 hash is a setting of EMQX, `dk_length`.
  const bool may_be_short =
    known
    && (known->iterations != 0 || known->algorithm == hash_algorithm::salted_md5
        || known->algorithm == hash_algorithm::salted_sha1);
  if (bytes->size() < (may_be_short ? 16U : 32U))
    return std::unexpected{
      "the hash is too short to be safe (MD5, SHA-1): give "
      "this user a new password"};
  if (!known)
    return std::unexpected{
      "the file does not say how this hash was made: name it with "
      "--hashed-with or ?hashed_with=, e.g. sha256-suffix, which is EMQX's "
      "default"};
  const auto& how = *known;
  const auto salt_text = base::to_base64(salt, base::base64::padded);
  const auto hash_text = base::to_base64(*bytes, base::base64::padded);
  const std::string place = how.salt_first ? "prefix" : "suffix";
  if (salt.empty() && !how.is_unsalted)
    return std::unexpected{
      "the hash has no salt: give this user a new password"};
  if (how.iterations == 0) // "salted-sha1" is written as $sha1$.
    return password_hash::parse_stored(
      "$" + std::string{to_string(how.algorithm).substr(7)} + "$" + place + "$"
      + salt_text + "$" + hash_text);
  return password_hash::parse(
    "$" + std::string{to_string(how.algorithm)} + "$"
    + std::to_string(how.iterations) + ",l=" + std::to_string(bytes->size())
    + "$" + base::to_base64(salt, base::base64::adapted) + "$"
    + base::to_base64(*bytes, base::base64::adapted));
}

std::string set_emqx_credential(imported_user& user,
                                const std::optional<hashed_with>& known,
                                const std::string& stored,
                                const std::string& salt) {
  const auto used = known && known->is_unsalted ? std::string{} : salt;
  if (!known || !known->is_plain) {
    auto hash = hash_of_emqx(known, stored, used);
    if (!hash)
      return std::move(hash).error();
    user.who.hash = hash.value().text();
    return {};
  }
  if (known->salt_first ? !stored.starts_with(used) : !stored.ends_with(used))
    return "the password does not contain its salt";
  user.password = stored.substr(known->salt_first ? used.size() : 0,
                                stored.size() - used.size());
  return {};
}

base::parsed<hashed_with> hashed_with::parse(std::string_view text) {
  hashed_with made;
  const auto colon = text.find(':');
  const auto name = text.substr(0, colon);
  const bool sha512 = name.find("sha512") != name.npos;
  const auto digest = name.substr(0, name.find('-'));
  const auto place = name.substr(digest.size());
  if ((digest == "md5" || digest == "sha" || digest == "sha256"
       || digest == "sha512" || digest == "plain")
      && (place == "-suffix" || place == "-prefix" || place == "-disable")) {
    made.algorithm = digest == "md5"   ? hash_algorithm::salted_md5
                     : digest == "sha" ? hash_algorithm::salted_sha1
                     : sha512          ? hash_algorithm::salted_sha512
                                       : hash_algorithm::salted_sha256;
    made.salt_first = place == "-prefix";
    made.is_unsalted = place == "-disable";
    made.is_plain = digest == "plain";
    if (colon == text.npos)
      return made;
  } else if (name == "pbkdf2-sha256" || name == "pbkdf2-sha512"
             || name == "pbkdf2-sm3") {
    made.algorithm = name == "pbkdf2-sm3" ? hash_algorithm::pbkdf2_sm3
                     : sha512             ? hash_algorithm::pbkdf2_sha512
                                          : hash_algorithm::pbkdf2_sha256;
    const auto n = colon == text.npos ? std::nullopt
                                      : base::to_number(text.substr(colon + 1));
    made.iterations = n.value_or(0);
    if (made.iterations >= 1 && made.iterations <= hash_cost::iterations_max)
      return made;
  }
  return std::unexpected{
    std::string{"hashes are made with sha256-suffix, sha256-prefix, "
                "sha256-disable (no salt), the same with sha512, sha, md5 or "
                "plain, pbkdf2-sha256:N, "
                "pbkdf2-sha512:N or pbkdf2-sm3:N, N iterations up to "}
    + std::to_string(hash_cost::iterations_max)};
}

imported_users import_users(std::string_view text,
                            const import_options& options) {
  return importer{options}.run(text);
}

} // namespace troupe::auth
