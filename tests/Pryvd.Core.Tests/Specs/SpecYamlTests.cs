using Pryvd.Model.Components;
using Pryvd.Specs;
using Pryvd.Tests.House;

namespace Pryvd.Tests.Specs;

/// <summary>
/// R5: 'component export' writes a file that reproduces the component exactly, and changes are shown with the keys of that file.
/// </summary>
public sealed class SpecYamlTests
{
    private const int Specs = 3_000;

    /// <summary>Strings that some YAML parsers would read as a different value.</summary>
    private static readonly string[] TrickyStrings =
    [
        "",
        "info",
        "yes",
        "0123",
        "1e3",
        "12",
        "true",
        "null",
        "~",
        "a: b",
        "a #b",
        "# b",
        "- a",
        "two\nlines",
        "one line\n",
        "an end\n\n",
        " blank\nfirst",
        "x\n  y\n\nz",
        "tab\there",
        "\ttab",
        "{a}",
        "[a",
        "'\"\\",
        "$${PRYVD_NODE}",
        "${PRYVD_NODE}",
        "\u2028",
        "grüße",
        "trailing ",
        "\r\n",
    ];

    [Fact]
    [Trait("Length", "Slow")]
    public void A_spec_survives_export_and_apply()
    {
        var valid = 0;
        for (var seed = 0; seed < Specs; seed++)
        {
            var spec = RandomSpec(new Random(seed));
            if (SpecRules.Validate(spec).Count == 0 && !ReplicationCheck.IsMissing(spec))
            {
                valid++;
                AssertSame(spec, $"seed {seed}");
            }
        }

        Assert.InRange(valid, Specs / 20, Specs);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public void A_spec_with_parts_survives_export_and_apply()
    {
        var valid = 0;
        for (var seed = 0; seed < Specs; seed++)
        {
            var spec = WithParts(new Random(seed));
            if (SpecRules.Validate(spec).Count == 0)
            {
                valid++;
                AssertSame(spec, $"seed {seed}");
            }
        }

        Assert.InRange(valid, Specs / 20, Specs);
    }

    [Fact]
    public void The_full_example_survives_export_and_apply() => AssertSame(Files.One(Files.Full), "the full example");

    /// <summary>The fixture predates the field table. All nodes must store the same bytes, whichever release they run.</summary>
    [Fact]
    public void Stored_specs_are_serialized_to_the_same_bytes_again() =>
        Assert.All(File.ReadLines(Path.Combine(Repository.Root, "tests/Pryvd.Core.Tests/Specs/stored-specs.txt")), line =>
            Assert.Equal(line, SpecJson.Write(SpecJson.Read(line)))
        );

    [Fact]
    public void A_file_reads_as_a_person_would_write_it() =>
        Assert.Equal(
            """
            component: web
            count: 2
            artifact:
              file: web.tar.gz
              sha256: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
            command: [./web, --port, "${PRYVD_PORT_HTTP}"]
            ports:
              http: auto
            checks:
              - http: /health

            """,
            SpecYaml.Format(Web)
        );

    [Fact]
    public void Changes_are_shown_with_the_keys_of_the_file()
    {
        Assert.Equal(
            [
                "count: 2",
                "artifact.file: web.tar.gz",
                "artifact.sha256: aaaaaaaaaaaa",
                "command: [./web, --port, \"${PRYVD_PORT_HTTP}\"]",
                "ports.http: auto",
                "checks.http: {http: /health}",
            ],
            SpecChanges.Compare(null, Web).Select(change => $"{change.Path}: {change.New}")
        );
        var after = Web with
        {
            Count = 3,
            Checks = [Web.Checks[0] with { IntervalMs = 5_000 }],
            Stop = new StopPolicy("SIGTERM", 90_000),
            Ports = [new PortSpec("http", 80)],
            Spread = [],
        };
        Assert.Equal(
            [
                new("count", "2", "3"),
                new("ports.http", "auto", "80"),
                new("checks.http.every", "", "5s"),
                new("spread", "", "[]"),
                new("stop.grace", "", "90s"),
            ],
            SpecChanges.Compare(Web, after)
        );
        Assert.Empty(SpecChanges.Compare(Web, Web));

        // In a file this hash needs quotes, because it looks like a number.
        var digits = Web with { Artifact = Web.Artifact! with { Sha256 = new string('1', 64) } };
        Assert.Contains(new FieldChange("artifact.sha256", "aaaaaaaaaaaa", "111111111111"), SpecChanges.Compare(Web, digits));
    }

    [Fact]
    public void An_artifact_that_the_cluster_no_longer_has_must_be_provided()
    {
        var fault = Assert.Single(Files.Read(SpecYaml.Format(Web)).Faults);
        Assert.Contains("does not have 'web.tar.gz' with this sha256; remove 'sha256'", fault.Message, StringComparison.Ordinal);
    }

    private static ComponentSpec Web =>
        new()
        {
            Name = "web",
            Count = 2,
            Artifact = new ArtifactRef(new string('a', 64), 7, ArtifactFormat.TarGz, "web.tar.gz"),
            Command = ["./web", "--port", "${PRYVD_PORT_HTTP}"],
            Ports = [new PortSpec("http", null)],
            Checks = [new CheckSpec("http", CheckKind.Http, "http", "/health", [], 2_000, 2_000, 3, 1, 30_000)],
        };

    private static void AssertSame(ComponentSpec spec, string which)
    {
        var text = SpecYaml.Format(spec);
        var known = spec
            .ProcessSpecs.Where(process => process.Artifact is not null)
            .DistinctBy(process => process.Artifact!.Sha256)
            .ToDictionary(
                process => process.Artifact!.Sha256,
                process => new ArtifactInfo(process.Artifact!.Sha256, process.Artifact.Size, process.Image?.Id ?? "")
            );
        var (specs, faults) = SpecFiles.Read([
            new SpecFile("x.yaml", text, new Dictionary<string, ArtifactInfo>()) { ClusterArtifacts = known },
        ]);
        Assert.True(faults.Count == 0, $"{which}: {string.Join('\n', faults)}\n{text}");
        Assert.True(
            SpecJson.Write(spec) == SpecJson.Write(specs[0]),
            $"{which}:\n{SpecJson.Write(spec)}\n{SpecJson.Write(specs[0])}\n{text}"
        );
    }

    private static ComponentSpec WithParts(Random random)
    {
        var parts = Enumerable.Range(0, random.Next(1, 4)).Select(i => Part(RandomSpec(random), $"part{i}", i, random)).ToList();
        var parent = RandomSpec(random);
        return new ComponentSpec
        {
            Name = parent.Name,
            Count = parent.Count,
            Replicas = 1,
            Command = [],
            Parts = parts,
            Home = parent.Home,
            Spread = parent.Spread,
            Constraints = parent.Constraints,
            Priority = parent.Priority,
            Ports =
            [
                .. parts.Select(
                    (part, i) =>
                        new PortSpec($"p{i}", random.Next(2) == 0 ? 9_000 + i : null)
                        {
                            Part = part.Name,
                            Inside = part.Image is null ? null : 80 + i,
                            IsLocal = random.Next(2) == 0,
                            Protocol = (PortProtocol)random.Next(3),
                        }
                ),
            ],
            Resources = new Resources(parts.Sum(part => part.Resources.CpuMillis), parts.Sum(part => part.Resources.MemoryMb)),
            Hooks = new SortedDictionary<string, HookSpec>
            {
                [HookNames.Freeze] = new(["/bin/x"], 1_000) { Part = parts[^1].Name },
            },
        };
    }

    private static PartSpec Part(ComponentSpec any, string name, int number, Random random) =>
        new()
        {
            Name = name,
            Count = 1,
            Driver = any.Image is null ? Driver.Process : Driver.Container,
            Artifact = any.Artifact,
            Image = any.Image,
            Command = any.Command,
            Environment = any.Environment,
            Prepare = any.Prepare,
            Files =
            [
                .. any.Files.Select(
                    (file, i) =>
                        any.Image is not null && random.Next(2) == 0 ? file with { IsText = true, Mount = $"/etc/{i}" } : file
                ),
            ],
            Checks = [.. any.Checks.Where(check => check.Kind == CheckKind.Command)],
            Resources = any.Resources,
            Restart = any.Restart,
            Stop = any.Stop,
            User = any.User,
            Capabilities = any.Capabilities,
            Logs = any.Logs,
            Container = any.Container,
            Names = any.Image is not null && random.Next(2) == 0 ? [$"{name}.other"] : [],
            After =
                number > 0 && random.Next(2) == 0
                    ? new SortedDictionary<string, PartStage> { ["part0"] = (PartStage)random.Next(2) }
                    : new SortedDictionary<string, PartStage>(),
            Folders =
                any.Image is { Data: [ImageSpec.DefaultData] } && random.Next(2) == 0
                    ? new SortedDictionary<string, string> { [ImageSpec.DefaultData] = "shared" }
                    : new SortedDictionary<string, string>(),
        };

    private static SortedDictionary<string, IReadOnlyList<string>> Container(Random random) =>
        new(
            new Dictionary<string, IReadOnlyList<string>>
            {
                [ContainerSettings.Entrypoint] =
                    random.Next(2) == 0 ? [] : ["/start", TrickyStrings[random.Next(TrickyStrings.Length)]],
                ["shm_size"] = ["134217728"],
                ["machine"] = ["/run/docker.sock:/run/docker.sock:ro"],
                ["labels"] = ["a=b: c", "d"],
                ["privileged"] = ["true"],
                ["working_dir"] = ["/a b"],
                ["ulimits"] = ["nofile=1:2"],
                ["gpus"] = ["2"],
            }
                .Where(_ => random.Next(3) == 0)
                .ToDictionary(),
            StringComparer.Ordinal
        );

    private static ComponentSpec RandomSpec(Random random)
    {
        bool Maybe() => random.Next(3) == 0;
        T One<T>(params T[] items) => items[random.Next(items.Length)];
        string Text() => One(TrickyStrings);
        T[] Few<T>(Func<int, T> make) => [.. Enumerable.Range(0, Maybe() ? random.Next(1, 4) : 0).Select(make)];
        string[] Command() => ["/bin/x", .. Few(_ => Text())];
        int Duration() => One(500, 1_000, 2_000, 30_000, 61_000, 120_000, 3_600_000);

        var isImage = Maybe();
        ArtifactRef? artifact = null;
        if (isImage)
        {
            artifact = new ArtifactRef(new string('b', 64), 5, ArtifactFormat.Image, "image.tar");
        }
        else if (Maybe())
        {
            artifact = new ArtifactRef(
                new string('c', 64),
                9,
                One(ArtifactFormat.File, ArtifactFormat.TarGz, ArtifactFormat.Zip),
                One("a.tgz", "run.sh", "x.zip")
            );
        }

        var ports = Few(i => new PortSpec($"p{i}", Maybe() ? 8_000 + i : null));
        CheckSpec Check(int i)
        {
            var kind =
                ports.Length == 0 ? CheckKind.Command : One(CheckKind.Http, CheckKind.Tcp, CheckKind.Grpc, CheckKind.Command);
            var name = Maybe() ? kind.Word() : $"c{i}";
            var port = kind == CheckKind.Command ? "" : One(ports).Name;
            var path = kind switch
            {
                CheckKind.Http => "/a?b=c",
                CheckKind.Grpc => One("", "a.B"),
                _ => "",
            };
            string[] command = [];
            if (kind == CheckKind.Command)
            {
                command = Command();
            }
            else if (kind == CheckKind.Http && Maybe())
            {
                command = ["www.example.com:80"];
            }

            return new CheckSpec(
                name,
                kind,
                port,
                path,
                command,
                Duration(),
                Duration(),
                random.Next(1, 4),
                random.Next(1, 3),
                One(0, Duration())
            );
        }

        var verify = ports.Length == 0 ? CheckKind.Command : CheckKind.Http;
        return new ComponentSpec
        {
            Container =
                isImage && Maybe()
                    ? Container(random)
                    : new SortedDictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal),
            Name = One("web", "a-b.c", "9"),
            Count = random.Next(4),
            Replicas = Maybe() ? 2 : 1,
            Driver = isImage ? Driver.Container : One(Driver.Process, Driver.Systemd),
            Artifact = artifact,
            Image = isImage
                ? new ImageSpec(
                    One("redis:7", "./x.tar", "r.example:5000/a@sha256:1"),
                    $"sha256:{new string('d', 64)}",
                    Maybe() ? ["/a", "/b/c"] : [ImageSpec.DefaultData]
                )
                : null,
            Command = isImage && Maybe() ? [] : Command(),
            Prepare = isImage ? [] : Few(_ => new PrepareStep(["/bin/y", "z"], Duration())),
            Environment = new SortedDictionary<string, string>(
                Few(i => i).ToDictionary(i => $"{One("A", "no", "Y")}{i}", _ => Text()),
                StringComparer.Ordinal
            ),
            Files = Few(i =>
                One(
                    new FileSpec($"f{i}/a.conf", Text(), FileSpec.DefaultMode, null, FileChange.Nothing, "", []),
                    new FileSpec($"f{i}", Text(), 0x1a4, isImage ? null : "www-data", FileChange.Signal, "SIGHUP", []),
                    new FileSpec($"f{i}", Text(), 0x1a4, null, FileChange.Command, "", Command()),
                    new FileSpec($"f{i}", Text(), FileSpec.DefaultMode, null, FileChange.Restart, "", [])
                )
            ),
            Ports = ports,
            Checks = [.. Few(Check), .. Maybe() ? [RunOnce.Check] : Array.Empty<CheckSpec>()],
            Resources = new Resources(One(0, 500, 2_000), One(0, 256, 2_048)),
            Limits = Maybe() ? new ResourceLimits(One(0, 1_500), One(0, 1_000), One(0, 64)) : ResourceLimits.None,
            Constraints = Few(_ => new TagConstraint(One("disk", "zone"), One<string[]>([], ["a"], ["a", "yes"]), Maybe())),
            Spread = One<string[]>(["datacenter"], [], ["rack", "room"]),
            Home = One(Enum.GetValues<HomePolicy>()),
            Exclusive = !Maybe(),
            Restart = Maybe() ? new RestartPolicy(Duration(), 3_600_000, 7, Duration(), Maybe()) : RestartPolicy.Default,
            Stop = Maybe() ? new StopPolicy("SIGINT", One(0, Duration())) : StopPolicy.Default,
            User = Maybe() ? "www-data" : null,
            Priority = One(50, 0, 70),
            Routes = Few(i => new RouteSpec($"r{i}.example.com", ports.Length == 0 ? "none" : One(ports).Name, Maybe())),
            Traffic = Maybe() ? "access.json" : "",
            Update = One<UpdatePolicy?>(
                null,
                UpdatePolicy.Default,
                new UpdatePolicy(
                    2,
                    1,
                    One(0, 1_000),
                    3_600_000,
                    Maybe(),
                    Maybe()
                        ? new CheckSpec(
                            verify.Word(),
                            verify,
                            verify == CheckKind.Http ? One(ports).Name : "",
                            verify == CheckKind.Http ? "/v" : "",
                            verify == CheckKind.Http ? [] : Command(),
                            Duration(),
                            Duration(),
                            random.Next(1, 3),
                            1,
                            0
                        )
                        : null
                )
            ),
            Logs = Maybe() ? new LogPolicy(1L << 20, 2) : LogPolicy.Default,
            Hooks = new SortedDictionary<string, HookSpec>(
                HookNames
                    .All.Where(_ => random.Next(12) == 0)
                    .ToDictionary(hook => hook.Name, _ => new HookSpec(Command(), Duration())),
                StringComparer.Ordinal
            ),
            Backup = !Maybe(),
            Capabilities = !isImage && Maybe() ? ["NET_RAW", "SYS_NICE"] : [],
        };
    }
}
