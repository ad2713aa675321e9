using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Runner;
using Pryvd.Guard;
using Pryvd.Guard.Containers;
using Pryvd.Model;

namespace Pryvd.Operations.Work;

/// <summary>
/// Detects compose projects that were taken over but run again on this node, because a unit, a cron job or an operator started
/// them. They serve old data, and writes to them do not reach the cluster.
/// </summary>
internal sealed class ReturnedProjects(AgentParts parts)
{
    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(10);

    private readonly TakeOverFolder _folder = new(parts.Self.Paths.Data);
    private Task _looking = Task.CompletedTask;
    private long _lookedAt;

    public void Look(CancellationToken cancel)
    {
        if (_looking.IsCompleted && (_lookedAt == 0 || Stopwatch.GetElapsedTime(_lookedAt) > Pace))
        {
            // Runs in the background, because the engine may hang for a long time.
            _lookedAt = Stopwatch.GetTimestamp();
            _looking = Task.Run(() => parts.TellReturned([.. Running()]), cancel);
        }
    }

    private IEnumerable<ReturnedProject> Running()
    {
        foreach (var note in _folder.Taken())
        {
            // An operator may have stopped the component and returned to the project on purpose.
            var isWanted = parts.Session.Store.Read().State.Running.Components.GetValueOrDefault(note.Component) is { Stopped: false, Deleting: false };
            if (isWanted && Runs(note))
            {
                yield return new ReturnedProject(note.Project, note.Engine.Contains("podman", StringComparison.Ordinal));
            }
        }
    }

    private bool Runs(TakeOverNote note)
    {
        try
        {
            return new ProjectEngine(new Engine(note.Engine)).Runs(note.Project);
        }
        catch (GuardException silence)
        {
            parts.Session.Parts.Logger.LogDebug("Could not determine whether {Project} is running again: {Reason}", note.Project, silence.Message);
            return false;
        }
    }
}
