using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;
using Pryvd.Rpc;
using Pryvd.Specs.Compose;
using ImageConfig = Pryv.V1.ImageConfig;

namespace Pryvd.Operations;

/// <summary>Checks and completes the databases of a spec, with what only the request knows about their images.</summary>
internal sealed class DatabaseSpecs(ClusterState state, IEnumerable<Pryv.V1.ComponentFile> files)
{
    /// <summary>Returns the spec in its stored form.</summary>
    /// <exception cref="Grpc.Core.RpcException">An image cannot be replicated, or cannot read the existing data.</exception>
    public ComponentSpec Complete(ComponentSpec spec, bool isCompose)
    {
        var current = state.Running.Components.GetValueOrDefault(spec.Name);
        var before = current is null ? [] : current.Spec.WithAllParts().ProcessSpecs;
        spec =
            spec.Parts.Count == 0
                ? WithMajor(spec, before)
                : spec with
                {
                    Parts = [.. spec.Parts.Select(part => WithMajor(part, before))],
                };
        RequireSameMajor(spec, current);
        spec = SeparateParts.Split(state.Running, WithStarts(spec));
        foreach (var part in spec.DatabaseParts().Where(IsResolved))
        {
            if ((PostgresImage.FindObstacle(part, ConfigOf(part)) ?? FindStartObstacle(part, current?.Spec)) is { } obstacle)
            {
                var feature = part is { Archives: true, IsReplicated: false } ? "an archive" : "replicas";
                throw Errors.Invalid($"{part.Name} cannot have {feature}: {obstacle}.");
            }
        }

        var mayStartAnywhere =
            isCompose
            && spec is { Home: not HomePolicy.Wait, HasDatabases: true }
            && spec.DatabaseParts().All(part => part.IsReplicated)
            && HasNoFiles(spec);
        return mayStartAnywhere
            ? spec with
            {
                Home = HomePolicy.Anywhere,
                StandbyMs = null,
                StandbyAfterMs = null,
                StandbyMaxLossMs = null,
            }
            : spec;
    }

    /// <summary>Whether the main member is known to lose nothing if it starts with an empty data folder.</summary>
    public bool HasNoFiles(ComponentSpec spec)
    {
        var current = state.Running.Components.GetValueOrDefault(spec.Name)?.Spec;
        return spec is { Parts.Count: > 0, StaysIn: "" }
            && !state.Running.OrphanedHomes.ContainsKey(new InstanceId(spec.Name, 0))
            && spec.Parts.All(part => part.IsCache || !KeepsData(part, current))
            && !HasUnusedVolumes(current, spec);
    }

    /// <summary>The command line validates a file with placeholders before it builds or pulls the images.</summary>
    private static bool IsResolved(PartSpec part) => part.Image is not null && part.Artifact!.Sha256.Any(digit => digit != '0');

    private ImageConfig? ConfigOf(ProcessSpec process) =>
        files
            .SelectMany(file => file.Artifacts.Values)
            .FirstOrDefault(content => content.Config is not null && content.ImageId == process.Image?.Id)
            ?.Config;

    private ComponentSpec WithStarts(ComponentSpec spec)
    {
        var split = SeparateParts.Split(state.Running, spec);
        var parts = spec.Parts.Select(part =>
            split.HasDatabase(part.Name) && ConfigOf(part) is { } config ? PostgresImage.WithStart(part, config) : part
        );
        return spec with { Parts = [.. parts] };
    }

    /// <summary>Only a start shows whether a script passes the server's options on, and a database in use must not find out.</summary>
    private static string? FindStartObstacle(PartSpec part, ComponentSpec? current)
    {
        var (program, old) = (
            PostgresImage.ProgramOf(part),
            current?.WithAllParts().Parts.FirstOrDefault(item => item.Name == part.Name)
        );
        return old is not null && PostgresImage.StartsThroughScript(part) && !program.SequenceEqual(PostgresImage.ProgramOf(old))
            ? "its image has a command of its own, which pryvd does not try on existing data. Add 'command: postgres'"
            : null;
    }

