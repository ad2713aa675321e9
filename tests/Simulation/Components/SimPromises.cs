using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Health;

namespace Simulation.Components;

/// <summary>One guard process's exchange of promises, with the real issuer and collector. Datagrams get lost and arrive late.</summary>
internal sealed class SimPromises(ComponentRun run, SimNode node, SimGuard guard)
{
    private readonly PromiseIssuer _issuer = new(ByteString.CopyFromUtf8($"{node.Id} {node.BootMs}"), node.BootMs);
    private readonly PromiseCollector _collector = new((ulong)node.BootMs);

    /// <summary>The guard has no reason to request promises before this time, unless a lease or the settings change.</summary>
    private long? _nextRequestMs;
    private int _leaseChanges = -1;

    public bool IsDead { get; set; }

    public PromiserState Configure(PromiseSettings settings)
    {
        _collector.Configure(settings);
        _leaseChanges = -1;
        var state = _issuer.Configure(settings);
        state.Port = 1;
        return state;
    }

    public void Tick()
    {
        if (IsDead || (_leaseChanges == guard.LeaseChanges && !(_nextRequestMs <= node.BootMs)))
        {
            return;
        }

        var stopMs = guard.Alive.Where(alive => alive.LeaseEndBootMs > node.BootMs).Min(alive => alive.LeaseEndBootMs);
        (_leaseChanges, _nextRequestMs) = (guard.LeaseChanges, _collector.NextRequestMs(stopMs));
        if (_nextRequestMs <= node.BootMs)
        {
            foreach (var (promiser, request) in _collector.CreateRequests(node.BootMs))
            {
                var to = run.Nodes.Single(other => other.Id.Value == promiser.Node);
                Send(node, to, () => Answer(to, request));
            }
        }
    }

    private void Answer(SimNode promiser, byte[] request)
    {
        if (
            promiser.Promises is { IsDead: false } other
            && other._issuer.Answer(PromiseDatagram.Parse(request)!, promiser.BootMs) is { } promise
        )
        {
            Send(promiser, node, () =>
            {
                if (!IsDead && _collector.Accept(PromiseDatagram.Parse(promise)!))
                {
                    guard.ExtendLeases(node.BootMs, _collector.CoveredUntilMs);
                }
            });
        }
    }

    private void Send(SimNode from, SimNode to, Action receive)
    {
        if (!run.Reaches(from, to) || (!run.IsCalm && run.Next(50) == 0))
        {
            return;
        }

        run.Scheduler.After(run.Delay(!run.IsCalm && run.Next(20) == 0 ? 2_000 : 20), () =>
        {
            if (!to.IsFrozen)
            {
                receive();
            }
        });
    }
}
