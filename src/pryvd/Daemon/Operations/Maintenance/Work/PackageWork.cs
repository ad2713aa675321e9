using System.Text;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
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
    private const string NoService = "its daemon is not a systemd service";

    private static readonly string[] Databases = ["/var/lib/dpkg/status", "/var/lib/rpm/rpmdb.sqlite"];

    private readonly AsyncLock _lock = new();
    private readonly long _started = context.Session.Clock.GetTimestamp();
    private NodeWarning? _warning;
    private DateTime _listedChange;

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

    private async Task WatchAsync(CancellationToken cancel)
    {
        if (!context.IsService || !UpdateChecks.IsOn(State, SettingRule.CheckPackages))
        {
            Publish(null);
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
            else if (!Waiting.SinceMs.IsEmpty && LastChange != _listedChange)
            {
                // The updates may have been installed since.
                await FindAsync(refreshes: false, cancel);
            }
        }
        catch (WorkException failure)
        {
            context.Session.Context.Logger.LogWarning("The waiting security updates are unknown: {Reason}", failure.Message);
        }

        Publish(Waiting.ToWarning());
    }

    private async Task<string> InspectAsync(WorkRequest request, CancellationToken cancel)
    {
        using var held = await _lock.AcquireAsync();
        var found = context.IsService
            ? await FindAsync(refreshes: true, cancel)
            : new PackageFindings([], NeedsDrain: false, NoService);
        request.ResultCode = found switch
        {
            { Unmanaged: not null } => PackageCodes.Unmanaged,
            { NeedsDrain: true } => PackageCodes.Drain,
            { Updates.Count: > 0 } => PackageCodes.Updates,
            _ => "",
        };
        return found.Unmanaged ?? "";
    }

    private async Task<string> InstallAsync(WorkRequest request, CancellationToken cancel)
    {
        if (!context.IsService)
        {
            throw new WorkException(NoService);
        }

        using var held = await _lock.AcquireAsync();
        var command = PackageManager.CommandOf(request.Work.Command == RollJob.OnDrainedNode ? "install-drained" : "install");
        var reasonFile = Path.Combine(context.Self.Paths.LogsOf(JobWork.RunOf(request.Job.Id)), "failure");
        var end = await processes.RunAsync(
            request,
            start => Task.FromResult(start with { Command = [.. command, reasonFile] }),
            cancel
        );
        if (PackageManager.ReadInstallation(end.ExitCode) is { } code)
        {
            request.ResultCode = code;
            return "";
        }

        var reason = File.Exists(reasonFile) ? (await File.ReadAllTextAsync(reasonFile, request.Shutdown)).Trim() : "";
        return reason.Length > 0 ? throw new WorkException(reason) : JobProcess.DescribeOrThrow(end);
    }

    private async Task<PackageFindings> FindAsync(bool refreshes, CancellationToken cancel)
    {
        _listedChange = LastChange;
        if (refreshes)
        {
            Waiting = Waiting with { CheckedMs = context.Session.Time.NowMs };
        }

        var found = await PackageManager.FindAsync(context.Driver, refreshes, cancel);
        Waiting = Waiting.With(found.Updates, context.Session.Time.NowMs);
        return found;
    }

    private void Publish(NodeWarning? warning)
    {
        if (warning != _warning)
        {
            // A problem keeps its first text while it lasts.
            context.Session.Problems.Set(Key, null);
            context.Session.Problems.Set(Key, warning);
            _warning = warning;
        }
    }
}
