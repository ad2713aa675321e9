using Pryv.Internal.V1;
using Pryvd.Agent.Mirroring;
using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Sender;
using Pryvd.Mirror.Wire;
using Pryvd.Model.Components;

namespace Simulation.Data;

/// <summary>
/// The sender of one mirrored home. The link is imitated, and carries the whole folder for each change; the real
/// <see cref="FlowControl"/> decides when a flush returns, and what the cluster must record.
/// </summary>
internal sealed class SimSender(DataRun run, DataMachine machine, InstanceId instance, long stream)
{
    /// <summary>The change log limits the catch-up of a standby that the sender has left for a moment.</summary>
    private const int MaxReturnMs = 500;

    private readonly FlowControl _flow = new(stream);
    private readonly Dictionary<string, SimReceiver> _offered = [];
    private readonly ulong? _folder = FileStat.FromPath(machine.Paths.Home(instance))?.Inode;
    private SimReceiver? _target;
    private StandbyHandover _handover = new();

    /// <summary>The standby that a handover has disconnected.</summary>
    private SimReceiver? _left;

    private long _end;

    /// <summary>The position that the standby has confirmed. Earlier changes are no longer queued.</summary>
    private long _confirmed;

    /// <summary>When the catch-up of the present connection ends. Null while there is no connection.</summary>
    private long? _readyAtMs;

    private bool _isCatchingUp;

    /// <summary>The write whose flush has not returned, or null.</summary>
    public int? Flushing { get; private set; }

    /// <summary>The daemon unmounts a home before it renames it.</summary>
    public bool IsMounted => FileStat.FromPath(machine.Paths.Home(instance))?.Inode == _folder;

    private long NowMs => run.Cluster.Scheduler.Now;

    private TimeSpan Now => TimeSpan.FromMilliseconds(NowMs);

    /// <param name="flushed">The write that a program flushes, or null for a change for which nothing waits.</param>
    public void Append(int? flushed)
    {
        _flow.OnAppended(++_end, NowMs);
        if (flushed is not null)
        {
            Flushing = flushed;
            _flow.RequestFlush(_end, NowMs);
        }
    }

    public void SetTarget(Assignment assignment, SimReceiver receiver)
    {
        _offered[receiver.StandbyId] = receiver;
        _handover.Offer(assignment, new StandbyTarget(receiver.StandbyId, Host: "", Port: 0, Key: ""));
        if (assignment.History.Sync.Next is null)
        {
            Connect(receiver);
            Configure(assignment);
        }
    }

    public void KillDaemon() => _handover = new StandbyHandover();

    public void Disconnect()
    {
        _flow.OnDisconnected();
        _readyAtMs = null;
        _target?.IsConnected = false;
    }

    public void Tick()
    {
        if (
            machine.Node.IsUp
            && machine.State.Running.Assignments.Find(instance) is { } assignment
            && assignment.Node == machine.Id
        )
        {
            Configure(assignment);
            Relay(assignment);
        }

        if (_target is { IsOpen: true } target && Reaches(target.Machine))
        {
            Send(target);
        }
        else if (_readyAtMs is not null)
        {
            Disconnect();
        }

        if (Flushing is { } write && machine.ProgramOf(instance)?.Data.Write != write)
        {
            Flushing = null;
        }
        else if (Flushing is { } confirmed && _flow.TryConfirm(WaitFor.Flush, _end, NowMs))
        {
            run.Checker.OnAcknowledged(instance, confirmed);
            Flushing = null;
        }
    }

    private bool Reaches(DataMachine other) =>
        run.Cluster.Reaches(machine.Node, other.Node) && run.Cluster.Reaches(other.Node, machine.Node);

    private void Connect(SimReceiver receiver)
    {
        if (receiver != _target)
        {
            Disconnect();
        }

        _target = receiver;
    }

    private void Configure(Assignment assignment)
    {
        var request = _handover.RequestFor(assignment, Now);
        if (request.Target is { } offered && _offered[offered.StandbyId] is var receiver && receiver != _target)
        {
            _left = receiver.Machine.Id == assignment.Standby ? _left : _target;
            Connect(receiver);
        }

        if (_target is not null && _target.StandbyId != request.StandbyId)
        {
            Disconnect();
            _target = null;
        }

        _flow.IsDistant = Standbys.IsCopy(assignment.Spec);
        _flow.Record = SyncRelay.FindProvisionalRecord(assignment, stream) ?? request.Record;
    }

    private void Relay(Assignment assignment)
    {
        var request = _flow.NextRequest(NowMs, isCallWaiting: Flushing is not null)
            ?? SyncRelay.FindProvisionalRecord(assignment, stream);
        if (_handover.IsHolding || request is null)
        {
            var status = new SenderStatus(stream, request, _flow.Standby?.Phase, Error: "");
            if (_handover.Observe(machine.State, assignment, status, Now) is { } end && run.IsConnected(machine))
            {
                // The command may take effect after the daemon has died or changed its mind.
                run.Cluster.Scheduler.After(run.Cluster.Delay(1_000), () => EndHandover(end));
            }

            return;
        }

        if (!run.IsConnected(machine))
        {
            return;
        }

        var command = SyncRelay.CommandFor(instance, machine.Id.Value, request);
        if (StandbySyncCommand.FindConflict(run.State, command) is null)
        {
            run.Note($"the standby of {instance} is {(request.InSync ? "in sync" : "behind")}");
            run.Cluster.Commit(new CommandEnvelope { Cause = "mirror", SetStandbySync = command });
        }
    }

    private void EndHandover(SetStandbySync end)
    {
        if (run.HasLeader && StandbySyncCommand.FindConflict(run.State, end) is null)
        {
            run.Count(end.NextIsComplete ? "standby handed over" : "handover abandoned");
            run.Cluster.Commit(new CommandEnvelope { Cause = "mirror", SetStandbySync = end });
        }
    }

    private void Send(SimReceiver target)
    {
        target.IsConnected = true;
        if (target.Refusal is not null)
        {
            _readyAtMs = NowMs + run.Options.CatchUpMs;
            _isCatchingUp = true;
            _flow.OnAcknowledged(Acknowledgement.Unusable, NowMs);
            return;
        }

        if (_readyAtMs is null)
        {
            var isReturn = target == _left;
            _isCatchingUp = isReturn || !target.CanResume(stream, _confirmed);
            _readyAtMs = NowMs + (_isCatchingUp ? Math.Min(run.Options.CatchUpMs, isReturn ? MaxReturnMs : int.MaxValue) : 0);
            _left = isReturn ? null : _left;
        }

        if (NowMs < _readyAtMs)
        {
            _flow.OnAcknowledged(new Acknowledgement(_end, _end, ReceiverPhase.CatchingUp), NowMs);
        }
        else if (run.Cluster.Next(4) > 0)
        {
            target.Receive(stream, _end, machine.Paths.Home(instance), _isCatchingUp);
            (_confirmed, _isCatchingUp, machine.DiskTimeMs) = (_end, false, run.Cluster.NowMs);
            _flow.OnAcknowledged(new Acknowledgement(_end, _end, ReceiverPhase.Ready), NowMs);
        }
    }
}
