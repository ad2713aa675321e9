using Pryvd.Model.Components;
using Pryvd.Specs;

namespace Pryvd.Tests.Specs;

/// <summary>R1, R4, H1: parsing of component files, and how errors in them are reported.</summary>
public sealed class SpecFilesTests
{
    [Fact]
    public void Every_key_is_read()
    {
        var spec = Files.One(Files.Full);

        Assert.Equal(("core", 2, Driver.Process, 70), (spec.Name, spec.Count, spec.Driver, spec.Priority));
        Assert.Equal(new ArtifactRef(new string('a', 64), 1_234, ArtifactFormat.TarGz, "core.tar.gz"), spec.Artifact);
        Assert.Equal(["./core", "--port", "${PRYVD_PORT_HTTP}"], spec.Command);
        Assert.Equal([300_000, 120_000], spec.Prepare.Select(step => step.TimeoutMs));
        Assert.Equal("4", spec.Environment["WORKERS"]);
        Assert.Equal([new PortSpec("http", null), new PortSpec("admin", 9_090)], spec.Ports);
        Assert.Equal([CheckKind.Http, CheckKind.Tcp, CheckKind.Grpc, CheckKind.Command], spec.Checks.Select(check => check.Kind));
        Assert.Equal(
            ("http", "/health", 1_000, 500),
            (spec.Checks[0].Port, spec.Checks[0].Path, spec.Checks[0].IntervalMs, spec.Checks[0].TimeoutMs)
        );
        Assert.Equal(("admin", 5), (spec.Checks[1].Port, spec.Checks[1].Failures));
        Assert.Equal(new Resources(500, 256), spec.Resources);
        Assert.Equal(
            ["disk:False:ssd,nvme", "region:True:us", "gpu:False:", "old:True:"],
            spec.Constraints.Select(item => $"{item.Key}:{item.Not}:{string.Join(',', item.Values)}")
        );
        Assert.Equal(["datacenter", "rack"], spec.Spread);
        Assert.Equal((HomePolicy.Anywhere, false), (spec.Home, spec.Exclusive));
        Assert.Equal(new RestartPolicy(1_000, 60_000, 3, 30_000), spec.Restart);
        Assert.Equal(new StopPolicy("SIGINT", 5_000), spec.Stop);
        Assert.Equal([new RouteSpec("core.example.com", "http")], spec.Routes);
        Assert.Equal(new LogPolicy(1 << 20, 2), spec.Logs);
    }

    [Fact]
    public void Placement_and_schedule_survive_a_round_trip()
    {
        const string file =
            "component: nightly\ncount: each_node\nschedule: { at: 0 3 * * *, zone: Europe/Zurich }\n"
            + "command: [/usr/bin/job]\nrestart: { retries: 2 }\nports: { http: auto }\n"
            + "routes: { example.com/api/: http, \"*.example.com\": http }\n";
        var spec = Files.One(file);

        Assert.Equal(
            (true, 0, new ScheduleSpec("0 3 * * *", "Europe/Zurich"), 2, true),
            (spec.OnEachNode, spec.Count, spec.Schedule, spec.Restart.Retries, RunOnce.AppliesTo(spec))
        );
        Assert.Equal(
            [new RouteSpec("example.com", "http") { Path = "/api" }, new RouteSpec("*.example.com", "http")],
            spec.Routes
        );
        Assert.Equal(SpecJson.Write(spec), SpecJson.Write(SpecJson.Read(SpecJson.Write(spec))));
        Assert.Equal(SpecJson.Write(spec), SpecJson.Write(Files.One(SpecYaml.Format(spec))));
        Assert.Equal(0, Files.One("component: a\nschedule: \"@daily\"\ncommand: [/bin/a]\n").Restart.Retries);
    }

