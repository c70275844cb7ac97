// A backend that consumes readings through a shared subscription and pushes commands. It needs
// Java 25 and the Maven artifact org.eclipse.paho:org.eclipse.paho.mqttv5.client:1.2.5.
// Usage: java -cp org.eclipse.paho.mqttv5.client-1.2.5.jar Backend.java CLIENT_ID HOST:PORT ...

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.concurrent.*;
import org.eclipse.paho.mqttv5.client.*;
import org.eclipse.paho.mqttv5.client.persist.MemoryPersistence;
import org.eclipse.paho.mqttv5.common.*;
import org.eclipse.paho.mqttv5.common.packet.MqttProperties;

public class Backend implements MqttCallback {
  record Reading(String topic, MqttMessage message) {}

  final BlockingQueue<Reading> readings = new LinkedBlockingQueue<>();

  public static void main(String[] args) throws InterruptedException {
    // Each connection has its own queue, because a packet identifier must not outlive it.
    for (int node = 1; true; node = node % (args.length - 1) + 1) {
      try {
        new Backend().consume(args[0], args[node]);
      } catch (MqttException error) {
        System.err.println(args[node] + ": " + error);
      }
      Thread.sleep(ThreadLocalRandom.current().nextLong(500, 1500));
    }
  }

  void consume(String clientId, String address) throws MqttException, InterruptedException {
    MqttConnectionOptions options = new MqttConnectionOptions();
    options.setCleanStart(false);
    options.setSessionExpiryInterval(86400L);
    options.setKeepAliveInterval(30);

    MqttClient client = new MqttClient("tcp://" + address, clientId, new MemoryPersistence());
    client.setCallback(this);
    client.setManualAcks(true);
    client.setTimeToWait(30_000);
    try {
      client.connect(options);
      client.subscribe("$share/control/plant/+/temperature", 1);
      while (client.isConnected()) {
        Reading reading = readings.poll(1, TimeUnit.SECONDS);
        if (reading != null) {
          handle(client, reading);
          // If the backend dies before this line, another instance receives the reading.
          client.messageArrivedComplete(reading.message().getId(), reading.message().getQos());
        }
      }
    } finally {
      client.disconnectForcibly(0, 0, false);
      client.close(true);
    }
  }

  void handle(MqttClient client, Reading reading) throws MqttException {
    String device = reading.topic().split("/")[1];
    String degrees = new String(reading.message().getPayload(), UTF_8);
    System.out.println(device + " " + degrees);
    if (degrees.matches("\\d+(\\.\\d+)?") && Double.parseDouble(degrees) > 30) {
      // This returns when the broker has acknowledged the command.
      client.publish("plant/" + device + "/command", ("cool " + degrees).getBytes(UTF_8), 1, false);
    }
  }

  // This runs on Paho's thread, which must not wait for a publish.
  public void messageArrived(String topic, MqttMessage message) {
    readings.add(new Reading(topic, message));
  }

  public void mqttErrorOccurred(MqttException error) {
    System.err.println(error);
  }

  public void disconnected(MqttDisconnectResponse response) {}

  public void deliveryComplete(IMqttToken token) {}

  public void connectComplete(boolean reconnect, String serverUri) {}

  public void authPacketArrived(int reasonCode, MqttProperties properties) {}
}
