using Pryvd.Model.Components;
using Pryvd.Specs;
using Pryvd.Specs.Compose;

namespace Pryvd.Tests.Specs.Compose;

/// <summary>
/// After any edit of a compose file, each service sees the files that it would see under compose, or the apply stops first. The
/// model of compose identifies data by volume name and host path.
/// </summary>
public sealed class ProjectEditTests
{
    private const int Edits = 12;
    private const string Folder = "/home/ana/shop";

    /// <summary>Only volumes are mounted at this path, and only here are they anonymous.</summary>
    private const string Cache = "/cache";

    /// <summary>PRYVD_EDITED_PROJECTS raises the number for a longer search.</summary>
    private static readonly int Projects = int.TryParse(
        Environment.GetEnvironmentVariable("PRYVD_EDITED_PROJECTS"),
        out var count
    )
        ? count
        : 40;

    private static readonly string[] Paths =
    [
        ".",
        "./x",
        "./x/sub",
        "./x/sub/sub",
        "./y/sub",
        "./y",
        "./data",
        "./x-sub",
        "/srv/x",
        "/srv/x/sub",
    ];
    private static readonly string[] Keys = ["data", "y-sub", "x-sub", "files"];
    private static readonly string[] Targets = ["/a", "/b", "/a/sub", "/b/c/d", "/data"];
    private static readonly string[] Subfolders = ["", "/sub", "/x/sub"];

    [Fact]
    [Trait("Length", "Slow")]
    public void Each_service_sees_its_files_after_any_edit()
    {
        var (applied, stopped) = (0, 0);
        for (var seed = 0; seed < Projects; seed++)
        {
            var random = new Random(seed);
            var cluster = new Cluster();
            var project = new Project([], new Dictionary<string, string>());
            var history = $"seed {seed}";
            for (var step = 0; step < Edits; step++)
            {
                var edited = Enumerable
                    .Range(0, step == 0 ? 5 : random.Next(1, 3))
                    .Aggregate(project, (last, _) => Edit(last, random));
                var imported = cluster.Import(edited.Yaml);
                if (imported.MissingData.Count > 0)
                {
                    stopped++;
                    continue;
                }

                applied++;
                project = edited;
                history +=
                    $"\n--- {project.Yaml}\n{string.Join(' ', imported.Record.Sources.Select(item => $"{item.Key}={item.Value.Name}"))}";
                cluster.Apply(project, imported);
                Assert.True(
                    imported.Yaml == cluster.Import(project.Yaml).Yaml,
                    $"a repeated apply changes the component\n{history}"
                );
                cluster.WriteAndCompare(step, history);
            }
        }

        Assert.True(stopped < applied / 20, $"{stopped} applies stopped and {applied} went on");
    }

    [Theory]
    [InlineData("./pg:/db", "./pg:/db:ro", true)]
    [InlineData("./pg:/db", "./postgres:/db", false)]
    public void A_path_that_disappears_locally_and_is_replaced_stops_the_apply(string before, string now, bool goesOn)
    {
        var environment = new ComposeEnvironment(_ => null, _ => null, _ => null) { Folder = Folder, IsApplied = true };
        var first = ComposeProject.Import("compose.yaml", Service(before), environment);
        var second = ComposeProject.Import(
            "compose.yaml",
            Service(now),
            environment with
            {
                Versions = [SpecOf(first)],
                Record = first.Record,
            }
        );

        Assert.Equal(goesOn, second.MissingData.Count == 0);
    }

    [Fact]
    public void Without_a_record_an_edit_that_may_lose_a_folder_stops_the_apply()
    {
        var environment = new ComposeEnvironment(_ => null, _ => null, _ => false) { Folder = Folder, IsApplied = true };
        var old = environment with { Versions = [SpecOf(ComposeProject.Import("compose.yaml", Service("pg:/db"), environment))] };

        Assert.Empty(ComposeProject.Import("compose.yaml", Service("pg:/db"), old).MissingData);
        Assert.Single(
            ComposeProject.Import("compose.yaml", Service("db:/db") + "\nvolumes: { db: { name: shop_pg } }", old).MissingData
        );
    }

