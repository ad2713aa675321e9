using System.Collections.Concurrent;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Images;
using Pryvd.Agent.Replicas;
using Pryvd.Agent.Runner;
using Pryvd.Guard;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Postgres;

namespace Pryvd.Agent.Conversion;

/// <summary>Gives the data of a PostgreSQL service the major version of its image before it starts. See DESIGN.md.</summary>
/// <param name="completeAsync">Prepares the folders of a start request, and adds its mounts.</param>
internal sealed class DatabaseConverter(
    AgentContext context,
    Func<AgentEvent, ValueTask> post,
    Func<StartRequest, Task<StartRequest>> completeAsync
)
{
    private const int MaxNeedsBytes = 1 << 20;

    private static readonly TimeSpan DescribeTimeout = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<InstanceId, CancellationTokenSource> _running = new();

    /// <summary>The services of an instance share the names of the temporary containers.</summary>
    private readonly UserLocks _locks = new();

    private AgentPaths Paths => context.Self.Paths;

    private ComponentTables Running => context.Session.Store.Read().State.Running;

    /// <summary>Checks a newly installed image against each database that it is about to replace, while that still serves.</summary>
    /// <exception cref="ArtifactException">The conversion would fail.</exception>
    public async Task CheckAsync(AgentEffect.InstallVersion version, CancellationToken cancel)
    {
        var services = Running
            .Assignments.On(context.Self.Node)
            .SelectMany(PartAssignments.For)
            .Where(service => service.Role != InstanceRole.Follower && PostgresImage.MajorOf(service.Spec) > 0)
            .Where(service => VersionKey.For(service) == version.Key);
        foreach (var service in services)
        {
            try
            {
                if (await FindObstacleAsync(service, version.Configuration, cancel) is { } obstacle)
                {
                    throw new ArtifactException(NotConverted(service, obstacle), true);
                }
            }
            catch (Exception failure) when (failure is DriverException or GuardException)
            {
                throw new ArtifactException(failure.Message);
            }
        }
    }

    /// <summary>Returns the work, which <see cref="Cancel"/> can end from now on.</summary>
    public Func<Task> Begin(AgentEffect.Convert effect, CancellationToken stop)
    {
        var instance = effect.Assignment.Instance;
        var cancel = _running[instance] = CancellationTokenSource.CreateLinkedTokenSource(stop);
        return async () =>
        {
            string? error;
            try
            {
                error = await PrepareAsync(effect.Assignment, effect.Configuration, cancel.Token);
            }
            catch (OperationCanceledException) when (!stop.IsCancellationRequested)
            {
                error = "the conversion was cancelled";
            }
            catch (Exception failure)
                when (failure
                        is IOException
                            or UnauthorizedAccessException
                            or DriverException
                            or GuardException
                            or ArtifactException
                )
            {
                error = NotConverted(effect.Assignment, failure.Message);
            }
            finally
            {
                lock (_running)
                {
                    _running.TryRemove(instance, out _);
                    cancel.Dispose();
                }
            }

            await post(new AgentEvent.Converted(instance, error));
        };
    }

    public void Cancel(InstanceId instance)
    {
        lock (_running)
        {
            _ = _running.GetValueOrDefault(instance)?.CancelAsync();
        }
    }

    /// <summary>Deletes the data of other major versions after a day, unless its update is still undecided.</summary>
    public Task PruneAsync()
    {
        var running = Running;
        foreach (var instance in running.Assignments.On(context.Self.Node).Where(running.IsHealthyAndCurrent))
        {
            if (
                running.Components.GetValueOrDefault(instance.Spec.ProjectName) is { Update.IsTrial: false }
                && instance.Spec.ProcessSpecs.Any(process => PostgresImage.MajorOf(process) > 0)
            )
            {
                var beforeMs = context.Session.Time.NowMs - CopyPolicy.DefaultRetentionMs;
                DatabaseFolders.FindKeptBefore(Paths.RootOf(instance), beforeMs).ForEach(CopyStore.Delete);
            }
        }

        return Task.CompletedTask;
    }

    private static string NotConverted(Assignment service, string reason) =>
        $"the data is not converted for PostgreSQL {PostgresImage.MajorOf(service.Spec)}: {reason}";

    /// <summary>A database that does not answer is checked by its conversion instead.</summary>
    private async Task<string?> FindObstacleAsync(Assignment service, Configuration configuration, CancellationToken cancel)
    {
        var earlier = MajorVersions
            .EarlierOf(Running, service)
            .Where(old => old.Major < PostgresImage.MajorOf(service.Spec))
            .ToList();
        if (
            earlier.Count == 0
            || (await context.Driver.ListAsync(cancel)).FirstOrDefault(run => run.Instance == service.Instance && run.End is null)
                is not { } server
            || earlier.Select(old => DatabaseLocation.Measure(Paths, service, old.Service)).FirstOrDefault(size => size > 0)
                is not { } bytes
        )
        {
            return null;
        }

        if (FindShortage(service, bytes) is { } shortage)
        {
            return shortage;
        }

        var needs = await new BoundedCommand(
            ["bash", "-c", ReplicaScripts.Conversion, "conversion", "describe"],
            HookRunner.NoVariables,
            "/"
        )
        {
            Driver = context.Driver,
            Inside = (server.Instance, server.Run),
            Timeout = DescribeTimeout,
            MaxOutput = MaxNeedsBytes,
        }.RunAsync(cancel);
        if (needs.ExitCode != 0)
        {
            return null;
        }

        using var exclusive = await _locks.EnterAsync(service.Instance.Parent, user: "", cancel);
        await using var run = new ConversionRun(context, service, RequestOf(service, configuration, withMachine: false));
        return await run.CheckAsync(ImageOf(VersionKey.For(service)), needs.Output, cancel);
    }

    /// <returns>Why the service must not start, or null.</returns>
    private async Task<string?> PrepareAsync(Assignment service, Configuration configuration, CancellationToken cancel)
    {
        var (home, major) = (Paths.RootOf(service), PostgresImage.MajorOf(service.Spec));
        var (folders, earlier) = (new DatabaseFolders(home, service.Service), MajorVersions.EarlierOf(Running, service).ToList());
        if (earlier.Count == 0 && !folders.Exist)
        {
            return null;
        }

        await context.ExecSessions.CloseShellAsync(service.Instance.Parent);
        using var exclusive = await _locks.EnterAsync(service.Instance.Parent, user: "", cancel);
        using var mirror = await context.Senders.UseForStartAsync(service.Instance.Parent, cancel);
        var request = await completeAsync(RequestOf(service, configuration, withMachine: true));
        await using (var earlierRun = new ConversionRun(context, service, request))
        {
            await earlierRun.RemoveEarlierAsync(cancel);
        }

        folders.Recover();

        var variables = NodeImages.EnvironmentOf(request.Container!.Version, request.Environment);
        var data = Path.GetFullPath(variables.GetValueOrDefault("PGDATA") ?? PostgresImage.DataDirectoryOf(service.Spec), "/")
            .TrimEnd('/');
        if (DatabaseLocation.FindVolume(request.Container, data) is not { } volume)
        {
            return null;
        }

        var root = volume.Source[home.Length..];
        var target = root + data[volume.Target.Length..];
        var found = earlier
            .SelectMany(old =>
                DatabaseLocation.CandidatesOf(old.Service, service).Where(path => folders.MajorOf(path) == old.Major)
            )
            .Prepend(target)
            .FirstOrDefault(path => folders.MajorOf(path) > 0);
        if (found is null || earlier.Find(old => old.Major == folders.MajorOf(found)) is not { } source)
        {
            return null;
        }

        if (source.Major > major)
        {
            await post(new AgentEvent.Converting(service.Instance, $"returns to its data of PostgreSQL {major}"));
            return Return(service, folders, found, target, root);
        }

        var title = $"converts its data from PostgreSQL {source.Major} to {major}";
        await post(new AgentEvent.Converting(service.Instance, title));
        var error = FindShortage(service, DirectoryTree.Size($"{home}{found}/base"));
        try
        {
            error ??= await LoadAsync(service, request, source, new ContainerMount(home + found, data), folders, title, cancel);
            if (error is null)
            {
                folders.Switch(found, kept: null, target, root, context.Session.Time.NowMs);
            }
        }
        finally
        {
            folders.Recover();
        }

        return error is null ? null : NotConverted(service, error);
    }

    /// <summary>Puts the data from before a conversion back. That loses the later writes, so a user must have chosen it.</summary>
    private string? Return(Assignment service, DatabaseFolders folders, string current, string target, string volume)
    {
        var (major, newer) = (PostgresImage.MajorOf(service.Spec), folders.MajorOf(current));
        if (folders.FindKept(major) is not { } kept)
        {
            return $"the data is of PostgreSQL {newer}, and that of version {major} is not kept on this node. Deploy version "
                + $"{newer} again, or restore an earlier backup";
        }

        var sinceMs = Math.Max(folders.SwitchedMs, service.History.ReplacedMs);
        if (!folders.IsUnused(current) && !MajorVersions.IsReturnConfirmed(Running, service, sinceMs))
        {
            return $"the data is of PostgreSQL {newer}, which has already run. Deploy that version again, or restore an earlier backup";
        }

        folders.Switch(current, kept, target, volume, context.Session.Time.NowMs);
        return null;
    }

    private async Task<string?> LoadAsync(
        Assignment service,
        StartRequest request,
        EarlierDatabase source,
        ContainerMount data,
        DatabaseFolders folders,
        string title,
        CancellationToken cancel
    )
    {
        var spec = source.Service is PartSpec part ? PartAssignments.SpecOf(source.Version.Spec, part) : source.Version.Spec;
        var key = new VersionKey(service.Instance.Component, source.Version.Version, VersionKey.ContentOf(spec));
        context.Versions.Folders.Acquire(key);
        try
        {
            await context.Versions.InstallAsync(key, spec, Configuration.None, _ => { }, cancel);
            await using var run = new ConversionRun(context, service, request);
            return await run.LoadAsync(
                (ImageOf(key), spec),
                ImageOf(VersionKey.For(service)),
                data,
                folders.CreateLoading(),
                step => post(new AgentEvent.Converting(service.Instance, $"{title}: {step}")),
                cancel
            );
        }
        finally
        {
            context.Versions.Folders.Release(key);
        }
    }

    private string? FindShortage(Assignment service, long bytes)
    {
        var (needed, free) = (
            bytes + MajorVersions.WalBytes,
            new DriveInfo(Paths.HomesOf(service.Instance.Component)).AvailableFreeSpace
        );
        return free < needed
            ? $"it needs {Quantities.FormatApproximateSize(needed)}, and the disk has {Quantities.FormatApproximateSize(free)} free"
            : null;
    }

    private StartRequest RequestOf(Assignment service, Configuration configuration, bool withMachine)
    {
        var request = StartRequestBuilder.Create(
            service,
            context.Self,
            context.Session.Epoch,
            configuration,
            run: 0,
            leaseEndBootMs: null
        );
        var settings = request.Container!.Settings.Where(setting => withMachine || setting.Key != ContainerSettings.Machine);
        return request with { Container = request.Container with { Settings = settings.ToDictionary() } };
    }

    private ImageInfo ImageOf(VersionKey key) =>
        ImageInfo.Read(Paths.Version(key)) ?? throw new FileNotFoundException($"The image of {key} is not ready on this node.");
}
