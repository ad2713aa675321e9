using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Decides which assignments to accept, and handles the leader's replies to reports.</summary>
public sealed partial class AgentCore
{
    private void Obey()
    {
        if (ReferenceEquals(_pending, _orders) || ReferenceEquals(_pending, Orders.None))
        {
            return;
        }

        var refusal = OrderGate.Refusal(_pending, _memory.Through, _confirmed);
        SayRefusal(refusal ?? "");
        if (refusal is not null)
        {
            return;
        }

        _orders = _pending;
        var isNew = _memory.Through == OrderMark.None;
        foreach (var instance in _instances.Keys.Union(_orders.Mine.Keys).ToList())
        {
            Obey(Facts(instance), _orders.Mine.GetValueOrDefault(instance), isNew);
        }

        var newest = new OrderMark(_orders.Epoch, _orders.Mine.Values.Select(a => a.Generation).DefaultIfEmpty(0).Max());
        _memory = _memory with { Through = newest > _memory.Through ? newest : _memory.Through };
    }

    /// <summary>Applies the assignment of one instance.</summary>
    /// <param name="order">Null if the instance is not assigned to this node.</param>
    /// <param name="isNew">True if the agent has no persisted memory. Existing assignments were then issued to an earlier
    /// incarnation of this node.</param>
    private void Obey(InstanceFacts facts, Assignment? order, bool isNew)
    {
        if (order is null)
        {
            _instances[facts.Instance] = facts with { Order = null, Version = null, Recorded = null, Status = null };
            return;
        }

        if (_memory.Obeyed.TryGetValue(facts.Instance, out var obeyed) && Mark(order) < obeyed.Mark)
        {
            Say(true, $"{facts.Instance}: the assignment of {Mark(order)} is rejected, because the newer one of {obeyed.Mark} was already accepted.");
            return;
        }

        var recorded = _orders.Recorded.GetValueOrDefault(facts.Instance);
        var next = facts.Order is { } former ? Rechecked(Continued(facts, former, order), former, order) : Begun(facts, order, recorded);
        var kept = obeyed?.Mark == Mark(order) ? obeyed : null;
        var lease = isNew ? FormerOf(facts, order) : kept?.Former?.Within(_nowMs);
        _instances[facts.Instance] = next with { Order = order, Former = lease, Recorded = recorded, Known = obeyed?.Known ?? Configuration.NoMarks, HasFormerUsers = obeyed is { HasFormerUsers: true } };
        if (!ReferenceEquals(facts.Order, order))
        {
            Change(facts.Instance, f => f with { Version = VersionKey.Of(order), LastConfiguration = Configure(f, order) });
        }

        _memory = _memory with { Obeyed = _memory.Obeyed.SetItem(facts.Instance, new ObeyedOrder(Mark(order), order.Spec.Stop, kept is { HomeMade: true }, lease) { Known = obeyed?.Known ?? Configuration.NoMarks, HasFormerUsers = obeyed is { HasFormerUsers: true } }) };
        var asksForLease = order is { Wanted: true, IsLeased: true } && (facts.Order is not { Wanted: true } || facts.Order.Generation != order.Generation);
        if (asksForLease || HasNowStopped(facts, order, recorded))
        {
            _reporting = _reporting with { IsUrgent = true };
        }
    }

    /// <summary>
    /// A stop only counts once this node reports that it has read the recorded stop. The node that takes the instance over waits
    /// for that report.
    /// </summary>
    private static bool HasNowStopped(InstanceFacts facts, Assignment order, InstanceStatus? recorded) =>
        !order.Wanted && recorded is { State: InstanceState.Stopped } && facts.Recorded is not { State: InstanceState.Stopped };

    /// <summary>
    /// Returns the lease that an earlier incarnation of this node may still hold. Null if none was granted, or if the driver
    /// knows the run.
    /// </summary>
    private FormerLease? FormerOf(InstanceFacts facts, Assignment order) =>
        order.IsLeased && order.Generation <= _confirmed!.Value.Applied.Value
        && !facts.Alive.Concat(facts.LastEnd is { } last ? [last] : []).Any(run => run.Generation == order.Generation)
            ? new FormerLease(_nowMs + _orders.LongestLeaseMs, _orders.LongestLeaseMs)
            : null;

    /// <summary>Restores the backoff and the recorded crash loop, in case the daemon restarted during a crash loop.</summary>
    private static InstanceFacts Begun(InstanceFacts facts, Assignment order, InstanceStatus? recorded)
    {
        var crashes = facts.LastEnd is { } end && end.Generation == order.Generation && end.SpecVersion == order.RunVersion && end.Restart >= order.Restart && IsCrash(end)
            ? CrashBook.Empty.Crashed(end, order.Spec.Restart)
            : CrashBook.Empty;
        var isLoop = recorded is { State: InstanceState.CrashLoop } && recorded.SpecVersion == order.RunVersion;
        return facts with
        {
            Folder = FolderFacts.Unknown,
            Trouble = null,
            Crashes = isLoop ? CrashBook.Looping(order.Spec.Restart) with { NextAtMs = crashes.NextAtMs } : crashes,
        };
    }

