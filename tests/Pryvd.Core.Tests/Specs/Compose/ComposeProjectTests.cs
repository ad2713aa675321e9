using Pryvd.Model.Components;
using Pryvd.Specs;
using Pryvd.Specs.Compose;

namespace Pryvd.Tests.Specs.Compose;

/// <summary>R11: a compose project becomes one component that runs as written, and only real differences get a note.</summary>
public sealed class ComposeProjectTests
{
    private const string Wiki = """
        x-usual: &usual
          restart: unless-stopped
          networks: [inside]
        services:
          web:
            <<: *usual
            image: nginx:1
            container_name: wiki_web
            ports: ["127.0.0.1:8080:80", "53:53/udp"]
            volumes: ["./nginx.conf:/etc/nginx/nginx.conf:ro", "files:/srv/files:ro"]
            depends_on: [wiki]
          wiki:
            <<: *usual
            image: example/wiki:${WIKI_VERSION:-2}
            entrypoint: /start.sh
            environment: { DB_URL: "postgres://wiki:${DB_PASSWORD}@db:5432/wiki", discovery.type: single }
            volumes: [files:/srv/files]
            depends_on: { db: { condition: service_healthy }, migrate: { condition: service_completed_successfully } }
          migrate:
            <<: *usual
            image: example/wiki:2
            command: migrate --greeting "hello $${USER}"
          db:
            <<: *usual
            image: postgres:16
            shm_size: 128mb
            ulimits: { nofile: { soft: 1024, hard: 2048 } }
            volumes: ["./postgres:/var/lib/postgresql/data"]
            healthcheck: { test: "pg_isready -U $${POSTGRES_USER}", interval: 5s }
            stop_grace_period: 1m
            logging: { driver: local }
        volumes: { files: }
        networks: { inside: }
        """;

    [Fact]
    public void Services_become_parts_that_find_each_other_by_name_and_share_folders()
    {
        var project = Import(Wiki);

        Assert.Equal(
            """
            component: mywiki
            home: move
            ports:
              web-80: { part: web, port: 80, node: 8080, local: true }
              web-53: { part: web, port: 53, node: 53, protocol: udp }
            parts:
              web:
                image: nginx:1
                after: { wiki: running }
                names: [wiki_web]
                data: { files: /srv/files }
                files:
                  - path: nginx.conf
                    text: { file: ./nginx.conf }
                    mount: /etc/nginx/nginx.conf
                    mode: 0644
                container:
                  read_only_data: [/srv/files]
              wiki:
                image: example/wiki:2
                entrypoint: [/start.sh]
                environment:
                  DB_URL: "postgres://wiki:${var.DB_PASSWORD}@db:5432/wiki"
                  discovery.type: single
                after: { db: healthy, migrate: done }
                data: { files: /srv/files }
              migrate:
                image: example/wiki:2
                command: [migrate, --greeting, "hello $${USER}"]
                run: once
              db:
                image: postgres:16
                checks:
                  - command: [/bin/sh, -c, "pg_isready -U $${POSTGRES_USER}"]
                    every: 5s
                    timeout: 30s
                restart:
                  unhealthy: false
                data: { postgres: /var/lib/postgresql/data }
                container:
                  shm_size: 128MiB
                  ulimits: [nofile=1024:2048]
                stop:
                  grace: 1m

            """,
            project.Yaml
        );
        Assert.Equal(
            ["1: secrets: DB_PASSWORD: left out of the component"],
            project.Notes.Select(note => $"{note.Line}: {note.Key}: {note.Advice[..38]}")
        );
        Assert.Equal("geheim", Assert.Single(project.Secrets, secret => secret.Key == "DB_PASSWORD").Value);
    }