    [Theory]
    [InlineData("./pg:/db", 0, 900, "PG_VERSION", "contains a database")]
    [InlineData("/srv/uploads:/uploads", 0, 3, "", "outside the project's folder")]
    [InlineData("./uploads:/uploads", 500, 1, "", "had 500 files and now has 1")]
    [InlineData("./app:/app", 20, 30, "dump.rdb", "no longer reach db")]
    public void Local_files_that_cannot_travel_stop_the_apply(string volume, int before, int now, string database, string reason)
    {
        var environment = new ComposeEnvironment(_ => null, _ => null, _ => false) { Folder = Folder, IsApplied = true };
        if (before > 0)
        {
            var first = ComposeProject.Import(
                "compose.yaml",
                Service(volume),
                environment with
                {
                    Inspect = _ => new LocalContent(before),
                }
            );
            environment = environment with { Versions = [SpecOf(first)], Record = first.Record };
        }

        var project = ComposeProject.Import(
            "compose.yaml",
            Service(volume),
            environment with
            {
                Inspect = _ => new LocalContent(now) { DatabaseFile = database },
            }
        );

        Assert.Contains(reason, Assert.Single(project.MissingData).Advice, StringComparison.Ordinal);
    }

    private static string Service(string volume) => $"services: {{ db: {{ image: x, volumes: ['{volume}'] }} }}";

    private static Project Edit(Project project, Random random)
    {
        var services = project.Services.ToList();
        var at = random.Next(Math.Max(1, services.Count));
        var name = Any(["web", "db", "app", "x", "worker"]);
        var isFree = services.TrueForAll(service => service.Name != name);
        var mounts = services.ElementAtOrDefault(at)?.Mounts.ToList() ?? [];
        var mountAt = random.Next(Math.Max(1, mounts.Count));
        switch (services.Count == 0 ? 0 : random.Next(12))
        {
            case 0 or 1 when isFree:
                services.Insert(at, new ModelService(name, 1, [NewMount()]));
                return project with { Services = services };
            case 2 when services.Count > 1:
                services.RemoveAt(at);
                return project with { Services = services };
            case 3 when isFree:
                services[at] = services[at] with { Name = name };
                return project with { Services = services };
            case 4:
                services[at] = services[at] with { Image = random.Next(3), Mounts = [.. mounts.AsEnumerable().Reverse()] };
                return project with { Services = [.. services.OrderBy(_ => random.Next())] };
            case 5:
                return project with
                {
                    Names = new Dictionary<string, string>(project.Names) { [Any(Keys)] = $"shop_{Any(Keys)}" },
                };
            case 6 when mounts.Count > 0:
                mounts.RemoveAt(mountAt);
                break;
            case 7 when mounts.Count > 0:
                mounts[mountAt] = mounts[mountAt] with
                {
                    IsReadOnly = !mounts[mountAt].IsReadOnly && mounts[mountAt].Source.Length > 0,
                };
                break;
            case 8 when mounts.Count > 0 && mounts[mountAt].Source.Length > 0:
                mounts[mountAt] = mounts[mountAt] with { Target = Any(Targets) };
                break;
            case 9 when mounts.Count > 0 && mounts[mountAt].Target != Cache:
                mounts[mountAt] = mounts[mountAt] with { Source = Any([.. Paths, .. Keys]) };
                break;
            default:
                mounts.Add(NewMount());
                break;
        }

        services[at] = services[at] with { Mounts = [.. mounts.GroupBy(mount => mount.Target).Select(same => same.Last())] };
        return project with { Services = services };

        string Any(string[] items) => items[random.Next(items.Length)];

        Mount NewMount() =>
            random.Next(5) == 0
                ? new Mount(Any(["", "", Any(Keys)]), Cache, IsReadOnly: false)
                : new Mount(Any([.. Paths, .. Keys]), Any(Targets), random.Next(4) == 0);
    }

    private static ComponentSpec SpecOf(ImportedProject project)
    {
        var content = new ArtifactInfo(new string('0', 64), 0, $"sha256:{new string('0', 64)}");
        var (specs, faults) = SpecFiles.Read([
            new SpecFile("", project.Yaml, SpecFiles.Contents(project.Yaml).ToDictionary(named => named.Name, _ => content)),
        ]);
        Assert.True(faults.Count == 0, $"{string.Join('\n', faults)}\n{project.Yaml}");
        return Assert.Single(specs);
    }

    private sealed record Mount(string Source, string Target, bool IsReadOnly);

    private sealed record ModelService(string Name, int Image, IReadOnlyList<Mount> Mounts);

    /// <param name="Names">The explicit names of volumes, by key.</param>
    private sealed record Project(IReadOnlyList<ModelService> Services, IReadOnlyDictionary<string, string> Names)
    {
        public string Yaml =>
            $"services:\n{string.Concat(Services.Select(Format))}volumes: "
            + $"{{ {string.Join(", ", Names.Select(name => $"{name.Key}: {{ name: {name.Value} }}"))} }}";

