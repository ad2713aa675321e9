# Machines that join a cluster automatically. Each gets its own token and a configuration like ../cloud-init/node.yaml. Replace
# terraform_data.machine with your provider's machine resource.
# Create the tokens first, on any node:
#   for i in 4 5 6; do pryvd token create --ttl 1h | head -n 1; done
variable "peers" {
  description = "Addresses of existing members"
  type        = list(string)
}

variable "tokens" {
  description = "A join token for each new machine, keyed by machine name"
  type        = map(string)
  sensitive   = true
}

variable "datacenter" {
  description = "Datacenter of the machines; instances are spread across datacenters"
  type        = string
  default     = "default"
}

locals {
  # The names are not secret, and Terraform cannot use a sensitive map in for_each.
  user_data = {
    for name in nonsensitive(keys(var.tokens)) : name => join("\n", ["#cloud-config", yamlencode({
      hostname = name
      write_files = [
        { path = "/etc/pryvd/join-token", permissions = "0600", content = "${var.tokens[name]}\n" },
        {
          path = "/etc/pryvd/pryvd.yaml"
          content = yamlencode({
            datacenter = var.datacenter
            peers      = var.peers
            token_file = "/etc/pryvd/join-token"
          })
        },
      ]
    })])
  }
}

resource "terraform_data" "machine" {
  for_each = local.user_data
  input = {
    name      = each.key
    user_data = each.value
  }
}

output "user_data" {
  description = "User data for each machine, keyed by name; the machine image must contain the package"
  value       = local.user_data
  sensitive   = true
}
