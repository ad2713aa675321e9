using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;
using Simulation.Components;

namespace Simulation.Data;

/// <summary>A machine whose data folder is a real folder, managed by the daemon's own classes.</summary>
internal sealed class DataMachine : INodeStorage, IDisposable
{
    public const string ClusterId = "c";

    private const int CleanupIntervalMs = 2_000;
    private const int DiskTimeIntervalMs = 60_000;

    private readonly DataRun _run;
    private readonly List<SimProgram> _programs = [];
    private readonly CopyRetention _retention;

    public DataMachine(DataRun run, SimNode node, string folder)
    {
        _run = run;
        Node = node;
        Paths = new AgentPaths(Directory.CreateDirectory(folder).FullName);
        Folders = new HomeFolders(Paths, ClusterId, new ClusterClock(run));
        Work = new DataWork(run, this);
        Standbys = new SimStandbyNode(run, this);
        Mirrors = new SimMirrors(run, this);
        Catalog = new CopyCatalog(Paths, ClusterId, node.Id);
        _retention = new CopyRetention(Catalog);
    }

    public SimNode Node { get; }

    public NodeId Id => Node.Id;

    public AgentPaths Paths { get; }

    public HomeFolders Folders { get; }

    public CopyCatalog Catalog { get; }

    public DataWork Work { get; }

    public SimStandbyNode Standbys { get; }

    public SimMirrors Mirrors { get; }

    /// <summary>The space that the disk has for a mirrored standby.</summary>
    public int FreeMb { get; set; } = int.MaxValue;

    /// <summary>Since when mirrored standbys on this machine cannot apply their changes, or null.</summary>
    public long? FailingSinceMs { get; set; }

    public ClusterState State => Node.State;

    public HomeList Homes { get; private set; } = HomeList.Empty;

    /// <summary>The last-used timestamp on the disk, which tells how old an image of it is.</summary>
    public long DiskTimeMs { get; set; }

    /// <summary>Programs crash at their start on this machine.</summary>
    public bool IsBroken { get; set; }

    public bool IsDestroyed => Node.IsOffForGood;

    /// <summary>The instances whose standby could be reached all through the last clean shutdown of this machine.</summary>
    public HashSet<InstanceId> HadStandbysAtShutdown { get; } = [];

    public override string ToString() => $"n{Node.Number}";

    public void Dispose() => _programs.ForEach(program => program.Dispose());

    public void Start()
    {
        HadStandbysAtShutdown.Clear();
        Standbys.Start();
        Node.Later(CleanupIntervalMs, CleanUp);
    }

    public void CutPower()
    {
        Node.CutPower();
        Mirrors.CutPower();
    }

    public void KillDaemon()
    {
        Work.KillDaemon();
        Mirrors.KillDaemon();
    }

    public void Wipe() => Directory.Delete(Paths.Homes, recursive: true);

    public void OnStateChanged(ClusterState state) => Work.OnStateChanged(state);

    public void AddTo(AgentReport report)
    {
        report.Work.Add(Work.Reports(State));
        report.Standbys.Add(Standbys.Registry.Reports());
        report.LacksStandbySpace = FreeMb < _run.Options.SizeMb;
        report.Space = new SpaceReport
        {
            Disk = new DiskReport { FreeBytes = (long)FreeMb << 20 },
            Data =
            {
                State
                    .Running.Assignments.On(Id)
                    .Select(assignment => new StoredDataReport
                    {
                        Component = assignment.Instance.Component,
                        Ordinal = assignment.Instance.Number,
                        Bytes = (long)_run.Options.SizeMb << 20,
                    }),
            },
        };
    }

    public void MakeFolder(Assignment order)
    {
        try
        {
            NoteIfAny(Folders.Ensure(order));
            Node.ToAgent(new AgentEvent.FolderCreated(order.Instance, order.Generation) { NeedsThaw = NeedsThaw(order) });
        }
        catch (Exception failure) when (failure is DataLostException or IOException)
        {
            Node.ToAgent(
                new AgentEvent.FolderFailed(order.Instance, order.Generation, failure.Message, failure is DataLostException)
            );
        }
    }

