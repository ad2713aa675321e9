# Machines for a cluster at Hetzner Cloud, on different hosts and behind a firewall.
#   export HCLOUD_TOKEN=...
#   terraform init && terraform apply -var ssh_key=NAME
# Then run the command in the output 'create'. To grow the cluster, raise 'machines', apply, and run 'pryvd node add'.
#
# This file has never been applied. 'tofu fmt -check' of OpenTofu 1.11 accepts its syntax, and its arguments were compared with the
# provider's manual. 'validate', 'plan' and 'apply' were not run, because they need the provider's plugin, and the last two an
# account. 'pryvd cluster create' is tested on Debian 12, but not on Hetzner's image.
terraform {
  required_providers {
    hcloud = {
      source  = "hetznercloud/hcloud"
      version = "~> 1.45"
    }
  }
}

variable "ssh_key" {
  description = "Name of an ssh key in the Hetzner project; it may log in as root"
  type        = string
}

variable "cluster" {
  description = "Name of the cluster, and the prefix of the machines' names"
  type        = string
  default     = "prod"
}

variable "machines" {
  description = "Number of machines; three survive the loss of one"
  type        = number
  default     = 3
}

variable "server_type" {
  type    = string
  default = "cx23"
}

variable "location" {
  type    = string
  default = "nbg1"
}

resource "hcloud_placement_group" "nodes" {
  name = var.cluster
  type = "spread"
}

resource "hcloud_server" "node" {
  count              = var.machines
  name               = "${var.cluster}-${count.index + 1}"
  image              = "debian-12"
  server_type        = var.server_type
  location           = var.location
  placement_group_id = hcloud_placement_group.nodes.id
  ssh_keys           = [var.ssh_key]
  labels             = { pryvd = var.cluster }

  # A changed image or key would replace the machine, and its data would be lost.
  lifecycle {
    ignore_changes = [image, ssh_keys]
  }
}

resource "hcloud_firewall" "nodes" {
  name = var.cluster

  apply_to {
    label_selector = "pryvd=${var.cluster}"
  }

  dynamic "rule" {
    for_each = ["22", "80", "443"]
    content {
      direction  = "in"
      protocol   = "tcp"
      port       = rule.value
      source_ips = ["0.0.0.0/0", "::/0"]
    }
  }

  # The peer port (TCP) and the private network (UDP) are open only between the nodes.
  dynamic "rule" {
    for_each = ["tcp", "udp"]
    content {
      direction  = "in"
      protocol   = rule.value
      port       = "7411"
      source_ips = formatlist("%s/32", hcloud_server.node[*].ipv4_address)
    }
  }
}

output "addresses" {
  description = "Point the host names of your routes at these addresses"
  value       = hcloud_server.node[*].ipv4_address
}

output "create" {
  description = "Installs pryvd on the machines and creates the cluster"
  value       = "pryvd cluster create ${var.cluster} ${join(" ", formatlist("root@%s", hcloud_server.node[*].ipv4_address))}"
}
