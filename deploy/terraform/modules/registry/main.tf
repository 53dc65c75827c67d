# A repository in ECR for each image of the charts. The nodes of EKS may
# pull from all repositories of their account.
variable "name" {
  description = "What the names of the repositories begin with."
  type        = string
}

resource "aws_ecr_repository" "image" {
  for_each     = toset(["scheduler", "server", "worker", "kafka", "pingpong", "worker-spark", "pipeline-web"])
  name         = "${var.name}/${each.key}"
  force_delete = true # images can be built again
  image_scanning_configuration { scan_on_push = true }
}

output "address" {
  description = "The images are ADDRESS/scheduler:TAG and so on."
  value       = trimsuffix(aws_ecr_repository.image["scheduler"].repository_url, "/scheduler")
}
