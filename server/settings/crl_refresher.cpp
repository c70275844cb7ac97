#include "server/settings/crl_refresher.hpp"

#include "actors/options/listener_options.hpp"
#include "actors/shards/reactor.hpp"
#include "actors/shards/shared_state.hpp"
#include "base/wall_time.hpp"
#include "base/whole_file.hpp"
#include "net/crl_store.hpp"
#include "net/drivers/failure.hpp"
#include "net/drivers/http_client.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace troupe::server {

namespace {
namespace crl_downloads {

constexpr std::chrono::milliseconds retry_pause{10'000};
constexpr int redirects_max = 5;
constexpr std::size_t bytes_max = std::size_t{128} << 20U;

std::string alarm_of(const std::string& listener) {
  return "crl_download:" + listener;
}

net::drivers::http_options options_of(const net::crl_download& download) {
  boost::json::object connection;
  // A list is signed, and its URL alone decides whether TLS is used.
  connection["ssl"] =
    boost::json::object{{"enable", false}, {"cacertfile", download.ca_file}};
  auto options = net::drivers::http_options_of(
    connection, net::drivers::parse_url(download.url, "crl.urls"));
  options.connect_timeout = options.stall_timeout = std::chrono::seconds{10};
  options.request_timeout = std::chrono::minutes{2};
  options.response_max = bytes_max;
  return options;
}

/// A list is signed, so it does not matter which server has sent it.
std::string fetch(net::crl_download download, const std::stop_token& stop) {
  for (int redirects = 0; redirects <= redirects_max; ++redirects) {
    const auto options = options_of(download);
    const auto& address = options.base;
    auto response = net::drivers::http_client{options}.ask(
      {.method = "GET",
       .target = (address.path.empty() ? "/" : address.path)
                 + (address.query.empty() ? "" : '?' + address.query)},
      stop);
    if (response.redirect.empty()) {
      response.demand_success();
      if (response.truncated)
        throw net::drivers::rejected("the answer has more than 128 MB");
      return std::move(response.body);
    }
    download.url = response.redirect.substr(0, response.redirect.find('#'));
    if (!download.url.starts_with("http://")
        && !download.url.starts_with("https://"))
      throw net::drivers::rejected("it redirects to "
                                   + net::drivers::cited(download.url)
                                   + ", which is neither http:// nor https://");
  }
  throw net::drivers::rejected("it redirects more than five times");
}

} // namespace crl_downloads
} // namespace

void check_crl_download(const net::crl_download& download) try {
  crl_downloads::options_of(download);
} catch (const net::drivers::bad_setting& wrong) {
  throw net::tls_error{wrong.what()};
}

crl_refresher::crl_refresher(actors::shared_state& node,
                             std::function<void()> on_change)
  : node_(node),
    on_change_(std::move(on_change)) {}

void crl_refresher::set(const std::vector<actors::listener_options>& listeners,
                        const std::shared_ptr<const net::tls_context>& https) {
  std::vector<job> jobs{{"https", https}};
  for (const auto& listener : listeners)
    jobs.push_back({listener.id(), listener.tls});
  std::erase_if(jobs, [](const job& work) {
    return !work.tls || work.tls->settings().crl_downloads.empty();
  });
  const bool has_work = !jobs.empty();
  {
    const std::lock_guard lock(mutex_);
    next_jobs_ = std::move(jobs);
  }
  if (has_work)
    task_.start({.name = "crl downloads"}, [this] { return step(); });
  task_.wake();
}

crl_refresher::clock::duration crl_refresher::step() {
  std::unique_lock lock(mutex_);
  auto next = std::exchange(next_jobs_, std::nullopt);
  lock.unlock();
  if (next) {
    for (const auto& old : jobs_)
      if (std::ranges::find(*next, old.listener, &job::listener) == next->end())
        node_.alarms.clear(crl_downloads::alarm_of(old.listener),
                           base::wall_ms());
    jobs_ = std::move(*next);
  }
  const auto first = std::ranges::min_element(jobs_, {}, &job::due);
  if (first == jobs_.end())
    return base::background_task::until_woken;
  if (const auto now = clock::now(); first->due > now)
    return first->due - now;
  refresh(*first);
  return base::background_task::at_once;
}

void crl_refresher::refresh(job& work) {
  const auto& settings = work.tls->settings();
  assert(work.tls->crls() != nullptr);
  work.taken.resize(settings.crl_downloads.size());
  std::string failures;
  for (std::size_t i = 0; i < work.taken.size(); ++i)
    if (const auto tried = net::drivers::attempt([&] { download(work, i); });
        tried.what != net::drivers::outcome::kind::done)
      failures += settings.crl_downloads[i].url + ": " + tried.reason + ". ";
  if (task_.stop_token().stop_requested())
    return;
  const auto now_ms = base::wall_ms();
  const auto alarm = crl_downloads::alarm_of(work.listener);
  // A list must be replaced before it expires, however long the interval is.
  auto pause = settings.crl_refresh_interval;
  for (const auto& list : work.tls->crls()->facts())
    if (list.is_downloaded)
      pause = std::min(pause, std::max(crl_downloads::retry_pause,
                                       std::chrono::milliseconds{
                                         (list.expires_at_ms - now_ms) / 4}));
  if (failures.empty()) {
    node_.alarms.clear(alarm, now_ms);
  } else {
    pause = std::min(pause, crl_downloads::retry_pause);
    node_.alarms.raise(
      alarm,
      "a revocation list cannot be refreshed from " + failures
        + "Without a valid list, new connections with a certificate of its CA "
          "are refused; troupe ctl certificates shows the lists in force",
      {{"listener", work.listener}}, now_ms);
  }
  work.due = clock::now() + pause;
}

void crl_refresher::download(job& work, std::size_t index) {
  const auto& source = work.tls->settings().crl_downloads[index];
  const auto bytes = crl_downloads::fetch(source, task_.stop_token());
  const auto hash = std::hash<std::string>{}(bytes);
  if (work.taken[index] == hash)
    return;
  auto& lists = *work.tls->crls();
  lists.adopt(source.url, bytes, base::wall_ms());
  for (const auto& reactor : node_.reactors)
    reactor->post([on = reactor.get()] { on->check_clients(); });
  on_change_();
  const std::filesystem::path copy{source.copy};
  base::make_directories(copy.parent_path());
  base::replace_file(copy, lists.lists_from(source.url));
  work.taken[index] = hash;
}

} // namespace troupe::server
