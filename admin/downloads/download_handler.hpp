#pragma once
// Answers the requests of devices for firmware files.

#include "actors/shards/shared_state.hpp"
#include "admin/downloads/file_part_cache.hpp"
#include "admin/http/byte_range.hpp"
#include "admin/http/http_message.hpp"
#include "admin/operations/worker_pool.hpp"
#include "devices/file_record.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace troupe::admin {

/// Belongs to the thread of `io`, unless said otherwise.
class download_handler : public http_handler {
public:
  explicit download_handler(boost::asio::io_context& io);

  /// Before `io` runs. The node outlives this.
  void start(actors::shared_state& node);
  /// Waits for the workers, and refuses further downloads. For any thread.
  void join() { workers_.join(); }

  std::variant<std::uint64_t, http_answer> admit(const http_request&) override {
    return small_body;
  }
  void answer(const http_request& request, const http_reply& to) override;
  void handshake_failed(std::string_view address,
                        std::string_view why) override;

private:
  /// One response. `range` is what remains to be sent.
  struct transfer {
    devices::firmware_file file;
    byte_range range;
    std::string device;
    std::string address;
    bool is_head;
  };
  using transfer_ptr = std::shared_ptr<transfer>;
  /// Gets null if the part cannot be read.
  using part_receiver = std::function<void(const file_part_cache::part&)>;

  http_answer refuse(std::string_view address, std::string_view device,
                     std::string_view why);
  void check_device(const transfer_ptr& download, const http_reply& to);
  http_answer response_for(const transfer_ptr& download);
  void send_next(const transfer_ptr& download, const http_part_callback& done);
  void load_part(const devices::firmware_file& file, std::uint32_t index,
                 part_receiver receiver);
  void part_loaded(const std::string& key, const file_part_cache::part& bytes);
  void trim_cache();

  boost::asio::io_context& io_;
  actors::shared_state* node_ = nullptr;
  file_part_cache cache_;
  boost::asio::steady_timer cache_timer_;
  /// The parts that a worker reads, with all transfers that wait for each.
  std::map<std::string, std::vector<part_receiver>> loading_;
  worker_pool workers_{8, 4'096};
};

} // namespace troupe::admin
