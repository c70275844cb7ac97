// Relays between standard input and output and a TLS server, with BearSSL.
// Usage: bearssl SOCKET RECORD_SIZE CA.der

#include <bearssl/bearssl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void append_name(void* to, const void* bytes, size_t size) {
  br_x500_name* name = to;
  memcpy(name->data + name->len, bytes, size);
  name->len += size;
}

static br_x509_trust_anchor read_ca(const char* path) {
  static unsigned char der[4096], name[4096];
  static br_x509_decoder_context decoder;
  br_x509_trust_anchor ca = {.dn = {name, 0}, .flags = BR_X509_TA_CA};
  FILE* file = fopen(path, "rb");
  if (file == NULL)
    exit(2);
  br_x509_decoder_init(&decoder, append_name, &ca.dn);
  br_x509_decoder_push(&decoder, der, fread(der, 1, sizeof der, file));
  fclose(file);
  ca.pkey = *br_x509_decoder_get_pkey(&decoder);
  return ca;
}

/// @returns the result of read(2) or write(2), unless a side has closed.
static size_t moved(ssize_t result) {
  if (result <= 0)
    exit(0);
  return (size_t)result;
}

int main(int argc, char** argv) {
  if (argc != 4)
    return 2;
  const int server = atoi(argv[1]);
  const size_t record_size = (size_t)atoi(argv[2]);
  const br_x509_trust_anchor ca = read_ca(argv[3]);
  static br_ssl_client_context client;
  static br_x509_minimal_context validator;
  static unsigned char in[BR_SSL_BUFSIZE_INPUT], out[BR_SSL_BUFSIZE_OUTPUT];
  br_ssl_engine_context* tls = &client.eng;
  br_ssl_client_init_full(&client, &validator, &ca, 1);
  // BearSSL asks for the records that fit into its buffers.
  const size_t unused = 16384 - record_size;
  br_ssl_engine_set_buffers_bidi(tls, in, sizeof in - unused, out,
                                 sizeof out - unused);
  br_ssl_client_reset(&client, "localhost", 0);

  while (br_ssl_engine_current_state(tls) != BR_SSL_CLOSED) {
    size_t size = 0;
    unsigned char* at = NULL;
    if ((at = br_ssl_engine_sendrec_buf(tls, &size)) != NULL) {
      br_ssl_engine_sendrec_ack(tls, moved(write(server, at, size)));
    } else if ((at = br_ssl_engine_recvapp_buf(tls, &size)) != NULL) {
      br_ssl_engine_recvapp_ack(tls, moved(write(STDOUT_FILENO, at, size)));
    } else {
      at = br_ssl_engine_sendapp_buf(tls, &size);
      struct pollfd both[] = {{server, POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}};
      poll(both, at != NULL ? 2 : 1, -1);
      if (both[0].revents != 0) {
        at = br_ssl_engine_recvrec_buf(tls, &size);
        br_ssl_engine_recvrec_ack(tls, moved(read(server, at, size)));
      } else {
        br_ssl_engine_sendapp_ack(tls, moved(read(STDIN_FILENO, at, size)));
        br_ssl_engine_flush(tls, 0);
      }
    }
  }
  const int error = br_ssl_engine_last_error(tls);
  if (error != 0)
    fprintf(stderr, "BearSSL has failed with %d\n", error);
  return error != 0;
}
