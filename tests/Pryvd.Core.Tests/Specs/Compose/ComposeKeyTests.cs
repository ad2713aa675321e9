using System.Text.Json.Nodes;
using Pryvd.Model.Namespaces;
using Pryvd.Specs;
using Pryvd.Specs.Compose;
using Pryvd.Tests.House;

namespace Pryvd.Tests.Specs.Compose;

/// <summary>A deploy applies, refuses or mentions each input of a compose file.</summary>
public sealed class ComposeKeyTests
{
    /// <summary>Has a map at each path of the schema. Entry is the name of each network, volume, secret and config.</summary>
    private const string Project = """
        { "services": { "entry": { "image": "db", "restart": "always" }, "web": {
            "image": "web", "restart": "always", "build": { "context": "." }, "healthcheck": { "test": ["CMD", "true"] },
            "deploy": { "resources": { "limits": {}, "reservations": {} }, "restart_policy": {} }, "logging": {},
            "configs": [{ "source": "entry" }], "secrets": [{ "source": "entry" }], "depends_on": { "entry": {} },
            "devices": [{ "source": "/dev/a", "target": "/dev/a" }], "env_file": [{ "path": "a" }], "networks": { "entry": {} },
            "ports": [{ "target": 80 }], "ulimits": { "entry": { "soft": 1, "hard": 9 } },
            "volumes": [{ "type": "volume", "source": "entry", "target": "/a", "bind": {}, "volume": {}, "tmpfs": {} }] } },
          "networks": { "entry": {} }, "volumes": { "entry": {} },
          "secrets": { "entry": { "file": "a" } }, "configs": { "entry": { "file": "a" } } }
        """;

    /// <summary>A key gets each of these values until one makes a difference.</summary>
    private const string Values = """
        ["b", "/b", "2", "2s", "2m", true, false, "host", "raw", "rslave", "service_healthy", "10.0.0.2", ["b"], ["b=c"], { "b": "c" },
         { "max-size": "2m" }, { "order": "start-first" }, [{ "capabilities": ["gpu"] }], { "device": ":/b" }, ["entry:b"], "macvlan",
         ["c 1:3 r"], ["/b"], "r"]
        """;

    private static readonly string[] WithoutEffect =
    [
        // Docker compose ignores these too, or only a swarm uses them.
        "version",
        "services.*.deploy.endpoint_mode",
        "services.*.deploy.labels",
        "services.*.deploy.mode",
        "services.*.deploy.rollback_config",
        "services.*.deploy.restart_policy.window",
        "services.*.ports.app_protocol",
        "services.*.ports.mode",
        "services.*.volumes.consistency",
        "networks.*.attachable",
        "secrets.*.labels",
        "secrets.*.name",
        "configs.*.labels",
        "configs.*.name",
        // 'compose watch' is refused.
        "services.*.develop",
    ];

    /// <summary>Keys whose values here name nothing that exists, skip a service or are out of range, and get a note for that reason.</summary>
    private static readonly string[] NeedingMore =
    [
        "include",
        "services.*.extends",
        "services.*.profiles",
        "services.*.configs.source",
        "services.*.cpu_period",
        "services.*.volumes_from",
    ];

    /// <summary>Keys that count only together with another setting of the same map.</summary>
    private static readonly Dictionary<string, (string Key, string Value)> Companions = new()
    {
        ["services.*.cpu_period"] = ("cpu_quota", "\"50000\""),
        ["services.*.restart"] = ("deploy", "{}"),
        ["services.*.deploy.restart_policy.max_attempts"] = ("condition", "\"on-failure\""),
        ["services.*.env_file.required"] = ("path", "\"missing\""),
    };

    /// <summary>Keys that need a file of their own, and a text that the outcome must then have.</summary>
    private static readonly Dictionary<string, (string File, string Expected)> Examples = new()
    {
        ["services.*.volumes.image"] = (
            Web("volumes: [{ type: image, source: b, target: /b, image: { subpath: c } }]"),
            "are not mounted"
        ),
        ["services.*.volumes.bind.propagation"] = (
            Web("volumes: [{ type: bind, source: /mnt, target: /b, bind: { propagation: rslave } }]"),
            "rslave"
        ),
        ["services.*.volumes.tmpfs.mode"] = (Web("volumes: [{ type: tmpfs, target: /b, tmpfs: { mode: 0750 } }]"), "mode="),
        ["services.*.depends_on.*.required"] = (
            "services: { web: { image: web, depends_on: { db: { condition: service_started, required: false } } }, db: { image: db, profiles: [b] } }",
            "image: web"
        ),
        ["secrets.*.external"] = (Web("secrets: [key]") + "\nsecrets: { key: { external: true } }", "var["),
        ["configs.*.external"] = (Web("configs: [site]") + "\nconfigs: { site: { external: true } }", "was not imported"),
    };

