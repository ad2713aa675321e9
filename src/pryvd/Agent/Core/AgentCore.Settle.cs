using Pryv.Consensus.Core;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Derives the next effects from the assignments and the current runs.</summary>
public sealed partial class AgentCore
{
    private const int RunsReserved = 64;
    private const int ShortenAgainMs = 2_000;

    /// <summary>
    /// How long an instance with routes keeps running after the cluster learns that it will stop, so that proxies send requests
    /// elsewhere first.
    /// </summary>
    private const int RoutesFollowMs = 1_000;

    /// <summary>Exceeding this limit means that two rules contradict each other.</summary>
    private const int MostStepsAtOnce = 8;

    private void Settle()
    {
        if (ReferenceEquals(_orders, Orders.None))
        {
            return;
        }

        _hasPartTurned = false;
        _parts = _instances.Keys.ToLookup(id => id.Whole);
        foreach (var instance in _instances.Keys.ToList())
        {
            var steps = 0;
            LeaveAlone(Facts(instance));
            LimitRelease(Facts(instance));
            while (_instances.TryGetValue(instance, out var facts) && TryAdvance(facts))
            {
                if (++steps > MostStepsAtOnce)
                {
                    throw new InvariantException($"{instance}: the agent's reconciliation does not converge");
                }
            }

            if (_instances.TryGetValue(instance, out var settled))
            {
                Renew(settled);
                Shorten(Facts(instance));
                KeepStop(Facts(instance));
                Watch(Facts(instance));
                Tell(Facts(instance));
                CountRestart(Facts(instance));
                ForgetOld(Facts(instance));
            }
        }

        if (_hasPartTurned)
        {
            // Another part that was processed earlier in this pass may be waiting for this change.
            Wake(_nowMs);
        }
    }

    /// <summary>
    /// If a step throws unexpectedly, the instance is left unchanged and reports the error. It is retried like a failed start.
    /// </summary>
    private bool TryAdvance(InstanceFacts facts)
    {
        var memory = _memory;
        try
        {
            return Advance(facts);
        }
        catch (Exception failure) when (failure is not InvariantException)
        {
            _memory = memory;
            _instances[facts.Instance] = facts with { Trouble = Later(facts, $"internal error in pryvd: {failure.Message}") };
            _effects.Add(new AgentEffect.Fault(facts.Instance, failure));
            Wake(_nowMs + RelistMs);
            return false;
        }
    }

    /// <summary>Takes the next step for an instance. Returns false if there is none.</summary>
    private bool Advance(InstanceFacts facts)
    {
        var step = _stopsAtMs is { } stopsAt
            ? MachineEnd.StepOf(facts, stopsAt, _nowMs)
            : LocalDiff.Of(facts, VersionOf(facts), facts.Order is { } order ? Mark(order) : OrderMark.None, _nowMs);
        step = step.Action switch
        {
            LocalAction.Start => AwaitedDisk(facts) ?? AwaitedParts(facts) ?? step,
            LocalAction.None when HasLostNetwork(facts) => LostNetwork(facts),
            LocalAction.None when IsToStartAgain(facts) => LocalStep.Say(InstanceState.Starting, LocalDiff.FormerEnds) with { Action = LocalAction.Stop, Run = facts.Again!.Value },
            _ => step,
        };
        Note(facts, step);
        if (step.WakeAtMs is { } wake)
        {
            Wake(wake);
        }

        facts = Facts(facts.Instance);
        if (step.Action != LocalAction.Stop && facts.Leaving is not null)
        {
            _instances[facts.Instance] = facts = facts with { Leaving = null };
        }

        switch (step.Action)
        {
            case LocalAction.MakeFolder:
                _instances[facts.Instance] = facts with { Folder = facts.Folder with { Stage = FolderStage.Making } };
                _effects.Add(new AgentEffect.MakeFolder(IsHomeMade(facts.Order!) ? facts.Order! with { HomeMade = true } : facts.Order!));
                return true;
            case LocalAction.MakeVersion:
                Version(facts.Version!, v => v.Begun());
                _effects.Add(new AgentEffect.MakeVersion(facts.Version!, facts.Order!.Spec, facts.Configuration!));
                return true;
            case LocalAction.Start when _isListing:
                return false;
            case LocalAction.Start:
                Start(facts, facts.Order!);
                return true;
            case LocalAction.Stop when IsStillNeeded(facts, step.Run) || IsStillSentTo(facts, step.Run):
                return false;
            case LocalAction.Stop:
                Stop(facts, step.Run);
                return true;
            case LocalAction.Verify:
                _instances[facts.Instance] = facts with { Verifying = facts.Current!.Run };
                _effects.Add(new AgentEffect.Verify(facts.Current, facts.Order!, facts.Configuration!));
                return true;
            case LocalAction.DeleteFormerUsers:
                _instances[facts.Instance] = facts with { Deleting = facts.Current!.Run };
                _effects.Add(new AgentEffect.DeleteFormerUsers(facts.Current, facts.Order!));
                return true;
            case LocalAction.Thaw:
                Thaw(facts);
                return true;
            case LocalAction.Follow:
                Follow(facts);
                return true;
            case LocalAction.ChangeRole:
                ChangeRole(facts);
                return true;
            case LocalAction.CleanUp:
                CleanUp(facts);
                return false;
            default:
                return false;
        }
    }

