terraform {
  required_providers {
    kafka = { source = "Mongey/kafka" }
  }
}

variable "bootstrap" { type = string }
variable "name" { type = string }
variable "partitions" { default = 2 }
variable "replicas" { default = 2 }
variable "byte_rate" { default = 1000000 }

variable "settings" {
  type    = map(string)
  default = { "retention.ms" = "172800000", "cleanup.policy" = "compact" }
}

variable "allowed" {
  type    = set(string)
  default = []
}

provider "kafka" {
  bootstrap_servers = split(",", var.bootstrap)
  tls_enabled       = false
}

resource "kafka_topic" "topic" {
  name               = var.name
  partitions         = var.partitions
  replication_factor = var.replicas
  config             = var.settings
}

resource "kafka_quota" "quota" {
  entity_type = "client-id"
  entity_name = var.name
  config      = { "producer_byte_rate" = var.byte_rate }
}

resource "kafka_user_scram_credential" "user" {
  username        = var.name
  scram_mechanism = "SCRAM-SHA-512"
  password        = "secret"
}

resource "kafka_acl" "allowed" {
  for_each            = var.allowed
  resource_type       = "Topic"
  resource_name       = kafka_topic.topic.name
  acl_principal       = "User:${var.name}"
  acl_host            = "*"
  acl_operation       = each.key
  acl_permission_type = "Allow"
}
