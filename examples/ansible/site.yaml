# ansible-playbook -i inventory.example.ini site.yaml -e pryvd_package=./pryvd_1.0.0-1_amd64.deb
# Installs the package, forms the cluster, adds new hosts from the inventory, and upgrades. Hosts are handled one at a time, and
# each must be serving again before the next starts.
# The playbook is idempotent. Run it again after any change.
- name: A pryvd cluster
  hosts: pryvd
  serial: 1
  become: true
  vars:
    pryvd_cluster: prod
    pryvd_first: "{{ groups['pryvd'][0] }}"
  tasks:
    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ pryvd_package }}"
        dest: "/var/cache/{{ pryvd_package | basename }}"
        mode: "0644"

    - name: Install or upgrade the package
      ansible.builtin.apt:
        deb: "/var/cache/{{ pryvd_package | basename }}"

    - name: Install the programs of the private network
      ansible.builtin.apt:
        name: [conntrack, iproute2, nftables, wireguard-tools]
        install_recommends: false

    - name: Write the node's settings
      ansible.builtin.template:
        src: pryvd.yaml.j2
        dest: /etc/pryvd/pryvd.yaml
        mode: "0644"
        validate: pryvd check-config %s
      notify: Restart pryvd

    - name: Restart the daemon if its settings changed
      ansible.builtin.meta: flush_handlers

    - name: Read the node's status
      ansible.builtin.command: pryvd status -o json
      register: pryvd_status
      changed_when: false
      retries: 30
      delay: 1
      until: pryvd_status.rc == 0

    - name: Create the cluster
      ansible.builtin.command: pryvd init --cluster {{ pryvd_cluster }}
      when: inventory_hostname == pryvd_first and (pryvd_status.stdout | from_json).state == 'new'
      changed_when: true

    - name: Create a join token for this node
      ansible.builtin.command: pryvd token create --ttl 10m -o json
      delegate_to: "{{ pryvd_first }}"
      register: pryvd_token
      when: inventory_hostname != pryvd_first and (pryvd_status.stdout | from_json).state == 'new'
      changed_when: true
      no_log: true

    - name: Join
      ansible.builtin.command:
        cmd: pryvd join {{ pryvd_first }} --token-file -
        stdin: "{{ (pryvd_token.stdout | from_json).token }}"
      when: pryvd_token is not skipped
      changed_when: true

    - name: Wait until the node serves
      ansible.builtin.command: pryvd status -o json
      register: pryvd_serves
      changed_when: false
      retries: 60
      delay: 1
      until: pryvd_serves.rc == 0 and (pryvd_serves.stdout | from_json).quorum

  handlers:
    - name: Restart pryvd
      ansible.builtin.systemd:
        name: pryvd
        state: restarted
