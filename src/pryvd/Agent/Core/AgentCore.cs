using System.Globalization;
using Pryv.Consensus;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// The decision logic of a node's agent: events go in, effects come out. It is single-threaded and uses no I/O and no clock. It
/// decides only what the assignments leave open: when to restart an instance (H5), and when not to start one that may be running
/// elsewhere (invariant 7).
/// </summary>
public sealed partial class AgentCore
{
    private const int RelistMs = 500;

    /// <summary>Interval at which runs are listed even without an event, in case a message was lost.</summary>
    private const int LookAgainMs = 10_000;

    /// <summary>
    /// How long a check of an instance's folder stays valid for a start. After that, the folder may have been removed.
    /// </summary>
    private const int FolderSeenMs = 1_000;

    private AgentSelf _self;
    private readonly SortedDictionary<InstanceId, InstanceFacts> _instances = [];
    private readonly Dictionary<VersionKey, VersionFacts> _versions = [];
    private readonly List<AgentEffect> _effects = [];
    private AgentMemory _memory;
    private AgentMemory _remembered;
    private Orders _pending = Orders.None;
    private Orders _orders = Orders.None;
    private (Epoch Epoch, LogIndex Applied)? _confirmed;
    private Reporting _reporting = Reporting.New;
    private NodeMeasure _measure = NodeMeasure.Unknown;
    private string _refusal = "";
    private IReadOnlyList<object> _kept = [];
    private long _nextRun;
    private bool _isListed;
    private bool _isListing;
    private long _listAtMs;
    private long _nowMs;

    public AgentCore(AgentSelf self, AgentMemory memory)
    {
        (_self, _memory, _remembered, _nextRun) = (self, memory, memory, memory.RunsBelow);
        foreach (var instance in memory.Obeyed.Keys)
        {
            _instances[instance] = new InstanceFacts(instance);
        }
    }

    /// <summary>Deadline for the next <see cref="AgentEvent.Tick"/>, on CLOCK_BOOTTIME.</summary>
    public long NextWakeBootMs { get; private set; }

    /// <summary>The runtime state of each instance, for monitoring and tests.</summary>
    public IReadOnlyCollection<InstanceFacts> Instances => _instances.Values;

    /// <summary>Log index of the state whose assignments are in effect.</summary>
    public LogIndex Obeyed => _orders.Applied;

    /// <summary>Handles one event and returns the resulting effects.</summary>
    /// <param name="nowBootMs">CLOCK_BOOTTIME, which is monotonic.</param>
    public IReadOnlyList<AgentEffect> Step(AgentEvent happened, long nowBootMs) => Step([happened], nowBootMs);

    /// <summary>
    /// Handles a batch of events in order before deciding. Batching matters because each decision visits all instances and
    /// flushes the agent's memory to disk.
    /// </summary>
    /// <param name="nowBootMs">CLOCK_BOOTTIME, which is monotonic.</param>
    public IReadOnlyList<AgentEffect> Step(IReadOnlyList<AgentEvent> happened, long nowBootMs)
    {
        _nowMs = Math.Max(_nowMs, nowBootMs);
        _effects.Clear();
        foreach (var one in happened)
        {
            Take(one);
        }

        NextWakeBootMs = long.MaxValue;
        List();
        if (_isListed)
        {
            Obey();
            Settle();
            KeepVersions();
        }
        else
        {
            // Leases are renewed anyway: the listing waits for all pending starts, which may take longer than a lease lasts.
            _instances.Values.ToList().ForEach(Renew);
        }

        Report();
        NoteEnd();
        return Ordered();
    }

