using Pryvd.Mirror.Control;
using Pryvd.Mirror.Receiver;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>Keeps the sender connected to its standby. It needs no daemon to reconnect.</summary>
internal sealed class StandbyConnector(NodeTable nodes, Outbox outbox, GapCheck gaps, ScrubRepair repair)
{
    private const int MinRetryDelayMs = 50;
    private const int MaxRetryDelayMs = 1_000;

    private readonly Lock _gate = new();
    private readonly AutoResetEvent _retargeted = new(false);
    private SenderSession? _session;
    private long _planExpiresAtMs;

    public StandbyTarget? Target { get; private set; }

    /// <summary>Why the last connection failed, or empty while the standby takes changes.</summary>
    public string Error { get; private set; } = "";

    public void SetTarget(StandbyTarget? target)
    {
        lock (_gate)
        {
            if (target != Target)
            {
                (Target, Error) = (target, "");
                _session?.End("the standby has changed");
                _retargeted.Set();
            }
        }
    }

    public void Run()
    {
        for (var delayMs = MinRetryDelayMs; ; delayMs = Math.Min(2 * delayMs, MaxRetryDelayMs))
        {
            // The plan outlasts a missing target, because each change of the target first removes it.
            if (Environment.TickCount64 > _planExpiresAtMs)
            {
                nodes.Plan?.Dispose();
            }

            if (Target is not { } target)
            {
                _retargeted.WaitOne(nodes.Plan is null ? Timeout.Infinite : MaxRetryDelayMs);
                continue;
            }

            var startedMs = Environment.TickCount64;
            Error = Connect(target).TrimEnd('.');
            MirrorLog.Write($"No connection to {target.Host}, port {target.Port}: {Error}.");
            delayMs = Environment.TickCount64 - startedMs > MaxRetryDelayMs ? MinRetryDelayMs : delayMs;
            _retargeted.WaitOne(delayMs);
        }
    }

    /// <returns>The reason why the connection failed or ended.</returns>
    private string Connect(StandbyTarget target)
    {
        try
        {
            using var link = Link.Connect(target.Host, target.Port, new LinkKey(target.Key));
            using var session = new SenderSession(nodes, outbox, link, target)
            {
                ReportRefusal = reason => Error = reason,
                MayCatchUp = gaps.FirstPartDone,
                Repair = repair,
            };
            lock (_gate)
            {
                if (Target != target)
                {
                    return "the standby has changed";
                }

                (_session, Error) = (session, "");
            }

            var reason = session.Run();
            _planExpiresAtMs = Environment.TickCount64 + UnfinishedCatchUp.TimeoutMs;
            lock (_gate)
            {
                _session = null;
            }

            return reason;
        }
        catch (Exception failure) when (Link.IsFailure(failure))
        {
            return failure.GetBaseException().Message;
        }
    }
}
