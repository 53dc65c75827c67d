# The environment prod: terraform init && terraform plan.
locals {
  environment        = "prod"
  nat_per_zone       = true
  log_retention_days = 90
  broker_type        = "kafka.m7g.large"
  protect_database   = true
  schedulers         = 3
  workers            = 3 # in each cluster
}