    private static bool IsCrash(DriverInstance run) => run.End!.Cause is not (RunEndCause.Stopped or RunEndCause.Fenced);

    /// <summary>A changed assignment resets the crash history and start failures of the previous one.</summary>
    private InstanceFacts Continued(InstanceFacts facts, Assignment former, Assignment order)
    {
        var isOther = former.Generation != order.Generation;
        if (!isOther && former.RunVersion == order.RunVersion && former.Restart == order.Restart && former.Wanted == order.Wanted && former.Spec.Checks.SequenceEqual(order.Spec.Checks))
        {
            return facts;
        }

        if (former.Restart != order.Restart && facts.Version is { } version && _versions.GetValueOrDefault(version) is { Stage: VersionStage.Failed })
        {
            _versions.Remove(version);
        }

        var keepsFolder = !isOther && facts.Folder.Stage is FolderStage.Ready or FolderStage.Making && former.Spec.KeepsData == order.Spec.KeepsData;
        return facts with { Crashes = CrashBook.Empty, Trouble = null, Folder = keepsFolder ? facts.Folder : FolderFacts.Unknown };
    }

    /// <summary>
    /// Handles changed checks of a running instance. The instance keeps its health status until the new checks have a result.
    /// </summary>
    private InstanceFacts Rechecked(InstanceFacts facts, Assignment former, Assignment order)
    {
        if (ReferenceEquals(former.Spec, order.Spec) || former.Spec.Checks.SequenceEqual(order.Spec.Checks))
        {
            return facts;
        }

        var unwatched = Unwatched(facts) with { Found = null };
        if (!order.Spec.IsProbed || facts.Current is not { } run)
        {
            return unwatched with { Health = null };
        }

        _reporting = _reporting with { IsUrgent = true };
        return facts.Status is { State: InstanceState.Healthy } ? unwatched with { Health = new HealthFacts(run.Run, true, StatusNote.ChecksAwaited.Sentence()) { Note = StatusNote.ChecksAwaited } } : unwatched;
    }

    /// <summary>An instance that has run since the machine booted may start again: its disk cannot have been exchanged since.</summary>
    private LocalStep? AwaitedDisk(InstanceFacts facts)
    {
        var hasRunSinceBoot = facts.LastEnd is { End: { EndedBootMs: > 0 } end } last && facts.IsOfOrder(last)
            && (end.Cause is RunEndCause.Exited or RunEndCause.OutOfMemory || facts.Unwell?.Run == last.Run);
        return _orders.Unverified.Contains(facts.Instance.Whole) && !hasRunSinceBoot
            ? LocalStep.Say(InstanceState.Pending, "waits until its node has verified that its disk is not an older copy")
            : null;
    }

    private OrderMark Mark(Assignment order) => new(_orders.Epoch, order.Generation);

    private void SayRefusal(string refusal)
    {
        if (refusal != _refusal && refusal.Length > 0 && _instances.Count > 0)
        {
            Say(true, $"Instances on this node are left unchanged: {refusal}.");
        }

        _refusal = refusal;
    }

    /// <summary>A lease is counted from the time at which the report was sent, not from the reply.</summary>
    private void OnAnswered(AgentReportReply reply)
    {
        var sentAtMs = _reporting.SentAtMs;
        _reporting = _reporting.Answered(reply.IntervalMs, reply.HomesMark);
        _confirmed = (new Epoch(reply.Epoch), new LogIndex(reply.Applied));
        var grants = reply.Leases.Where(_ => reply.Epoch == _orders.Epoch.Value).ToLookup(grant => InstanceId.Of(grant.Component, grant.Ordinal));
        foreach (var facts in _instances.Values.Where(facts => facts.Order is not null).ToList())
        {
            // All parts run under the lease of their instance.
            foreach (var grant in grants[facts.Instance.Whole].Where(grant => grant.Generation == facts.Order!.Generation))
            {
                _instances[facts.Instance] = facts with { Lease = Later(facts.Lease, new LeaseFacts(Mark(facts.Order!), sentAtMs + grant.TtlMs, grant.TtlMs)) };
            }
        }
    }

    private static LeaseFacts Later(LeaseFacts? held, LeaseFacts granted) =>
        held is not null && held.Mark == granted.Mark && held.EndBootMs > granted.EndBootMs ? held : granted;
}
