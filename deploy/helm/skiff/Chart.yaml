apiVersion: v2
name: skiff
description: A Kafka-compatible broker cluster, without an operator
keywords: [kafka]
version: 0.3.0
appVersion: 0.3.0
