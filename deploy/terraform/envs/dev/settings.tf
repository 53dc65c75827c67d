# The environment dev: terraform init && terraform plan.
locals {
  environment        = "dev"
  nat_per_zone       = false
  log_retention_days = 7
  broker_type        = "kafka.t3.small"
  protect_database   = false
  schedulers         = 2
  workers            = 2 # in each cluster
}
