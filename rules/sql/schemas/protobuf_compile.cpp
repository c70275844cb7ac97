// From the text of a .proto to the prototypes of its messages.

#include "protocol/safe_text.hpp"
#include "rules/sql/schemas/places.hpp"
#include "rules/sql/schemas/protobuf.hpp"

#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

namespace troupe::rules::sql::protobuf {

namespace {

namespace pb = google::protobuf;

/// Keeps the first one that tokenizer, parser or pool find.
class mistakes final : public pb::io::ErrorCollector,
                       public pb::DescriptorPool::ErrorCollector {
public:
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
  void demand_none() const {
    if (!first_.empty())
      throw std::invalid_argument{first_};
  }

  pb::compiler::SourceLocationTable places;

private:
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
    else if (x.text == "import" && depth == 0)
      refuse("nothing is imported; copy the messages into this source");
    else if (x.type == pb::io::Tokenizer::TYPE_IDENTIFIER
             && x.text.size() > 128)
      refuse("a name has at most 128 characters; shorten it");
  }
  found.demand_none();
}

/// Leaves what decides about the bytes of fields. Other options ask for what
/// dynamic messages lack, and ranges are compared each with each.
void simplify(pb::DescriptorProto& x) {
  x.clear_extension();
  x.clear_extension_range();
  x.clear_reserved_range();
  x.mutable_options()->clear_uninterpreted_option();
  for (auto& field : *x.mutable_field()) {
    auto& all = *field.mutable_options()->mutable_uninterpreted_option();
    for (int i = all.size(); i-- != 0;)
      if (all[i].name(0).name_part() != "packed")
        all.DeleteSubrange(i, 1);
  }
  for (auto& inner : *x.mutable_enum_type())
    inner.clear_reserved_range();
  for (auto& inner : *x.mutable_nested_type())
    simplify(inner);
}

const pb::FileDescriptor* build(std::string_view source,
                                pb::DescriptorPool& in) {
  // It would write to stderr about each payload with wrong UTF-8.
  [[maybe_unused]] static auto* const silenced = pb::SetLogHandler(nullptr);
  mistakes found;
  check_tokens(source, found);
  tokens from{source, found};
  pb::compiler::Parser parser;
  parser.RecordErrorsTo(&found);
  parser.RecordSourceLocationsTo(&found.places);
  pb::FileDescriptorProto file;
  parser.Parse(&from.all, &file);
  found.demand_none();
  file.set_name("source");
  file.clear_source_code_info();
  file.clear_options();
  file.clear_service();
  file.clear_extension();
  for (auto& x : *file.mutable_enum_type())
    x.clear_reserved_range();
  for (auto& x : *file.mutable_message_type())
    simplify(x);
  const auto* made = in.BuildFileCollectingErrors(file, &found);
  found.demand_none();
  if (made == nullptr || made->message_type_count() == 0)
    throw std::invalid_argument{
      "has no message; write one, as in a .proto file"};
  return made;
}

class compiled final : public schema {
public:
  explicit compiled(std::string_view source) : file_{build(source, pool_)} {
    for (int i = 0; i < file_->message_type_count(); ++i)
      add(*file_->message_type(i));
  }

  std::string_view type_name() const override { return "protobuf"; }
  value decode(std::string_view bytes, std::string_view message,
               workspace with) const override {
    return read(*prototypes_.at(message), bytes, with);
  }
  std::string encode(value data, std::string_view message,
                     workspace with) const override {
    return write(*prototypes_.at(message), data, with.limits);
  }
  std::string wrong_with(std::string_view message) const override {
    if (prototypes_.contains(message))
      return {};
    return (message.empty() ? "is protobuf"
                            : "has no message " + cited(message))
           + "; argument 3 must name a message, such as '"
           + file_->message_type(0)->name() + "'";
  }

private:
  void add(const pb::Descriptor& x) {
    const std::string_view name = x.full_name();
    const auto* made = prototypes_[name] = factory_.GetPrototype(&x);
    if (!file_->package().empty())
      prototypes_.emplace(name.substr(file_->package().size() + 1), made);
    for (int i = 0; i < x.nested_type_count(); ++i)
      add(*x.nested_type(i));
  }

  pb::DescriptorPool pool_;
  const pb::FileDescriptor* file_;
  pb::DynamicMessageFactory factory_;
  /// By name, with and without the package.
  std::map<std::string_view, const pb::Message*> prototypes_;
};

} // namespace

schema_ptr compile(std::string_view source) try {
  return std::make_shared<compiled>(source);
} catch (const pb::FatalException& e) {
  throw std::invalid_argument{"libprotobuf cannot use it: " + cited(e.what())};
}

} // namespace troupe::rules::sql::protobuf
