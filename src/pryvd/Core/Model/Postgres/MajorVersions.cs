using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Postgres;

/// <summary>A PostgreSQL service that gets another major version on the same data.</summary>
public sealed record MajorChange(ProcessSpec Before, ProcessSpec Now)
{
    public int From => PostgresImage.MajorOf(Before);

    public int To => PostgresImage.MajorOf(Now);

    public bool IsUpgrade => To > From;
}

/// <summary>A PostgreSQL service as a retained version describes it.</summary>
public sealed record EarlierDatabase(ComponentVersion Version, ProcessSpec Service)
{
    public int Major => PostgresImage.MajorOf(Service);
}

/// <summary>Finds the changes of PostgreSQL's major version, which cannot read the files of another.</summary>
public static class MajorVersions
{
    /// <summary>The load needs this much for its WAL, beside the size of the tables.</summary>
    public const long WalBytes = 512 << 20;

    public static IEnumerable<MajorChange> Between(ComponentSpec before, ComponentSpec now) =>
        from service in ServersOf(now)
        from old in ServersOf(before)
        where PostgresImage.IsMajorChange(old, service)
        select new MajorChange(old, service);

    public static bool Differ(ComponentSpec before, ComponentSpec now) => Between(before, now).Any();

    /// <summary>Returns the changes that a deploy makes, also to the data of a deleted component.</summary>
    public static IEnumerable<MajorChange> OfDeploy(ComponentTables running, ComponentSpec spec) =>
        running.Versions.ForComponent(spec.Name) is [.., var last] ? Between(last.Spec, spec) : [];

    /// <summary>Returns the versions of a service whose data has another format, the newest first. A clone has those of its source.</summary>
    public static IEnumerable<EarlierDatabase> EarlierOf(ComponentTables running, Assignment service) =>
        from version in HistoryOf(running, service).Reverse()
        from change in Between(version.Spec, (service.Parent ?? service).Spec)
        where service.Parent is null || change.Now.Name == service.Service
        select new EarlierDatabase(version, change.Before);

    /// <summary>Whether a user has confirmed since that time that the service returns to its earlier major version.</summary>
    public static bool IsReturnConfirmed(ComponentTables running, Assignment service, long sinceMs)
    {
        var versions = running.Versions.ForComponent((service.Parent ?? service).Spec.ProjectName);
        return versions
            .Zip(versions.Skip(1))
            .Where(pair => pair.Second.TimeMs > sinceMs && (pair.Second.IsApply || pair.Second.IsRollback))
            .SelectMany(pair => Between(pair.First.Spec, pair.Second.Spec))
            .Any(change => !change.IsUpgrade && (service.Parent is null || change.Now.Name == service.Service));
    }

    private static IEnumerable<ComponentVersion> HistoryOf(ComponentTables running, Assignment service)
    {
        var spec = (service.Parent ?? service).Spec;
        var source = running.Components.GetValueOrDefault(spec.Cloned?.Of ?? "")?.Spec.ProjectName ?? "";
        return running.Versions.ForComponent(source).Concat(running.Versions.ForComponent(spec.ProjectName));
    }

    /// <summary>A service with a command of its own is only a tool if it has no data, or shares the volume of a server.</summary>
    private static List<ProcessSpec> ServersOf(ComponentSpec spec)
    {
        var all = spec.WithAllParts().ProcessSpecs.Where(process => PostgresImage.MajorOf(process) > 0).ToList();
        var served = all.Where(PostgresImage.StartsServer).SelectMany(VolumesOf).ToList();
        return all.FindAll(process => PostgresImage.StartsServer(process) || VolumesOf(process).Except(served).Any());

        static IEnumerable<string> VolumesOf(ProcessSpec process) =>
            PostgresImage.DataMountsOf(process).Select(mount => mount.Value);
    }
}
