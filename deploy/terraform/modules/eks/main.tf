# Kubernetes with a group of nodes in each zone, because volumes can only be used in
# their zone.
variable "name" {
  description = "Name of the cluster."
  type        = string
}

variable "subnets" {
  description = "One private subnet for each zone."
  type        = list(string)
  validation {
    condition     = length(var.subnets) == 3
    error_message = "subnets must be three, one in each zone."
  }
}

variable "kubernetes_version" {
  description = "Version of Kubernetes, for the cluster and its nodes."
  type        = string
  default     = "1.37"
  nullable    = false
  validation {
    condition     = can(regex("^1\\.(3[5-9]|[4-9][0-9])$", var.kubernetes_version))
    error_message = "kubernetes_version must be 1.35 or later, such as 1.37."
  }
}

variable "instance_types" {
  description = "Types of the nodes."
  type        = list(string)
  default     = ["m7g.large"]
}

variable "nodes_per_zone" {
  description = "Nodes in each zone: at least, at first, and at most."
  type        = object({ min = number, start = number, max = number })
  default     = { min = 1, start = 1, max = 4 }
  validation {
    condition     = var.nodes_per_zone.min >= 1 && var.nodes_per_zone.start >= var.nodes_per_zone.min && var.nodes_per_zone.max >= var.nodes_per_zone.start
    error_message = "nodes_per_zone must have 1 <= min <= start <= max: a zone without nodes is no zone."
  }
}

variable "client_cidr" {
  description = "Addresses that may reach the private endpoint of the API."
  type        = string
}

variable "public_access_cidrs" {
  description = "Who may reach the API from outside; empty for nobody."
  type        = list(string)
  default     = []
  validation {
    condition     = alltrue([for cidr in var.public_access_cidrs : can(cidrhost(cidr, 0))])
    error_message = "public_access_cidrs must be networks, such as 203.0.113.7/32 for one address."
  }
}

variable "administrators" {
  description = "ARNs of the IAM roles and users that administer the cluster; empty for whoever runs Terraform."
  type        = list(string)
  default     = []
  validation {
    condition     = alltrue([for arn in var.administrators : can(regex("^arn:aws:iam::[0-9]{12}:(role|user)/.+$", arn))])
    error_message = "administrators must be IAM roles or users, such as arn:aws:iam::123456789012:role/ops. For an assumed role, name the role, not the session."
  }
}

data "aws_caller_identity" "current" {}

# An access entry cannot name a session, so this finds the role behind one.
data "aws_iam_session_context" "current" {
  count = length(var.administrators) == 0 ? 1 : 0
  arn   = data.aws_caller_identity.current.arn
}

data "aws_iam_policy_document" "assume" {
  for_each = toset(["eks", "ec2"])
  statement {
    actions = ["sts:AssumeRole"]
    principals {
      type        = "Service"
      identifiers = ["${each.key}.amazonaws.com"]
    }
  }
}

resource "aws_iam_role" "cluster" {
  name_prefix        = "${var.name}-eks-"
  assume_role_policy = data.aws_iam_policy_document.assume["eks"].json
}

resource "aws_iam_role_policy_attachment" "cluster" {
  role       = aws_iam_role.cluster.name
  policy_arn = "arn:aws:iam::aws:policy/AmazonEKSClusterPolicy"
}

resource "aws_iam_role" "node" {
  name_prefix        = "${var.name}-node-"
  assume_role_policy = data.aws_iam_policy_document.assume["ec2"].json
}

resource "aws_iam_role_policy_attachment" "node" {
  for_each   = toset(["AmazonEKSWorkerNodePolicy", "AmazonEKS_CNI_Policy", "AmazonEC2ContainerRegistryReadOnly"])
  role       = aws_iam_role.node.name
  policy_arn = "arn:aws:iam::aws:policy/${each.key}"
}

resource "aws_eks_cluster" "this" {
  name                      = var.name
  version                   = var.kubernetes_version
  role_arn                  = aws_iam_role.cluster.arn
  enabled_cluster_log_types = ["api", "audit", "scheduler"]
  access_config {
    authentication_mode = "API"
    # The access entries below name the administrators; one for the creator would collide.
    bootstrap_cluster_creator_admin_permissions = false
  }
  vpc_config {
    subnet_ids              = var.subnets
    endpoint_private_access = true
    endpoint_public_access  = length(var.public_access_cidrs) > 0
    public_access_cidrs     = length(var.public_access_cidrs) > 0 ? var.public_access_cidrs : null
  }
  lifecycle {
    # A change would replace the cluster.
    ignore_changes = [access_config[0].bootstrap_cluster_creator_admin_permissions]
  }
  depends_on = [aws_iam_role_policy_attachment.cluster]
}

