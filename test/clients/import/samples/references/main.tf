variable "o" {
  type    = object({ a = string, b = optional(number, 2) })
  default = { a = 1, c = 3 }
}
locals {
  l    = [{ a = [1, 2] }, { a = [3, 4] }]
  grid = [[1, 2], [3, 4]]
  a-b  = "dash"
}
resource "terraform_data" "one" { input = "a" }
resource "terraform_data" "n" {
  count = 2
  input = "n${count.index}"
}
resource "terraform_data" "zero" { count = 0 }
resource "terraform_data" "m" {
  for_each = { y = "2", x = "1" }
  input    = "${each.key}${each.value}"
}
resource "terraform_data" "chain" {
  for_each = terraform_data.m
  input    = each.value.input
}
module "one" { source = "./child" }
module "n" {
  source = "./child"
  count  = 2
  n      = count.index
}
module "m" {
  source   = "./child"
  for_each = toset(["p", "q"])
  n        = each.key
}
