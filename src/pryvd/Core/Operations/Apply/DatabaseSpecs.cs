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
    /// <exception cref="Grpc.Core.RpcException">An image cannot be replicated.</exception>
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
        where T : ProcessSpec
    {
        process = ConfigOf(process) is { } config
            ? PostgresImage.WithMajor(process, config)
            : process with
            {
                PostgresMajor = before.FirstOrDefault(old => old.Image?.Id == process.Image?.Id)?.PostgresMajor ?? 0,
            };
        return PostgresImage.WithDataInVolume(process, before.FirstOrDefault(old => old.Name == process.Name));
    }
}