    public void Thaw(AgentEffect.Thaw thaw)
    {
        var instance = thaw.Assignment.Instance;
        var hasFailed = NeedsThaw(thaw.Assignment) && !(IsHomeOf(instance) && SetFrozen(instance, isFrozen: false));
        if (!hasFailed)
        {
            new PendingThaws(Paths).Delete(instance);
        }

        Node.ToAgent(new AgentEvent.Thawed(instance, thaw.Run.Run, hasFailed ? "it does not run" : null));
    }

    public void OnStarted(StartRequest order)
    {
        _run.CheckCommitted();
        if (!IsHomeOf(order.Instance))
        {
            // The node obeys an outdated order. No route leads to this run, so it gets no writes.
            return;
        }

        Mirrors.Mount(order.Instance);
        var program = new SimProgram(order, Paths.Home(order.Instance), _run.Cluster.NowMs)
        {
            IsUnhealthy =
                order.Command.Contains(ComponentRun.Unhealthy)
                || (State.Running.Assignments.Find(order.Instance) is { } known && _run.Cluster.Updates.IsBroken(known.Spec)),
        };
        _programs.Add(program);
        _run.Note($"{this} opens {order.Instance} with #{program.Data.Write}, format {program.Format}");
        _run.Checker.OnStart(this, order.Instance, program.Data.Write, program.Format);
        _run.Checker[order.Instance].CrashedOn = IsBroken ? this : null;
        if (IsBroken)
        {
            _run.Cluster.Scheduler.After(0, () => Node.Crash(order.Instance, order.Run));
        }
        else if (_run.Checker[order.Instance].History[program.Data.Write].Format != program.Format)
        {
            Write(program, isAcknowledged: false);
        }
    }

    public SimProgram? ProgramOf(InstanceId instance)
    {
        CloseEndedPrograms();
        return _programs.Find(program => program.Request.Instance == instance);
    }

    /// <summary>Each healthy program that clients can reach acknowledges one write.</summary>
    public void AcceptWrites()
    {
        CloseEndedPrograms();
        foreach (var program in _programs.Where(program => IsHomeOf(program.Request.Instance)))
        {
            var isFlushing = Mirrors.SenderOf(program.Request.Instance)?.Flushing is not null;
            if (!isFlushing && !program.Data.IsFrozen && !program.IsUnhealthy)
            {
                Write(program, isAcknowledged: true);
            }
        }
    }

    /// <summary>Runs the hook <c>freeze</c> or <c>thaw</c>.</summary>
    /// <returns>False if the instance does not run.</returns>
    public bool SetFrozen(InstanceId instance, bool isFrozen)
    {
        var program = ProgramOf(instance);
        program?.Save(program.Data with { IsFrozen = isFrozen });
        Mirrors.SenderOf(instance)?.Append(flushed: null);
        return program is not null;
    }

    /// <summary>
    /// Every folder on the disk that has a data file. It does not use the daemon's scanner, which is under test.
    /// </summary>
    public List<FoundCopy> FindCopies()
    {
        var copies = new List<FoundCopy>();
        if (!Directory.Exists(Paths.Homes))
        {
            return copies;
        }

        var options = new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint };
        foreach (var file in Directory.EnumerateFiles(Paths.Homes, DataFile.Name, options).Order(StringComparer.Ordinal))
        {
            var folder = Path.GetDirectoryName(file)!;
            var path = Path.GetRelativePath(Paths.Homes, folder).Split('/', 2);
            var (name, instance) = (path[1], new InstanceId(path[0], path[1][0] - '0'));
            copies.Add(new FoundCopy(this, instance, name, DataFile.Read(folder).Write, IsComplete(instance, folder)));
        }

