"""A device that keeps its session and reconnects. Usage: python3 device.py HOST PORT"""

import random
import sys
from typing import Any

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

STATUS = "plant/sensor-1/status"


def on_connect(client: mqtt.Client, _data: Any, _flags: Any, reason: Any, _properties: Any) -> None:
    if reason != 0:
        print("refused:", reason, file=sys.stderr)
        return
    # This runs after every reconnect, because the session may have expired.
    client.subscribe("plant/sensor-1/command", qos=1)
    client.publish(STATUS, "online", qos=0, retain=True)


def on_message(_client: mqtt.Client, _data: Any, message: mqtt.MQTTMessage) -> None:
    # Paho acknowledges the message when this function returns.
    print(message.payload.decode(errors="replace"), flush=True)


session = Properties(PacketTypes.CONNECT)
session.SessionExpiryInterval = 86400

device = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, client_id="sensor-1", protocol=mqtt.MQTTv5)
device.on_connect = on_connect
device.on_message = on_message
device.will_set(STATUS, "offline", qos=1, retain=True)
device.reconnect_delay_set(min_delay=random.uniform(1, 2), max_delay=30)
device.connect_async(sys.argv[1], int(sys.argv[2]), keepalive=30, clean_start=False,
                     properties=session)
device.loop_forever(retry_first_connection=True)