    [Fact]
    public void Custom_unit_settings_are_kept()
    {
        const string file =
            "component: a\ncommand: [/bin/a]\ndriver: systemd\nrun: each_boot\nunit: { PrivateTmp: true, ReadWritePaths: [/a, \"/b ${var.folder}\"] }\n";
        var spec = Files.One(file);

        Assert.Equal((true, true), (spec.EachBoot, RunOnce.AppliesTo(spec)));
        Assert.Equal(
            ["PrivateTmp=true", "ReadWritePaths=/a,/b ${var.folder}"],
            spec.Unit.Select(setting => $"{setting.Key}={string.Join(',', setting.Value)}")
        );
        Assert.Equal(["folder"], ClusterVariables.KeysOf(spec));
        Assert.Equal(SpecJson.Write(spec), SpecJson.Write(SpecJson.Read(SpecJson.Write(spec))));
        Assert.Equal(SpecJson.Write(spec), SpecJson.Write(Files.One(SpecYaml.Format(spec))));
    }

    [Theory]
    [InlineData("unit: { Nice: 5 }", "add 'driver: systemd'")]
    [InlineData("driver: systemd\nunit: { ProtectSytem: strict }", "Did you mean 'ProtectSystem'?")]
    [InlineData("driver: systemd\nunit: { MemoryMax: 1G }", "controlled by the component's key 'limits'")]
    [InlineData("driver: systemd\nunit: { Type: oneshot }", "write 'run: once'")]
    [InlineData("driver: systemd\nunit: { Nice: [1, 2] }", "exactly one value")]
    [InlineData("driver: systemd\nunit: { ExecStop: \"/bin/a\\nUser=root\" }", "must be one line")]
    [InlineData("schedule: \"@daily\"\nrun: each_boot", "must exit after each run")]
    [InlineData("count: each_node\nreplicas: 2", "would share a node")]
    [InlineData("count: each_node\nhome: move", "cannot move")]
    [InlineData("schedule: 0 3 * * *\nrun: always", "must exit after each run")]
    [InlineData("schedule: 0 3 31 2 *", "is never due")]
    [InlineData("schedule: 0 3 * * *\nupdate: {}", "remove 'update'")]
    [InlineData("restart: { retries: 1 }", "always restarted")]
    [InlineData("ports: { http: auto }\nroutes: { example.com//api: http }", "not a valid route path")]
    [InlineData("ports: { http: auto }\nroutes: { a.*.example.com: http }", "not a valid host name")]
    public void Conflicting_settings_are_refused(string keys, string error) =>
        Assert.Contains(
            error,
            Assert.Single(Files.Read($"component: a\ncommand: [/bin/a]\n{keys}\n").Faults).Message,
            StringComparison.Ordinal
        );

    [Fact]
    public void A_component_can_be_left_out_of_backups_without_a_restart()
    {
        const string file = "component: web\ncommand: [/usr/bin/web]\n";
        var (with, without) = (Files.One(file), Files.One(file + "backup: false\n"));
        Assert.Equal((true, false), (with.Backup, SpecJson.Read(SpecJson.Write(without)).Backup));
        Assert.Equal(RuntimeSpec.Fingerprint(with), RuntimeSpec.Fingerprint(without));
    }

    [Fact]
    public void Omitted_keys_get_the_defaults_of_the_model()
    {
        var spec = Files.One("component: web\ncommand: [/usr/bin/web]\n");

        Assert.Equal(
            SpecJson.Write(
                new ComponentSpec
                {
                    Name = "web",
                    Count = 1,
                    Command = ["/usr/bin/web"],
                }
            ),
            SpecJson.Write(spec)
        );
    }

    [Fact]
    public void Limits_of_a_unit_are_kept_as_written()
    {
        var spec = Files.One(
            "component: web\ncommand: [/usr/bin/web]\ndriver: systemd\nlimits: { cpu: 1.5, memory: 64MiB, tasks: 12 }\n"
        );

        Assert.Equal((Driver.Systemd, new ResourceLimits(1_500, 64, 12)), (spec.Driver, spec.Limits));
        Assert.Equal(spec.Limits, SpecJson.Read(SpecJson.Write(spec)).Limits);
    }

