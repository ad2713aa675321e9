using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Model.Components;
using ImageConfig = Pryv.V1.ImageConfig;

namespace Pryvd.Model.Postgres;

/// <summary>Recognizes the official PostgreSQL image and those that are built on it.</summary>
public static partial class PostgresImage
{
    private const int MinReplicatedMajor = 14;
    private const int FirstVersionedPathMajor = 18;
    private const string DataVariable = "PGDATA";
    private const string Server = "postgres";

    /// <summary>Has one line for each word with which replica.sh starts the server. Absent for the official image.</summary>
    private const string ProgramVariable = "REPLICA_PROGRAM";
    private const string DataRoot = "/var/lib/postgresql";
    private const string UnversionedPath = DataRoot + "/data";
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
            : before.Name == now.Name && !HasDataOnNode(before) && !HasDataOnNode(now);

        static bool HasDataOnNode(ProcessSpec process) =>
            HostMount.AllIn(process.Container).Any(mount => IsWithin(DataDirectoryOf(process), mount.Target));
    }

    /// <summary>Returns the data directory that the file names, or else that of the official image.</summary>
    public static string DataDirectoryOf(ProcessSpec process) =>
        process.Environment.GetValueOrDefault(DataVariable)?.TrimEnd('/')
        ?? (MajorOf(process) is >= FirstVersionedPathMajor and var major ? $"{DataRoot}/{major}/docker" : UnversionedPath);

    /// <summary>
    /// From version 18 on, the image keeps its data beside the path at which earlier versions had their volume. A service that still
    /// mounts the volume there keeps its data in it.
    /// </summary>
    /// <param name="before">The deployed service. If it has run without the variable, its data is not in that volume.</param>
    public static T WithDataInVolume<T>(T process, ProcessSpec? before)
        where T : ProcessSpec
    {
        if (!MissesVolume(process) || (before is not null && MissesVolume(before)))
        {
            return process;
        }

        var environment = new SortedDictionary<string, string>(process.Environment.ToDictionary(), StringComparer.Ordinal)
        {
            [DataVariable] = UnversionedPath,
        };
        return process with { Environment = environment };

        static bool MissesVolume(ProcessSpec spec) =>
            MajorOf(spec) >= FirstVersionedPathMajor
            && !spec.Environment.ContainsKey(DataVariable)
            && DataMountsOf(spec).Select(mount => mount.Key).SequenceEqual([UnversionedPath]);
    }

    /// <summary>Whether the command is that of the image, with options at most.</summary>
    public static bool StartsServer(ProcessSpec process) => process.Command is [] or [Server or ['-', ..], ..];

    /// <summary>Returns the server's options in a command, or none if the command starts another program.</summary>
    public static IEnumerable<string> OptionsIn(IReadOnlyList<string> command) =>
        command is [['-', ..], ..] ? command : command.Skip(command is [Server, ..] ? 1 : command.Count);

    /// <summary>Returns the words with which an image starts its server, so that options can follow.</summary>
    public static IEnumerable<string> ServerProgramOf(ImageConfig config) =>
        [
            .. config.Entrypoint is [] or [_, "-c", _] ? ["docker-entrypoint.sh"] : config.Entrypoint.ToList(),
            Server,
            .. OptionsIn([.. config.Command]),
        ];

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
