using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Postgres;

/// <summary>
/// Generates the component that runs the replicas of a PostgreSQL part. Every node computes it while applying a command, so the
/// result for a given spec must not change within a command set. The script is therefore not part of it.
/// </summary>
public static class PostgresReplicas
{
    /// <summary>The secret of the project with which followers log in.</summary>
    public const string PasswordKey = "postgres.replication";

    /// <summary>The name under which a template reads replica.sh.</summary>
    public const string ScriptName = "pryvd_postgres_script";

    public const string Alternatives =
        "pryvd replicates the official PostgreSQL image from version 14 on, and images that are built on it and end in its entry "
        + "script. For other data, write 'home: standby' under the project's x-pryvd. For a service without data, write 'nodes: 2'";

    private const string ScriptFile = "pryvd-postgres.sh";
    private const string RunFolder = "/run/pryvd-replica";
    private const int ReadableMode = 0b110_100_100;
    private const int MinStopGraceMs = 30_000;

    /// <summary>The environment variable with which the commits of a hook do not wait for a follower.</summary>
    public static (string Name, string Value) LocalCommits => ("PGOPTIONS", "-c synchronous_commit=local");

    public static string? FindObstacle(PartSpec part)
    {
        if (part.Image is null || !PostgresImage.DataMountsOf(part).Any())
        {
            return $"it is not PostgreSQL with a named volume for its data. {Alternatives}";
        }

        if (part.Container.ContainsKey(ContainerSettings.Entrypoint) || part.Command is [not ("postgres" or ['-', ..]), ..])
        {
            return "it must start through the image's entry point. Remove 'entrypoint', and begin 'command' with 'postgres'";
        }

        return part.Environment.ContainsKey("POSTGRES_INITDB_WALDIR") ? "POSTGRES_INITDB_WALDIR is not supported" : null;
    }

    /// <param name="separate">An element of <see cref="ComponentSpec.Separate"/>.</param>
    public static ComponentSpec Derive(ComponentSpec owner, ComponentSpec separate)
    {
        var part = separate.Parts[0];
        var hooks = Sorted(separate.Hooks);
        foreach (
            var hook in new[]
            {
                HookNames.Follow,
                HookNames.Promote,
                HookNames.Demote,
                HookNames.Position,
                HookNames.Backup,
                HookNames.Archive,
            }
        )
        {
            var timeoutMs = hook is HookNames.Backup or HookNames.Promote ? SpecLimits.DayMs : HookSpec.DefaultTimeoutMs;
            hooks[hook] = new HookSpec(CommandOf(hook), timeoutMs) { Part = part.Name };
        }

        var isLikeOwner = !part.IsReplicated && owner.KeepsData;
        return separate with
        {
            Name = MemberNames.Create(owner.Name, part.Name),
            Parts = [Wrap(part, $"${{{ClusterVariables.Prefix}{PasswordKey}}}")],
            Replicas = part.Replicas,
            Archives = part.Archives,
            Hooks = hooks,
            Resources = part.Resources,
            Home = isLikeOwner ? owner.Home : HomePolicy.Wait,
            StandbyMs = isLikeOwner ? owner.StandbyMs : null,
            StandbyAfterMs = isLikeOwner ? owner.StandbyAfterMs : null,
            StandbyMaxLossMs = isLikeOwner ? owner.StandbyMaxLossMs : null,
            Constraints = owner.Constraints,
            Spread = owner.Spread,
            StaysIn = owner.StaysIn,
            Priority = owner.Priority,
            Backup = owner.Backup,
            // A new follower is healthy only when it has copied the whole database.
            Update = UpdatePolicy.Default with
            {
                DeadlineMs = SpecLimits.DayMs,
            },
        };
    }

    /// <summary>Returns the database as a part of a clone, which has no followers.</summary>
    /// <param name="sharesHome">Whether the data folder also holds another database, so that each needs its own subfolders.</param>
    public static PartSpec ForClone(PartSpec part, bool sharesHome) =>
        Wrap(part, password: "unused", folderSuffix: sharesHome ? $"-{part.Name}" : "");

    /// <summary>Returns the part with replica.sh in front of the image's entry point.</summary>
    private static PartSpec Wrap(PartSpec part, string password, string folderSuffix = "")
    {
        var environment = Sorted(part.Environment);
        environment["REPLICA_PASSWORD"] = password;
        environment["REPLICA_WITHOUT_FOLLOWER"] = ComponentEnumNames.WordOf(part.WithoutFollower);
        environment["REPLICA_STATE"] = ReplicaFolders.MountOf(ReplicaFolders.State);
        environment["REPLICA_ARCHIVE"] = ReplicaFolders.MountOf(ReplicaFolders.Archive);
        environment["REPLICA_RUN"] = RunFolder;
        environment["REPLICA_FOLDERS"] = string.Join('\n', Sorted(part.Folders).Select(mount => $"{mount.Value}={mount.Key}"));

        var settings = Sorted(part.Container);
        settings[ContainerSettings.Entrypoint] = CommandOf("start");
        settings["tmpfs"] = [.. settings.GetValueOrDefault("tmpfs", []), $"{RunFolder}:mode=1777"];

        var own = ReplicaFolders
            .All.Select(folder => KeyValuePair.Create(ReplicaFolders.MountOf(folder), folder + folderSuffix))
            .ToList();
        return part with
        {
            Replicas = 1,
            Archives = false,
            After = new SortedDictionary<string, PartStage>(StringComparer.Ordinal),
            Command = part.Command.Count > 0 ? part.Command : ["postgres"],
            Environment = environment,
            Container = settings,
            Image = part.Image! with { Data = [.. part.Image.Data, .. own.Select(mount => mount.Key)] },
            Folders = Sorted(part.Folders.Concat(own)),
            Files =
            [
                .. part.Files,
                new FileSpec(ScriptFile, $"{{{{ {ScriptName} }}}}", ReadableMode, null, FileChange.Nothing, "", []),
            ],
            Checks =
            [
                new CheckSpec("postgres", CheckKind.Command, "", "", CommandOf("check"), 5_000, 10_000, 3, 1, SpecLimits.WeekMs),
            ],
            Restart = RestartPolicy.Default,
            Stop = new StopPolicy("SIGINT", Math.Max(MinStopGraceMs, part.Stop.GraceMs)),
            UpdateOrder = UpdateOrder.Default,
        };
    }

    private static string[] CommandOf(string action) => ["bash", $"${{{InstanceVariables.Files}}}/{ScriptFile}", action];

    private static SortedDictionary<string, T> Sorted<T>(IEnumerable<KeyValuePair<string, T>> items) =>
        new(items.ToDictionary(), StringComparer.Ordinal);
}
