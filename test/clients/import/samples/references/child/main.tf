variable "n" { default = "d" }
resource "terraform_data" "x" { input = var.n }
output "n" { value = var.n }
output "long" { value = resource.terraform_data.x.input }
output "whole" { value = terraform_data.x }
output "paths" { value = [path.module, path.root] }
