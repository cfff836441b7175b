apiVersion: v2
name: skiff
description: A Kafka-compatible broker cluster, without an operator
keywords: [kafka]
version: 0.4.0-alpha.1
appVersion: 0.4.0-alpha.1
