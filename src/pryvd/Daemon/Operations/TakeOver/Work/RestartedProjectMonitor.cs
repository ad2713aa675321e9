using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Runner;
using Pryvd.Guard;
using Pryvd.Guard.Containers;
using Pryvd.Model;

namespace Pryvd.Operations.Work;

/// <summary>
/// Detects a compose project that is running again on this node after its migration into the cluster. A systemd unit, a cron job
/// or an operator may have started it. Such a project serves old data, and its writes do not reach the cluster.
/// </summary>
internal sealed class RestartedProjectMonitor(AgentContext context)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(10);

    private readonly TakeOverFolder _folder = new(context.Self.Paths.Data);
    private Task _polling = Task.CompletedTask;
    private long _polledAt;

    public void Poll(CancellationToken cancel)
    {
        if (_polling.IsCompleted && (_polledAt == 0 || Stopwatch.GetElapsedTime(_polledAt) > PollInterval))
        {
            // Poll in the background, because the container engine may hang for a long time.
            _polledAt = Stopwatch.GetTimestamp();
            _polling = Task.Run(() => context.ReportReturnedProjects([.. Running()]), cancel);
        }
    }

    private IEnumerable<ReturnedProject> Running()
    {
        foreach (var journal in _folder.ListCompleted())
        {
            // Do not warn if the component is stopped or deleted, because the operator may have switched back to the compose
            // project on purpose.
            var isWanted =
                context.Session.Store.Read().State.Running.Components.GetValueOrDefault(journal.Component) is
                { Stopped: false, Deleting: false };
            if (isWanted && Runs(journal))
            {
                yield return new ReturnedProject(journal.Project, journal.Engine.Contains("podman", StringComparison.Ordinal));
            }
        }
    }

    private bool Runs(TakeOverJournal journal)
    {
        try
        {
            return new ProjectEngine(new Engine(journal.Engine)).Runs(journal.Project);
        }
        catch (GuardException failure)
        {
            context.Session.Context.Logger.LogDebug(
                "Could not determine whether {Project} is running again: {Reason}",
                journal.Project,
                failure.Message
            );
            return false;
        }
    }
}
