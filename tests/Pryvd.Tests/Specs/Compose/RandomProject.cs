using System.Globalization;
using Pryvd.Specs.Compose;

namespace Pryvd.Tests.Specs.Compose;

/// <summary>
/// Generates a compose project whose files override, extend and include each other, together with the result that the compose
/// specification prescribes. The reference model is simple: a service has one layer for each definition, and a later layer adds
/// to or replaces the earlier ones.
/// </summary>
internal sealed class RandomProject
{
    private const string Main = "compose.yaml";
    private const string OverrideFile = "compose.override.yaml";
    private const string Common = "common/base.yaml";
    private const string Inner = "inner/compose.yaml";
    private const string Override = "!override";
    private const string Reset = "!reset";

    private static readonly string[] Keys = ["environment", "env_file", "command", "ports", "volumes"];
    private static readonly string[] Sources =
    [
        "./x",
        "./x/",
        "./y/../x",
        "./x/sub",
        "./x/sub/deep",
        "/srv/z",
        "/srv/z/in",
        "data",
        "files",
    ];

    private readonly Random _random;
    private readonly Dictionary<string, List<Layer>> _layers = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<string>> _serviceYaml = new(StringComparer.Ordinal);
    private int _port = 1_000;

    public RandomProject(int seed)
    {
        _random = new Random(seed);
        Files[".env"] = "ONE=first\nSECRETLESS=${ONE}-more\n";
        Files["inner/.env"] = "ONE=inner\nTWO=second\n";
        Files["a.env"] = "A=file\nFROM=${ONE}\nLATE=${OWN}\n";
        Files["b.env"] = "B='single ${ONE}' # comment\nA=${A}+\n";
        Files["common/a.env"] = "C=common\n";
        foreach (var name in new[] { "one", "two", "three" })
        {
            var extended = OneIn(3) ? Common : "";
            if (extended.Length > 0)
            {
                AddLayer(name, $"{name}-base", extended, "common", []);
            }

            AddLayer(
                name,
                name,
                Main,
                "",
                extended.Length > 0 ? [$"    extends: {{ file: ./{Common}, service: {name}-base }}"] : []
            );
        }

        AddLayer("inner", "inner", Inner, "inner", []);
        foreach (var name in _layers.Keys.Where(_ => OneIn(2)).ToList())
        {
            AddLayer(name, name, OverrideFile, "", []);
        }

        foreach (var (file, services) in _serviceYaml)
        {
            Files[file] =
                (file == Main ? $"include: [{Inner}]\n" : "")
                + $"services:\n{string.Concat(services)}"
                + (file == Main ? "volumes: { data: , files: }\n" : "");
        }

        // An included file must declare its own volumes.
        Files[Inner] += "volumes: { data: , files: }\n";
    }

    /// <summary>File contents by path, relative to the main file.</summary>
    public Dictionary<string, string> Files { get; } = new(StringComparer.Ordinal);

    public IEnumerable<string> Services => _layers.Keys;

    /// <summary>Returns the merged values of a service's key, each in its short syntax.</summary>
    public IReadOnlyList<string> ValuesOf(string service, string key)
    {
        var items = new List<string>();
        foreach (var layer in _layers[service].Where(layer => layer.Key == key))
        {
            if (layer.MergeTag == Reset)
            {
                items = [];
            }
            else if (layer.MergeTag == Override || key == "command")
            {
                items = [.. layer.Items];
            }
            else
            {
                items = [.. items, .. layer.Items.Where(item => key != "env_file" || !items.Contains(item))];
            }
        }

        return items;
    }

    /// <summary>Returns the variables of the env files in order, overridden by the service's own environment.</summary>
    public SortedDictionary<string, string> EnvironmentOf(string service)
    {
        var own = ValuesOf(service, "environment")
            .Select(item => item.Split('=', 2))
            .GroupBy(item => item[0])
            .ToDictionary(same => same.Key, same => same.Last()[1], StringComparer.Ordinal);
        var all = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var file in ValuesOf(service, "env_file"))
        {
            // The expected content of each file, after interpolating the variables that it can refer to.
            var before = all.GetValueOrDefault("A", "");
            foreach (
                var (name, value) in file switch
                {
                    "a.env" => new[] { ("A", "file"), ("FROM", "first"), ("LATE", own.GetValueOrDefault("OWN", "")) },
                    "b.env" => [("B", "single ${ONE}"), ("A", (own.GetValueOrDefault("A") ?? before) + "+")],
                    _ => [("C", "common")],
                }
            )
            {
                all[name] = value;
            }
        }