    private void Note(InstanceFacts facts, LocalStep step)
    {
        if (facts.Order is not { } order)
        {
            return;
        }

        var run = facts.Current is { } current && !facts.Asked.Contains(current.Run) ? current : null;

        // "Done" describes one run and must not be carried over to a later one.
        var former = facts.Status is { } said && said.Generation == order.Generation && said is { State: not InstanceState.GaveUp, Note: not StatusNote.Done } ? said : null;
        var status = new LocalStatus(
            order.Generation,
            run?.SpecVersion ?? order.RunVersion,
            run is null || facts.Obeys(run) ? order.Restart : run.Restart,
            step.State ?? former?.State ?? InstanceState.Pending,
            step.State is null ? former?.Detail ?? "" : Clip(step.Detail),
            IsHomeMade(order))
        {
            Note = step.State is null ? former?.Note ?? StatusNote.None : step.Note,
        };
        if (status.IsTurnFrom(facts.Status))
        {
            _reporting = _reporting with { IsUrgent = true };
            _hasPartTurned |= order.Whole is not null || order.IsRelease;
        }

        _instances[facts.Instance] = facts with { Status = status };
    }

    private void Start(InstanceFacts facts, Assignment order)
    {
        var run = _nextRun++;
        if (_nextRun > _memory.RunsBelow)
        {
            _memory = _memory with { RunsBelow = _nextRun + RunsReserved };
        }

        if (_memory.Obeyed[facts.Instance] is { Former: not null } obeyed)
        {
            _memory = _memory with { Obeyed = _memory.Obeyed.SetItem(facts.Instance, obeyed with { Former = null }) };
        }

        _instances[facts.Instance] = facts with { Starting = run, Former = null, Followed = null, CheckProblem = "", Telling = null, TellProblem = "", Folder = facts.Folder with { LookAtMs = 0 }, LeaseAskedMs = Math.Max(facts.LeaseAskedMs, facts.Lease?.EndBootMs ?? 0) };
        Know(facts.Instance, MarksOf(facts));
        _effects.Add(new AgentEffect.Start(StartOrders.Of(order, _self, _orders.Epoch, facts.Configuration!, run, LeaseEndOf(facts, order))));
    }

    private bool IsStillSentTo(InstanceFacts facts, long run)
    {
        if (_stopsAtMs is not null || IsUnwell(facts, run) || facts is not { Order.Spec.Routes.Count: > 0, Alive.Count: 1 } || HasEndedWrites(facts.Order) || HasOtherStopped(facts))
        {
            return false;
        }

        if (facts.Leaving?.Run != run)
        {
            if (facts.Recorded is not { State: InstanceState.Healthy })
            {
                return false;
            }

            _instances[facts.Instance] = facts = facts with { Leaving = (run, _nowMs) };
        }

        var until = facts.Leaving!.Value.SinceMs + RoutesFollowMs;
        Wake(until);
        return _nowMs < until;
    }