    private bool KeepsData(PartSpec part, ComponentSpec? current)
    {
        // A request has no image for a service that it leaves unchanged.
        var isKnownStateless = current is { KeepsData: false } && files.Any(file => file.KeptServices.Contains(part.Name));
        if (
            ConfigOf(part) is null
            && current is { KeepsData: false }
            && current.Parts.Any(old => old.Image?.Id == part.Image?.Id)
        )
        {
            return !isKnownStateless && (part.Image is not { Data.Count: 0 } || StandIns.WritesData(part));
        }

        return !isKnownStateless
            && (part.Image is not { Data.Count: 0 } || StandIns.WritesData(part) || ConfigOf(part) is not { Volumes.Count: 0 });
    }

    /// <summary>
    /// Whether the data folder has volumes that no service mounts any more. The folder must then keep moving with its instance,
    /// because a later version may mount them again.
    /// </summary>
    private bool HasUnusedVolumes(ComponentSpec? current, ComponentSpec next)
    {
        if (current is not { KeepsData: true })
        {
            return false;
        }

        var recorded = ProjectRecord.Find(state, next.Name)?.Sources.Values.Where(folder => folder.IsWritten) ?? [];
        var written = current.Parts.Where(DataSet.WritesFiles).SelectMany(part => part.Folders.Values);
        var mounted = next.WithAllParts().Parts.SelectMany(part => part.Folders.Values);
        return recorded.Select(folder => folder.Name).Concat(written).Select(VolumeOf).Except(mounted.Select(VolumeOf)).Any();

        static string VolumeOf(string folder) => folder.Split('/')[0];
    }

    private T WithMajor<T>(T process, IReadOnlyList<ProcessSpec> before)
        where T : ProcessSpec =>
        ConfigOf(process) is { } config
            ? PostgresImage.WithMajor(process, config)
            : process with
            {
                PostgresMajor = before.FirstOrDefault(old => old.Image?.Id == process.Image?.Id)?.PostgresMajor ?? 0,
            };

    private void RequireSameMajor(ComponentSpec spec, Component? current)
    {
        // The data of a stopped component may have been upgraded by hand, and a crashing one may have the wrong version now.
        var databases = Project.Find(state.Running, spec.Name)?.Databases ?? [];
        var working = databases
            .Select(member => member.Name)
            .Prepend(spec.Name)
            .SelectMany(state.Running.Assignments.ForComponent)
            .Where(item => current is { Stopped: false } && item is { HomeMade: true, Spec.KeepsData: true })
            .Where(item => state.Running.StatusOf(item)?.State is not (InstanceState.CrashLoop or InstanceState.Backoff))
            .Select(item => item.Spec);

        // Followers cannot be upgraded, and one of them could take over with the old files.
        var replicated = databases.Select(member => member.Spec).Where(item => item.IsReplicated);
        foreach (var old in working.Concat(replicated).SelectMany(item => item.ProcessSpecs))
        {
            if (spec.ProcessSpecs.FirstOrDefault(process => PostgresImage.IsMajorChange(old, process)) is not { } now)
            {
                continue;
            }

            var target = spec.Parts.Count > 0 ? $"{spec.Name}/{old.Name}" : spec.Name;
            var (from, to) = (PostgresImage.MajorOf(old), PostgresImage.MajorOf(now));
            var user = old.Environment.GetValueOrDefault("POSTGRES_USER", "postgres");
            throw Errors.Conflict(
                $"Nothing was changed: {target} has data of PostgreSQL {from}, which PostgreSQL {to} cannot read. To upgrade:\n"
                    + $"  1. Keep {old.Name} at version {from}. Add {old.Name}{to} with the new image and a new volume, remove the "
                    + "services that write to the database, and apply.\n"
                    + $"  2. pryvd exec -T {target} pg_dumpall -U {user} | pryvd exec -T {target}{to} psql -U {user} -d postgres\n"
                    + $"  3. Add the services again with {old.Name}{to} as their host, remove {old.Name}, and apply.\n"
                    + $"To use pg_upgrade instead, remove any 'replicas' and apply. Then stop {spec.Name}, apply the new image, upgrade "
                    + "the files, and start it."
            );
        }
    }
}
