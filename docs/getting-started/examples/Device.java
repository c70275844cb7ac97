// A device that keeps its session and reconnects. It needs the Maven artifact
// org.eclipse.paho:org.eclipse.paho.mqttv5.client:1.2.5.
// Usage: java -cp org.eclipse.paho.mqttv5.client-1.2.5.jar Device.java HOST PORT

import java.nio.charset.StandardCharsets;
import java.util.concurrent.ThreadLocalRandom;
import org.eclipse.paho.mqttv5.client.IMqttToken;
import org.eclipse.paho.mqttv5.client.MqttCallback;
import org.eclipse.paho.mqttv5.client.MqttClient;
import org.eclipse.paho.mqttv5.client.MqttConnectionOptions;
import org.eclipse.paho.mqttv5.client.MqttDisconnectResponse;
import org.eclipse.paho.mqttv5.client.persist.MemoryPersistence;
import org.eclipse.paho.mqttv5.common.MqttException;
import org.eclipse.paho.mqttv5.common.MqttMessage;
import org.eclipse.paho.mqttv5.common.packet.MqttProperties;

public class Device implements MqttCallback {
  static final String STATUS = "plant/sensor-1/status";

  public static void main(String[] args) throws MqttException, InterruptedException {
    MqttConnectionOptions options = new MqttConnectionOptions();
    options.setCleanStart(false);
    options.setSessionExpiryInterval(86400L);
    options.setKeepAliveInterval(30);
    options.setWill(STATUS, status("offline", 1));

    MqttClient device =
        new MqttClient("tcp://" + args[0] + ":" + args[1], "sensor-1", new MemoryPersistence());
    // Set the callback first, because queued messages arrive right after the connection.
    device.setCallback(new Device());
    device.setTimeToWait(30_000);

    // Paho's automatic reconnect does not retry a failed first connection, so this loop does both.
    long delayMs = 1000;
    while (true) {
      try {
        if (!device.isConnected()) {
          device.connect(options);
        }
        // This runs after every reconnect, because the session may have expired.
        device.subscribe("plant/sensor-1/command", 1);
        device.publish(STATUS, status("online", 0));
        delayMs = 1000;
        while (device.isConnected()) {
          Thread.sleep(200);
        }
      } catch (MqttException error) {
        System.err.println(error);
      }
      Thread.sleep(delayMs + ThreadLocalRandom.current().nextLong(delayMs));
      delayMs = Math.min(2 * delayMs, 16_000);
    }
  }

  static MqttMessage status(String text, int qos) {
    return new MqttMessage(text.getBytes(StandardCharsets.UTF_8), qos, true, new MqttProperties());
  }

  // Paho acknowledges the message when this method returns.
  @Override
  public void messageArrived(String topic, MqttMessage message) {
    System.out.println(new String(message.getPayload(), StandardCharsets.UTF_8));
  }

  @Override
  public void mqttErrorOccurred(MqttException error) {
    System.err.println(error);
  }

  @Override
  public void disconnected(MqttDisconnectResponse response) {}

  @Override
  public void deliveryComplete(IMqttToken token) {}

  @Override
  public void connectComplete(boolean reconnect, String serverUri) {}

  @Override
  public void authPacketArrived(int reasonCode, MqttProperties properties) {}
}
