# With IAM, the pods of one ServiceAccount get a role through EKS Pod Identity.
variable "iam_pods" {
  description = "The pods that log in with IAM. With null, clients use SCRAM."
  type = object({
    eks_cluster     = string
    namespace       = optional(string, "belfry")
    service_account = optional(string, "belfry")
    prefix          = optional(string, "belfry.") # of topics, groups and transactional IDs
    message_topics  = optional(list(string), [])  # that jobs send messages to
  })
  default = null
}

locals {
  iam = var.iam_pods != null

  # What all roles of Belfry need together, by the kind of resource.
  actions = {
    topic            = ["DescribeTopic", "ReadData", "WriteData", "CreateTopic", "AlterTopic", "DescribeTopicDynamicConfiguration"]
    group            = ["DescribeGroup", "AlterGroup"]
    transactional-id = ["DescribeTransactionalId", "AlterTransactionalId"]
  }
}

resource "aws_iam_role" "pods" {
  count       = local.iam ? 1 : 0
  name_prefix = "${var.name}-kafka-"
  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Principal = { Service = "pods.eks.amazonaws.com" }
      Action    = ["sts:AssumeRole", "sts:TagSession"]
    }]
  })
}

resource "aws_iam_role_policy" "pods" {
  count = local.iam ? 1 : 0
  role  = aws_iam_role.pods[0].name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = concat(
      [{
        Effect   = "Allow"
        Action   = ["kafka-cluster:Connect", "kafka-cluster:DescribeCluster", "kafka-cluster:WriteDataIdempotently"]
        Resource = aws_msk_cluster.this.arn
      }],
      [for kind, actions in local.actions : {
        Effect   = "Allow"
        Action   = formatlist("kafka-cluster:%s", actions)
        Resource = "${replace(aws_msk_cluster.this.arn, ":cluster/", ":${kind}/")}/${var.iam_pods.prefix}*"
      }],
      [for topic in var.iam_pods.message_topics : {
        Effect   = "Allow"
        Action   = ["kafka-cluster:DescribeTopic", "kafka-cluster:WriteData"]
        Resource = "${replace(aws_msk_cluster.this.arn, ":cluster/", ":topic/")}/${topic}"
      }],
    )
  })
}

resource "aws_eks_pod_identity_association" "pods" {
  count           = local.iam ? 1 : 0
  cluster_name    = var.iam_pods.eks_cluster
  namespace       = var.iam_pods.namespace
  service_account = var.iam_pods.service_account
  role_arn        = aws_iam_role.pods[0].arn
}

output "service_account" {
  description = "The ServiceAccount that has the role; empty with SCRAM."
  value       = local.iam ? var.iam_pods.service_account : ""
}

output "iam_policy" {
  description = "What the role may do; null with SCRAM."
  value       = one(aws_iam_role_policy.pods[*].policy)
}