    private void Take(AgentEvent happened)
    {
        switch (happened)
        {
            case AgentEvent.OrdersChanged orders: _pending = orders.Orders; break;
            case AgentEvent.RunsListed listed: OnListed([.. listed.Runs.Select(Worded)]); break;
            case AgentEvent.DriverFailed failed: OnDriverFailed(failed.Reason); break;
            case AgentEvent.RunEnded ended: OnEnded(Worded(ended.Run)); break;
            case AgentEvent.RunChanged changed: OnChanged(Worded(changed.Run)); break;
            case AgentEvent.Started started: OnStarted(Worded(started.Run)); break;
            case AgentEvent.StartFailed failed: OnStartFailed(failed with { Reason = Worded(failed.Instance, failed.Reason) }); break;
            case AgentEvent.VersionStaged staged: Version(staged.Key, v => v.IsUnderWay ? v with { Stage = staged.Stage } : v); break;
            case AgentEvent.VersionMade made: Version(made.Key, _ => VersionFacts.Unknown with { Stage = VersionStage.Ready }); break;
            case AgentEvent.VersionFailed failed: Version(failed.Key, v => v.Failed(failed.Reason, failed.Final, _nowMs)); break;
            case AgentEvent.FolderMade made: OnFolderMade(made); break;
            case AgentEvent.FolderFailed failed: OnFolderFailed(failed); break;
            case AgentEvent.FolderChanged changed: Change(changed.Instance, f => f with { Folder = f.Folder with { LookAtMs = 0 } }); break;
            case AgentEvent.Configured configured: OnConfigured(configured); break;
            case AgentEvent.Told told: OnTold(told); break;
            case AgentEvent.CheckFails fails: Change(fails.Instance, f => f.Current?.Run == fails.Run ? f with { CheckProblem = Clip(fails.Detail) } : f); break;
            case AgentEvent.CheckTurned turned: OnCheckTurned(turned); break;
            case AgentEvent.Verified verified: Change(verified.Instance, f => f with { Verified = new HealthFacts(verified.Run, verified.Problem is null, Clip(verified.Problem ?? "")) }); break;
            case AgentEvent.FormerUsersFound found: OnFormerUsersFound(found.Instance); break;
            case AgentEvent.FormerUsersDeleted deleted: OnFormerUsersDeleted(deleted); break;
            case AgentEvent.Thawed thawed: OnThawed(thawed); break;
            case AgentEvent.RoleTaken taken: OnRoleTaken(taken); break;
            case AgentEvent.PositionRead read: OnPositionRead(read); break;
            case AgentEvent.ReportAnswered answered when _reporting.IsUnderWay && answered.Sequence == _reporting.Sequence: OnAnswered(answered.Reply); break;
            case AgentEvent.ReportFailed failed when _reporting.IsUnderWay && failed.Sequence == _reporting.Sequence: _reporting = _reporting.Failed(_nowMs); break;
            case AgentEvent.WorkTurned: _reporting = _reporting with { IsUrgent = true }; break;
            case AgentEvent.RestartAsked asked: Change(asked.Instance, f => f with { Again = f.Current?.Run, Crashes = CrashBook.Empty, Trouble = null }); break;
            case AgentEvent.Measured measured: _measure = measured.Measure; break;
            case AgentEvent.Moved moved: _self = moved.Self; break;
            case AgentEvent.StopPlanned: _reporting = _reporting with { IsUrgent = true, IsStopping = true, IsUnderWay = false }; break;
            case AgentEvent.MachineEnds: OnMachineEnds(); break;
            default: break;
        }
    }


    /// <summary>
    /// Requests a listing of the runs when one is due. A listing never overlaps a start, because it might miss the new run.
    /// </summary>
    private void List()
    {
        if (_isListing || _instances.Values.Any(f => f.Starting is not null))
        {
            return;
        }

        if (_nowMs < _listAtMs)
        {
            Wake(_listAtMs);
            return;
        }

        _isListing = true;
        _effects.Add(new AgentEffect.ListRuns());
    }

    private void OnListed(IReadOnlyList<DriverInstance> runs)
    {
        (_isListed, _isListing, _listAtMs) = (true, false, _nowMs + LookAgainMs);
        _nextRun = Math.Max(_nextRun, runs.Select(r => r.Run + 1).DefaultIfEmpty(0).Max());
        var there = runs.ToLookup(r => r.Instance);
        foreach (var instance in _instances.Keys.Union(there.Select(g => g.Key)).ToList())
        {
            var facts = Facts(instance);
            var known = facts.Alive;
            _instances[instance] = facts with { Alive = [], Asked = [] };
            foreach (var run in there[instance].OrderBy(r => r.Run))
            {
                Found(run, known);
            }

            Vanished(instance, known.Where(k => there[instance].All(r => r.Run != k.Run)));
        }
    }

    private void Found(DriverInstance run, IReadOnlyList<DriverInstance> known)
    {
        if (run.End is not null)
        {
            OnEnded(run);
            return;
        }

        if (Facts(run.Instance).HasEnded(run.Run))
        {
            return;
        }

        var isNew = known.All(k => k.Run != run.Run);
        Change(run.Instance, f => f.WithAlive(run) with { Found = isNew ? run.Run : f.Found });
        if (isNew)
        {
            Say(false, $"{run.Instance}: run {run.Run} (pid {run.Pid}) was found and keeps running.");
        }
    }

    /// <summary>Treats runs that the driver no longer lists as exited, in case the exit message was lost.</summary>
    private void Vanished(InstanceId instance, IEnumerable<DriverInstance> runs)
    {
        foreach (var run in runs)
        {
            Say(true, $"{instance}: run {run.Run} is gone; its exit status is unknown.");
            OnEnded(run with { End = new RunEnd(RunEndCause.Lost, null, 0, _nowMs) });
        }
    }

    private void OnDriverFailed(string reason)
    {
        if (_isListed || _isListing)
        {
            Say(true, $"Listing all runs on this node again: {reason}");
        }

        (_isListed, _isListing, _listAtMs) = (false, false, _nowMs + RelistMs);
    }

