// Relays between standard input and output and a TLS server, with mbedTLS.
// Usage: mbedtls SOCKET RECORD_SIZE CA.der

#include <mbedtls/ctr_drbg.h>
#include <mbedtls/entropy.h>
#include <mbedtls/net_sockets.h>
#include <mbedtls/ssl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static int check(int result) {
  if (result < 0) {
    fprintf(stderr, "mbedTLS has failed with -%#x\n", (unsigned)-result);
    exit(1);
  }
  return result;
}

int main(int argc, char** argv) {
  if (argc != 4)
    return 2;
  mbedtls_net_context server = {atoi(argv[1])};
  const int record_size = atoi(argv[2]);
  unsigned char length_code = MBEDTLS_SSL_MAX_FRAG_LEN_512;
  while (256 << length_code < record_size)
    ++length_code;

  static mbedtls_entropy_context entropy;
  static mbedtls_ctr_drbg_context random;
  static mbedtls_x509_crt ca;
  static mbedtls_ssl_config config;
  static mbedtls_ssl_context tls;
  mbedtls_entropy_init(&entropy);
  mbedtls_ctr_drbg_init(&random);
  mbedtls_x509_crt_init(&ca);
  mbedtls_ssl_config_init(&config);
  mbedtls_ssl_init(&tls);
  check(mbedtls_ctr_drbg_seed(&random, mbedtls_entropy_func, &entropy, 0, 0));
  check(mbedtls_x509_crt_parse_file(&ca, argv[3]));
  check(mbedtls_ssl_config_defaults(&config, MBEDTLS_SSL_IS_CLIENT,
                                    MBEDTLS_SSL_TRANSPORT_STREAM,
                                    MBEDTLS_SSL_PRESET_DEFAULT));
  mbedtls_ssl_conf_rng(&config, mbedtls_ctr_drbg_random, &random);
  mbedtls_ssl_conf_ca_chain(&config, &ca, 0);
  check(mbedtls_ssl_conf_max_frag_len(&config, length_code));
  check(mbedtls_ssl_setup(&tls, &config));
  check(mbedtls_ssl_set_hostname(&tls, "localhost"));
  mbedtls_ssl_set_bio(&tls, &server, mbedtls_net_send, mbedtls_net_recv, 0);
  check(mbedtls_ssl_handshake(&tls));

  static unsigned char bytes[16384];
  struct pollfd both[] = {{server.fd, POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}};
  while (poll(both, 2, -1) > 0) {
    if (both[0].revents != 0) {
      const int size = mbedtls_ssl_read(&tls, bytes, sizeof bytes);
      if (size == 0 || size == MBEDTLS_ERR_SSL_PEER_CLOSE_NOTIFY)
        return 0;
      // A device would have no room for a longer record.
      if (check(size) > record_size
          || write(STDOUT_FILENO, bytes, (size_t)size) != size)
        return 1;
    } else {
      const ssize_t size = read(STDIN_FILENO, bytes, sizeof bytes);
      if (size <= 0)
        return 0;
      for (ssize_t at = 0; at < size;)
        at += check(mbedtls_ssl_write(&tls, bytes + at, (size_t)(size - at)));
    }
  }
  return 1;
}
