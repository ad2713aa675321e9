using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Simulation.Components;

/// <summary>Storage without files: each copy is a number of writes in <see cref="SimDisks"/>.</summary>
internal sealed class CountingStorage(ComponentRun run, SimNode node) : INodeStorage
{
    private const int CleanupIntervalMs = 2_000;
    private const int StandbyMs = 1_000;

    private readonly SortedSet<InstanceId> _homes = [];
    private readonly Dictionary<InstanceId, (long Version, long TimeMs)> _preUpdate = [];
    private readonly SimWork _work = new(run, node, node.Later);

    public HomeList Homes => new(_homes.Count, [.. _homes]);

    public void Start()
    {
        node.Later(CleanupIntervalMs, CleanUp);
        node.Later(StandbyMs, CopyStandbys);
    }

    public void KillDaemon() => _work.KillDaemon();

    public void Wipe() => _homes.Clear();

    public void OnStateChanged(ClusterState state) => _work.OnStateChanged(state);

    public void OnStarted(StartRequest order) => run.Checks.RequireAllWrites(node, order.Instance.Parent);

    public void Thaw(AgentEffect.Thaw thaw) => node.ToAgent(new AgentEvent.Thawed(thaw.Run.Instance, thaw.Run.Run, null));

    public void AddTo(AgentReport report)
    {
        report.Work.Add(_work.Reports(run.State.At(node.Applied)));
        foreach (var (instance, standby) in node.Disk.Standbys)
        {
            report.Standbys.Add(
                new StandbyReport
                {
                    Component = instance.Component,
                    Ordinal = instance.Number,
                    MomentMs = standby.MomentMs,
                    Term = standby.Term,
                    KeptVersion = _preUpdate.GetValueOrDefault(instance).Version,
                    KeptMomentMs = _preUpdate.GetValueOrDefault(instance).TimeMs,
                }
            );
        }
    }

    public void MakeFolder(Assignment order)
    {
        if (
            run.Writes
            && order.Spec.KeepsData
            && !node.Disk.PrepareHome((order.Parent ?? order) with { HomeMade = order.HomeMade })
        )
        {
            var error = $"the home is lost; 'pryvd backup restore {order.Instance.Parent.First}' restores it";
            node.ToAgent(new AgentEvent.FolderFailed(order.Instance, order.Generation, error, DataLost: true));
            return;
        }

        node.ToAgent(new AgentEvent.FolderCreated(order.Instance, order.Generation));
        if (order.Spec.KeepsData && _homes.Add(order.Instance.Parent))
        {
            node.Later(run.Delay(2_000), node.Measure);
        }
    }

    private void CleanUp()
    {
        node.Disk.CleanUp(run.State.At(node.Applied), node.Id);
        node.Later(CleanupIntervalMs, CleanUp);
    }

    /// <summary>Copies the standbys. A round is atomic, whichever machine dies during it.</summary>
    private void CopyStandbys()
    {
        foreach (
            var assignment in run
                .State.At(node.Applied)
                .Running.Assignments.All.Where(assignment =>
                    assignment.Standby == node.Id && node.Disk.Standbys.GetValueOrDefault(assignment.Instance).Job == 0
                )
                .ToList()
        )
        {
            var source = run.Nodes.Single(other => other.Id == assignment.Node);
            if (
                source is { IsUp: true, IsFrozen: false }
                && source.Disk.Homes.TryGetValue(assignment.Instance, out var home)
                && run.State.At(source.Applied).Running.Assignments.Find(assignment.Instance) is { } known
                && known.Node == source.Id
                && known.Standby == node.Id
            )
            {
                node.Disk.Standbys[assignment.Instance] = (home.Written, run.NowMs, 0, assignment.History.StandbyTerm);
                var component = node.State.Running.Components[assignment.Instance.Component];
                if (DataRollbacks.AwaitsCopy(component, assignment) && !run.Running(assignment.Instance).Any())
                {
                    _preUpdate[assignment.Instance] = (component.Version, run.NowMs);
                }
            }
        }

        node.Later(StandbyMs + run.Delay(500), CopyStandbys);
    }
}
