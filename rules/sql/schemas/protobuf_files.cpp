#include "rules/sql/schemas/protobuf_files.hpp"

#include "protocol/safe_text.hpp"
#include "rules/sql/schemas/places.hpp"

#include <algorithm>
#include <filesystem>
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <set>

namespace troupe::rules::sql::protobuf {

namespace {

namespace pb = google::protobuf;

/// The name of the source in the pool. Other names end with `.proto`.
constexpr const char* source_name = "source";

/// Keeps the first one that tokenizer, parser or pool find.
class mistakes final : public pb::io::ErrorCollector,
                       public pb::DescriptorPool::ErrorCollector {
public:
  explicit mistakes(const std::string& path)
    : prefix_{path == source_name ? "" : cited(path) + ": "} {}

  void AddError(int line, int column, const std::string& text) override {
    if (!first_.empty())
      return;
    if (line >= 0)
      first_ = "line " + std::to_string(line + 1) + ", column "
               + std::to_string(column + 1) + ": ";
    first_ += protocol::printable(protocol::shortened(text, 400));
  }
  void AddError(const std::string&, const std::string&,
                const pb::Message* about, ErrorLocation part,
                const std::string& text) override {
    int line = -1;
    int column = 0;
    places.Find(about, part, &line, &column);
    AddError(line, column, text);
  }
  /// @param missing  the imports that were not found
  void demand_none(const std::set<std::string>& missing = {}) const {
    if (first_.empty())
      return;
    std::string paths;
    if (first_.find("not defined") != first_.npos)
      for (const auto& path : missing)
        if (paths.size() < 400)
          paths += (paths.empty() ? "" : ", ") + cited(path);
    auto text = prefix_ + first_;
    if (!paths.empty()) {
      if (text.ends_with('.'))
        text.pop_back();
      text += "; add the file that defines it to imports, which lacks " + paths;
    }
    throw std::invalid_argument{text};
  }

  pb::compiler::SourceLocationTable places;

private:
  std::string prefix_;
  std::string first_;
};

struct tokens {
  tokens(std::string_view source, mistakes& found)
    : bytes{source.data(), static_cast<int>(source.size())},
      all{&bytes, &found} {}

  pb::io::ArrayInputStream bytes;
  pb::io::Tokenizer all;
};

/// The parser recurses without a limit, and each field keeps the names of all
/// that is around it.
void check_tokens(std::string_view source, mistakes& found) {
  tokens from{source, found};
  for (int depth = 0; from.all.Next();) {
    const auto& x = from.all.current();
    const auto refuse = [&](const char* why) {
      found.AddError(x.line, x.column, why);
    };
    if (x.text == "{" && ++depth > 16)
      refuse("is nested deeper than 16 levels; define it further out");
    else if (x.text == "}" && depth > 0)
      --depth;
    else if (x.type == pb::io::Tokenizer::TYPE_IDENTIFIER
             && x.text.size() > 128)
      refuse("a name has at most 128 characters; shorten it");
  }
  found.demand_none();
}

template <class Declaration>
void keep_options(Declaration& x,
                  std::initializer_list<std::string_view> names) {
  if (!x.has_options())
    return;
  auto& all = *x.mutable_options()->mutable_uninterpreted_option();
  for (int i = all.size(); i-- != 0;)
    if (std::count(names.begin(), names.end(), all[i].name(0).name_part()) == 0)
      all.DeleteSubrange(i, 1);
}

const pb::FileDescriptor* find_well_known(const std::string& path) {
  return path.starts_with(well_known_folder)
           ? pb::DescriptorPool::generated_pool()->FindFileByName(path)
           : nullptr;
}

class file_builder {
public:
  file_builder(const schema_imports& imports, pb::DescriptorPool& pool)
    : imports_{imports},
      pool_{pool} {}

  built_files run(std::string_view source) {
    add_text(source_name, source);
    return std::move(built_);
  }

private:
  void add_text(const std::string& path, std::string_view text) {
    mistakes found{path};
    check_tokens(text, found);
    tokens from{text, found};
    pb::compiler::Parser reader;
    reader.RecordErrorsTo(&found);
    reader.RecordSourceLocationsTo(&found.places);
    pb::FileDescriptorProto file;
    reader.Parse(&from.all, &file);
    found.demand_none();
    file.set_name(path);
    simplify(file);
    add_file(file, found);
  }

