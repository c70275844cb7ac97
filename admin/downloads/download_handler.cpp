#include "admin/downloads/download_handler.hpp"

#include "actors/devices/device_hub.hpp"
#include "actors/devices/file_store.hpp"
#include "devices/file_link.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <utility>

namespace troupe::admin {

namespace {

constexpr std::size_t part_cache_bytes = std::size_t{64} << 20;
constexpr std::chrono::seconds part_cache_idle_max{60};

std::string entity_tag_of(const devices::firmware_file& file) {
  return '"' + file.sha256 + '"';
}

byte_range requested_range(const http_request& request,
                           const devices::firmware_file& file) {
  // A device that resumes a file which was replaced must get all of it again.
  const auto condition = request.headers.find("If-Range");
  const bool applies =
    request.method == "GET"
    && (condition.empty() || condition == entity_tag_of(file));
  return parse_byte_range(
    applies ? request.headers.find("Range") : std::string_view{}, file.size);
}

/// It gives no details, because a device must not learn about the cluster.
http_answer download_unavailable() {
  return {.status = 503,
          .body = "the file cannot be read now; try again later\n",
          .headers = {{"Retry-After", "5"}}};
}

} // namespace

download_handler::download_handler(boost::asio::io_context& io)
  : io_(io),
    cache_(part_cache_bytes),
    cache_timer_(io) {}

void download_handler::start(actors::shared_state& node) {
  node_ = &node;
  trim_cache();
}

void download_handler::trim_cache() {
  cache_.drop_unused_since(std::chrono::steady_clock::now()
                           - part_cache_idle_max);
  cache_timer_.expires_after(part_cache_idle_max);
  cache_timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error)
      trim_cache();
  });
}

void download_handler::handshake_failed(std::string_view address,
                                        std::string_view why) {
  node_->log({.cause = "handshake.failed",
              .text = why,
              .peer = address,
              .listener = "files"});
}

http_answer download_handler::refuse(std::string_view address,
                                     std::string_view device,
                                     std::string_view why) {
  node_->devices->count(devices::counter::file_downloads_refused);
  node_->log({.cause = "download.refused",
              .text = why,
              .client = device,
              .peer = address,
              .listener = "files"});
  return {.status = 403, .body = std::string{why} + '\n'};
}

void download_handler::answer(const http_request& request,
                              const http_reply& to) {
  if (request.method != "GET" && request.method != "HEAD")
    return to({.status = 405,
               .body = "this port allows only GET and HEAD\n",
               .headers = {{"Allow", "GET, HEAD"}}});
  const auto claim = devices::parse_signed_url(request.target);
  if (!claim)
    return to(refuse(request.address, {},
                     "this port serves only the signed URLs in the documents "
                     "of jobs; use the whole URL, with its query"));
  auto files = actors::files_named(*node_, claim->name);
  const auto file = std::find_if(files.begin(), files.end(),
                                 [&](const devices::firmware_file& one) {
                                   return devices::is_signed(*claim, one.link);
                                 });
  // Both cases have one answer, so that nobody can probe for names.
  if (file == files.end())
    return to(refuse(request.address, {},
                     "the URL has a wrong signature, or its file was deleted "
                     "or replaced"));
  if (node_->options.world.wall_ms() / 1'000 > claim->expires_at_s)
    return to(refuse(request.address, claim->device,
                     "the URL has expired; get the job's execution again, "
                     "which has a new one"));
  const auto range = requested_range(request, *file);
  check_device(std::make_shared<transfer>(transfer{
                 std::move(*file), range, claim->device,
                 std::string{request.address}, request.method == "HEAD"}),
               to);
}

void download_handler::check_device(const transfer_ptr& download,
                                    const http_reply& to) {
  const auto accepted = workers_.submit([this, download, to] {
    const auto allowed =
      actors::may_download(*node_, download->device, download->file.link);
    boost::asio::post(io_, [this, download, to, allowed] {
      if (!allowed)
        return to(download_unavailable());
      if (!*allowed)
        return to(refuse(download->address, download->device,
                         "the job of this URL is paused or has ended for this "
                         "device, or the device is disabled or was deleted"));
      to(response_for(download));
    });
  });
  if (!accepted)
    to(download_unavailable());
}

http_answer download_handler::response_for(const transfer_ptr& download) {
  const auto& file = download->file;
  const auto range = download->range;
  const auto total = '/' + std::to_string(file.size);
  if (range.what == byte_range::kind::unsatisfiable)
    return {.status = 416,
            .body = "the range lies outside the file\n",
            .headers = {{"Content-Range", "bytes *" + total}}};
  http_answer response{.content_type = "application/octet-stream",
                       .headers = {{"Accept-Ranges", "bytes"},
                                   {"ETag", entity_tag_of(file)},
                                   {"Content-Disposition",
                                    devices::attachment_named(file.link.name)},
                                   {"X-Content-Type-Options", "nosniff"}},
                       .parts_size = range.size};
  response.next_part = [this, download](const http_part_callback& done) {
    send_next(download, done);
  };
  if (range.what == byte_range::kind::partial) {
    response.status = 206;
    response.headers.emplace_back(
      "Content-Range", "bytes " + std::to_string(range.offset) + '-'
                         + std::to_string(range.offset + range.size - 1)
                         + total);
  }
  if (!download->is_head)
    node_->devices->count(devices::counter::file_downloads);
  return response;
}

void download_handler::send_next(const transfer_ptr& download,
                                 const http_part_callback& done) {
  const auto index = static_cast<std::uint32_t>(download->range.offset
                                                / devices::file_part_bytes);
  load_part(download->file, index,
            [this, download, done](const file_part_cache::part& part) {
              if (!part)
                return done({.failed = true});
              auto& range = download->range;
              const auto bytes = std::string_view{*part}.substr(
                range.offset % devices::file_part_bytes, range.size);
              range.offset += bytes.size();
              range.size -= bytes.size();
              node_->devices->count(devices::counter::file_bytes_sent,
                                    bytes.size());
              done({part, bytes});
            });
}

void download_handler::load_part(const devices::firmware_file& file,
                                 std::uint32_t index, part_receiver receiver) {
  const auto key = file.link.id + '/' + std::to_string(index);
  if (const auto cached = cache_.find(key, std::chrono::steady_clock::now()))
    return receiver(cached);
  auto& waiting = loading_[key];
  waiting.push_back(std::move(receiver));
  if (waiting.size() > 1)
    return;
  const auto accepted = workers_.submit([this, file, index, key] {
    file_part_cache::part bytes;
    if (auto read = actors::read_file_part(*node_, file, index))
      bytes = std::make_shared<const std::string>(std::move(*read));
    else
      node_->log({.level = actors::log_level::warning,
                  .cause = "download.failed",
                  .text = read.error().message,
                  .listener = "files"});
    boost::asio::post(io_, [this, key, bytes] { part_loaded(key, bytes); });
  });
  if (!accepted)
    part_loaded(key, nullptr);
}

void download_handler::part_loaded(const std::string& key,
                                   const file_part_cache::part& bytes) {
  if (bytes)
    cache_.add(key, bytes, std::chrono::steady_clock::now());
  const auto receivers = loading_.extract(key);
  for (const auto& receiver : receivers.mapped())
    receiver(bytes);
}

} // namespace troupe::admin
