using Pryvd.Specs.Compose;

namespace Pryvd.Tests.Specs.Compose;

/// <summary>R11: how the services of a compose file are converted to components, and which notes the operator gets.</summary>
public sealed class ComposeFileTests
{
    private const string Wiki = """
        x-usual: &usual
          restart: unless-stopped
          networks: [inside]
        services:
          wiki:
            <<: *usual
            image: example/wiki:${WIKI_VERSION:-2}
            command: serve --greeting "hello $${USER}"
            depends_on: [db]
            ports: ["8080:3000"]
            environment:
              DB_URL: postgres://wiki:${DB_PASSWORD}@db:5432/wiki
              TITLE: yes
            volumes:
              - files:/srv/files
              - ./wiki.conf:/etc/wiki.conf:ro
            labels: [traefik.enable=true, "traefik.http.routers.wiki.rule=Host(`wiki.example.com`)"]
            deploy: { replicas: 2, resources: { limits: { cpus: "0.50", memory: 512M }, reservations: { memory: 256M } } }
          db:
            <<: *usual
            image: postgres:16
            environment: [POSTGRES_PASSWORD=$DB_PASSWORD, POSTGRES_USER=wiki]
            volumes: [data:/var/lib/postgresql/data/]
            healthcheck: { test: "pg_isready -U $${POSTGRES_USER}", interval: 1m30s, retries: 5 }
            stop_grace_period: 1m
            cap_add: [SYS_NICE]
        volumes: { files: , data: }
        """;

    [Fact]
    public void Each_service_becomes_a_component_after_those_that_it_needs()
    {
        var imported = Import(Wiki);

        Assert.Equal(["db", "wiki"], imported.Components.Select(component => component.Name));
        Assert.Equal(
            """
            component: db
            image: postgres:16
            environment:
              POSTGRES_PASSWORD: "${var.DB_PASSWORD}"
              POSTGRES_USER: wiki
            ports:
              tcp-5432: 5432
            checks:
              - command: [/bin/sh, -c, "pg_isready -U $${POSTGRES_USER}"]
                every: 90s
                timeout: 30s
                failures: 5
            restart:
              unhealthy: false  # as in compose; remove this line to restart the instance when its health checks fail
            data: [/var/lib/postgresql/data]
            container:
              cap_add: [SYS_NICE]
            stop:
              grace: 1m

            """,
            imported.Components[0].Yaml
        );
        Assert.Equal(
            """
            component: wiki
            count: 2
            image: example/wiki:2
            command: [serve, --greeting, "hello $${USER}"]
            environment:
              DB_URL: "postgres://wiki:${var.DB_PASSWORD}@${var.db.address}:5432/wiki"
              TITLE: "yes"
            ports:
              tcp-3000: 3000  # 8080 in compose
            routes:
              wiki.example.com: tcp-3000
            resources:
              memory: 256MiB
            limits:
              cpu: 0.5
              memory: 512MiB
            data: [/srv/files]

            """,
            imported.Components[1].Yaml
        );
    }

    [Fact]
    public void A_setting_without_an_equivalent_is_reported_with_its_line_and_advice()
    {
        Assert.Equal(
            [
                "3: networks: a container uses the network of its node",
                "9: depends_on: pryvd starts components at the same time",
                "10: ports: the program listens directly on its node, so it is reached at port 3000, not 8080",
                "12: DB_PASSWORD: looks like a secret, so it was omitted from the file; "
                    + "set it in the cluster with 'sed -n s/^DB_PASSWORD=//p .env | "
                    + "pryvd var set --secret --string DB_PASSWORD=-' (also line 22)",
                "12: db.address: 'db' does not resolve in pryvd; set its address with 'pryvd var set db.address=ADDRESS'",
                "15: volumes: the data is not copied automatically; docs/reference/import.md explains how to copy the files of a volume (also line 23)",
                "16: volumes: /etc/wiki.conf is not mounted; list it under 'files' with 'mount: /etc/wiki.conf'",
                "17: labels: pryvd does not use labels",
                "19: ports: port 5432 of 'db' was closed to other machines in compose, but is open in pryvd",
            ],
            Import(Wiki).Notes.Select((note, i) => $"{note.Line}: {note.Key}: {note.Advice}"),
            IsPrefix
        );
    }