resource "aws_eks_access_entry" "administrator" {
  for_each      = toset(concat(var.administrators, data.aws_iam_session_context.current[*].issuer_arn))
  cluster_name  = aws_eks_cluster.this.name
  principal_arn = each.key
}

resource "aws_eks_access_policy_association" "administrator" {
  for_each      = aws_eks_access_entry.administrator
  cluster_name  = each.value.cluster_name
  principal_arn = each.value.principal_arn
  policy_arn    = "arn:aws:eks::aws:cluster-access-policy/AmazonEKSClusterAdminPolicy"
  access_scope { type = "cluster" }
}

# The security group that EKS creates only admits the nodes.
resource "aws_vpc_security_group_ingress_rule" "api" {
  security_group_id = aws_eks_cluster.this.vpc_config[0].cluster_security_group_id
  description       = "kubectl and helm"
  cidr_ipv4         = var.client_cidr
  ip_protocol       = "tcp"
  from_port         = 443
  to_port           = 443
}

resource "aws_eks_node_group" "this" {
  count           = length(var.subnets)
  cluster_name    = aws_eks_cluster.this.name
  node_group_name = "${var.name}-zone-${count.index}"
  version         = aws_eks_cluster.this.version
  node_role_arn   = aws_iam_role.node.arn
  subnet_ids      = [var.subnets[count.index]]
  instance_types  = var.instance_types
  ami_type        = "AL2023_ARM_64_STANDARD"
  scaling_config {
    min_size     = var.nodes_per_zone.min
    desired_size = var.nodes_per_zone.start
    max_size     = var.nodes_per_zone.max
  }
  update_config { max_unavailable = 1 }
  lifecycle {
    ignore_changes = [scaling_config[0].desired_size] # an autoscaler may change it
  }
  depends_on = [aws_iam_role_policy_attachment.node]
}

# The driver of volumes gets its rights through this role, because pods cannot use that of
# their node.
resource "aws_iam_role" "volumes" {
  name_prefix = "${var.name}-volumes-"
  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Principal = { Service = "pods.eks.amazonaws.com" }
      Action    = ["sts:AssumeRole", "sts:TagSession"]
    }]
  })
}

resource "aws_iam_role_policy_attachment" "volumes" {
  role       = aws_iam_role.volumes.name
  policy_arn = "arn:aws:iam::aws:policy/service-role/AmazonEBSCSIDriverPolicy"
}

resource "aws_eks_addon" "this" {
  for_each = {
    eks-pod-identity-agent = null
    coredns                = null
    kube-proxy             = null
    # Without this setting, the network policies of the charts have no effect.
    vpc-cni = jsonencode({ enableNetworkPolicy = "true" })
    # Clusters have no default class of volumes, but the charts need one.
    aws-ebs-csi-driver = jsonencode({ defaultStorageClass = { enabled = true } })
  }
  cluster_name                = aws_eks_cluster.this.name
  addon_name                  = each.key
  configuration_values        = each.value
  resolve_conflicts_on_create = "OVERWRITE"
  dynamic "pod_identity_association" {
    for_each = each.key == "aws-ebs-csi-driver" ? [aws_iam_role.volumes.arn] : []
    content {
      role_arn        = pod_identity_association.value
      service_account = "ebs-csi-controller-sa"
    }
  }
  depends_on = [aws_eks_node_group.this]
}

output "name" {
  description = "Name of the cluster: aws eks update-kubeconfig --name NAME."
  value       = aws_eks_cluster.this.name
}

output "endpoint" {
  description = "Where the API answers."
  value       = aws_eks_cluster.this.endpoint
}

output "access" {
  description = "Who administers the cluster, and from which networks its API can be reached."
  value = {
    administrators = sort([for a in aws_eks_access_policy_association.administrator : a.principal_arn])
    private        = aws_vpc_security_group_ingress_rule.api.cidr_ipv4
    public         = aws_eks_cluster.this.vpc_config[0].endpoint_public_access ? sort(aws_eks_cluster.this.vpc_config[0].public_access_cidrs) : []
  }
}

output "node_versions" {
  description = "The version of Kubernetes of each group of nodes."
  value       = aws_eks_node_group.this[*].version
}
