apiVersion: v2
name: troupe
description: A cluster of the MQTT broker Troupe, with storing and edge nodes
type: application
version: 0.12.0
appVersion: "0.12.0"
