using System.Net;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Agent.HostInfo;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Keeps this node ready to run the instances that are likely to move to it. It loads their images in advance, and reports a
/// warning if something would block the failover to a standby.
/// </summary>
internal sealed class FailoverPreparer(AgentContext context)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How often a loaded image is checked, because an operator may prune it. A failed load is retried as often.
    /// </summary>
    private static readonly TimeSpan ImageCheckInterval = TimeSpan.FromMinutes(1);

    private readonly Dictionary<VersionKey, (Deadline NextCheck, string? Error)> _images = [];

    public PeriodicTask Periodic => new("preparing for failovers", Interval, RunAsync) { DelaysFirstRun = true };

    private static IEnumerable<Assignment> ContainersOf(Assignment assignment) =>
        PartAssignments.For(assignment).Where(part => part.Spec is { Image: not null, Prepare.Count: 0 });

    private async Task RunAsync(CancellationToken cancel)
    {
        var state = context.Session.Store.Read().State;
        var standbys = state.Running.Assignments.StandbysOn(context.Self.Node).ToList();
        ReportObstacles(state, standbys);

        // Installing a version again would replace files that a local instance uses, so those versions are left to the agent.
        var inUse = state.Running.Assignments.On(context.Self.Node).SelectMany(ContainersOf).Select(VersionKey.For);
        var wanted = standbys
            .Concat(FindMovableOwners(state.Running))
            .SelectMany(ContainersOf)
            .ExceptBy(inUse, VersionKey.For)
            .ToDictionary(VersionKey.For, part => part.Spec);
        context.Versions.Folders.SetPreloaded(wanted.Keys);
        _images.Keys.Except(wanted.Keys).ToList().ForEach(key => _images.Remove(key));
        foreach (var (key, spec) in wanted)
        {
            if (
                FailoverPriority.IsAnyStartingOn(
                    context.Session.Store.Read().State,
                    context.Self.Node,
                    context.Session.Time.NowMs
                )
            )
            {
                return;
            }

            if (!_images.TryGetValue(key, out var image) || image.NextCheck.IsExpired)
            {
                var error = await LoadAsync(key, spec, cancel);
                _images[key] = (Deadline.In(ImageCheckInterval), error);
            }
        }
    }

    /// <summary>
    /// Returns the main instances of the projects whose databases or web servers run here, if they can move without a standby.
    /// Such an instance is down until its new node has the images.
    /// </summary>
    private IEnumerable<Assignment> FindMovableOwners(ComponentTables running) =>
        running
            .Assignments.On(context.Self.Node)
            .Select(member => Project.NameOf(running, member.Instance.Component))
            .Distinct()
            .SelectMany(running.Assignments.ForComponent)
            .Where(main =>
                main.Spec is { Exclusive: true, MayRunElsewhere: true }
                && running.Components.GetValueOrDefault(main.Instance.Component) is { Update.IsTrial: false }
            );

    /// <summary>Returns an error message, or null if the image is loaded.</summary>
    private async Task<string?> LoadAsync(VersionKey key, ComponentSpec spec, CancellationToken cancel)
    {
        try
        {
            await context.Versions.InstallAsync(key, spec, Configuration.None, _ => { }, cancel);
            return null;
        }
        catch (Exception failure) when (failure is ArtifactException or IOException or UnauthorizedAccessException)
        {
            return failure.Message;
        }
    }

    private void ReportObstacles(ClusterState state, List<Assignment> standbys)
    {
        var blocked = new HashSet<string>(StringComparer.Ordinal);
        foreach (var assignment in standbys.Where(assignment => assignment.Spec.Home == HomePolicy.Standby))
        {
            if (FindObstacle(state, assignment) is { } obstacle)
            {
                var warning = new NodeWarning(NodeWarningKind.StandbyNotReady, $"{assignment.Instance}") { Detail = obstacle };
                context.Session.Problems.Set($"failover of {warning.Subject}", warning);
                blocked.Add(warning.Subject);
            }
        }

        context.Session.Problems.RemoveWhere(warning =>
            warning.Kind == NodeWarningKind.StandbyNotReady && !blocked.Contains(warning.Subject)
        );
    }

    private string? FindObstacle(ClusterState state, Assignment assignment) =>
        MachineNeeds.FindUnmetOnStandby(state, assignment)?.Explain(context.Session.NodeName)
        ?? FailoverRoom.FindObstacle(state.Running.Assignments, assignment, context.Self.Node, NodeMeter.ReadCapacity())
        ?? FindTakenPort(assignment)
        ?? ContainersOf(assignment)
            .Select(part => _images.GetValueOrDefault(VersionKey.For(part)).Error)
            .OfType<string>()
            .FirstOrDefault();

    private string? FindTakenPort(Assignment assignment)
    {
        // Nodes with loopback addresses share one machine, so the listener would be the instance itself.
        if (IPAddress.TryParse(context.Self.Bind, out var address) && IPAddress.IsLoopback(address))
        {
            return null;
        }

        var taken = assignment.Spec.Ports.FirstOrDefault(port =>
            port is { Fixed: { } number, Address: "" } && Listeners.IsTaken(number)
        );
        return taken is null ? null : $"another program listens on port {taken.Fixed}";
    }
}
