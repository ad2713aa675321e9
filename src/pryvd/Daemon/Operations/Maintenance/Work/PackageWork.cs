using System.Text;
using Grpc.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Store;

namespace Pryvd.Operations.Work;

/// <summary>
/// Watches for this machine's security updates, and installs them for a maintenance window. A daemon that is no systemd service
/// does not own its machine, and never runs the package manager.
/// </summary>
internal sealed class PackageWork(AgentContext context, LocalStore local, JobProcess processes)
{
    private const string Key = "security-updates";
    private const string ProblemsKey = "patching";
    private const string NoService = "its daemon is not a systemd service";
    private const string KernelRemedy = "Boot or remove that kernel";

    private static readonly string[] Databases = ["/var/lib/dpkg/status", "/var/lib/rpm/rpmdb.sqlite"];

    /// <summary>An operator's installation may consist of several commands.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(30);

    /// <summary>Problems also end without the package manager, for example with a restart of an instance.</summary>
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromMinutes(15);

    private readonly AsyncLock _lock = new();
    private readonly long _started = context.Session.Clock.GetTimestamp();
    private readonly Dictionary<string, NodeWarning?> _published = [];
    private DateTime _listedChange;
    private long _listedAt;

    private string _problems = "";

    /// <summary>Why the last download of the package lists has failed. A listing of the old lists does not end this.</summary>
    private string? _refreshError;

    public IEnumerable<WorkKind> Kinds =>
        [new(JobWork.Inspect, InspectAsync), new(JobWork.Patch, InstallAsync) { After = processes.ForgetAsync }];

    public PeriodicTask Periodic => new("looking for security updates", TimeSpan.FromSeconds(10), WatchAsync);

    private ClusterState State => context.Session.Store.Read().State;

    private WaitingUpdates Waiting
    {
        get =>
            field ??= local.Get(Key) is { } stored ? WaitingUpdates.Parse(Encoding.UTF8.GetString(stored)) : WaitingUpdates.None;
        set
        {
            local.Put(Key, Encoding.UTF8.GetBytes(value.Format()));
            field = value;
        }
    }

    private static DateTime LastChange => Databases.Max(File.GetLastWriteTimeUtc);

    /// <summary>Fails a window's reboot after which the machine runs an older kernel, so that no further node gets the new one.</summary>
    public async Task ConfirmBootAsync(WorkRequest request, CancellationToken cancel)
    {
        if (request.Work.Arguments.Mode != WorkMode.AfterTurn)
        {
            return;
        }

        using var held = await _lock.AcquireAsync();
        if ((await FindAsync(refreshes: false, cancel)).UnbootedKernel is { } kernel)
        {
            throw new WorkException($"{kernel}. {KernelRemedy}");
        }
    }

    private async Task WatchAsync(CancellationToken cancel)
    {
        if (!context.IsService || !UpdateChecks.IsOn(State, SettingRule.CheckPackages))
        {
            Publish(Key, null);
            Publish(ProblemsKey, null);
            return;
        }

        using var held = await _lock.AcquireAsync();
        var uptime = context.Session.Clock.GetElapsedTime(_started);
        try
        {
            if (UpdateChecks.IsDue(State, uptime, Waiting.CheckedMs, context.Session.Time.NowMs))
            {
                await FindAsync(refreshes: true, cancel);
            }
            else if (Waiting.CheckedMs > 0 && IsListingOutdated())
            {
                await FindAsync(refreshes: false, cancel);
            }
        }
        catch (WorkException)
        {
            // FindAsync has recorded the failure as a problem.
        }

        // A leader of 0.10 would word the problems as waiting updates.
        var isSupported = CommandVersions.FindNodeBehind(State, CommandVersions.Known) is null;
        Publish(Key, Waiting.ToWarning());
        Publish(ProblemsKey, isSupported ? WaitingUpdates.ToWarning(_refreshError ?? _problems) : null);
    }

    private bool IsListingOutdated()
    {
        var (clock, change) = (context.Session.Clock, LastChange);
        return (clock.GetUtcNow().UtcDateTime - change).Duration() > QuietTime
            && (change != _listedChange || (_problems.Length > 0 && clock.GetElapsedTime(_listedAt) > RecheckInterval));
    }

