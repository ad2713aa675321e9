using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Pryvd.Agent.Storage;

/// <summary>
/// Turns a home that is a plain folder on Btrfs into a subvolume, just before its instance starts. The files are reflinked into
/// a new subvolume, and one atomic rename exchanges the two folders. Anything that uses or changes the home in the meantime
/// cancels the conversion. The previous folder is retained like any other replaced data.
/// </summary>
internal sealed class SubvolumeConverter(AgentContext context)
{
    /// <summary>The instance is down during a conversion, so larger homes are left to a move.</summary>
    private const int MaxEntries = 50_000;

    private static readonly TimeSpan CopyTimeout = TimeSpan.FromSeconds(15);

    private readonly Lock _lock = new();

    /// <summary>One entry for each process or hook that is being started, and that the driver may not list yet.</summary>
    private readonly List<InstanceId> _starting = [];

    /// <summary>The conversions in progress. Removing an instance cancels its conversion.</summary>
    private readonly HashSet<InstanceId> _converting = [];

    /// <summary>Homes that are not tried again, so that they do not delay every restart.</summary>
    private readonly HashSet<InstanceId> _failed = [];

    /// <summary>The space that the previous folder of each recent conversion can come to use before it expires.</summary>
    private readonly Dictionary<InstanceId, (long Bytes, long UntilMs)> _reserved = [];

    private ILogger Logger => context.Session.Context.Logger;

    /// <summary>Runs an action that starts a process of the instance. No conversion finishes while the action runs.</summary>
    public async Task ExcludeAsync(InstanceId instance, Func<Task> start)
    {
        lock (_lock)
        {
            _starting.Add(instance.Parent);
            _converting.Remove(instance.Parent);
        }

        try
        {
            await start();
        }
        finally
        {
            lock (_lock)
            {
                _starting.Remove(instance.Parent);
            }
        }
    }

