# The values of deploy/helm/belfry for this environment. bin/deploy-belfry.sh installs
# the release from inside the network. This way, Terraform does not need to reach the
# cluster's API.
variable "brokers" {
  description = "Where Kafka is, HOST:PORT,…"
  type        = string
}

variable "registry" {
  description = "Where the images are."
  type        = string
  default     = "ghcr.io/belfry-cron"
}

variable "schedulers" {
  description = "Schedulers: two or three, over the zones."
  type        = number
  default     = 3
  validation {
    condition     = var.schedulers >= 1 && var.schedulers <= var.shards
    error_message = "schedulers must be from 1 to the number of shards: others would own nothing."
  }
}

variable "shards" {
  description = "Shards; only a move to other topics changes their number."
  type        = number
  default     = 8
}

variable "pools" {
  description = "Pools of workers, as the chart has them."
  type = map(object({
    cluster   = string
    queue     = string
    replicas  = number
    slots     = number
    isolation = optional(string, "restricted")
    resources = optional(object({ requests = map(string), limits = map(string) }), {
      requests = { cpu = "250m", memory = "256Mi" }
      limits   = { memory = "1Gi" }
    })
  }))
  validation {
    condition     = length(var.pools) > 0 && alltrue([for p in values(var.pools) : contains(["runs", "retries", "both"], p.queue)])
    error_message = "pools must be at least one, each with queue runs, retries or both."
  }
}

variable "sasl_secret" {
  description = "Kubernetes Secret with the key password."
  type        = string
  default     = "belfry-kafka"
}

variable "iam_service_account" {
  description = "ServiceAccount with a role for MSK. If it is empty, pods use SCRAM."
  type        = string
  default     = ""
}

locals {
  iam = var.iam_service_account != ""
}

output "values" {
  description = "Write it to a file for bin/deploy-belfry.sh -f."
  value = yamlencode({
    kafka = {
      brokers = var.brokers
      count   = 3
      tls     = { enabled = true }
      sasl    = local.iam ? { mechanism = "AWS_MSK_IAM" } : { mechanism = "SCRAM-SHA-512", user = "belfry", existingSecret = var.sasl_secret }
    }
    image              = { registry = var.registry }
    serviceAccountName = var.iam_service_account
    topics             = { shards = var.shards, partitions = max(12, [for p in values(var.pools) : p.replicas]...) }
    scheduler          = { replicas = var.schedulers }
    pools              = var.pools
    networkPolicy      = { kafkaPorts = [local.iam ? 9098 : 9096] }
    test               = { pool = sort(keys(var.pools))[0] }
  })
}