        private static string Format(ModelService service) =>
            $"  {service.Name}: {{ image: 'x:{service.Image}', volumes: [{string.Join(", ", service.Mounts.Select(Format))}] }}\n";

        private static string Format(Mount mount) =>
            mount.Source.Length == 0 ? mount.Target : $"'{mount.Source}:{mount.Target}{(mount.IsReadOnly ? ":ro" : "")}'";
    }

    /// <summary>Files by their full path in some storage, and the mounts through which each service sees them.</summary>
    private sealed class World
    {
        private readonly List<string> _files = [];

        public Dictionary<string, List<Mount>> Mounts { get; set; } = [];

        public void Write(string service, string path)
        {
            if (MountOf(service, path) is { IsReadOnly: false } mount)
            {
                _files.Add(mount.Source + path[mount.Target.Length..]);
            }
        }

        public List<string> Visible(string service) =>
            [
                .. Mounts[service]
                    .SelectMany(mount =>
                        _files
                            .Where(file => IsBelow(file, mount.Source))
                            .Select(file => mount.Target + file[mount.Source.Length..])
                            .Where(path => MountOf(service, path) == mount)
                    ),
            ];

        private static bool IsBelow(string path, string folder) =>
            path.Length > folder.Length && path[folder.Length] == '/' && path.StartsWith(folder, StringComparison.Ordinal);

        private Mount? MountOf(string service, string path) =>
            Mounts[service].Where(mount => IsBelow(path, mount.Target)).MaxBy(mount => mount.Target.Length);
    }

    /// <summary>Runs the same project under the model of compose and under pryvd.</summary>
    private sealed class Cluster
    {
        private readonly World _compose = new();
        private readonly World _pryvd = new();
        private ComposeEnvironment _environment = new(_ => null, _ => null, _ => false) { Folder = Folder, IsApplied = true };

        public ImportedProject Import(string yaml) => ComposeProject.Import("compose.yaml", yaml, _environment);

        public void Apply(Project project, ImportedProject imported)
        {
            var spec = SpecOf(imported);
            _environment = _environment with { Versions = [spec, .. _environment.Versions.Take(2)], Record = imported.Record };
            _compose.Mounts = project.Services.ToDictionary(
                service => service.Name,
                service => service.Mounts.Select(mount => mount with { Source = StorageOf(project, service, mount) }).ToList()
            );
            _pryvd.Mounts = spec.Parts.ToDictionary(part => part.Name, MountsOf);
        }

        public void WriteAndCompare(int step, string history)
        {
            foreach (var (service, mounts) in _compose.Mounts)
            {
                foreach (var (number, folder) in mounts.SelectMany(mount => Subfolders.Select(sub => mount.Target + sub)).Index())
                {
                    _compose.Write(service, $"{folder}/{service}-{step}-{number}");
                    _pryvd.Write(service, $"{folder}/{service}-{step}-{number}");
                }
            }

            foreach (var service in _compose.Mounts.Keys)
            {
                var (expected, actual) = (_compose.Visible(service), _pryvd.Visible(service));
                var (missing, extra) = (expected.Except(actual).FirstOrDefault(), actual.Except(expected).FirstOrDefault());
                Assert.True(missing is null && extra is null, $"{service} lacks '{missing}' and has '{extra}'\n{history}");
            }
        }

        /// <summary>An anonymous volume is the one that the service had at this path before.</summary>
        private string StorageOf(Project project, ModelService service, Mount mount) =>
            mount.Source switch
            {
                "" => _compose.Mounts.GetValueOrDefault(service.Name)?.Find(old => old.Target == mount.Target)?.Source
                    ?? $"anonymous:{service.Name}",
                ['.', .. var rest] => Folder + rest,
                ['/', ..] => mount.Source,
                var key => project.Names.GetValueOrDefault(key, $"shop_{key}"),
            };

        private static List<Mount> MountsOf(PartSpec part)
        {
            var readOnly = part.Container.GetValueOrDefault(ContainerSettings.ReadOnlyData, []);
            var machine = part.Container.GetValueOrDefault(ContainerSettings.Machine, []).Select(mount => mount.Split(':'));
            return
            [
                .. part.Folders.Select(folder => new Mount($"home/{folder.Value}", folder.Key, readOnly.Contains(folder.Key))),
                .. machine.Select(fields => new Mount(fields[0], fields[1], fields.Length > 2)),
            ];
        }
    }
}