    private async Task<string> InspectAsync(WorkRequest request, CancellationToken cancel)
    {
        using var held = await _lock.AcquireAsync();
        var found = context.IsService
            ? await FindAsync(refreshes: request.Work.Arguments.Mode != WorkMode.AfterTurn, cancel)
            : new PackageFindings { Unmanaged = NoService };
        if (
            request.Work.Arguments.Mode == WorkMode.AfterFailure
            && found is { UnbootedKernel: { } kernel, NeedsDrain: false, Damage: null }
        )
        {
            throw new WorkException($"its last update has failed, and {kernel}. {KernelRemedy}");
        }

        request.ResultCode = found.Code;
        return found.DescribeProblems();
    }

    private async Task<string> InstallAsync(WorkRequest request, CancellationToken cancel)
    {
        if (!context.IsService)
        {
            throw new WorkException(NoService);
        }

        using var held = await _lock.AcquireAsync();
        var command = PackageManager.CommandOf(
            request.Work.Arguments.Mode == WorkMode.OnDrainedNode ? "install-drained" : "install"
        );
        var reasonFile = Path.Combine(context.Self.Paths.LogsOf(JobWork.RunOf(request.Job.Id)), "failure");
        var end = await processes.RunAsync(
            request,
            async start =>
                start with
                {
                    Command = [.. command, reasonFile],
                    Environment = start.Environment.Concat(await ReadVariablesAsync(cancel)).ToDictionary(),
                },
            cancel
        );
        if (end.ExitCode == PackageManager.NeedsDrain)
        {
            request.ResultCode = PackageCodes.Drain;
            return "";
        }

        if (end.ExitCode != 0)
        {
            var reason = File.Exists(reasonFile) ? (await File.ReadAllTextAsync(reasonFile, request.Shutdown)).Trim() : "";
            return reason.Length > 0 ? throw new WorkException(reason) : JobProcess.DescribeOrThrow(end);
        }

        var found = await ReloadOutdatedAsync(await FindAsync(refreshes: false, cancel), cancel);
        if (found.Reboot is not null)
        {
            request.ResultCode = PackageCodes.Reboot;
            return "";
        }

        request.ResultCode = found.OutdatedInstances.Count > 0 ? PackageCodes.Restart : "";
        request.Output = new() { OutdatedInstances = { found.OutdatedInstances.Select(instance => $"{instance}") } };
        return "";
    }

    /// <summary>Returns the findings after the reloads.</summary>
    private async Task<PackageFindings> ReloadOutdatedAsync(PackageFindings found, CancellationToken cancel)
    {
        if (found.Reboot is not null || found.OutdatedInstances.Count == 0)
        {
            return found;
        }

        foreach (var assignment in found.OutdatedInstances.Select(State.Running.Assignments.Find).OfType<Assignment>())
        {
            await OutdatedPrograms.ReloadAsync(context.Hooks, assignment, cancel);
        }

        return await FindAsync(refreshes: false, cancel);
    }

    private async Task<Dictionary<string, string>> ReadVariablesAsync(CancellationToken cancel) =>
        PackageManager.VariablesFor(await context.Driver.ListAsync(cancel), context.Images.Engine.Path);

    private async Task<PackageFindings> FindAsync(bool refreshes, CancellationToken cancel)
    {
        (_listedChange, _listedAt) = (LastChange, context.Session.Clock.GetTimestamp());
        if (refreshes)
        {
            Waiting = Waiting with { CheckedMs = context.Session.Time.NowMs };
            _refreshError = null;
        }

        try
        {
            var listed = await PackageManager.FindAsync(context.Driver, await ReadVariablesAsync(cancel), refreshes, cancel);
            var (runs, running) = (await context.Driver.ListAsync(cancel), State.Running);
            var found = OutdatedPrograms.Assign(listed, runs, process => OutdatedPrograms.RunsContinuously(running, process));
            Waiting = Waiting.With(found.Updates, context.Session.Time.NowMs);
            _problems = found.DescribeProblems();
            return found;
        }
        catch (Exception failure) when (failure is WorkException or DriverException or GuardLostException or RpcException)
        {
            _problems = $"its updates could not be checked: {failure.Message}";
            _refreshError = refreshes ? _problems : _refreshError;
            throw new WorkException(failure.Message);
        }
    }

    private void Publish(string key, NodeWarning? warning)
    {
        if (warning != _published.GetValueOrDefault(key))
        {
            // A problem keeps its first text while it lasts.
            context.Session.Problems.Set(key, null);
            context.Session.Problems.Set(key, warning);
            _published[key] = warning;
        }
    }
}