    [Fact]
    public void The_import_lists_which_volume_becomes_which_folder()
    {
        var folders = Import(Wiki)
            .Folders.Select(folder =>
                $"{folder.Part} {folder.Source}{(folder.IsPath ? " (path)" : "")} {folder.Target} -> {folder.Home}"
            );

        Assert.Equal(
            [
                "web mywiki_files /srv/files -> files",
                "wiki mywiki_files /srv/files -> files",
                "db ./postgres (path) /var/lib/postgresql/data -> postgres",
            ],
            folders
        );
        Assert.Equal(
            ["old", "other"],
            Import(
                "services: { a: { image: x, volumes: ['one:/1', 'two:/2'] } }\nvolumes: { one: { name: old }, two: { external: { name: other } } }"
            )
                .Folders.Select(folder => folder.Source)
        );
    }

    [Theory]
    [InlineData("start-first", "update_order: start_first")]
    [InlineData("stop-first", "update_order: stop_first")]
    public void The_update_order_of_a_service_is_honoured(string order, string key) =>
        Assert.Contains(
            key,
            Import(Service($"deploy: {{ update_config: {{ order: {order} }} }}")).Yaml,
            StringComparison.Ordinal
        );

    [Fact]
    public void A_take_over_needs_no_notes_about_data_or_secrets()
    {
        var project = Import(
            Service("environment: [DB_PASSWORD]\nvolumes: ['./full:/data', './conf:/etc/web']"),
            isTakenOver: true
        );

        Assert.Empty(project.Notes);
        Assert.Contains("data: { full: /data, conf: /etc/web }\n  other:", project.Yaml, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("name: wiki", "wiki")]
    [InlineData("name: ${SHELL_VAR}", "shell")]
    [InlineData("version: '3'", "mywiki")]
    public void The_component_gets_the_compose_project_name(string line, string name) =>
        Assert.Equal(name, Import($"{line}\nservices: {{ a: {{ image: x }} }}").Name);

    [Theory]
    [InlineData(
        "ports: ['3000', '8000-8001:80-81']",
        "ports:\n  web-3000: { part: web, port: 3000, public: true }\n  web-80: { part: web, port: 80, node: 8000 }\n"
            + "  web-81: { part: web, port: 81, node: 8001 }\n"
    )]
    [InlineData("ports: ['53:53', '53:53/udp']", "ports:\n  web: { part: web, port: 53, node: 53, protocol: both }\n")]
    [InlineData(
        "ports: [{ target: 80, published: '8080', name: site, mode: ingress, host_ip: '::1' }]",
        "ports:\n  site: { part: web, port: 80, node: 8080, local: true }\n"
    )]
    [InlineData(
        "ports: ['10.0.0.1:80:80', '10.0.0.1:80:80/udp', '127.0.0.1:80:80/udp', '127.0.0.1:80:80']",
        "ports:\n  web: { part: web, port: 80, node: 80, protocol: both, address: \"10.0.0.1,127.0.0.1\" }\n"
    )]
    [InlineData("ports: ['8000-8002:80']", "ports:\n  web: { part: web, port: 80, node: 8000 }\n")]
    [InlineData(
        "networks: { wide: { ipv4_address: 172.31.7.2 }, default: }\ndns: 172.31.7.3",
        "address: \"172.31.7.2/24\"\ncontainer:\n  dns: [\"172.31.7.3\"]\n"
    )]
    [InlineData(
        "volumes: ['./x/../up/:/up', './up/in/:/in/', 'files:/f', { type: volume, source: files, target: /g, volume: { subpath: sub } }]",
        "data: { up: /up, up/in: /in, files: /f, files/sub: /g }\n"
    )]
    [InlineData(
        "volumes: ['./state.json:/state.json']",
        "data: { state.json: /state.json }\nfiles:\n  - path: state.json\n    text: { file: ./state.json }\n    mode: 0644\n    written: true\n"
    )]
    [InlineData("volumes: ['./mnt:/remote:rslave']", "container:\n  machine: [\"/srv/My Wiki/mnt:/remote:rslave\"]\n")]
    [InlineData(
        "volumes: [{ type: tmpfs, target: /run, tmpfs: { size: 1m, mode: 0o1777 } }]",
        "container:\n  tmpfs: [\"/run:size=1048576,mode=1777\"]\n"
    )]
    [InlineData(
        "gpus: [{ device_ids: ['0', '2'] }]\nsecurity_opt: [seccomp=unconfined, systempaths=unconfined]",
        "container:\n  gpus: \"device=0,2\"\n  security_opt: [seccomp=unconfined, systempaths=unconfined]\n"
    )]
    [InlineData(
        "stop_signal: '15'\nstop_grace_period: 2h\nhealthcheck: { test: a, interval: 24h, retries: 1000, timeout: 0s }",
        "checks:\n  - command: [/bin/sh, -c, a]\n    every: 24h\n    timeout: 30s\n    failures: 1000\nrestart:\n"
            + "  unhealthy: false\nstop:\n  signal: SIGTERM\n  grace: 2h\n"
    )]
    [InlineData("links: ['other:db']\nprofiles: ['']", "after: { other: running }\n")]
    [InlineData("environment: { P: \"${COMPOSE_PROJECT_NAME}\" }", "environment:\n  P: mywiki\n")]
    [InlineData("expose: [80]", "")]
    [InlineData("network_mode: host", "network: node\n")]
    [InlineData("network_mode: none", "network: none\n")]
    [InlineData("network_mode: 'service:other'", "network: other\n")]
    [InlineData("network_mode: 'container:other_1'", "network: other\n")]
    [InlineData("network_mode: bridge", "")]
    [InlineData(
        "labels: [traefik.enable=true, 'traefik.http.routers.a.rule=Host(`a.example`)']\nexpose: ['8008']",
        "routes:\n  a.example: web\nports:\n  web: { part: web, port: 8008 }\n"
    )]
    [InlineData(
        "labels: [traefik.enable=true, 'traefik.http.routers.a.rule=Host(`a.example`)', 'traefik.http.routers.a.rule=Host(`b.example`)']\nexpose: ['8008']",
        "routes:\n  b.example: web\nports:\n  web: { part: web, port: 8008 }\n"
    )]
    [InlineData("networks: { default: { aliases: [www, other] } }", "names: [www]\n")]
    [InlineData("hostname: web_1", "names: [web_1]\ncontainer:\n  hostname: web_1\n")]
    [InlineData("volumes: ['./names:/etc/dnsmasq.d']", "data: { names: /etc/dnsmasq.d }\n")]
    [InlineData("entrypoint: []", "entrypoint: []\n")]
    [InlineData("restart: on-failure", "run: once\n")]
    [InlineData("restart: on-failure:2", "run: once\nrestart:\n  retries: 2\n")]
    [InlineData("restart: 'no'", "run: once\nrestart:\n  retries: 0\n")]
    [InlineData("healthcheck: { disable: false }", "")]
    [InlineData("tty: true\nstdin_open: true", "container:\n  tty: true\n  stdin_open: true\n")]
    [InlineData("platform: linux/amd64\npull_policy: always\ndeploy: { mode: replicated, replicas: 1 }", "")]
    [InlineData("volumes: [/srv/old/:/data, /cache]", "data: { srv-old: /data, parts/web/cache: /cache }\n")]
    [InlineData("volumes: ['files:/a', 'files:/b']", "data: { files: [/a, /b] }\n")]
    [InlineData("volumes: ['parts:/data', '.:/app']", "data: { data-parts: /data, data: /app }\n")]
    [InlineData(
        "volumes: ['/var/run/docker.sock:/var/run/docker.sock', '/etc/localtime:/etc/localtime:ro', '/mnt/films:/films:ro']\nlabels: { a.b: c }",
        "container:\n  machine: [/var/run/docker.sock:/var/run/docker.sock, /etc/localtime:/etc/localtime:ro, /mnt/films:/films:ro]\n  labels: [a.b=c]\n"
    )]
    [InlineData(
        "volumes: ['~/films:/films:ro', './none:/none:ro']",
        "data: { none: /none }\ncontainer:\n  machine: [/home/ana/films:/films:ro]\n  read_only_data: [/none]\n"
    )]
    [InlineData("volumes: [{ type: tmpfs, target: /run }]\ntmpfs: /tmp", "container:\n  tmpfs: [/tmp, /run]\n")]
    [InlineData(
        "volumes: ['./conf:/conf:ro']",
        "files:\n  - path: conf/a.conf\n    text: { file: ./conf/a.conf }\n    mount: /conf/a.conf\n    mode: 0644\n"
            + "  - path: conf/run.sh\n    text: { file: ./conf/run.sh }\n    mount: /conf/run.sh\n    mode: 0755\n"
    )]
    [InlineData(
        "volumes: [{ type: bind, source: /srv/My Wiki/nginx.conf, target: /etc/nginx.conf, read_only: true }]",
        "files:\n  - path: nginx.conf\n    text: { file: ./nginx.conf }\n    mount: /etc/nginx.conf\n    mode: 0644\n"
    )]
    [InlineData(
        "extra_hosts: ['host.docker.internal:host-gateway']\ncap_add: [NET_ADMIN]\ndevices: [/dev/dri]\nprivileged: true\ninit: false",
        "container:\n  extra_hosts: [host.docker.internal:host-gateway]\n  devices: [/dev/dri]\n  cap_add: [NET_ADMIN]\n  privileged: true\n"
    )]
    [InlineData(
        "sysctls: { net.core.somaxconn: 1024 }\nulimits: { nproc: 65535 }\nworking_dir: /app\nhostname: mail\n"
            + "read_only: true\nsecurity_opt: ['no-new-privileges:true']",
        "names: [mail]\ncontainer:\n  working_dir: /app\n  hostname: mail\n  ulimits: [nproc=65535]\n"
            + "  sysctls: [net.core.somaxconn=1024]\n  security_opt: [no-new-privileges:true]\n  read_only: true\n"
    )]
    [InlineData(
        "deploy: { resources: { limits: { memory: 1g }, reservations: { devices: [{ driver: nvidia, count: all, capabilities: [gpu] }] } } }",
        "limits:\n  memory: 1GiB\ncontainer:\n  gpus: all\n"
    )]
    [InlineData(
        "secrets: [key, key]",
        "files:\n  - path: run/secrets/key\n    template: \"{{ var[\\\"key\\\"] }}\"\n    mount: /run/secrets/key\n    mode: 0444\n"
    )]
    [InlineData(
        "secrets: [pass]",
        "files:\n  - path: run/secrets/pass\n    template: \"{{ var[\\\"DB_PASSWORD\\\"] }}\"\n    mount: /run/secrets/pass\n    mode: 0444\n"
    )]
    [InlineData(
        "configs: [{ source: site, target: /etc/site, mode: 0440 }]",
        "files:\n  - path: etc/site\n    text: \"listen 80\"\n    mount: /etc/site\n    mode: 0440\n"
    )]
    [InlineData(
        "x-pryvd: { files: [{ path: a.txt, template: { file: a.liquid } }] }",
        "files:\n  - path: a.txt\n    template:\n      file: a.liquid\n"
    )]
    [InlineData("scale: 3", "count: 3\n")]
    [InlineData("deploy: { replicas: 2 }", "count: 2\n")]
    public void A_fully_supported_setting_gets_no_note(string settings, string written)
    {
        var project = Import(Service(settings));
        var (above, part) = (
            project.Yaml.Split("parts:\n")[0],
            project.Yaml.Split("  web:\n    image: x\n")[1].Split("  other:\n")[0]
        );

        Assert.Equal([], project.Notes.Where(note => note.Key != "secrets"));
        Assert.Equal(
            written,
            above["component: mywiki\nhome: move\n".Length..]
                + string.Concat(part.TrimEnd('\n').Split('\n').Where(line => line.Length > 0).Select(line => $"{line[4..]}\n"))
        );
    }

    [Theory]
    [InlineData("volumes: ['./full:/data']", "volumes", "./full is uploaded to the nodes")]
    [InlineData("volumes: ['./db:/db', '..:/source:ro']", "volumes", "does not see the live data at /source")]
    [InlineData("volumes: ['/var/lib/docker/volumes:/source:ro']", "volumes", "does not see the live data at /source")]
    [InlineData("volumes: ['/etc/pihole:/etc/pihole']", "volumes", "/etc/pihole stays on the machine")]
    [InlineData("volumes: ['./wg0.conf:/etc/wireguard/wg0.conf']", "volumes", "./wg0.conf is mounted read-only")]
    [InlineData("volumes: ['./gone.conf:/etc/gone.conf:ro']", "volumes", "./gone.conf is uploaded to the nodes")]
    [InlineData("volumes: ['./lost.ini:/etc/lost.ini:ro']", "volumes", "./lost.ini was not imported because it is missing")]
    [InlineData("build: .", "build", "docker compose build")]
    [InlineData("scale: 300", "scale", "has 300 containers in compose, but only one in pryvd")]
    [InlineData("depends_on: { other: { condition: service_healthy } }", "depends_on", "waits only until 'other' is running")]
    [InlineData("networks: [closed]", "networks", "'internal: true'")]
    [InlineData("volumes: [remote:/films]", "volumes", "the container engine mounts remote for each container")]
    [InlineData("volumes: [bound:/films]", "volumes", "the data in /srv/films is not copied automatically")]
    [InlineData("volumes: [old:/films]", "volumes", "the data in old is not copied automatically")]
    [InlineData("networks: [proxy]", "proxy", "is shared with other projects")]
    [InlineData("ports: ['10.0.0.1:53:53', '53:53/udp']", "ports", "53/udp is left out")]
    [InlineData("ports: ['10.0.0.1:80:80', '10.0.0.2:80:81']", "ports", "host port 80 is published for both port 81 of 'web'")]
    [InlineData("networks: [apart]", "networks", "such as web and other, can reach each other")]
    [InlineData("ulimits: { nofile: many }", "ulimits", "'nofile=many' is left out")]
    [InlineData("stop_signal: SIGFOO", "stop_signal", "would reject this component: 'SIGFOO'")]
    [InlineData("imagee: x", "imagee", "check the spelling")]
    [InlineData("command: a $GONE", "GONE", "pryvd var set --scope component/mywiki GONE=VALUE")]
    [InlineData("volumes: ['${GONE}:/films:rslave']", "GONE", "has no value and is left empty")]
    public void A_real_difference_gets_a_note(string settings, string key, string expected) =>
        Assert.Contains(Import(Service(settings)).Notes, note =>
            note.Key == key && note.Advice.Contains(expected, StringComparison.Ordinal)
        );

    [Fact]
    public void A_variable_that_the_cluster_has_is_not_said_to_have_no_value()
    {
        var yaml = Service("environment: ['A=${HOST:?}', 'B=${ZONE}']");
        var environment = ComposeEnvironment.FromTexts("mywiki", new Dictionary<string, string>()) with
        {
            IsApplied = true,
            ClusterKeys = ["HOST", "ZONE"],
        };

        var note = Assert.Single(ComposeProject.Import("compose.yaml", yaml, environment).Notes);

        Assert.Equal("ZONE", note.Key);
        Assert.Contains("although the cluster has one of that name", note.Advice, StringComparison.Ordinal);
    }

    /// <summary>Many variables are optional, and an instance would wait for any cluster variable that is not set.</summary>
    [Fact]
    public void When_applied_unset_variables_are_empty_and_only_required_ones_become_cluster_variables()
    {
        var project = Import(Service("environment: ['A=${GONE}', 'B=x${GONE_TOKEN}', 'C=${NEEDED:?why}']"), isApplied: true);

        Assert.Contains(
            "A: \"\"\n      B: \"${var.sealed.compose.B}\"\n      C: \"${var.NEEDED}\"\n",
            project.Yaml,
            StringComparison.Ordinal
        );
        Assert.Equal("x", project.Secrets["sealed.compose.B"]);
        Assert.Equal(["GONE", "GONE_TOKEN", "NEEDED"], project.Notes.Select(note => note.Key));
    }

    [Fact]
    public void Component_keys_can_be_added_with_x_pryvd()
    {
        var project = Import(
            """
            x-pryvd: { constraints: [{ tag: disk, is: [ssd] }], ports: { inner: { part: web, port: 81 } } }
            services:
              web: { image: x, restart: always, ports: ['8080:80'], scale: 2, x-pryvd: { count: 3, checks: [{ http: /health, port: inner }] } }
              other: { image: z, restart: always }
            """
        );

        Assert.Equal(
            """
            component: mywiki
            home: move
            ports:
              web: { part: web, port: 80, node: 8080 }
              inner:
                part: web
                port: 81
            parts:
              web:
                image: x
                count: 3
                checks:
                  - http: /health
                    port: inner
              other:
                image: z
            constraints:
              - tag: disk
                is: [ssd]

            """,
            project.Yaml
        );
        Assert.Equal([], project.Notes);
        Assert.Contains(
            "set 'name'",
            Import("x-pryvd: { component: a }\nservices: { web: { image: x } }").Fault?.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void A_folder_that_cannot_be_embedded_or_that_is_written_travels_as_a_bundle()
    {
        var part = Specs(Import(Service("volumes: ['./full:/full:ro', './conf:/etc/web']"))).Parts[0];

        Assert.Equal(["full /full", "conf /etc/web"], part.Bundles.Select(bundle => $"{bundle.Source} {bundle.Mount}"));
        Assert.Equal(["/etc/web"], part.Folders.Keys);
    }

    [Fact]
    public void What_one_service_writes_another_can_read()
    {
        var yaml = Import(
            "services: { app: { image: x, volumes: ['./up:/up', '/srv/photos:/photos'] }, web: { image: x, volumes: "
                + "['./up:/srv/up:ro', '/srv/photos:/srv/photos:ro'] } }"
        ).Yaml;

        Assert.Contains("data: { up: /up, srv-photos: /photos }", yaml, StringComparison.Ordinal);
        Assert.Contains("data: { up: /srv/up, srv-photos: /srv/photos }", yaml, StringComparison.Ordinal);
    }

    [Fact]
    public void A_proxy_of_the_project_finds_its_services_as_before()
    {
        var project = Import(
            Service("labels: ['traefik.http.routers.a.rule=Host(`a.example`) && PathPrefix(`/x`)']")
                + "  proxy: { image: traefik, restart: always, volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro'] }\n"
        );

        Assert.Empty(project.Notes);
        Assert.DoesNotContain("routes:", project.Yaml, StringComparison.Ordinal);
        Assert.Contains(
            "labels: [\"traefik.http.routers.a.rule=Host(`a.example`) && PathPrefix(`/x`)\"]",
            project.Yaml,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("", "a c")]
    [InlineData("debug", "a b c")]
    [InlineData("*", "a b c")]
    public void Services_of_other_profiles_are_left_out(string active, string parts)
    {
        var project = Import(
            "services: { a: { image: x }, b: { image: x, profiles: [debug, test] }, c: { image: x, depends_on: [b] } }",
            active
        );

        Assert.Equal(parts, string.Join(' ', Specs(project).Parts.Select(part => part.Name)));
        Assert.Equal(
            active.Length == 0,
            project.Notes.Any(note => note.Advice.Contains("COMPOSE_PROFILES=debug", StringComparison.Ordinal))
        );
    }

    [Fact]
    public void A_service_inherits_from_the_service_that_it_extends()
    {
        var parts = Specs(
            Import(
                """
                services:
                  base: { image: x, command: [a, b], environment: [ONE=1, TWO=2], restart: always }
                  own: { extends: { service: base }, command: [c], environment: { TWO: own } }
                  far: { extends: { file: ./common.yaml, service: near }, image: y }
                """
            )
        ).Parts;

        Assert.Equal(["c"], parts[1].Command);
        Assert.Equal(
            "ONE=1 TWO=own",
            string.Join(' ', parts[1].Environment.Select(variable => $"{variable.Key}={variable.Value}"))
        );
        Assert.Equal(("y", "far"), (parts[2].Image!.Name, parts[2].Command[0]));
    }

    /// <summary>The program may have changed the files since they were copied.</summary>
    [Fact]
    public void Data_from_a_take_over_is_kept_when_the_same_project_is_applied()
    {
        var yaml = Service("volumes: ['./conf:/etc/web', './state.conf:/var/state.conf', './full:/data']");
        var taken = Import(yaml, isTakenOver: true);
        var applied = Import(yaml, isApplied: true, versions: [Specs(taken)]);

        Assert.Equal(taken.Yaml, applied.Yaml);
        Assert.Contains(
            "already has its own copy of ./conf",
            Assert.Single(applied.Notes, note => note.Key == "volumes").Advice,
            StringComparison.Ordinal
        );

        var first = Import(yaml, isApplied: true);
        Assert.Contains("mount: /etc/web\n", first.Yaml, StringComparison.Ordinal);
        Assert.Equal(first.Yaml, Import(yaml, isApplied: true, versions: [Specs(first)]).Yaml);
    }

    private static string Service(string settings) =>
        $$"""
            configs: { site: { content: "listen 80" } }
            secrets: { key: { file: ./key.txt }, pass: { environment: DB_PASSWORD } }
            networks: { default: , closed: { internal: true }, apart: , wide: { ipam: { config: [{ subnet: 172.31.7.0/24 }] } }, proxy: { external: true } }
            volumes: { files: , old: { external: true }, remote: { driver_opts: { type: nfs, o: "addr=10.0.0.9,ro", device: ":/films" } }, bound: { driver_opts: { type: none, o: bind, device: /srv/films } } }
            services:
              web:
                image: x
                {{(settings.Contains("restart", StringComparison.Ordinal) ? "" : "restart: always\n    ")}}{{settings.Replace(
                "\n",
                "\n    ",
                StringComparison.Ordinal
            )}}
              other: { image: y, restart: always, container_name: other_1 }

            """;

    private static ComponentSpec Specs(ImportedProject project)
    {
        var image = new ArtifactInfo(new string('0', 64), 0, $"sha256:{new string('0', 64)}");
        var (specs, faults) = SpecFiles.Read([
            new SpecFile("", project.Yaml, SpecFiles.Contents(project.Yaml).ToDictionary(content => content.Name, _ => image))
            {
                Templates = SpecFiles.TemplatePaths([project.Document]).ToDictionary(path => path, _ => "text\n"),
            },
        ]);
        Assert.Empty(faults);
        return Assert.Single(specs);
    }

    private static ImportedProject Import(
        string yaml,
        string profiles = "",
        bool isTakenOver = false,
        bool isApplied = false,
        IReadOnlyList<ComponentSpec>? versions = null
    ) =>
        ComposeProject.Import(
            "compose.yaml",
            yaml,
            new ComposeEnvironment(
                name =>
                    name switch
                    {
                        "HOME" => "/home/ana",
                        "SHELL_VAR" => "Shell!",
                        "COMPOSE_PROFILES" => profiles,
                        _ => null,
                    },
                file =>
                    file switch
                    {
                        ".env" => "DB_PASSWORD=geheim\n",
                        "common.yaml" => "services: { far: { command: far }, near: { extends: far } }",
                        "./key.txt" => "geheim",
                        "./full/a" or "./gone.conf" or "./lost.ini" => null,
                        _ => "text\n",
                    },
                file =>
                    file switch
                    {
                        "./conf" or "./full" => false,
                        _ => file.EndsWith(".conf", StringComparison.Ordinal) ? true : (bool?)null,
                    }
            )
            {
                Folder = "/srv/My Wiki",
                IsTakenOver = isTakenOver,
                Versions = versions ?? [],
                IsApplied = isTakenOver || isApplied,
                FilesIn = folder =>
                    folder switch
                    {
                        "./conf" => ["./conf/a.conf", "./conf/run.sh"],
                        "./full" => ["./full/a"],
                        _ => [],
                    },
                ModeOf = file => file.EndsWith(".sh", StringComparison.Ordinal) ? "0755" : "0644",
            }
        );
}