    /// <summary>
    /// Converts the home if the instance has a standby and none of its processes runs. A failure is logged and leaves the home as
    /// it was. Calls for the same instance must not overlap.
    /// </summary>
    public async Task TryConvertAsync(InstanceId instance, CancellationToken cancel)
    {
        var (home, copy) = (context.Self.Paths.Home(instance), context.Self.Paths.NewSubvolume(instance));
        try
        {
            CleanUp(instance);
            if (IsPlainFolderOnBtrfs(home) && TryBegin(instance) && !await IsRunningAsync(instance, cancel))
            {
                await ConvertAsync(instance, home, copy, cancel);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or DriverException)
        {
            lock (_lock)
            {
                _failed.Add(instance);
            }

            Logger.LogWarning(
                "The data folder of {Instance} could not be turned into a Btrfs subvolume: {Reason}. Its standby still works, "
                    + "with longer pauses. Moving the instance converts the folder.",
                instance,
                failure.Message.TrimEnd('.')
            );
        }
        finally
        {
            lock (_lock)
            {
                _converting.Remove(instance);
            }
        }
    }

    /// <summary>
    /// Deals with the second folder of a conversion that has ended or was interrupted. Before the exchange, it is an unfinished
    /// copy. Afterwards, it is the previous home. Must not overlap with <see cref="TryConvertAsync"/> for the same instance.
    /// </summary>
    public void CleanUp(InstanceId instance)
    {
        var folder = context.Self.Paths.NewSubvolume(instance);
        if (Subvolumes.IsSubvolume(folder))
        {
            CopyStore.Delete(folder);
        }
        else if (Directory.Exists(folder))
        {
            var expiresMs = context.Session.Time.NowMs + CopyPolicy.DefaultRetentionMs;
            CopyStore.SetTerms(folder, new RetentionTerms(CopyReason.Replaced, expiresMs));
            CopyStore.PutAside(folder, context.Self.Paths.Home(instance));
        }
    }

    /// <summary>Returns the instances whose conversion has a second folder; see <see cref="CleanUp"/>.</summary>
    public IReadOnlyList<InstanceId> FindUnfinished()
    {
        var paths = context.Self.Paths;
        return
        [
            .. CopyCatalog
                .ComponentFolders(paths)
                .SelectMany(folder => Directory.GetDirectories(folder, $"*{AgentPaths.NewSubvolumeSuffix}"))
                .Select(folder => CopyCatalog.Classify(default, Path.GetRelativePath(paths.Homes, folder)).Instance)
                .OfType<InstanceId>(),
        ];
    }

    private static bool IsPlainFolderOnBtrfs(string home) =>
        FileStat.FromPath(home) is { IsFolder: true, IsMountPoint: false }
        && FileSystem.KindOf(home) == FileSystemKind.Btrfs
        && !Subvolumes.IsSubvolume(home);

    /// <summary>
    /// The previous folder keeps the overwritten blocks until it expires, so the data can take twice its size. A tenth of the
    /// disk must stay free even then. Reflinks use almost no space at first, so the free space does not yet show what other
    /// conversions need.
    /// </summary>
    private bool TryReserveSpace(InstanceId instance, string home, long bytes)
    {
        var (disk, nowMs) = (new DataDisk(home), context.Session.Time.NowMs);
        var available = disk.AvailableFreeSpace - (disk.TotalSize / 10);
        lock (_lock)
        {
            var others = _reserved.Where(other => other.Key != instance && other.Value.UntilMs > nowMs);
            if (others.Sum(other => other.Value.Bytes) + bytes > available)
            {
                return false;
            }

            _reserved[instance] = (bytes, nowMs + CopyPolicy.DefaultRetentionMs);
            return true;
        }
    }

    private bool TryBegin(InstanceId instance)
    {
        lock (_lock)
        {
            return !_failed.Contains(instance)
                && !_starting.Contains(instance)
                && IsEligible(instance)
                && _converting.Add(instance);
        }
    }

    private bool IsEligible(InstanceId instance)
    {
        var state = context.Session.Store.Read().State;
        return state.Running.Assignments.Find(instance) is { Standby: not null, Wanted: true } assignment
            && assignment.Node == context.Self.Node
            && !Standbys.WantsMirror(assignment.Spec)
            && JobRules.OpenJobOn(state, instance) is null
            && !context.ExecSessions.AnyIn(instance);
    }

    private async Task<bool> IsRunningAsync(InstanceId instance, CancellationToken cancel) =>
        (await context.Driver.ListAsync(cancel)).Any(run => run.Instance.Parent == instance && run.End is null);

    private async Task ConvertAsync(InstanceId instance, string home, string copy, CancellationToken cancel)
    {
        MountTable.RequireNoMount(home);
        if (!await IsUnusedAsync(instance, home, cancel))
        {
            return;
        }

        var original = FolderFingerprint.Read(home, MaxEntries);
        if (!TryReserveSpace(instance, home, original.Bytes))
        {
            throw new IOException("the disk has no space for a second copy of the data");
        }

        try
        {
            await CopyAsync(home, copy, cancel);
            if (!await IsUnusedAsync(instance, home, cancel))
            {
                return;
            }

            if (TryExchange(instance, home, copy, original))
            {
                Logger.LogInformation("The data folder of {Instance} is now a Btrfs subvolume.", instance);
            }
            else
            {
                LogPostponed(instance, "it was used during the conversion");
            }
        }
        finally
        {
            CleanUp(instance);
        }
    }

    private async Task<bool> IsUnusedAsync(InstanceId instance, string home, CancellationToken cancel)
    {
        string[] command = [.. OwnProgram.Command, FolderUsers.Verb, home];
        var environment = OwnProgram.Variables.ToDictionary();
        var end = await RunAsync(new BoundedCommand(command, environment, "/") { Timeout = CopyTimeout }, cancel);
        if (end.ExitCode != 0)
        {
            LogPostponed(instance, end.LastLine.Length > 0 ? end.LastLine : "its users could not be listed");
        }

        return end.ExitCode == 0;
    }

    private void LogPostponed(InstanceId instance, string reason) =>
        Logger.LogInformation(
            "The data folder of {Instance} becomes a Btrfs subvolume at a later restart, because {Reason}.",
            instance,
            reason
        );

    private async Task CopyAsync(string home, string copy, CancellationToken cancel)
    {
        if (!Subvolumes.TryCreate(copy))
        {
            throw new IOException($"{copy} could not be created");
        }

        await SharedCopy.FillAsync(context.Driver, home, copy, CopyTimeout, cancel);
        DurableFile.FlushAll(copy);
    }

    private Task<CommandOutcome> RunAsync(BoundedCommand command, CancellationToken cancel) =>
        (command with { Driver = context.Driver, Timeout = CopyTimeout, MaxOutput = 500, IncludesStderr = true }).RunAsync(
            cancel
        );

    private bool TryExchange(InstanceId instance, string home, string copy, FolderFingerprint original)
    {
        var copied = FolderFingerprint.Read(copy, MaxEntries);
        lock (CopyStore.RenameLock)
        {
            if (FolderFingerprint.Read(home, MaxEntries).Versions != original.Versions)
            {
                return false;
            }

            if (copied.Attributes != original.Attributes)
            {
                throw new IOException("the copy differs from the original");
            }

            lock (_lock)
            {
                if (!_converting.Contains(instance) || !IsEligible(instance))
                {
                    return false;
                }

                CopyStore.Exchange(home, copy);
                return true;
            }
        }
    }
}