    private void OnEnded(DriverInstance run)
    {
        var facts = Facts(run.Instance);
        if (facts.HasEnded(run.Run))
        {
            return;
        }

        if (run.End is { Cause: RunEndCause.NotStarted } end)
        {
            _instances[run.Instance] = Unwatched(facts).WithEnd(run);
            OnStartFailed(new AgentEvent.StartFailed(run.Instance, run.Run, end.Reason));
            return;
        }

        var isDone = run.End!.ExitCode == 0 && facts.Order is { } order && RunOnce.IsOf(order.Spec);
        var wasAsked = facts.Unwell?.Run != run.Run && (facts.Asked.Contains(run.Run) || !IsCrash(run) || isDone);
        var policy = facts.Order?.Spec.Restart ?? RestartPolicy.Default;
        _instances[run.Instance] = Unwatched(facts).WithEnd(run) with { Crashes = wasAsked ? facts.Crashes : facts.Crashes.Crashed(run, policy, facts.Unwell is { WasHealthy: false } unwell && unwell.Run == run.Run) };
        Say(!wasAsked, $"{run.Instance}: the run {run.Run} ended: {Text(run.End!)}.");
    }

    /// <summary>An adopted run is assumed to have been healthy before.</summary>
    private void OnCheckTurned(AgentEvent.CheckTurned turned) => Change(turned.Instance, f => f with
    {
        Health = new HealthFacts(turned.Run, turned.Healthy, Clip(turned.Detail)) { WasHealthy = turned.Healthy || f.Found == turned.Run || (f.Health is { WasHealthy: true } health && health.Run == turned.Run) },
    });

    private void OnStarted(DriverInstance run) => Change(run.Instance, f => f.WithAlive(run) with { Starting = null, Trouble = run.IsStarting ? f.Trouble : null });

    /// <summary>Ignores an unknown run, which will arrive with the reply to its start or with the next listing.</summary>
    private void OnChanged(DriverInstance run) => Change(run.Instance, f => f.Alive.Any(known => known.Run == run.Run)
        ? f.WithAlive(run) with { Trouble = run.IsStarting ? f.Trouble : null }
        : f);

    private void OnStartFailed(AgentEvent.StartFailed failed)
    {
        Change(failed.Instance, f => f with { Starting = null, Trouble = Later(f, failed.Reason) with { Note = failed.Note } });
        if (Facts(failed.Instance).Version is { } version)
        {
            // The files of the version may be damaged, so they are checked again.
            _versions.Remove(version);
        }

        OnDriverFailed($"{failed.Instance} could not be started: {failed.Reason}");
    }


    private void Version(VersionKey key, Func<VersionFacts, VersionFacts> change)
    {
        var next = change(_versions.GetValueOrDefault(key, VersionFacts.Unknown));
        _versions[key] = next with { Reason = Clip(next.Reason) };
    }

    private void Folder(InstanceId instance, long generation, FolderFacts folder) =>
        Change(instance, f => f.Order?.Generation == generation && f.Folder.Stage == FolderStage.Making ? f with { Folder = folder } : f);

    /// <summary>
    /// Persists that a home was created, so that its loss is detected even before the cluster has recorded the home.
    /// </summary>
    private void OnFolderMade(AgentEvent.FolderMade made)
    {
        Folder(made.Instance, made.Generation, FolderFacts.Unknown with { Stage = FolderStage.Ready, LookAtMs = _nowMs + FolderSeenMs });
        NoteFormerUsers(made.Instance, made.HasFormerUsers);
        Change(made.Instance, facts => facts with { NeedsThaw = made.NeedsThaw, ThawFailure = null });
        if (Facts(made.Instance) is { Order: { Spec.KeepsData: true } order, Folder.Stage: FolderStage.Ready } && order.Generation == made.Generation
            && _memory.Obeyed.GetValueOrDefault(made.Instance) is { HomeMade: false } obeyed && obeyed.Mark == Mark(order))
        {
            _memory = _memory with { Obeyed = _memory.Obeyed.SetItem(made.Instance, obeyed with { HomeMade = true }) };
        }
    }

    private bool IsHomeMade(Assignment order) =>
        order.HomeMade || (_memory.Obeyed.GetValueOrDefault(order.Instance) is { HomeMade: true } obeyed && obeyed.Mark == Mark(order));

    private void OnFolderFailed(AgentEvent.FolderFailed failed)
    {
        var failures = Facts(failed.Instance).Folder.Failures + 1;
        var stage = failed.DataLost ? FolderStage.DataLost : FolderStage.Failed;
        Folder(failed.Instance, failed.Generation, new FolderFacts(stage, Clip(failed.Reason), failures, _nowMs + Backoff.Delay(failures, 1_000, 60_000)));
    }

    private InstanceFacts Facts(InstanceId instance) => _instances.GetValueOrDefault(instance) ?? new InstanceFacts(instance);

    private void Change(InstanceId instance, Func<InstanceFacts, InstanceFacts> change) => _instances[instance] = change(Facts(instance));

    private void Wake(long atMs) => NextWakeBootMs = Math.Min(NextWakeBootMs, atMs);

    private void Say(bool warning, string message) => _effects.Add(new AgentEffect.Say(warning, message));

    private static string Text(RunEnd end) => end.ExitCode is { } code
        ? string.Create(CultureInfo.InvariantCulture, $"{end.Cause}, exit code {code}")
        : string.Create(CultureInfo.InvariantCulture, $"{end.Cause}, signal {end.Signal}");

    private static string Clip(string text) => Model.Clip.To(text, LocalStatus.MaxDetail);
}