    [Fact]
    public void No_key_of_the_specification_is_dropped_in_silence()
    {
        var dropped =
            from map in ComposeSchema.Keys
            from key in map.Value.Split(' ')
            let path = $"{map.Key}.{key}".TrimStart('.')
            where
                !WithoutEffect.Contains(path)
                && !HasOwnKeys(path)
                && !Examples.ContainsKey(path)
                && !HasEffect(map.Key, key, path)
            select path;

        var names = string.Join(' ', dropped);
        Assert.True(names.Length == 0, $"These keys change nothing and get no note: {names}");
        Assert.All(Examples.Values, example =>
            Assert.Contains(example.Expected, Outcome(example.File), StringComparison.Ordinal)
        );
    }

    /// <summary>
    /// The rows about differences are written by hand. Run with PRYVD_WRITE_COMPOSE=1 to regenerate the row of all other keys.
    /// </summary>
    [Fact]
    public void The_manual_lists_each_key_and_calls_it_the_same_only_if_a_deploy_applies_it_without_a_note()
    {
        var page = Path.Combine(Repository.Root, "docs/reference/compose.md");
        var lines = File.ReadAllLines(page);
        var different = lines
            .Where(line => line.Contains(" | different | ", StringComparison.Ordinal))
            .SelectMany(row => row.Split('|')[1].Split(','))
            .Select(name => name.Trim(' ', '`'))
            .Where(name => !name.StartsWith("compose ", StringComparison.Ordinal))
            .ToList();
        var keys = (
            from map in ComposeSchema.Keys
            from key in map.Value.Split(' ')
            let path = $"{map.Key}.{key}".TrimStart('.')
            select (Map: map.Key, Key: key, Path: path, Name: NameInManual(path))
        ).ToList();
        var same = keys.FindAll(key =>
            !HasOwnKeys(key.Path) && !different.Exists(name => $"{key.Name}.".StartsWith($"{name}.", StringComparison.Ordinal))
        );
        var row =
            $"| {string.Join(", ", same.Select(key => key.Name).Order(StringComparer.Ordinal).Select(name => $"`{name}`"))} | the same | |";
        var index = Array.FindLastIndex(lines, line => line.EndsWith("| the same | |", StringComparison.Ordinal));
        if (Environment.GetEnvironmentVariable("PRYVD_WRITE_COMPOSE") == "1")
        {
            lines[index] = row;
            File.WriteAllLines(page, lines);
        }

        var noted = same.Where(key =>
            !WithoutEffect.Contains(key.Path)
            && !Examples.ContainsKey(key.Path)
            && !NeedingMore.Contains(key.Path)
            && !HasEffect(key.Map, key.Key, key.Path, withoutNote: true)
        );
        var names = string.Join(' ', noted.Select(key => key.Name));
        Assert.True(names.Length == 0, $"These keys always get a note, so the manual must list them as different: {names}");
        Assert.Empty(different.Except(keys.Select(key => key.Name)));
        Assert.Equal(row, lines[index]);
    }

    [Theory]
    [InlineData("labels: [saver.include=yes]", "saver.include")]
    [InlineData("deploy: { placement: { constraints: [node.role == manager] } }", "node.labels.KEY")]
    [InlineData("logging: { driver: syslog }", "'pryvd logs' shows it")]
    [InlineData("environment: [DEBUG=1, DEBUG]", "DEBUG has no value")]
    [InlineData("expose: [80], volumes: ['/run/docker.sock:/run/docker.sock']", "does not list these ports")]
    public void A_setting_that_other_programs_would_miss_gets_a_note(string setting, string note) =>
        Assert.Contains(note, Outcome($"services: {{ web: {{ image: web, {setting} }} }}"), StringComparison.Ordinal);

    [Theory]
    [InlineData(
        "pre_stop: [{ command: save --all, user: root }]",
        "pre_stop:\n      - command: [save, --all]\n        user: root"
    )]
    [InlineData("post_start: [{ command: [warm], environment: { A: b } }]", "${var.sealed.compose.A}")]
    [InlineData("logging: { driver: none }", "logging: none")]
    [InlineData("volumes: ['files:/files:nocopy']", "no_copy: [/files]")]
    [InlineData("deploy: { placement: { constraints: [node.labels.region == eu] } }", "- tag: region\n    is: eu")]
    public void A_key_that_protects_data_is_applied(string setting, string written)
    {
        var project = Import(Web(setting));

        Assert.Null(project.Fault);
        Assert.Empty(project.Notes);
        Assert.Contains(written, project.Yaml, StringComparison.Ordinal);
    }

    [Fact]
    public void A_hook_that_cannot_run_as_written_stops_the_deploy() =>
        Assert.NotNull(Import(Web("pre_stop: [{ command: save, privileged: true }]")).Fault);