    /// <summary>
    /// A job that stops an instance first runs a hook that stops its writes. Clients then wait for the next start, so there is
    /// nothing to drain.
    /// </summary>
    private static bool HasEndedWrites(Assignment order) => !order.Wanted && (order.Whole ?? order).Spec.Hooks is var hooks && (hooks.ContainsKey(HookNames.Freeze) || hooks.ContainsKey(HookNames.Demote));

    private void Stop(InstanceFacts facts, long run)
    {
        _instances[facts.Instance] = Unwatched(facts) with { Asked = facts.Asked.Add(run), Unwell = IsUnwell(facts, run) ? facts.Health : facts.Unwell };
        _effects.Add(new AgentEffect.Stop(facts.Instance, run, StopOf(facts)));
        Say(false, $"{facts.Instance}: stopping run {run}: {WhyStopped(facts, run)}.");
    }

    private StopPolicy StopOf(InstanceFacts facts) => facts.Order?.Spec.Stop ?? _memory.Obeyed.GetValueOrDefault(facts.Instance)?.Stop ?? StopPolicy.Default;

    /// <summary>
    /// Whether the run matches its assignment but failed its checks. That is the only reason to stop such a run.
    /// </summary>
    private bool IsUnwell(InstanceFacts facts, long run) => _stopsAtMs is null && facts is { Order.Wanted: true, Current: { } current, Health: { } health }
        && current.Run == run && health.Run == run && facts.Obeys(current);

    private string WhyStopped(InstanceFacts facts, long run) => facts switch
    {
        _ when _stopsAtMs is not null => MachineEnd.Reason,
        _ when IsUnwell(facts, run) => $"its checks failed: {facts.Health!.Detail}",
        { Order: null } => "it is no longer assigned to this node",
        { Order.Wanted: false } => "it should not run",
        { Current: { } current } when current.Run != run => "a newer run exists",
        _ when HasLostNetwork(facts) => $"it uses the network of {facts.Order.Spec.Network}, which restarted",
        _ when facts.Again == run => "a restart of only this part was requested",
        { Current: { } current } when !facts.IsOfOrder(current) => "it was assigned to this node again",
        { Order.Role: not InstanceRole.Alone, Current: { } current } when facts.Obeys(current) => "its role changed",
        { Current: { } current } when current.SpecVersion != facts.Order!.RunVersion => $"version {facts.Order.RunVersion} replaces it",
        _ => "a restart was requested",
    };

    private void CleanUp(InstanceFacts facts)
    {
        _effects.AddRange(facts.Kept.Select(run => new AgentEffect.Forget(facts.Instance, run)));
        _instances.Remove(facts.Instance);
        _effects.Add(new AgentEffect.CleanUp(facts.Instance, IsLast: !Others(facts).Any()));
        _memory = _memory with { Obeyed = _memory.Obeyed.Remove(facts.Instance) };
    }

    /// <summary>Passes the leader's latest lease grant to the driver. This only ever extends a lease.</summary>
    private void Renew(InstanceFacts facts)
    {
        if (facts is not { Order: { IsLeased: true } order, Lease: { } lease } || lease.Mark != Mark(order))
        {
            return;
        }

        foreach (var run in facts.Alive.Where(r => facts.IsOfOrder(r) && (r.LeaseEndBootMs ?? 0) < lease.EndBootMs))
        {
            _effects.Add(new AgentEffect.SetLease(facts.Instance, run.Run, lease.EndBootMs));
            Change(facts.Instance, f => f.WithAlive(run with { LeaseEndBootMs = lease.EndBootMs }) with { LeaseAskedMs = Math.Max(f.LeaseAskedMs, lease.EndBootMs) });
        }
    }

