// The logic of firmware files, without sockets, shards and clocks.
#include "admin/downloads/file_part_cache.hpp"
#include "admin/http/byte_range.hpp"
#include "admin/operations/jobs/upload_limits.hpp"
#include "devices/file_digest.hpp"
#include "devices/file_record.hpp"

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(files_test)

using namespace std::chrono_literals;
namespace admin = troupe::admin;
namespace devices = troupe::devices;

namespace {

constexpr std::chrono::steady_clock::time_point origin{1h};

devices::file_link sample_link() { return {"atm-2.4.bin", "0a1b", "the key"}; }

bool accepts(const std::string& target, const devices::file_link& file) {
  const auto claim = devices::parse_signed_url(target);
  return claim && devices::is_signed(*claim, file);
}

/// The range of a file of 1,000 bytes, as text.
std::string range_of(std::string_view header) {
  const auto range = admin::parse_byte_range(header, 1'000);
  if (range.what == admin::byte_range::kind::unsatisfiable)
    return "unsatisfiable";
  return (range.what == admin::byte_range::kind::whole ? "whole " : "")
         + std::to_string(range.offset) + '+' + std::to_string(range.size);
}

admin::file_part_cache::part part_of(std::size_t size) {
  return std::make_shared<const std::string>(size, 'x');
}

} // namespace

// Replicas of two versions must compute the same URL.
BOOST_AUTO_TEST_CASE(a_signed_url_has_a_fixed_form) {
  BOOST_TEST(
    devices::signed_url("https://fw.example/a", sample_link(), "atm:17",
                        1'800'000'000)
    == "https://fw.example/a/files/atm-2.4.bin?device=atm:17"
       "&expires=1800000000&signature="
       "c32ccdd80862c0dc612e36c7703ee756b6fb2d19280fea4a7863e064f2bfbe81");
}

BOOST_AUTO_TEST_CASE(no_changed_or_shortened_url_is_accepted) {
  const auto file = sample_link();
  const auto url = devices::signed_url("", file, "atm-17", 1'800'000'000);
  BOOST_TEST_REQUIRE(accepts(url, file));
  for (std::size_t i = 0; i < url.size(); ++i) {
    BOOST_TEST(!accepts(url.substr(0, i), file), "prefix " << i);
    auto changed = url;
    changed[i] = static_cast<char>(changed[i] ^ 1);
    BOOST_TEST(!accepts(changed, file), changed);
  }
  BOOST_TEST(!accepts(url, {file.name, "another upload", file.key}));
  BOOST_TEST(!accepts(url, {file.name, file.id, "another key"}));
}

BOOST_AUTO_TEST_CASE(a_url_survives_proxies_and_escaping_clients) {
  const auto file = sample_link();
  auto url = devices::signed_url("/prefix", file, "a.a:b@b", 7);
  url.replace(url.find(':'), 1, "%3A");
  url.replace(url.find('@'), 1, "%40");
  const auto claim = devices::parse_signed_url(url + "&attempt=2");
  BOOST_TEST_REQUIRE(claim.has_value());
  BOOST_TEST(claim->device == "a.a:b@b");
  BOOST_TEST(claim->expires_at_s == 7);
  BOOST_TEST(devices::is_signed(*claim, file));
}

BOOST_AUTO_TEST_CASE(a_name_needs_no_escaping_in_json) {
  BOOST_TEST(devices::is_file_name("ATM_2.4-rc1.bin"));
  BOOST_TEST(devices::is_file_name(std::string(128, 'a')));
  BOOST_TEST(!devices::is_file_name(std::string(129, 'a')));
  for (const auto* name : // NOLINTNEXTLINE(misc-misleading-bidirectional)
       {"", "..", ".a", "a/b", "a b", "a\"", "a}", "a\r\n", "a\xE8", "a\u202E"})
    BOOST_TEST(!devices::is_file_name(name), name);
}

BOOST_AUTO_TEST_CASE(a_chinese_name_is_escaped_in_urls_and_headers) {
  const devices::file_link file{"固件.bin", "id", "key"};
  const auto url = devices::signed_url("", file, "atm-1", 7);
  BOOST_TEST(url.starts_with("/files/%E5%9B%BA%E4%BB%B6.bin?"));
  const auto claim = devices::parse_signed_url(url);
  BOOST_TEST((claim && devices::is_signed(*claim, file)));
  BOOST_TEST(devices::attachment_named(file.name)
             == "attachment; filename*=UTF-8''%E5%9B%BA%E4%BB%B6.bin");
}

BOOST_AUTO_TEST_CASE(ranges_follow_rfc_9110) {
  BOOST_TEST(range_of("bytes=0-0") == "0+1");
  BOOST_TEST(range_of("Bytes=10-19") == "10+10");
  BOOST_TEST(range_of("bytes=999-") == "999+1");
  BOOST_TEST(range_of("bytes=500-99999999999999999999999") == "500+500");
  BOOST_TEST(range_of("bytes=-1") == "999+1");
  BOOST_TEST(range_of("bytes=-5000") == "0+1000");
  for (const auto* header :
       {"bytes=1000-", "bytes=-0", "bytes=99999999999999999999999-"})
    BOOST_TEST(range_of(header) == "unsatisfiable", header);
  for (const auto* header : {"", "bytes=", "bytes=-", "bytes=5-4", "bytes=a-b",
                             "bytes=--1", "bytes=0-1,5-6", "lines=0-1"})
    BOOST_TEST(range_of(header) == "whole 0+1000", header);
}

// The examples of FIPS 180-2 and GB/T 32905-2016.
BOOST_AUTO_TEST_CASE(digests_of_parts_are_those_of_the_whole) {
  const auto digest_of_abc = [](const char* algorithm) {
    devices::file_digest digest{algorithm};
    digest.add("a");
    digest.add("bc");
    return digest.finish();
  };
  BOOST_TEST(
    digest_of_abc("SHA256")
    == "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
  BOOST_TEST(
    digest_of_abc("SM3")
    == "66c7f0f462eeedd9d1f2d46bdc10e4e24167c4875cf2f7a2297da02b8f4ba8e0");
  BOOST_TEST(digest_of_abc("no such algorithm").empty());
}

BOOST_AUTO_TEST_CASE(a_record_is_read_as_it_was_written) {
  devices::file_record record;
  record.file = devices::firmware_file{sample_link(), "north",          7, "aa",
                                       "bb",          1'800'000'000'000};
  record.upload =
    devices::firmware_file{{"atm-2.4.bin", "2c3d", "a new key"}, "north"};
  record.unused.push_back({"4e5f", 3});
  const auto text = devices::print_file_record(record);
  BOOST_TEST((devices::parse_file_record("atm-2.4.bin", text) == record));
  for (std::size_t size = 0; size < text.size(); ++size)
    BOOST_TEST(devices::parse_file_record("a", text.substr(0, size)).empty());
}

BOOST_AUTO_TEST_CASE(discarding_names_every_part_that_may_exist) {
  devices::file_record record;
  record.file =
    devices::firmware_file{sample_link(), "", devices::file_part_bytes + 1};
  record.upload =
    devices::firmware_file{{"atm-2.4.bin", "without a size", "a new key"}, ""};
  record.discard_file();
  record.discard_upload();
  record.discard_upload();
  BOOST_TEST((!record.file && !record.upload));
  BOOST_TEST_REQUIRE(record.unused.size() == 2U);
  BOOST_TEST((record.unused[0] == devices::unused_file_parts{"0a1b", 2}));
  BOOST_TEST(record.unused[1].count == 1'024U);
}

BOOST_AUTO_TEST_CASE(the_cache_drops_the_least_recently_used_and_idle_parts) {
  admin::file_part_cache cache{20};
  cache.add("a", part_of(10), origin);
  cache.add("b", part_of(10), origin + 1s);
  BOOST_TEST((cache.find("a", origin + 2s) != nullptr));
  cache.add("c", part_of(5), origin + 3s);
  cache.add("c", part_of(5), origin + 3s);
  BOOST_TEST((cache.find("b", origin + 3s) == nullptr));
  BOOST_TEST(cache.size_in_bytes() == 15U);
  cache.drop_unused_since(origin + 3s);
  BOOST_TEST(cache.size_in_bytes() == 5U);
}

BOOST_AUTO_TEST_CASE(uploads_share_one_rate_and_save_up_no_burst) {
  admin::upload_limits limits;
  BOOST_TEST((limits.schedule(500, 1'000, origin) == origin));
  BOOST_TEST((limits.schedule(500, 1'000, origin) == origin + 500ms));
  BOOST_TEST((limits.schedule(500, 1'000, origin + 600ms) == origin + 1s));
  BOOST_TEST((limits.schedule(500, 1'000, origin + 1h) == origin + 1h));
  BOOST_TEST((limits.schedule(1, 1'000, origin + 1h) == origin + 1h + 500ms));
}

BOOST_AUTO_TEST_CASE(tenants_leave_uploads_to_each_other_and_the_head_office) {
  admin::upload_limits limits;
  for (const auto* tenant : {"a", "b", "c", "d"}) {
    BOOST_TEST(limits.begin(tenant));
    BOOST_TEST(limits.begin(tenant));
    BOOST_TEST(!limits.begin(tenant));
  }
  BOOST_TEST(!limits.begin("e"));
  BOOST_TEST(limits.begin(""));
  limits.end("");
  BOOST_TEST(!limits.begin("e"));
  limits.end("a");
  BOOST_TEST(limits.begin("e"));
}

BOOST_AUTO_TEST_SUITE_END()
