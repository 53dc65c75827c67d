# What all environments have in common. Each links to this file and has its own
# settings.tf; run Terraform in the folder of an environment.
terraform {
  required_version = ">= 1.9"
  required_providers {
    aws = {
      source  = "hashicorp/aws"
      version = ">= 5.100"
    }
  }
}

variable "region" {
  description = "AWS region."
  type        = string
  default     = "eu-central-1"
}

variable "zones" {
  description = "Three availability zones; empty for the first three of the region. Changing them replaces the subnets and the brokers."
  type        = list(string)
  default     = []
}

variable "page_topic" {
  description = "ARN of the SNS topic that alarms go to; empty for none."
  type        = string
  default     = ""
}

variable "administrators" {
  description = "ARNs of the IAM roles and users that administer Kubernetes; empty for whoever runs Terraform."
  type        = list(string)
  default     = []
}

variable "public_access_cidrs" {
  description = "Networks outside the VPC that may reach the API of Kubernetes; empty for none."
  type        = list(string)
  default     = []
}

variable "message_topics" {
  description = "With IAM, the topics that jobs may send messages to, such as billing.*."
  type        = list(string)
  default     = []
}

variable "kafka_version" {
  description = "Version of MSK; null for 3.9.x with ZooKeeper. Give a new cluster 4.1.x.kraft (docs/operating/aws.md). Lowering it replaces the cluster."
  type        = string
  default     = null
}

variable "kubernetes_version" {
  description = "Version of EKS; null for 1.37. An existing cluster can only go up by one minor version at a time."
  type        = string
  default     = null
}

variable "kafka_auth" {
  description = "How Belfry logs in to Kafka: scram or iam."
  type        = string
  default     = "scram"
  validation {
    condition     = contains(["scram", "iam"], var.kafka_auth)
    error_message = "kafka_auth must be scram or iam."
  }
}

variable "kafka_deny_by_default" {
  description = "With SCRAM, let Kafka deny what no ACL allows. Set it after: belfry acls admin (docs/operating/aws.md)."
  type        = bool
  default     = false
}

locals {
  name = "belfry-${local.environment}"
}

provider "aws" {
  region = var.region
  default_tags { tags = { project = "belfry", environment = local.environment } }
}

data "aws_availability_zones" "here" {
  state = "available"
  # Local Zones have no MSK, and their names sort first.
  filter {
    name   = "opt-in-status"
    values = ["opt-in-not-required"]
  }
}

module "network" {
  source       = "../../modules/network"
  name         = local.name
  zones        = length(var.zones) > 0 ? var.zones : slice(data.aws_availability_zones.here.names, 0, 3)
  nat_per_zone = local.nat_per_zone
}

module "observability" {
  source         = "../../modules/observability"
  name           = local.name
  kafka_cluster  = local.name
  page_topic     = var.page_topic
  retention_days = local.log_retention_days
}

module "msk" {
  source        = "../../modules/msk"
  name          = local.name
  vpc_id        = module.network.vpc_id
  subnets       = module.network.private_subnets
  client_cidr   = module.network.cidr
  kafka_version = var.kafka_version
  instance_type = local.broker_type
  log_group     = module.observability.log_groups["kafka"]
  iam_pods      = var.kafka_auth == "iam" ? { eks_cluster = module.eks.name, message_topics = var.message_topics } : null

  deny_by_default = var.kafka_deny_by_default
}

module "eks" {
  source              = "../../modules/eks"
  name                = local.name
  kubernetes_version  = var.kubernetes_version
  subnets             = module.network.private_subnets
  client_cidr         = module.network.cidr
  public_access_cidrs = var.public_access_cidrs
  administrators      = var.administrators
}

module "rds" {
  source      = "../../modules/rds"
  name        = local.name
  vpc_id      = module.network.vpc_id
  subnets     = module.network.private_subnets
  client_cidr = module.network.cidr
  protected   = local.protect_database
}

module "registry" {
  source = "../../modules/registry"
  name   = local.name
}

module "app" {
  source              = "../../modules/app"
  registry            = module.registry.address
  brokers             = module.msk.brokers
  iam_service_account = module.msk.service_account
  schedulers          = local.schedulers
  pools = {
    a       = { cluster = "cluster-a", queue = "runs", replicas = local.workers, slots = 16 }
    retry-a = { cluster = "cluster-a", queue = "retries", replicas = 1, slots = 8 }
    b       = { cluster = "cluster-b", queue = "runs", replicas = local.workers, slots = 16 }
    retry-b = { cluster = "cluster-b", queue = "retries", replicas = 1, slots = 8 }
  }
}

output "values" {
  description = "Values of the chart belfry."
  value       = module.app.values
}

output "kafka_secret" {
  description = "Secret that the password of Kafka is to be written to."
  value       = module.msk.secret
}

output "registry" {
  description = "Where to push the images: make images-push REGISTRY=…"
  value       = module.registry.address
}

output "database_address" {
  description = "HOST:PORT of PostgreSQL, for the example pipeline."
  value       = module.rds.address
}

output "database_secret" {
  description = "ARN of the secret with its user and password."
  value       = module.rds.secret
}

output "cluster" {
  description = "Name of the Kubernetes cluster."
  value       = module.eks.name
}

output "cluster_access" {
  description = "Who administers Kubernetes, and from where."
  value       = module.eks.access
}

output "alarms" {
  description = "Names of all alarms."
  value       = module.observability.alarms
}
