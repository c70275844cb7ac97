// A device that keeps its session and reconnects. Usage: node device.js HOST PORT
const mqtt = require('mqtt');

const status = 'plant/sensor-1/status';
const firstDelay = 1000 + Math.random() * 1000;

const device = mqtt.connect(`mqtt://${process.argv[2]}:${process.argv[3]}`, {
  protocolVersion: 5,
  clientId: 'sensor-1',
  clean: false,
  properties: { sessionExpiryInterval: 86400 },
  keepalive: 30,
  will: { topic: status, payload: 'offline', qos: 1, retain: true },
  reconnectPeriod: firstDelay,
  reconnectOnConnackError: true, // MQTT.js 5 otherwise gives up when a login back end is down
  resubscribe: false,
});

// This runs after every reconnect, because the session may have expired.
device.on('connect', () => {
  device.options.reconnectPeriod = firstDelay;
  device.subscribe('plant/sensor-1/command', { qos: 1 });
  device.publish(status, 'online', { qos: 0, retain: true });
});
device.on('reconnect', () => {
  device.options.reconnectPeriod = Math.min(2 * device.options.reconnectPeriod, 30000);
});
device.on('message', (topic, payload) => console.log(payload.toString()));
// Without this handler, a failed connection would end the process.
device.on('error', (error) => console.error(error.message));
