# Three brokers in three zones. Each record has three replicas, two of which must have
# it before it is acknowledged. Clients use TLS, and SCRAM or IAM (iam.tf).
variable "name" {
  description = "Name of the cluster."
  type        = string
}

variable "vpc_id" {
  description = "The VPC."
  type        = string
}

variable "subnets" {
  description = "One subnet for each zone."
  type        = list(string)
  validation {
    condition     = length(var.subnets) == 3
    error_message = "subnets must be three, one in each zone."
  }
}

variable "client_cidr" {
  description = "Addresses that may connect."
  type        = string
}

# Clusters that were created without this variable run the default, so another default would change them.
variable "kafka_version" {
  description = "Version of Kafka, as MSK spells it: 3.9.x or later; transactions need no setting."
  type        = string
  default     = "3.9.x"
  nullable    = false
  validation {
    condition     = can(regex("^(3\\.9|[4-9]\\.[0-9]+)\\.(x|[0-9]+)(\\.kraft)?$", var.kafka_version))
    error_message = "kafka_version must be 3.9 or later as MSK spells it, such as 3.9.x or 4.0.x.kraft."
  }
}

variable "instance_type" {
  description = "Type of the brokers."
  type        = string
  default     = "kafka.m7g.large"
  validation {
    condition     = startswith(var.instance_type, "kafka.")
    error_message = "instance_type must be one of MSK's, such as kafka.m7g.large."
  }
  validation {
    condition     = startswith(var.kafka_version, "3.") || !startswith(var.instance_type, "kafka.t3.")
    error_message = "MSK does not run Kafka 4 on t3 brokers. Set broker_type in settings.tf to kafka.m7g.large."
  }
}

variable "storage_gib" {
  description = "Disk of each broker, GiB."
  type        = number
  default     = 100
  validation {
    condition     = var.storage_gib >= 10 && var.storage_gib <= 16384
    error_message = "storage_gib must be from 10 to 16384."
  }
}

variable "log_group" {
  description = "CloudWatch log group for the brokers' logs."
  type        = string
}

variable "deny_by_default" {
  description = "With SCRAM, deny what no ACL allows. MSK gives you no super user, so first run: belfry acls admin."
  type        = bool
  default     = false
}

resource "aws_security_group" "this" {
  name_prefix = "${var.name}-msk-"
  description = "Clients and Prometheus reach the brokers"
  vpc_id      = var.vpc_id
  lifecycle { create_before_destroy = true }
}

resource "aws_vpc_security_group_ingress_rule" "this" {
  for_each          = merge(local.iam ? { iam = 9098 } : { scram = 9096 }, { jmx = 11001, node = 11002 })
  security_group_id = aws_security_group.this.id
  description       = each.key
  cidr_ipv4         = var.client_cidr
  ip_protocol       = "tcp"
  from_port         = each.value
  to_port           = each.value
}

resource "aws_vpc_security_group_ingress_rule" "peers" {
  security_group_id            = aws_security_group.this.id
  description                  = "brokers among themselves"
  referenced_security_group_id = aws_security_group.this.id
  ip_protocol                  = "-1"
}

resource "aws_vpc_security_group_egress_rule" "peers" {
  security_group_id            = aws_security_group.this.id
  description                  = "brokers among themselves"
  referenced_security_group_id = aws_security_group.this.id
  ip_protocol                  = "-1"
}

resource "aws_kms_key" "this" {
  description         = "${var.name}: data and passwords of Kafka"
  enable_key_rotation = true
}

resource "aws_msk_configuration" "this" {
  name = var.name
  server_properties = join("\n", [
    "allow.everyone.if.no.acl.found=${!(var.deny_by_default || local.iam)}",
    "auto.create.topics.enable=false",
    "default.replication.factor=3",
    "min.insync.replicas=2",
    "unclean.leader.election.enable=false",
    "offsets.topic.replication.factor=3",
    "transaction.state.log.replication.factor=3",
    "transaction.state.log.min.isr=2",
  ])
}

resource "aws_msk_cluster" "this" {
  cluster_name           = var.name
  kafka_version          = var.kafka_version
  number_of_broker_nodes = 3

  broker_node_group_info {
    instance_type   = var.instance_type
    client_subnets  = var.subnets
    security_groups = [aws_security_group.this.id]
    storage_info {
      ebs_storage_info { volume_size = var.storage_gib }
    }
  }
  client_authentication {
    sasl {
      scram = !local.iam
      iam   = local.iam
    }
    unauthenticated = false
  }
  configuration_info {
    arn      = aws_msk_configuration.this.arn
    revision = aws_msk_configuration.this.latest_revision
  }
  encryption_info {
    encryption_at_rest_kms_key_arn = aws_kms_key.this.arn
    encryption_in_transit {
      client_broker = "TLS"
      in_cluster    = true
    }
  }
  open_monitoring {
    prometheus {
      jmx_exporter { enabled_in_broker = true }
      node_exporter { enabled_in_broker = true }
    }
  }
  logging_info {
    broker_logs {
      cloudwatch_logs {
        enabled   = true
        log_group = var.log_group
      }
    }
  }
}

# An operator writes the password into the secret, so it is never in Terraform's state.
resource "aws_secretsmanager_secret" "belfry" {
  count      = local.iam ? 0 : 1
  name       = "AmazonMSK_${var.name}" # MSK requires this prefix
  kms_key_id = aws_kms_key.this.arn
}

resource "aws_msk_scram_secret_association" "this" {
  count           = local.iam ? 0 : 1
  cluster_arn     = aws_msk_cluster.this.arn
  secret_arn_list = aws_secretsmanager_secret.belfry[*].arn
}

output "brokers" {
  description = "Where clients connect with TLS: HOST:PORT,…"
  value       = local.iam ? aws_msk_cluster.this.bootstrap_brokers_sasl_iam : aws_msk_cluster.this.bootstrap_brokers_sasl_scram
}

output "cluster_name" {
  description = "Name of the cluster, as CloudWatch has it."
  value       = aws_msk_cluster.this.cluster_name
}

output "kafka_version" {
  description = "Version of Kafka that the cluster runs."
  value       = aws_msk_cluster.this.kafka_version
}

output "secret" {
  description = "ARN of the secret that username and password are to be written to; null with IAM."
  value       = one(aws_secretsmanager_secret.belfry[*].arn)
}