    [Fact]
    public void An_environment_is_kept_as_it_is_written()
    {
        var spec = Files.One(
            "component: web\ncommand: [/usr/bin/web, 007]\n"
                + "environment: { ZIP: 01234, PHONE: +4912345, ON: yes, SIZE: 1_000, RATIO: 1.50, DAY: 2024-01-02, FLAG: "
                + "True }\n"
        );

        Assert.Equal(
            "DAY=2024-01-02 FLAG=True ON=yes PHONE=+4912345 RATIO=1.50 SIZE=1_000 ZIP=01234",
            string.Join(' ', spec.Environment.Select(item => $"{item.Key}={item.Value}"))
        );
        Assert.Equal("007", spec.Command[1]);
        Assert.Equal(spec.Environment, SpecJson.Read(SpecJson.Write(spec)).Environment);
    }

    [Fact]
    public void Numbers_and_flags_may_be_quoted()
    {
        var spec = Files.One(
            "component: web\ncommand: [/usr/bin/web]\ncount: \"2\"\nexclusive: 'false'\nports: { http: \"8080\" }\n"
        );

        Assert.Equal((2, false, 8080), (spec.Count, spec.Exclusive, spec.Ports[0].Fixed));
    }

    [Fact]
    public void Run_once_and_the_host_of_a_check_can_be_stored_by_every_version()
    {
        var spec = Files.One(
            "component: job\ncommand: [/bin/true]\nrun: once\nports: { web: auto }\nchecks: [{ http: /, host: www.example.com }]\n"
        );

        Assert.True(RunOnce.AppliesTo(spec));
        Assert.Contains(new FieldChange("run", "", "\"once\""), SpecDiff.Create(null, spec).Fields);
        Assert.DoesNotContain(SpecDiff.Create(null, spec).Fields, field =>
            field.Path.Contains("run-once", StringComparison.Ordinal)
        );
        Assert.Equal("www.example.com", spec.Checks[0].Host);
        Assert.Equal(SpecJson.Write(spec), SpecJson.Write(SpecJson.Read(SpecJson.Write(spec))));
        Assert.False(RunOnce.AppliesTo(Files.One("component: job\ncommand: [/bin/true]\nrun: always\n")));
        Assert.Contains(
            "a host name",
            Assert
                .Single(
                    Files.Read("component: a\ncommand: [x]\nports: { web: auto }\nchecks: [{ http: /, host: 'a b' }]\n").Faults
                )
                .Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Several_documents_are_several_components()
    {
        var (specs, faults) = Files.Read("component: a\ncommand: [x]\n---\ncomponent: b\ncommand: [y]\n---\n");
        Assert.Empty(faults);
        Assert.Equal(["a", "b"], specs.Select(spec => spec.Name));
    }

    [Fact]
    public void A_check_may_omit_the_port_if_there_is_only_one() =>
        Assert.Equal("web", Files.One("component: a\ncommand: [x]\nports: { web: auto }\nchecks:\n  - http: /\n").Checks[0].Port);

    [Fact]
    public void Artifact_paths_can_be_listed_before_the_artifacts_are_provided() =>
        Assert.Equal(
            ["build/core.tar.gz", "b.zip"],
            SpecFiles
                .Contents(Files.Full + "---\ncomponent: b\nartifact: { file: b.zip }\n---\nartifact: b.zip\n")
                .Select(content => content.Name)
        );

    [Theory]
    [InlineData("./core.tar", true)]
    [InlineData("images/core.tar.gz", true)]
    [InlineData("redis", false)]
    [InlineData("registry.example:5000/core:1.4", false)]
    public void An_image_is_a_file_or_a_name(string image, bool isFile) =>
        Assert.Equal([new ContentReference(image, IsImage: true, isFile)], SpecFiles.Contents($"component: a\nimage: {image}\n"));

    [Fact]
    public void An_image_is_a_container_that_needs_no_command_and_keeps_a_folder()
    {
        var spec = Image("image: redis:7\n");
        Assert.Equal(
            (Driver.Container, 0, "redis:7", ImageId),
            (spec.Driver, spec.Command.Count, spec.Image!.Name, spec.Image.Id)
        );
        Assert.Equal(["/data"], spec.Image.Data);
        Assert.Equal(
            RuntimeSpec.Fingerprint(spec),
            RuntimeSpec.Fingerprint(
                spec with
                {
                    Image = spec.Image with { Name = "redis" },
                    Artifact = spec.Artifact! with { Size = 2 },
                }
            )
        );
        Assert.Equal(["/a", "/b/c"], Image("image: redis:7\ndata: [/a, /b/c]\nlimits: { memory: 64MiB }\n").Image!.Data);
        Assert.Equal(SpecJson.Write(spec), SpecJson.Write(SpecJson.Read(SpecJson.Write(spec))));
        var grouped = Image("image: redis:7\nuser: 1000:www\n");
        Assert.Equal(("1000", "www", "1000:www"), (grouped.User, grouped.Image!.Group, grouped.UserAndGroup));
        Assert.Equal(SpecJson.Write(grouped), SpecJson.Write(SpecJson.Read(SpecJson.Write(grouped))));
    }

    [Theory]
    [InlineData("SIGINT", "", "SIGINT")]
    [InlineData("SIGINT", "stop: { grace: 1m }\n", "SIGINT")]
    [InlineData("SIGINT", "stop: { signal: SIGTERM }\n", "SIGTERM")]
    [InlineData("", "", "SIGTERM")]
    public void A_container_is_stopped_by_the_signal_that_its_image_names_unless_the_file_has_one(
        string imageSignal,
        string yaml,
        string signal
    )
    {
        var image = new ArtifactInfo(new string('a', 64), 1, ImageId, imageSignal);
        var (specs, _) = SpecFiles.Read([
            new SpecFile(
                "a.yaml",
                $"component: a\nimage: redis:7\n{yaml}",
                new Dictionary<string, ArtifactInfo> { ["redis:7"] = image }
            ),
        ]);

        Assert.Equal(signal, Assert.Single(specs).Stop.Signal);
    }

    [Theory]
    [InlineData("image: redis:7\nartifact: b.zip", "give only one of artifact, image")]
    [InlineData("image: redis:7\ndriver: process", "an image runs as a container")]
    [InlineData("image: redis:7\nprepare: [[x]]", "'prepare' steps run on the host")]
    [InlineData("image: redis:7\ndata: data", "not a valid, unique folder in the container")]
    [InlineData("image: redis:7\ndata: [/a, /a]", "not a valid, unique folder in the container")]
    [InlineData("image: redis:7\ndata: /a/../etc", "not a valid, unique folder in the container")]
    [InlineData("image: redis:7\nenvironment: { A: '${PRYVD_SOCKET}' }", "${PRYVD_SOCKET} is not defined")]
    [InlineData("image: redis:8", "the image 'redis:8' was not provided")]
    [InlineData("image: redis:7\nuser: 'a:'", "write USER:GROUP")]
    [InlineData("image: redis:7\nuser: ':b'", "is not a valid user name")]
    [InlineData("command: [x]\nuser: a:b", "'a:b' is not a valid user name")]
    [InlineData("command: [x]\ncapabilities: cap_net_bind_servce", "Did you mean 'NET_BIND_SERVICE'?")]
    [InlineData("image: redis:7\ncapabilities: [NET_RAW]", "write 'container: { cap_add: [...] }'")]
    [InlineData("command: [x]\ndriver: container", "a container needs an image")]
    public void Invalid_container_settings_are_reported(string yaml, string fault) =>
        Assert.Contains(ReadImage(yaml).Faults, found => found.Message.Contains(fault, StringComparison.Ordinal));

    private static readonly string ImageId = $"sha256:{new string('b', 64)}";

    private static (IReadOnlyList<ComponentSpec> Specs, IReadOnlyList<SpecFault> Faults) ReadImage(string yaml) =>
        SpecFiles.Read([
            new SpecFile(
                "a.yaml",
                $"component: a\n{yaml}",
                new Dictionary<string, ArtifactInfo>
                {
                    ["redis:7"] = new(new string('a', 64), 1, ImageId),
                    ["b.zip"] = new(new string('a', 64), 1),
                }
            ),
        ]);

    private static ComponentSpec Image(string yaml) => Assert.Single(ReadImage(yaml).Specs);

    [Fact]
    public void Misspelled_keys_are_reported_once_and_not_also_as_missing()
    {
        var faults = Files.Read("componnt: a\ncomand: [x]\nfoo: 1\nbar: 2\n").Faults.Select(fault => fault.Message).ToList();
        Assert.Equal(
            [
                "there is no key 'componnt' here. Did you mean 'component'?",
                "there is no key 'comand' here. Did you mean 'command'?",
                "there is no key 'bar' here",
            ],
            faults.Where((_, i) => i != 2)
        );
        Assert.StartsWith("there is no key 'foo' here. Valid keys are component, count,", faults[2], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("[Service]\nExecStart=/bin/app\n", "a systemd unit")]
    [InlineData("# jobs\n0 3 * * * save\n", "a crontab")]
    public void A_unit_or_crontab_gets_a_hint_to_import_it(string text, string kind) =>
        Assert.Equal(
            $"core.yaml:1:1: this is {kind}; 'pryvd component import core.yaml' converts it to component files",
            Assert.Single(Files.Read(text).Faults).ToString()
        );

    /// <summary>Compose files and systemd units also allow a command as one string.</summary>
    [Fact]
    public void A_command_may_be_a_single_string()
    {
        var spec = Files
            .Read(
                "component: web\ncommand: /usr/bin/python3 -m http.server 'my site'\nprepare: [/bin/true -x]\n"
                    + "hooks: { freeze: /bin/sync }\nchecks: [{ command: /bin/test -d / }]\n"
            )
            .Specs.Single();
        Assert.Equal(["/usr/bin/python3", "-m", "http.server", "my site"], spec.Command);
        Assert.Equal(["/bin/true", "-x"], spec.Prepare.Single().Command);
        Assert.Equal(["/bin/sync"], spec.Hooks["freeze"].Command);
        Assert.Equal(["/bin/test", "-d", "/"], spec.Checks.Single().Command);
    }

    [Fact]
    public void A_compose_file_gets_a_hint_to_import_it()
    {
        var fault = Assert.Single(Files.Read("services:\n  web:\n    image: nginx\n").Faults);
        Assert.Equal(
            "core.yaml:2:3: this is a compose file; 'pryvd component import core.yaml' converts it to component files",
            fault.ToString()
        );
    }

    [Theory]
    [InlineData("", 1, 1, "no component found")]
    [InlineData("- a", 1, 1, "must be a mapping")]
    [InlineData("component: a", 1, 1, "'command' is missing")]
    [InlineData("component: a\ncomand: [x]\ncommand: [x]", 2, 1, "Did you mean 'command'?")]
    [InlineData(
        "component: a\ncommand: { x: y }",
        2,
        10,
        "it must be a program with its arguments, or a list of program and arguments"
    )]
    [InlineData(
        "component: a\ncommand: ./x && ./y",
        2,
        10,
        "'&& ./y' needs a shell, but commands run without one: write [sh, -c, '...']"
    )]
    [InlineData(
        "component: a\ncommand: ./x --port $PORT",
        2,
        10,
        "'$PORT' needs a shell, but commands run without one: write ${NAME}"
    )]
    [InlineData("component: a\ncommand: ./x 'y", 2, 10, "unclosed quote")]
    [InlineData("component: a\ncommand: ./x\nprepare: [./x, --warm]", 3, 16, "names no program")]
    [InlineData("name: a\ncommand: ./x", 1, 1, "Did you mean 'component'?")]
    [InlineData("component: a\ncommand: []", 2, 1, "the command is empty")]
    [InlineData("component: a\ncommand: [./x]", 2, 1, "there is no artifact")]
    [InlineData("component: a\ncommand: [x, \"${PRYVD_PORT_HTTP}\"]", 2, 14, "${PRYVD_PORT_HTTP} is not defined")]
    [InlineData("component: a\ncommand: x ${PRYVD_PORT_HTTP}", 2, 1, "${PRYVD_PORT_HTTP} is not defined")]
    [InlineData("component: a b\ncommand: [x]", 1, 1, "is not a valid component name")]
    [InlineData("component: ..\ncommand: [x]", 1, 1, "is not a valid component name")]
    [InlineData("component: a\ncommand: [x]\ncount: 1001", 3, 8, "a whole number from 0 to 1000")]
    [InlineData("component: a\ncommand: [x]\ncount: two", 3, 8, "a whole number from 0 to 1000")]
    [InlineData("component: a\ncommand: [x]\nartifact: no/such.zip", 3, 1, "was not provided")]
    [InlineData("component: a\ncommand: [x]\nports: { http: 70000 }", 3, 16, "from 1 to 65535")]
    [InlineData("component: a\ncommand: [x]\nports: { a: 80, b: 80 }", 3, 17, "port 80 is listed twice")]
    [InlineData(
        "component: a\ncommand: [x]\nports: { a-b: auto, a_b: auto }",
        3,
        21,
        "two ports would use the variable PRYVD_PORT_A_B"
    )]
    [InlineData("component: a\ncommand: [x]\nports: { 9: auto }", 3, 10, "is not a valid port name")]
    [InlineData(
        "component: a\ncommand: [x]\nports: { http: auto }\nchecks:\n  - http: /\n    port: htpt",
        6,
        5,
        "has no port 'htpt' (it has http)"
    )]
    [InlineData("component: a\ncommand: [x]\nchecks:\n  - tcp: http", 4, 5, "no port 'http' (it has none)")]
    [InlineData("component: a\ncommand: [x]\nchecks:\n  - every: 1s", 4, 5, "exactly one of http, https, tcp, grpc, command")]
    [InlineData(
        "component: a\ncommand: [x]\nports: { p: auto }\nchecks:\n  - tcp: p\n  - tcp: p",
        6,
        5,
        "two checks are named 'tcp'"
    )]
    [InlineData("component: a\ncommand: [x]\nports: { p: auto }\nchecks:\n  - http: health", 5, 5, "is not a valid path")]
    [InlineData(
        "component: a\ncommand: [x]\nports: { p: auto }\nchecks:\n  - tcp: p\n    every: 5",
        6,
        12,
        "a duration with its unit"
    )]
    [InlineData(
        "component: a\ncommand: [x]\nports: { p: auto }\nchecks:\n  - tcp: p\n    every: 8d",
        6,
        5,
        "every must be from 100ms to 168h"
    )]
    [InlineData("component: a\ncommand: [x]\nenvironment: { PRYVD_X: y }", 3, 16, "are reserved for the cluster")]
    [InlineData("component: a\ncommand: [x]\nenvironment: { A B: y }", 3, 16, "is not a valid variable name")]
    [InlineData("component: a\ncommand: [x]\nenvironment: { A: \"${B}\", B: c }", 3, 16, "${B} is not defined")]
    [InlineData("component: a\ncommand: [x]\nenvironment: { A: [x] }", 3, 19, "it must be a text")]
    [InlineData("component: a\ncommand: [x]\nprepare:\n  - [x, \"${PRYVD_INSTANCE}\"]", 4, 5, "${PRYVD_INSTANCE} is not defined")]
    [InlineData("component: a\ncommand: [x]\nresources: { memory: 1G }", 3, 22, "a size with its unit")]
    [InlineData("component: a\ncommand: [x]\nresources: { cpu: 1e3 }", 3, 19, "cores (2, 0.5)")]
    [InlineData("component: a\ncommand: [x]\nlimits: { memory: 1GiB }", 3, 1, "add 'driver: systemd'")]
    [InlineData(
        "component: a\ncommand: [x]\ndriver: systemd\nlimits: { tasks: 5000000 }",
        4,
        18,
        "a whole number from 0 to 4194304"
    )]
    [InlineData(
        "component: a\ncommand: [x]\ndriver: systemd\nlimits: { cpu: 2000 }",
        4,
        11,
        "cpu must be between 0 and 1024 cores"
    )]
    [InlineData("component: a\ncommand: [x]\ndriver: sytemd", 3, 9, "must be process or systemd")]
    [InlineData(
        "component: a\ncommand: [x]\nconstraints:\n  - tag: a\n    is: x\n    not: y",
        4,
        5,
        "only one of is, not, absent"
    )]
    [InlineData(
        "component: a\ncommand: [x]\ncount: 2\nports: { p: 80 }\nconstraints:\n  - tag: node\n    is: n1",
        6,
        5,
        "2 instances with a fixed port cannot run on 1 node"
    )]
    [InlineData("component: a\ncommand: [x]\nspread: [rack, rack]", 3, 16, "'rack' is listed twice")]
    [InlineData("component: a\ncommand: [x]\nreplicas: 9", 3, 11, "a whole number from 1 to 5")]
    [InlineData("component: a\ncommand: [x]\nhome: anywhere\nreplicas: 2", 4, 1, "there is no data. Remove 'home'")]
    [InlineData("component: a\ncommand: [x]\nexclusive: false\nreplicas: 2", 4, 1, "only one replica may accept writes")]
    [InlineData("component: a\ncommand: [x]\nspread: [node]", 3, 10, "remove 'node'")]
    [InlineData("component: a\ncommand: [x]\nhome: weit", 3, 7, "must be wait or anywhere")]
    [InlineData(
        "component: a\ncommand: [x]\nrestart: { first_delay: 1m, last_delay: 1s }",
        3,
        29,
        "last_delay must be from 60s to 24h"
    )]
    [InlineData("component: a\ncommand: [x]\nstop: { signal: KILL }", 3, 9, "is not a valid stop signal")]
    [InlineData("component: a\ncommand: [x]\nuser: \"-x\"", 3, 1, "is not a valid user name")]
    [InlineData("component: a\ncommand: [x]\nroutes: { Core.example.com: p }", 3, 11, "is not a valid host name")]
    [InlineData("component: a\ncommand: [x]\nlogs: { file_size: 1KiB }", 3, 9, "file_size must be from 64 KiB to 1 GiB")]
    [InlineData("component: a\ncommand: [x]\n---\ncomponent: a\ncommand: [x]", 4, 1, "component 'a' is defined twice")]
    [InlineData("component: a\ncommand: [x]\ncount: 1\ncount: 2", 4, 1, "duplicate key 'count'")]
    [InlineData("component: &a a\ncommand: [*a]", 1, 12, "tags (!), anchors (&) and aliases (*)")]
    [InlineData("component: !x a", 1, 12, "tags (!), anchors (&) and aliases (*)")]
    [InlineData("component: [", 2, 1, "invalid YAML")]
    [InlineData("component: [[[[[[[[[]]]]]]]]]", 1, 19, "nested more than 8 levels deep")]
    public void An_error_is_reported_with_its_position_and_a_fix(string yaml, int line, int column, string part)
    {
        var (specs, faults) = Files.Read(yaml);
        Assert.Empty(specs);
        Assert.Contains(faults, fault => fault.Message.Contains(part, StringComparison.Ordinal));
        Assert.Equal(
            (line, column),
            faults
                .Where(fault => fault.Message.Contains(part, StringComparison.Ordinal))
                .Select(fault => (fault.Line, fault.Column))
                .First()
        );
    }

    [Fact]
    public void All_errors_are_reported_together_with_the_file_name()
    {
        var (_, faults) = Files.Read(
            "component: a\ncommand: [x]\ncuont: 2\nhome: no\n---\ncomponent: b\ncommand: [./x]\npriority: 50\nuser: \"-\"\n"
        );
        Assert.Equal(
            ["core.yaml:3:1:", "core.yaml:4:7:", "core.yaml:7:1:", "core.yaml:9:1:"],
            faults.Select(fault => fault.ToString().Split(' ')[0]).Order(StringComparer.Ordinal)
        );
    }

    [Fact]
    public void A_file_too_long_too_wide_or_too_many_are_refused()
    {
        Assert.Contains(
            "characters",
            Assert.Single(Files.Read(new string('#', 600_000)).Faults).Message,
            StringComparison.Ordinal
        );
        var wide = "component: a\ncommand: [" + string.Join(", ", Enumerable.Repeat("x", 70_000)) + "]";
        Assert.Contains("65536 values", Assert.Single(Files.Read(wide).Faults).Message, StringComparison.Ordinal);
        var documents = string.Concat(Enumerable.Range(0, 65).Select(number => $"---\ncomponent: c{number}\ncommand: [x]\n"));
        Assert.Contains("64 documents", Assert.Single(Files.Read(documents).Faults).Message, StringComparison.Ordinal);
        Assert.Single(SpecFiles.Read([.. Enumerable.Repeat(new SpecFile("f", "component: a", Files.Artifacts), 65)]).Faults);
        Assert.Single(SpecFiles.Read([]).Faults);
    }
}