    [Fact]
    public void Internal_ports_are_reported_because_they_become_open_on_the_node()
    {
        var imported = Import(
            """
            services:
              app: { image: x, environment: { CACHE_HOST: cache, CACHE_PORT: 6379 }, depends_on: [queue] }
              cache: { image: x }
              queue: { image: x }
              worker: { image: x, depends_on: [queue] }
            """
        );

        Assert.Contains(
            "ports:\n  tcp-6379: 6379\n",
            imported.Components.Single(component => component.Name == "cache").Yaml,
            StringComparison.Ordinal
        );
        Assert.Equal(
            [(3, "port 6379 of 'cache' was closed to other machines"), (4, "'queue' was closed to other machines")],
            imported
                .Notes.Where(note => note.Key == "ports")
                .Select(note => (note.Line, note.Advice[..(note.Advice.IndexOf("machines", StringComparison.Ordinal) + 8)]))
        );
    }

    [Fact]
    public void Host_names_that_a_program_builds_itself_are_reported_as_unresolved()
    {
        var imported = Import(
            """
            services:
              store1: { image: x, command: "serve http://store{1...2}/data" }
              store2: { image: x, command: "serve http://store{1...2}/data" }
            """
        );

        Assert.All(imported.Components, component =>
            Assert.Contains("# the service needs the address of store1, store2,", component.Yaml, StringComparison.Ordinal)
        );
        Assert.Contains(imported.Notes, note =>
            note.Key == "command" && note.Advice.Contains("/etc/hosts", StringComparison.Ordinal)
        );
    }