    /// <summary>
    /// A run adopted after a planned stop still has the extended lease. Until the lease is shortened, no other node can take the
    /// instance over, even if this node dies.
    /// </summary>
    private void Shorten(InstanceFacts facts)
    {
        if (facts is not { Order: { IsLeased: true } order, Lease: { } lease } || lease.Mark != Mark(order))
        {
            return;
        }

        var isLong = facts.Alive.Where(r => facts.IsOfOrder(r) && r.LeaseEndBootMs > lease.EndBootMs + lease.TtlMs).ToList();
        if (isLong.Count == 0 || _reporting.IsStopping || !lease.IsFreshFor(Mark(order), _nowMs) || _nowMs < facts.ShortenedAtMs + ShortenAgainMs)
        {
            return;
        }

        _effects.AddRange(isLong.Select(run => new AgentEffect.ShortenLease(facts.Instance, run.Run, lease.EndBootMs)));
        Change(facts.Instance, f => f with { ShortenedAtMs = _nowMs });
        _listAtMs = Math.Min(_listAtMs, _nowMs + RelistMs);
    }

    private void Watch(InstanceFacts facts)
    {
        if (facts is { Order: { } order, Current: { IsStarting: false } run } && facts.Watched != run.Run && !facts.Asked.Contains(run.Run) && facts.IsOfOrder(run)
            && (facts.Configuration is not null || order.Spec.Checks.All(check => check.Kind != CheckKind.Command)))
        {
            _effects.Add(new AgentEffect.Watch(run, order, facts.Configuration ?? Configuration.None));
            _instances[facts.Instance] = facts with { Watched = run.Run };
        }
    }

    private InstanceFacts Unwatched(InstanceFacts facts)
    {
        if (facts.Watched is { } run)
        {
            _effects.Add(new AgentEffect.Unwatch(facts.Instance, run));
        }

        return facts with { Watched = null };
    }

    /// <summary>
    /// The driver keeps the record of the last exit until a newer run exists, so that a restarted daemon can find it.
    /// </summary>
    private void ForgetOld(InstanceFacts facts)
    {
        var old = facts.Current is null ? [.. facts.Kept.Where(r => r != facts.LastEnd?.Run)] : facts.Kept;
        if (old.Count > 0)
        {
            _effects.AddRange(old.Select(run => new AgentEffect.Forget(facts.Instance, run)));
            _instances[facts.Instance] = facts with { Kept = facts.Kept.RemoveRange(old) };
        }
    }

    private void KeepVersions()
    {
        if (ReferenceEquals(_orders, Orders.None))
        {
            return;
        }

        var needed = _instances.Values.Select(f => f.Version).OfType<VersionKey>().Distinct().ToList();
        var running = _instances.Values.SelectMany(f => f.Alive).Select(r => (r.Instance.Component, r.SpecVersion)).Distinct().ToList();
        IReadOnlyList<object> kept = [.. needed, .. running.Cast<object>()];
        if (!kept.SequenceEqual(_kept))
        {
            _kept = kept;
            _effects.Add(new AgentEffect.KeepVersions(needed, running));
            foreach (var unneeded in _versions.Where(v => !needed.Contains(v.Key) && !v.Value.IsUnderWay).ToList())
            {
                _versions.Remove(unneeded.Key);
            }
        }
    }

    private void Report()
    {
        if (_nowMs >= _reporting.DueAtMs)
        {
            _reporting = _reporting.Sent(_nowMs);
            _effects.Add(new AgentEffect.Report(_reporting.Message(_self, _measure, _orders, _isListed, WholeFacts.Of(_instances.Values)), _reporting.PatienceMs));
        }

        Wake(_reporting.DueAtMs);
    }

    /// <summary>Returns the effects of this step. Persisting the memory comes first.</summary>
    private List<AgentEffect> Ordered()
    {
        var effects = _effects.ToList();
        if (_memory != _remembered)
        {
            _remembered = _memory;
            effects.Insert(0, new AgentEffect.Remember(_memory));
        }

        return effects;
    }
}
