# Checks the modules with a simulated provider, without AWS.
mock_provider "aws" {
  mock_data "aws_availability_zones" {
    defaults = { names = ["z-a", "z-b", "z-c", "z-d"] }
  }
  mock_data "aws_iam_policy_document" {
    defaults = { json = "{}" }
  }
  mock_data "aws_caller_identity" {
    defaults = { arn = "arn:aws:sts::123456789012:assumed-role/deployer/session" }
  }
  mock_data "aws_iam_session_context" {
    defaults = { issuer_arn = "arn:aws:iam::123456789012:role/deployer" }
  }
  mock_resource "aws_iam_role" {
    defaults = { arn = "arn:aws:iam::123456789012:role/made-up" }
  }
  mock_resource "aws_msk_cluster" {
    defaults = { arn = "arn:aws:kafka:eu-central-1:123456789012:cluster/made-up/1", bootstrap_brokers_sasl_scram = "b-1:9096,b-2:9096,b-3:9096", bootstrap_brokers_sasl_iam = "b-1:9098" }
  }
  mock_resource "aws_msk_configuration" {
    defaults = { arn = "arn:aws:kafka:eu-central-1:123456789012:configuration/made-up/1", latest_revision = 1 }
  }
  mock_resource "aws_ecr_repository" {
    defaults = { repository_url = "ecr.example.org/belfry/scheduler" }
  }
  mock_resource "aws_kms_key" {
    defaults = { arn = "arn:aws:kms:eu-central-1:123456789012:key/made-up" }
  }
  mock_resource "aws_secretsmanager_secret" {
    defaults = { arn = "arn:aws:secretsmanager:eu-central-1:123456789012:secret:made-up" }
  }
}

run "values_fit_the_chart" {
  assert {
    condition     = output.registry == "ecr.example.org/belfry" && yamldecode(output.values).image.registry == output.registry
    error_message = "the chart pulls the images from where they are pushed"
  }
  assert {
    condition     = yamldecode(output.values).kafka.brokers == "b-1:9096,b-2:9096,b-3:9096"
    error_message = "the chart's brokers are those of MSK"
  }
  assert {
    condition     = yamldecode(output.values).scheduler.replicas == local.schedulers
    error_message = "as many schedulers as the environment says"
  }
}

run "alarms_are_there" {
  assert {
    condition     = length(output.alarms) == 11
    error_message = "controller, offline partitions, and disk, CPU and replicas of three brokers"
  }
}

run "the_caller_administers_from_the_vpc" {
  assert {
    condition     = output.cluster_access.administrators == tolist(["arn:aws:iam::123456789012:role/deployer"])
    error_message = "the role that runs Terraform is the administrator, not its session"
  }
  assert {
    condition     = output.cluster_access.private == module.network.cidr && length(output.cluster_access.public) == 0
    error_message = "the API is open to the VPC and to nobody else"
  }
}

run "access_is_passed_on" {
  variables {
    administrators      = ["arn:aws:iam::123456789012:role/ops"]
    public_access_cidrs = ["203.0.113.7/32"]
  }
  assert {
    condition     = output.cluster_access.administrators == tolist(var.administrators)
    error_message = "the administrators are those that are named"
  }
  assert {
    condition     = output.cluster_access.public == tolist(var.public_access_cidrs)
    error_message = "the API is open to public_access_cidrs"
  }
}

run "iam_replaces_the_password" {
  variables {
    kafka_auth     = "iam"
    message_topics = ["billing.*"]
  }
  assert {
    condition     = strcontains(module.msk.iam_policy, "123456789012:topic/made-up/1/billing.*")
    error_message = "the role may send messages to message_topics"
  }
  assert {
    condition     = yamldecode(output.values).kafka.brokers == "b-1:9098" && yamldecode(output.values).kafka.sasl == { mechanism = "AWS_MSK_IAM" }
    error_message = "the chart logs in with IAM, at its port"
  }
  assert {
    condition     = yamldecode(output.values).serviceAccountName == "belfry" && output.kafka_secret == null
    error_message = "the pods have the role, and there is no password"
  }
  assert {
    condition     = strcontains(module.msk.iam_policy, "123456789012:transactional-id/made-up/1/belfry.*")
    error_message = "the role has rights on the names with Belfry's prefix"
  }
}

run "existing_clusters_keep_their_version" {
  assert {
    condition     = module.msk.kafka_version == "3.9.x"
    error_message = "without kafka_version, the cluster has the version that earlier releases created"
  }
}

run "nodes_have_the_version_of_kubernetes" {
  variables {
    kubernetes_version = "1.36"
  }
  assert {
    condition     = toset(module.eks.node_versions) == toset(["1.36"])
    error_message = "all groups of nodes have the version in kubernetes_version"
  }
}

run "the_version_is_passed_on" {
  variables {
    kafka_version = "3.9.x.kraft"
  }
  assert {
    condition     = module.msk.kafka_version == "3.9.x.kraft"
    error_message = "the cluster has the version in kafka_version"
  }
}

run "kafka_4_runs_on_large_brokers" {
  command = plan
  module { source = "../../modules/msk" }
  variables {
    name          = "new"
    vpc_id        = "vpc-1"
    subnets       = ["a", "b", "c"]
    client_cidr   = "10.0.0.0/16"
    log_group     = "kafka"
    kafka_version = "4.1.x.kraft"
    instance_type = "kafka.m7g.large"
  }
  assert {
    condition     = aws_msk_cluster.this.kafka_version == "4.1.x.kraft"
    error_message = "the module accepts the version that the manual recommends"
  }
}

run "kafka_4_is_refused_on_small_brokers" {
  command = plan
  module { source = "../../modules/msk" }
  variables {
    name          = "new"
    vpc_id        = "vpc-1"
    subnets       = ["a", "b", "c"]
    client_cidr   = "10.0.0.0/16"
    log_group     = "kafka"
    kafka_version = "4.1.x.kraft"
    instance_type = "kafka.t3.small"
  }
  expect_failures = [var.instance_type]
}