        return copies;
    }

    /// <summary>A copy that a job or a round is still writing to counts only once the job has made it the home.</summary>
    private bool IsComplete(InstanceId instance, string folder)
    {
        var standby = new StandbyFolder(Paths.Standby(instance));
        if (folder.StartsWith(standby.Path, StringComparison.Ordinal))
        {
            var tree = Path.GetFileName(folder);
            return standby.Complete is { } complete && (tree == complete.Tree || tree == complete.Kept?.Tree);
        }

        var isStaged =
            folder.Contains(AgentPaths.StagingSuffix, StringComparison.Ordinal)
            || folder.Contains(AgentPaths.CopyingSuffix, StringComparison.Ordinal);
        var running = _run.State.Running;
        var homeJob = running.Assignments.Find(instance)?.HomeJob ?? running.OrphanedHomes.GetValueOrDefault(instance)?.Job ?? 0;
        return !isStaged || folder == Paths.Copied(instance, homeJob);
    }

    private bool NeedsThaw(Assignment order) =>
        order.Spec.Hooks.ContainsKey(HookNames.Thaw) && new PendingThaws(Paths).Has(order.Instance);

    private bool IsHomeOf(InstanceId instance) => _run.State.Running.Assignments.Find(instance)?.Node == Id;

    private void Write(SimProgram program, bool isAcknowledged)
    {
        var instance = program.Request.Instance;
        var write = _run.Checker.OnWrite(instance, program.Data.Write, program.Format);
        program.Save(program.Data with { Write = write });
        if (Mirrors.SenderOf(instance) is { } sender)
        {
            sender.Append(isAcknowledged ? write : null);
        }
        else if (isAcknowledged)
        {
            _run.Checker.OnAcknowledged(instance, write);
        }
    }

    private void CloseEndedPrograms()
    {
        foreach (var program in _programs.Where(program => Node.Alive.All(run => run.Run != program.Request.Run)).ToList())
        {
            program.Dispose();
            _programs.Remove(program);
        }
    }

    /// <summary>One pass of the daemon's cleanup loop.</summary>
    private void CleanUp()
    {
        Node.Later(CleanupIntervalMs, CleanUp);
        if (!Directory.Exists(Paths.Homes))
        {
            return;
        }

        var isConnected = _run.IsConnected(this);
        if (isConnected && _run.Cluster.NowMs - DiskTimeMs >= DiskTimeIntervalMs)
        {
            DiskTimeMs = _run.Cluster.NowMs;
        }

        ThawForgotten();
        ApplyRetention(isConnected);
        if (Folders.All() is var homes && homes != Homes)
        {
            Homes = homes;
            Node.Measure();
        }
    }

    private void ApplyRetention(bool isConnected)
    {
        var copies = Catalog.Scan();
        var decisions = _retention.Plan(copies, State, _run.Now);
        var deletes = decisions.Any(decision => decision.Action == RetentionAction.Delete);
        if (!deletes || !isConnected)
        {
            _retention.Apply(decisions.Where(decision => decision.Action != RetentionAction.Delete)).ToList().ForEach(NoteIfAny);
            return;
        }

        // The daemon deletes only from a state that a leader has confirmed.
        Node.Apply(_run.Cluster.State.Last);
        _run.CheckCommitted();
        var before = FindCopies();
        _retention.Apply(_retention.Plan(copies, State, _run.Now)).ToList().ForEach(NoteIfAny);
        var after = FindCopies().Select(copy => (copy.Instance, copy.Data)).ToHashSet();
        foreach (var copy in before.Where(copy => !after.Contains((copy.Instance, copy.Data))))
        {
            _run.Count("copy deleted");
            _run.Checker.OnDeleted(copy);
        }
    }

    /// <summary>Thaws the instances that have a pending thaw on the disk and no job that will do it.</summary>
    private void ThawForgotten()
    {
        var pending = new PendingThaws(Paths);
        foreach (var instance in pending.All().Order().Where(instance => JobRules.OpenJobOn(State, instance) is null))
        {
            var isAssigned = State.Running.Assignments.Find(instance)?.Node == Id;
            if (isAssigned ? SetFrozen(instance, isFrozen: false) : !Directory.Exists(Paths.Home(instance)))
            {
                pending.Delete(instance);
            }
        }
    }

    private void NoteIfAny(string? message)
    {
        if (message is not null)
        {
            _run.Note($"{this}: {message}");
        }
    }

    private sealed class ClusterClock(DataRun run) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => run.Now;
    }
}

/// <param name="Name">The folder, relative to that of the component.</param>
/// <param name="Data">The last write that it contains.</param>
internal sealed record FoundCopy(DataMachine Machine, InstanceId Instance, string Name, int Data, bool IsComplete)
{
    public override string ToString() =>
        $"{Machine}:{Instance.Component}/{Name} with #{Data}{(IsComplete ? "" : " (incomplete)")}";
}