  void add_file(pb::FileDescriptorProto& file, mistakes& found) {
    unfinished_.insert(file.name());
    add_imports_of(file);
    unfinished_.erase(file.name());
    const auto* made = pool_.BuildFileCollectingErrors(file, &found);
    found.demand_none(missing_);
    if (made == nullptr)
      throw std::invalid_argument{"libprotobuf cannot use "
                                  + cited(file.name())};
    built_.push_back(made);
  }

  /// Leaves the imports that exist, under the names that the pool has for them.
  void add_imports_of(pb::FileDescriptorProto& file) {
    const std::set<int> public_ones(file.public_dependency().begin(),
                                    file.public_dependency().end());
    std::map<std::string, bool> is_public;
    for (int i = 0; i < file.dependency_size(); ++i) {
      const auto path = locate(file.dependency(i), file.name());
      if (path.empty())
        missing_.insert(file.dependency(i));
      else
        is_public[path] |= public_ones.contains(i);
    }
    file.clear_dependency();
    file.clear_public_dependency();
    file.clear_weak_dependency();
    for (const auto& [path, is_passed_on] : is_public) {
      if (unfinished_.contains(path))
        throw std::invalid_argument{
          cited(file.name()) + ": the import of " + cited(path)
          + " forms a cycle; move the shared messages into another file"};
      if (pool_.FindFileByName(path) == nullptr)
        add_import(path);
      if (is_passed_on)
        file.add_public_dependency(file.dependency_size());
      file.add_dependency(path);
    }
  }

  void add_import(const std::string& path) {
    const auto* built_in = find_well_known(path);
    if (built_in == nullptr)
      return add_text(path, imports_.at(path));
    pb::FileDescriptorProto file;
    built_in->CopyTo(&file);
    mistakes found{path};
    add_file(file, found);
  }

  /// There is no include path, and a browser sends files without their folders,
  /// so the last resort is the one file whose path ends in the same way.
  /// @returns the name of a built-in or given file, or an empty text.
  std::string locate(const std::string& wanted,
                     const std::string& importer) const {
    if (find_well_known(wanted) != nullptr || imports_.contains(wanted))
      return wanted;
    if (auto sibling = std::filesystem::path{importer}
                         .replace_filename(wanted)
                         .lexically_normal()
                         .string();
        imports_.contains(sibling))
      return sibling;
    const auto tail =
      std::filesystem::path{'/' + wanted}.lexically_normal().string();
    std::vector<std::string> similar;
    for (const auto& given : imports_)
      if (!unfinished_.contains(given.first)
          && (given.first.ends_with(tail) || tail.ends_with('/' + given.first)))
        similar.push_back(given.first);
    return similar.size() == 1 ? similar.front() : std::string{};
  }

  /// Leaves what decides about the bytes of fields. Other options ask for what
  /// dynamic messages lack, and ranges are compared each with each.
  void simplify(pb::FileDescriptorProto& file) {
    file.clear_source_code_info();
    file.clear_options();
    file.clear_service();
    file.clear_extension();
    for (auto& x : *file.mutable_enum_type())
      simplify(x);
    for (auto& x : *file.mutable_message_type())
      simplify(x);
  }

  void simplify(pb::DescriptorProto& x) {
    x.clear_extension();
    x.clear_extension_range();
    x.clear_reserved_range();
    keep_options(x, {});
    for (auto& inner : *x.mutable_field())
      keep_options(inner, {"packed"});
    for (auto& inner : *x.mutable_oneof_decl())
      keep_options(inner, {});
    for (auto& inner : *x.mutable_enum_type())
      simplify(inner);
    for (auto& inner : *x.mutable_nested_type())
      simplify(inner);
  }

  void simplify(pb::EnumDescriptorProto& x) {
    x.clear_reserved_range();
    keep_options(x, {"allow_alias", "deprecated"});
    for (auto& symbol : *x.mutable_value())
      keep_options(symbol, {"deprecated"});
  }

  const schema_imports& imports_;
  pb::DescriptorPool& pool_;
  built_files built_;
  std::set<std::string> unfinished_; ///< Their imports are being added.
  std::set<std::string> missing_;
};

} // namespace

built_files build_files(std::string_view source, const schema_imports& imports,
                        pb::DescriptorPool& pool) {
  // It would write to stderr about each payload with wrong UTF-8.
  [[maybe_unused]] static auto* const silenced = pb::SetLogHandler(nullptr);
  return file_builder{imports, pool}.run(source);
}

} // namespace troupe::rules::sql::protobuf