    [Fact]
    public void A_service_of_a_profile_is_there_and_does_not_run()
    {
        var yaml = Import(Service("profiles: [debug]\nscale: 3")).Components[0].Yaml;

        Assert.StartsWith(
            "component: web\ncount: 0  # the service belongs to a profile (debug) and is not started; set 'count: 3' to start it\n",
            yaml,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("build: ./app", "docker build -t web ./app && docker save -o web.tar web")]
    [InlineData(
        "build: { context: app, dockerfile: app/Debug, target: run }",
        "docker build -t web -f app/Debug --target run app && docker save -o web.tar web"
    )]
    [InlineData("tty: true", "has no image")]
    public void A_service_without_an_image_gets_advice_on_building_one(string settings, string text)
    {
        var imported = Import($"services: {{ web: {{ {settings} }} }}");

        Assert.StartsWith("component: web\nimage: ./web.tar\n", imported.Components[0].Yaml, StringComparison.Ordinal);
        Assert.Contains(imported.Notes, note => note.Advice.Contains(text, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("entrypoint: [run, it]\ncommand: a b", "entrypoint: [run, it]\ncommand: [a, b]\n")]
    [InlineData("entrypoint: ''", "entrypoint: []\n")]
    [InlineData(
        "volumes: ['/var/run/docker.sock:/var/run/docker.sock', '/etc/localtime:/etc/localtime:ro']\nworking_dir: /app\nsysctls: { kernel.msgmax: 1 }",
        "container:\n  working_dir: /app\n  machine: [/var/run/docker.sock:/var/run/docker.sock, "
            + "/etc/localtime:/etc/localtime:ro]\n  sysctls: [kernel.msgmax=1]\n"
    )]
    [InlineData("command: []", "")]
    [InlineData("command: |\n  sh -c 'one\n  two'", "command:\n  - sh\n  - -c\n  - |-\n    one\n    two\n")]
    [InlineData(
        "environment: { A: , B: ~, C: '', D: 1.10, E: on, SHELL_VAR: }",
        "environment:\n  C: \"\"\n  D: \"1.1\"\n  E: \"on\"\n  SHELL_VAR: \"of the shell\"\n"
    )]
    [InlineData(
        "env_file: [{ path: a.env, required: true }, { path: gone.env, required: false }]\nenvironment: [TWO=own]",
        "environment:\n  ONE: 1\n  TWO: own\n"
    )]
    [InlineData(
        "ports: ['127.0.0.1:80:80', '443', 53:53/udp, 3000-3001:4000-4001]",
        "ports:\n  http: 80\n  https: 443\n  tcp-4000: 4000  # 3000 in compose\n  tcp-4001: 4001  # 3001 in compose\n"
    )]
    [InlineData(
        "ports: [{ target: 8080, published: '8080', name: web, protocol: tcp }]\nexpose: [9000, '8080']",
        "ports:\n  web: 8080\n  tcp-9000: 9000\n"
    )]
    [InlineData(
        "command: run --url=http://web:80/ $GONE $${GONE}",
        "command: [run, \"--url=http://${PRYVD_ADDRESS}:80/\", \"${var.GONE}\", \"$${GONE}\"]\nports:\n  http: 80\n"
    )]
    [InlineData(
        "healthcheck: { test: curl http://WEB/ }",
        "checks:\n  - command: [/bin/sh, -c, \"curl http://${PRYVD_ADDRESS}/\"]\n    every: 30s\n    timeout: 30s\n"
            + "restart:\n  unhealthy: false  # as in compose; "
            + "remove this line to restart the instance when its health checks fail\n"
    )]
    [InlineData(
        "labels: [traefik.enable=true, traefik.http.routers.a.rule=Host(`a.example`), traefik.http.services.a.loadbalancer.server.port=8008]\nports: ['8448:8448']",
        "ports:\n  tcp-8448: 8448\n  tcp-8008: 8008\nroutes:\n  a.example: tcp-8008\n"
    )]
    [InlineData(
        "environment: { VIRTUAL_HOST: 'a.example,b.example', VIRTUAL_PORT: 81 }",
        "environment:\n  VIRTUAL_HOST: \"a.example,b.example\"\n  VIRTUAL_PORT: 81\nports:\n  tcp-81: 81\nroutes:\n  a.example: tcp-81\n  b.example: tcp-81\n"
    )]
    [InlineData("environment: [VIRTUAL_HOST=]", "environment:\n  VIRTUAL_HOST: \"\"\n")]
    [InlineData(
        "volumes: ['./www.example:/srv/www.example', './conf:/etc/web.conf', './Webfile:/etc/Webfile']",
        "data: [/srv/www.example]\n"
    )]
    [InlineData("healthcheck: { test: [NONE] }", "checks: []\n")]
    [InlineData("healthcheck: { interval: 5s }", "image_check: { every: 5s }\n")]
    [InlineData("environment: { A: False, B: TRUE, C: 'True' }", "environment:\n  A: \"false\"\n  B: \"true\"\n  C: \"True\"\n")]
    [InlineData(
        "environment: { A: 1.0, B: -2.50, C: 0755, D: 1_000, E: '1.10', F: 0, G: 1.2.30, H: 0.5 }",
        "environment:\n  A: 1\n  B: \"-2.5\"\n  C: 493\n  D: 1000\n  E: \"1.10\"\n  F: 0\n  G: \"1.2.30\"\n  H: \"0.5\"\n"
    )]
    [InlineData(
        "env_file: secret.env",
        "environment:\n  API_KEY: \"${var.API_KEY}\"\n  STORE: \"s3://me:${var.STORE_PASSWORD}@store.example/x\"\n"
    )]
    [InlineData("healthcheck: { test: [CMD, a], disable: true }", "checks: []\n")]
    [InlineData("restart: 'no'", "run: once\nrestart:\n  retries: 0\n")]
    [InlineData("restart: on-failure:3", "run: once\nrestart:\n  retries: 3\n")]
    [InlineData("restart: always\ndeploy: { restart_policy: { condition: none } }", "run: once\nrestart:\n  retries: 0\n")]
    [InlineData(
        "deploy: { restart_policy: { condition: on-failure, max_attempts: 2, delay: 90s } }",
        "run: once\nrestart:\n  retries: 2\n  first_delay: 90s\n"
    )]
    [InlineData(
        "environment: { VIRTUAL_HOST: A.example, VIRTUAL_PATH: /api/ }",
        "environment:\n  VIRTUAL_HOST: A.example\n  VIRTUAL_PATH: /api/\nports:\n  http: 80\nroutes:\n  a.example/api: http\n"
    )]
    [InlineData("restart: always", "")]
    [InlineData("deploy: { restart_policy: { condition: on-failure, delay: 5s } }", "run: once\nrestart:\n  first_delay: 5s\n")]
    [InlineData(
        "mem_limit: 1g\ncpus: 1.5\npids_limit: 100\nmem_reservation: 64m",
        "resources:\n  memory: 64MiB\nlimits:\n  cpu: 1.5\n  memory: 1GiB\n  tasks: 100\n"
    )]
    [InlineData("stop_signal: INT\nuser: '1000:1000'", "stop:\n  signal: SIGINT\nuser: \"1000:1000\"\n")]
    [InlineData(
        "logging: { driver: json-file, options: { max-size: 10m, max-file: '3' } }",
        "logs:\n  file_size: 10MiB\n  files: 3\n"
    )]
    [InlineData(
        "deploy: { placement: { constraints: [node.labels.disk == ssd, node.hostname!=n1] } }",
        "constraints:\n  - tag: disk\n    is: ssd\n  - tag: node\n    not: n1\n"
    )]
    public void A_setting_is_converted_to_its_equivalent(string settings, string written)
    {
        var imported = Import(Service(settings));
        var yaml = Assert.Single(imported.Components).Yaml;

        Assert.DoesNotContain(imported.Notes, note => note.Advice.Contains("would reject", StringComparison.Ordinal));

        Assert.Equal(
            $"component: web\nimage: x\n{written}",
            string.Concat(
                yaml.Split('\n')
                    .Where(line => line.Length > 0 && !line.StartsWith("# home", StringComparison.Ordinal))
                    .Select(line => line + "\n")
            )
        );
    }

    [Theory]
    [InlineData("build: ./app", "build", "'docker compose build' on the node")]
    [InlineData("volumes: ['./Webfile:/etc/Webfile']", "volumes", "/etc/Webfile is not mounted")]
    [InlineData("sysctls: [net.core.somaxconn=1024]", "sysctls", "in /etc/sysctl.d")]
    [InlineData("ports: ['2222:22']", "ports", "port 22 for their SSH server")]
    [InlineData("environment: { discovery.type: single }", "discovery.type", "letters, digits and _")]
    [InlineData("env_file: gone.env", "env_file", "gone.env cannot be read")]
    [InlineData("command: a $GONE", "GONE", "pryvd var set GONE=VALUE")]
    [InlineData("user: $GONE", "GONE", "is left empty")]
    [InlineData("command: a 'b", "command", "a quote is not closed")]
    [InlineData("command: npm install && npm start", "command", "drops '&& npm start'")]
    [InlineData(
        "environment: [VIRTUAL_HOST=a.example, VIRTUAL_PATH=/api, VIRTUAL_DEST=/]",
        "VIRTUAL_HOST",
        "only requests for /api"
    )]
    [InlineData(
        "env_file: secret.env",
        "API_KEY",
        "'sed -n s/^API_KEY=//p secret.env | pryvd var set --secret --string API_KEY=-'"
    )]
    [InlineData("env_file: secret.env", "STORE_PASSWORD", "a file that contains only the value")]
    [InlineData("stop_signal: SIGFOO", "web", "would reject this component: 'SIGFOO' is not a valid stop signal")]
    [InlineData("volumes: [data:relative]", "web", "would reject this component: 'relative' is not a valid, unique folder")]
    [InlineData("mem_limit: much", "mem_limit", "'much' is not a size")]
    [InlineData("ports: [web]", "ports", "'web' is not a valid port")]
    [InlineData("depends_on: [db]", "depends_on", "no setting specifies the address of db")]
    [InlineData("secrets: [password]", "secrets", "pryvd var set --secret NAME=@FILE")]
    [InlineData("configs: [site]", "configs", "under 'files'")]
    [InlineData("extends: { file: other.yaml, service: web }", "extends", "a service that was not found")]
    [InlineData("imagee: x", "imagee", "check the spelling")]
    [InlineData("deploy: { update_config: { order: start-first } }", "update_config", "one at a time")]
    public void A_setting_that_needs_a_decision_gets_a_note(string settings, string key, string text) =>
        Assert.Contains(Import(Service(settings)).Notes, note =>
            note.Key == key && note.Advice.Contains(text, StringComparison.Ordinal) && note.Line >= 2
        );

    [Fact]
    public void Every_key_of_the_compose_specification_is_known()
    {
        string[] keys = (
            "annotations attach blkio_config build cap_add cap_drop cgroup cgroup_parent command configs container_name "
            + "cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime "
            + "cpu_shares cpus cpuset credential_spec depends_on deploy develop device_cgroup_rules devices dns dns_opt "
            + "dns_search domainname driver_opts entrypoint env_file environment expose extends "
            + "external_links extra_hosts gpus group_add healthcheck hostname image init ipc isolation label_file labels "
            + "links logging mac_address mem_limit mem_reservation mem_swappiness "
            + "memswap_limit models network_mode networks oom_kill_disable oom_score_adj pid pids_limit platform ports "
            + "post_start pre_stop privileged profiles provider pull_policy read_only restart "
            + "runtime scale secrets security_opt shm_size stdin_open stop_grace_period stop_signal storage_opt sysctls "
            + "tmpfs tty ulimits use_api_socket user userns_mode uts volumes volumes_from working_dir"
        ).Split(' ');

        Assert.All(keys, key =>
            Assert.DoesNotContain(Import(Service($"{key}: [a]")).Notes, note =>
                note.Advice.Contains("check the spelling", StringComparison.Ordinal)
            )
        );
    }

    [Theory]
    [InlineData("run job", "run: once  #")]
    [InlineData("run job\n    depends_on: [other]", "run: once  #")]
    [InlineData("serve\n    ports: ['80']", "")]
    [InlineData("serve\n    healthcheck: { test: a }", "")]
    public void A_service_that_compose_runs_once_becomes_run_once(string settings, string written)
    {
        var yaml = Import($"services:\n  web:\n    image: x\n    command: {settings}\n  other: {{ image: x, restart: always }}\n")
            .Components.Single(component => component.Name == "web")
            .Yaml;

        Assert.Equal(written.Length > 0, yaml.Contains("run: once", StringComparison.Ordinal));
        Assert.Contains(written, yaml, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("network_mode: none", "had no network")]
    [InlineData("network_mode: 'service:vpn'", "only through 'vpn'")]
    [InlineData("networks: [inside]", "only internal networks")]
    [InlineData("networks: { inside: { aliases: [a] } }", "only internal networks")]
    [InlineData("networks: [inside, outside]", null)]
    [InlineData("network_mode: host", null)]
    [InlineData("tty: true", null)]
    public void A_service_with_an_isolated_network_is_not_started(string settings, string? text)
    {
        var imported = Import($"networks: {{ inside: {{ internal: true }}, outside: }}\n{Service(settings)}");

        Assert.Equal(text is not null, imported.Components[0].Yaml.Contains("\ncount: 0  # ", StringComparison.Ordinal));
        Assert.Equal(
            text is not null,
            imported.Notes.Any(note =>
                note.Key == "web" && note.Advice.Contains(text ?? "is not started", StringComparison.Ordinal)
            )
        );
    }

    [Theory]
    [InlineData(
        "traefik.http.routers.a.rule=Host(`a.example`) || Host(`b.example`, `c.example`)",
        "a.example b.example c.example"
    )]
    [InlineData("traefik.http.routers.a.rule=Host(`a.example`) && PathPrefix(`/api`)", "a.example/api")]
    [InlineData(
        "traefik.http.routers.a.rule=(Host(`a.example`) || Host(`B.example`)) && (PathPrefix(`/api/`) || PathPrefix(`/v1/x`))",
        "a.example/api a.example/v1/x b.example/api b.example/v1/x"
    )]
    [InlineData(
        "traefik.http.routers.a.rule=Host(`a.example`) && "
            + "PathPrefix(`/api`);traefik.http.routers.a.middlewares=cut;traefik.http.middlewares.cut.stripprefix.prefixes=/api",
        "a.example/api"
    )]
    [InlineData("traefik.http.routers.a.rule=Host(`a.example`) && !Path(`/admin`)", "")]
    [InlineData("traefik.http.routers.a.rule=Host(`a.example`);traefik.enable=false", "")]
    [InlineData(
        "traefik.http.routers.a.rule=Host(`a.example`);traefik.http.routers.a.middlewares=auth;traefik.http.middlewares.auth.basicauth.users=u:p",
        ""
    )]
    [InlineData("traefik.http.routers.a.rule=Host(`a.example`);traefik.http.routers.a.middlewares=auth@file", "")]
    [InlineData(
        "traefik.http.routers.a.rule=Host(`a.example`);traefik.http.routers.a.middlewares=safe;traefik.http.middlewares.safe.redirectscheme.scheme=https",
        "a.example"
    )]
    [InlineData(
        "traefik.http.routers.a.rule=Host(`a.example`);traefik.http.routers.b.rule=Host(`a.example`);traefik.http.routers.b.middlewares=auth",
        ""
    )]
    [InlineData("traefik.http.routers.a.rule=Host(`a.example`);traefik.http.routers.a.entrypoints=vpn", "")]
    [InlineData("traefik.http.routers.a.rule=Host(`a.example`);traefik.http.routers.a.entrypoints=web,websecure", "a.example")]
    public void A_route_exposes_nothing_that_the_proxy_did_not(string labels, string hosts)
    {
        var imported = Import(
            Service(
                $"ports: ['80']\nlabels:\n  - traefik.enable=true\n{string.Concat(labels.Split(';').Select(label => $"  - {label}\n"))}"
            )
        );
        var routes = imported.Components[0].Yaml.Split("routes:\n") is [_, var below, ..]
            ? below
                .Split('\n')
                .TakeWhile(line => line.StartsWith("  ", StringComparison.Ordinal))
                .Select(line => line.Trim().Split(':')[0])
            : [];

        Assert.Equal(hosts, string.Join(' ', routes));
        Assert.Equal(
            hosts.Length == 0,
            imported.Notes.Any(note =>
                note.Key == "labels" && note.Advice.Contains("no route was created", StringComparison.Ordinal)
            )
        );
    }

    [Theory]
    [InlineData("a: b: c", 1, "invalid YAML")]
    [InlineData("", 1, "no services found")]
    [InlineData("services: {}", 1, "no services found")]
    [InlineData("web: { image: x }", 1, "no services found")]
    [InlineData("services:\n\tweb:\n", 2, "found a tab")]
    [InlineData("services:\n  web:\n", 2, "has no settings")]
    [InlineData("services:\n  a: { image: x }\n  ../b: { image: x }\n", 3, "not a valid component name")]
    public void An_invalid_compose_file_is_refused_with_the_reason(string yaml, int line, string text)
    {
        var imported = Import(yaml);

        Assert.Empty(imported.Components);
        Assert.Equal(line, imported.Fault!.Line);
        Assert.Contains(text, imported.Fault.Message, StringComparison.Ordinal);
    }

    // Adds 'restart: always' by default, because a service without it may become run-once, which is tested separately.
    private static string Service(string settings) =>
        "services:\n  web:\n    image: x\n    "
        + (settings.Contains("restart", StringComparison.Ordinal) ? "" : "restart: always\n    ")
        + $"{settings.Replace("\n", "\n    ", StringComparison.Ordinal)}\n";

    private static bool IsPrefix(string expected, string text) => text.StartsWith(expected, StringComparison.Ordinal);

    private static ImportedComponents Import(string yaml) =>
        ComposeFile.Import(
            "compose.yaml",
            yaml,
            new ComposeEnvironment(
                name => name == "SHELL_VAR" ? "of the shell" : null,
                file =>
                    file switch
                    {
                        ".env" => "DB_PASSWORD=geheim\n",
                        "a.env" => "ONE=1\nTWO=2\n",
                        "secret.env" => "# keys\nAPI_KEY=#1\nSTORE=s3://me:geheim@store.example/x\n",
                        _ => null,
                    },
                file =>
                    file switch
                    {
                        "./Webfile" => true,
                        "./www.example" => false,
                        _ => null,
                    }
            )
        );
}