        own.ToList().ForEach(item => all[item.Key] = item.Value);
        return all;
    }

    /// <summary>Returns the source folders by mount target. If a target occurs several times, the last one wins.</summary>
    public SortedDictionary<string, string> VolumesOf(string service)
    {
        var all = new SortedDictionary<string, string>(StringComparer.Ordinal);
        ValuesOf(service, "volumes").Select(item => item.Split(':')).ToList().ForEach(item => all[item[1]] = item[0]);
        return all;
    }

    public ComposeEnvironment ComposeContext =>
        new(
            _ => null,
            path => Files.GetValueOrDefault(StripDotSlash(path)),
            path => Files.ContainsKey(StripDotSlash(path)) ? true : null
        )
        {
            Folder = "/srv/project",
        };

    private static string StripDotSlash(string path) => path.StartsWith("./", StringComparison.Ordinal) ? path[2..] : path;

    private bool OneIn(int oneOf) => _random.Next(oneOf) == 0;

    private T Any<T>(params IReadOnlyList<T> items) => items[_random.Next(items.Count)];

    /// <summary>Adds a random definition of a service to a file.</summary>
    /// <param name="service">The service that the definition applies to.</param>
    /// <param name="name">The name under which the file defines it.</param>
    /// <param name="folder">The folder that the file's paths are relative to.</param>
    /// <param name="extraLines">Additional lines of YAML.</param>
    private void AddLayer(string service, string name, string file, string folder, IReadOnlyList<string> extraLines)
    {
        var layers = _layers.TryGetValue(service, out var known) ? known : _layers[service] = [];
        var lines = new List<string> { $"  {name}:", "    image: x", "    restart: always" };
        foreach (var key in Keys.Where(_ => !OneIn(3)))
        {
            var mergeTag = file == OverrideFile && OneIn(4) ? Any(Override, Reset) : "";
            var items = Enumerable
                .Range(0, _random.Next(1, key == "ports" ? 3 : 4))
                .Select(_ => Item(key, folder))
                .DistinctBy(item => item.Meant.Split(':')[0])
                .DistinctBy(item => key == "volumes" ? item.Meant.Split(':')[1] : item.Meant)
                .ToList();
            layers.Add(new Layer(key, mergeTag, [.. items.Select(item => item.Meant)]));
            lines.AddRange(
                mergeTag == Reset
                    ? [$"    {key}: {Reset} null"]
                    : [$"    {key}: {mergeTag}", .. items.Select(item => $"      - {item.Written}")]
            );
        }

        (_serviceYaml.TryGetValue(file, out var blocks) ? blocks : _serviceYaml[file] = []).Add(
            string.Join('\n', [.. lines, .. extraLines]) + "\n"
        );
    }

    /// <summary>Returns a random value as it is written in the file, and its resolved meaning.</summary>
    private (string Written, string Meant) Item(string key, string folder)
    {
        switch (key)
        {
            case "environment":
                var (name, value) = (
                    Any("A", "B", "OWN", "NUMBER"),
                    Any(
                        ("plain", "plain"),
                        ("${ONE}", "first"),
                        ("${TWO:-none}", folder == "inner" ? "second" : "none"),
                        ("${GONE:-usual}", "usual"),
                        ("$$x", "$x"),
                        ("a=b", "a=b"),
                        ("007", "007")
                    )
                );
                return ($"{name}={value.Item1}", $"{name}={value.Item2}");
            case "env_file":
                var file = folder == "common" ? "common/a.env" : Any("a.env", "b.env");
                return folder switch
                {
                    "inner" => ($"../{file}", file),
                    "common" => ("./a.env", file),
                    _ => (file, file),
                };
            case "command":
                var word = Any("run", "--level=2", "it all", "$$HOME");
                return ($"\"{word}\"", word.Replace("$$", "$", StringComparison.Ordinal));
            case "ports":
                var (address, number, protocol) = (
                    Any("", "10.0.0.1:", "127.0.0.1:"),
                    (++_port).ToString(CultureInfo.InvariantCulture),
                    Any("", "/udp")
                );
                return OneIn(3) && address.Length > 0
                    ? (
                        $"{{ target: {number}, published: \"{number}\", host_ip: {address.TrimEnd(':')}, protocol: {(protocol.Length > 0 ? "udp" : "tcp")} }}",
                        $"{address}{number}:{number}{protocol}"
                    )
                    : ($"\"{address}{number}:{number}{protocol}\"", $"{address}{number}:{number}{protocol}");
            default:
                var (source, target) = (Any(Sources), $"/{Any("a", "b", "c", "d")}");
                var clean = source switch
                {
                    "./x/" or "./y/../x" => "./x",
                    _ => source,
                };
                return (
                    $"\"{source}:{target}{Any("", "/")}\"",
                    $"{(folder.Length > 0 && clean[0] == '.' ? $"./{folder}{clean[1..]}" : clean)}:{target}"
                );
        }
    }

    /// <summary>One definition of a key. Its tag is !override or !reset, or empty if it adds to the earlier layers.</summary>
    private sealed record Layer(string Key, string MergeTag, IReadOnlyList<string> Items);
}
