// A device that keeps its session and reconnects.
// Usage: cc device.c -o device -lpaho-mqtt3cs && ./device HOST PORT

#include <MQTTClient.h>

#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

static const char status[] = "plant/sensor-1/status";

static int succeeded(MQTTResponse response) {
  // Negative codes are Paho's errors, and MQTT's begin at 0x80.
  const int code = (int)response.reasonCode;
  MQTTResponse_free(response);
  return code >= 0 && code < 0x80;
}

// This runs for every reconnect, because the session may have expired.
static int go_online(MQTTClient device) {
  MQTTClient_willOptions will = MQTTClient_willOptions_initializer;
  will.topicName = status;
  will.message = "offline";
  will.qos = 1;
  will.retained = 1;

  MQTTClient_connectOptions options = MQTTClient_connectOptions_initializer5;
  options.cleanstart = 0;
  options.keepAliveInterval = 30;
  options.will = &will;

  MQTTProperties session = MQTTProperties_initializer;
  MQTTProperty expiry;
  expiry.identifier = MQTTPROPERTY_CODE_SESSION_EXPIRY_INTERVAL;
  expiry.value.integer4 = 86400;
  MQTTProperties_add(&session, &expiry);
  const int connected =
    succeeded(MQTTClient_connect5(device, &options, &session, NULL));
  MQTTProperties_free(&session);

  return connected
         && succeeded(MQTTClient_subscribe5(device, "plant/sensor-1/command", 1,
                                            NULL, NULL))
         && succeeded(
           MQTTClient_publish5(device, status, 6, "online", 0, 1, NULL, NULL));
}

static void print_commands(MQTTClient device) {
  while (MQTTClient_isConnected(device)) {
    char* topic = NULL;
    int topic_length = 0;
    MQTTClient_message* message = NULL;
    MQTTClient_receive(device, &topic, &topic_length, &message, 1000);
    if (message == NULL)
      continue;
    printf("%.*s\n", message->payloadlen, (const char*)message->payload);
    fflush(stdout);
    MQTTClient_freeMessage(&message);
    MQTTClient_free(topic);
  }
}

int main(int argc, char** argv) {
  if (argc != 3)
    return 2;
  char address[300];
  snprintf(address, sizeof address, "tcp://%s:%s", argv[1], argv[2]);
  MQTTClient device = NULL;
  MQTTClient_createOptions version = MQTTClient_createOptions_initializer;
  version.MQTTVersion = MQTTVERSION_5;
  if (MQTTClient_createWithOptions(&device, address, "sensor-1",
                                   MQTTCLIENT_PERSISTENCE_NONE, NULL, &version)
      != MQTTCLIENT_SUCCESS)
    return 1;

  srand((unsigned)time(NULL) ^ (unsigned)getpid());
  unsigned delay_s = 1;
  for (;;) {
    if (go_online(device)) {
      delay_s = 1;
      print_commands(device);
    }
    MQTTClient_disconnect5(device, 0,
                           MQTTREASONCODE_DISCONNECT_WITH_WILL_MESSAGE, NULL);
    sleep(delay_s + (unsigned)rand() % (delay_s + 1));
    if (delay_s < 16)
      delay_s *= 2;
  }
}
