using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Model.Components;
using ImageConfig = Pryv.V1.ImageConfig;

namespace Pryvd.Model.Postgres;

/// <summary>Recognizes the official PostgreSQL image and those that are built on it.</summary>
public static partial class PostgresImage
{
    private const int MinReplicatedMajor = 14;
    private const string DataVariable = "PGDATA";
    private const string Server = "postgres";

    /// <summary>Has one line for each word with which replica.sh starts the server. Absent for the official image.</summary>
    private const string ProgramVariable = "REPLICA_PROGRAM";
    private const string DataRoot = "/var/lib/postgresql";
    private const string TimescaleRoot = "/home/postgres/pgdata";

    /// <summary>Returns the major version, or 0 if the program is not known to be PostgreSQL.</summary>
    public static int MajorOf(ProcessSpec process) =>
        process.PostgresMajor > 0
            ? process.PostgresMajor
            : Number(VersionInName().Match(process.Image?.Name ?? "").Groups[1].Value);

    public static bool IsDatabase(PartSpec part) => MajorOf(part) > 0 && DataMountsOf(part).Any();

    /// <summary>Immich's image refuses to start on a FUSE mount, which a mirror is, unless this variable is set.</summary>
    public static (string Name, string Value)? VariableForMirror(ImageSpec image) =>
        ImmichName().IsMatch(image.Name) ? ("IGNORE_DATABASE_FSTYPE", "true") : null;

    /// <summary>Records the major version if the image's name does not tell it, as with <c>postgres:latest</c>.</summary>
    public static T WithMajor<T>(T process, ImageConfig config)
        where T : ProcessSpec =>
        Number(VariableOf(config, "PG_MAJOR")) is > 0 and var major && major != MajorOf(process)
            ? process with
            {
                PostgresMajor = major,
            }
            : process;

    /// <summary>Returns the named folders, by container path, that may contain the data directory.</summary>
    public static IEnumerable<KeyValuePair<string, string>> DataMountsOf(ProcessSpec part) =>
        part.Folders.Where(mount =>
            part.Environment.TryGetValue(DataVariable, out var data)
                ? IsWithin(data, mount.Key)
                : DefaultMount().IsMatch(mount.Key)
        );

    public static bool HaveSameDataDirectory(PartSpec one, PartSpec other) =>
        DataMountsOf(one).ToHashSet().SetEquals(DataMountsOf(other))
        && one.Environment.GetValueOrDefault(DataVariable) == other.Environment.GetValueOrDefault(DataVariable);

    /// <summary>Whether another major version would be started on the same volume.</summary>
    public static bool IsMajorChange(ProcessSpec before, ProcessSpec now)
    {
        var (from, to) = (MajorOf(before), MajorOf(now));
        if (from == 0 || to == 0 || from == to || now.Image!.Name.Contains("pgautoupgrade", StringComparison.Ordinal))
        {
            return false;
        }

        var folders = DataMountsOf(before).Select(mount => mount.Value).ToList();
        return folders.Count > 0
            ? DataMountsOf(now).Any(mount => folders.Contains(mount.Value))
            : before.Name == now.Name && !DataMountsOf(now).Any() && before.Image!.Data.Any(path => IsWithin(path, DataRoot));
    }

    /// <summary>Records the image's ENTRYPOINT and CMD in a database, because replica.sh takes their place in the container.</summary>
    public static PartSpec WithStart(PartSpec part, ImageConfig config)
    {
        IReadOnlyList<string> command = part.Command.Count > 0 ? [] : [.. config.Command.Select(Placeholders.Escape)];
        var isScript = command is [not (Server or ['-', ..]), ..];
        if (!isScript && command is not ([] or [Server]))
        {
            part = part with { Command = command };
        }

        string[] program = [.. config.Entrypoint.Select(Placeholders.Escape), .. isScript ? command : [Server]];
        if (program is ["docker-entrypoint.sh" or "/usr/local/bin/docker-entrypoint.sh", Server])
        {
            return part;
        }

        var environment = new SortedDictionary<string, string>(part.Environment.ToDictionary(), StringComparer.Ordinal);
        environment.TryAdd(ProgramVariable, string.Join('\n', program));
        return part with { Environment = environment };
    }

    /// <summary>Returns the words with which a database starts its server, or none if it starts like the official image.</summary>
    public static string[] ProgramOf(PartSpec part) => part.Environment.GetValueOrDefault(ProgramVariable)?.Split('\n') ?? [];

    /// <summary>Whether the image's CMD is a script. Unlike an entry point, such a script often ignores its arguments.</summary>
    public static bool StartsThroughScript(PartSpec part) => ProgramOf(part) is [.., not Server];

    /// <summary>Returns why the image cannot run as a replica, or null.</summary>
    /// <param name="config">Null if the file names content that the cluster already has.</param>
    public static string? FindObstacle(PartSpec part, ImageConfig? config)
    {
        // An entry point in shell form would drop the server's options.
        var hasEntryPoint = config is null || config.Entrypoint is not ([] or [_, "-c", _]);
        if (MajorOf(part) < MinReplicatedMajor || !hasEntryPoint)
        {
            return $"the image {part.Image!.Name} is not supported. {PostgresReplicas.Alternatives}";
        }

        if (config is null)
        {
            return null;
        }

        var data = part.Environment.GetValueOrDefault(DataVariable) ?? VariableOf(config, DataVariable);
        var mount = part.Image!.Data.Concat(config.Volumes)
            .Where(path => IsWithin(data, path))
            .MaxBy(path => path.TrimEnd('/').Length);
        return mount is not null && part.Folders.ContainsKey(mount)
            ? null
            : $"the image keeps the database in {data}, and no named volume is mounted at {mount ?? data}";
    }

    private static bool IsWithin(string path, string folder) =>
        $"{path}/".StartsWith($"{folder.TrimEnd('/')}/", StringComparison.Ordinal);

    private static string VariableOf(ImageConfig config, string name) =>
        config.Environment.LastOrDefault(line => line.StartsWith($"{name}=", StringComparison.Ordinal))?[(name.Length + 1)..]
        ?? "";

    private static int Number(string text) =>
        byte.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;

    [GeneratedRegex(@"(?:^|/)(?:(?:postgres|postgis):|(?:pgvector|timescaledb(?:-ha)?):(?:[^@]*-)?pg)([1-9][0-9])(?:$|[.@-])")]
    private static partial Regex VersionInName();

    [GeneratedRegex("immich(-app)?[/-]postgres")]
    private static partial Regex ImmichName();

    [GeneratedRegex("^(" + DataRoot + "(/data|/[0-9]+(/docker)?)?|" + TimescaleRoot + "(/data)?)$")]
    private static partial Regex DefaultMount();
}
