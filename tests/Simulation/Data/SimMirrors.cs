using Pryvd.Agent.Data;
using Pryvd.Agent.Mirroring;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Simulation.Data;

/// <summary>The mirror's processes on one machine. They outlive its daemon, and end with its power.</summary>
internal sealed class SimMirrors(DataRun run, DataMachine machine)
{
    private readonly SortedDictionary<InstanceId, SimSender> _senders = [];
    private readonly Dictionary<InstanceId, SimReceiver> _receivers = [];

    /// <summary>The positions of this machine's standbys that other machines remember.</summary>
    public Dictionary<(InstanceId Instance, long Stream), long> Witnessed { get; } = [];

    public SimSender? SenderOf(InstanceId instance) =>
        _senders.GetValueOrDefault(instance) is { IsMounted: true } sender ? sender : null;

    public SimReceiver? ReceiverOf(InstanceId instance) =>
        _receivers.GetValueOrDefault(instance) is { IsOpen: true } receiver ? receiver : null;

    public void Mount(InstanceId instance)
    {
        if (run.Options.IsContinuous && SenderOf(instance) is null)
        {
            _senders.GetValueOrDefault(instance)?.Disconnect();
            _senders[instance] = new SimSender(run, machine, instance, run.NextStream());
        }
    }

    /// <summary>A receiver that is opened anew has a key that no sender knows.</summary>
    public SimReceiver Open(Assignment assignment)
    {
        var id = StandbyId.Format(assignment.History);
        if (ReceiverOf(assignment.Instance)?.StandbyId != id)
        {
            _receivers.GetValueOrDefault(assignment.Instance)?.Close();
            _receivers[assignment.Instance] = new SimReceiver(run, machine, assignment.Instance, id);
        }

        return _receivers[assignment.Instance];
    }

    public Promotion Check(InstanceId instance, SimReceiver receiver, long timeMs)
    {
        var status = receiver.Status;
        return Promotion.Check(timeMs, status.Stream, status.Position, Witnessed.GetValueOrDefault((instance, status.Stream)));
    }

    public void Tick()
    {
        var state = machine.State;
        foreach (var (instance, sender) in _senders.ToList())
        {
            var hasLeft = machine.Node.IsUp && state.Running.Assignments.Find(instance)?.Node != machine.Id;
            if (!sender.IsMounted || (hasLeft && machine.ProgramOf(instance) is null))
            {
                sender.Disconnect();
                _senders.Remove(instance);
            }
            else
            {
                sender.Tick();
            }
        }

        // A stopped instance is mirrored too.
        foreach (var assignment in state.Running.Assignments.On(machine.Id).Where(item => item.History.Sync.IsMirrored))
        {
            if (
                !_senders.ContainsKey(assignment.Instance)
                && run.IsConnected(machine)
                && machine.Node.Applied == run.Cluster.State.Last
                && JobRules.OpenJobOn(state, assignment.Instance) is null
                && HomeFolders.FindDataError(assignment, machine.Paths.Home(assignment.Instance)) is null
            )
            {
                Mount(assignment.Instance);
            }
        }
    }

    public void KillDaemon() => _senders.Values.ToList().ForEach(sender => sender.KillDaemon());

    public void CutPower()
    {
        _senders.Values.ToList().ForEach(sender => sender.Disconnect());
        _receivers.Values.ToList().ForEach(receiver => receiver.Close());
        _senders.Clear();
    }
}