    [Fact]
    public void A_missing_quote_is_not_blamed_on_anchors()
    {
        const string text = "x-base: &base { image: web }\nservices:\n  web:\n    <<: *base\n    command: \"serve\n";

        Assert.True(ComposeFile.IsComposeFile(text));
        Assert.DoesNotContain("anchors", Outcome(text), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(100)]
    public void The_cost_of_a_shared_env_file_is_linear_and_too_many_services_are_refused_first(int services)
    {
        long Allocated(int variables)
        {
            var files = new Dictionary<string, string>
            {
                ["a"] = string.Concat(Enumerable.Range(0, variables).Select(i => $"V{i}=value-{i}\n")),
            };
            var text =
                "services:\n"
                + string.Concat(Enumerable.Range(0, services).Select(i => $"  w{i}: {{ image: web, env_file: a }}\n"));
            var before = GC.GetAllocatedBytesForCurrentThread();
            var project = ComposeProject.Import("compose.yaml", text, ComposeEnvironment.FromTexts("shop", files));
            Assert.Equal(services > 64, project.Fault is not null);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }

        Allocated(1);
        Assert.InRange(Allocated(2_000), 0, (services > 64 ? 2 : 15) * Allocated(200));
    }

    [Theory]
    [InlineData("[/cache]", 0)]
    [InlineData("[/cache, /cache/inner]", 1)]
    public void An_anonymous_volume_needs_an_administrator_only_inside_another_one(string volumes, int errors)
    {
        var image = new ArtifactInfo(new string('0', 64), 1, $"sha256:{new string('0', 64)}");
        var yaml = Import($"services: {{ web: {{ image: web, volumes: {volumes} }} }}").Yaml;

        var spec = SpecFiles.Read([new SpecFile("", yaml, new Dictionary<string, ArtifactInfo> { ["web"] = image })]).Specs[0];

        Assert.Equal(errors, Confinement.Check(spec).Count);
    }

    [Theory]
    [InlineData("common:/from", true)]
    [InlineData("/srv/blog/files/2027:/from:ro", true)]
    [InlineData("/srv/blog/other:/from", false)]
    public void The_data_of_another_project_is_refused(string mount, bool isRefused)
    {
        var folder = new RecordedFolder("files") { IsWritten = true };
        var blog = new ProjectRecord(
            "",
            "/srv/blog",
            new Dictionary<string, RecordedFolder> { ["volume:common"] = folder, ["./files"] = folder }
        );

        var project = Import($"services: {{ web: {{ image: web, volumes: ['{mount}'] }} }}", new OtherProject("blog", blog));

        Assert.Equal(isRefused, project.MissingData.Any(note => note.Advice.Contains("blog keeps", StringComparison.Ordinal)));
    }

    private static string Web(string setting) => $"services: {{ web: {{ image: web, {setting} }} }}";

    private static bool HasOwnKeys(string path) =>
        ComposeSchema.Keys.ContainsKey(path) || ComposeSchema.Keys.ContainsKey($"{path}.*");

    private static string NameInManual(string path)
    {
        const string service = "services.*.";
        var name = path.StartsWith(service, StringComparison.Ordinal) ? path[service.Length..] : $"/{path}";
        return name.Replace(".*", "", StringComparison.Ordinal);
    }

    private static bool HasEffect(string map, string key, string path, bool withoutNote = false)
    {
        string FileWith(JsonNode? value)
        {
            var project = JsonNode.Parse(Project)!;
            var names = map.Replace("services.*", "services.web", StringComparison.Ordinal)
                .Replace("*", "entry", StringComparison.Ordinal);
            var settings = names
                .Split('.', StringSplitOptions.RemoveEmptyEntries)
                .Aggregate(project, (node, name) => (node[name] as JsonArray)?[0] ?? node[name]!);
            if (Companions.TryGetValue(path, out var companion))
            {
                settings[companion.Key] = JsonNode.Parse(companion.Value);
            }

            if (value is not null)
            {
                settings[key] = value.DeepClone();
            }

            return project.ToJsonString();
        }

        var (plain, notes) = (Outcome(FileWith(null)), Import(FileWith(null)).Notes.Count);
        return JsonNode
            .Parse(Values)!
            .AsArray()
            .Select(FileWith)
            .Any(file =>
                Outcome(file) != plain
                && (!withoutNote || (Import(file) is { Fault: null } project && project.Notes.Count <= notes))
            );
    }

    private static ImportedProject Import(string text, params OtherProject[] others) =>
        ComposeProject.Import(
            "compose.yaml",
            text,
            ComposeEnvironment.FromTexts("shop", new Dictionary<string, string> { ["a"] = "A='1'", ["b"] = "B=2" }) with
            {
                IsApplied = true,
                Variable = name => name == "b" ? "value" : null,
                Folder = "/srv/shop",
                OtherProjects = others,
            }
        );

    private static string Outcome(string text)
    {
        var project = Import(text);
        var builds = project.Builds.Select(build =>
            $"{build.Context} {build.InlineDockerfile} {build.Platform} {string.Join(' ', build.Options)}"
        );
        return string.Join(
            '\n',
            [
                project.Yaml,
                $"{project.Fault?.Message}",
                .. builds,
                .. project.Secrets.Values,
                .. project.Record.Sources.Keys,
                .. project.Details.Select(service => $"{service}"),
                .. project.Notes.Select(note => $"{note.Key} {note.Advice}"),
            ]
        );
    }
}
