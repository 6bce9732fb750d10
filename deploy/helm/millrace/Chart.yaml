apiVersion: v2
name: millrace
description: Kafka-compatible event streaming with change data capture built in
type: application
version: 0.7.0
appVersion: "0.7.0"
