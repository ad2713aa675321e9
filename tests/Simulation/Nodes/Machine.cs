using Pryv.Consensus;
using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;
using Simulation.Disk;

namespace Simulation;

/// <summary>A machine with a disk and at most one process, which is a member of the cluster.</summary>
public sealed class Machine(int number, Cluster cluster)
{
    private static readonly Guid ClusterId = new("5f0c3c5e-3c0e-4a55-9a53-0c1f3a8d7e11");

    /// <summary>Offset that gives the members of a later epoch distinct ids.</summary>
    private const int FirstRecovered = 8;

    private readonly Queue<Action> _deferred = new();
    private readonly Queue<Action> _hung = new();
    private int _disks;
    private int _incarnation;
    private bool _isPaused;

    public int Number => number;

    public string Name => $"n{number}";

    /// <summary>The member whose log is on the disk. None on a spare machine.</summary>
    public MemberId Member { get; private set; }

    /// <summary>The member id that the next format assigns.</summary>
    public MemberId NextMember => new((ulong)((number * 16) + _disks));

    public SimDisk Disk { get; private set; } = new(0);

    public StateStore Store { get; private set; } = new(new KeyValueState());

    public SnapshotFolder Snapshots { get; private set; } = new();

    public DurableRecord Durable { get; private set; } = new();

    public SimProcess? Process { get; private set; }

    public bool IsUp => Process is not null && !_isPaused;

    /// <summary>Maximum duration of a flush.</summary>
    public long FlushDelay { get; set; } = SimOptions.Tick / 4;

    /// <summary>Whether flushes neither fail nor return, until <see cref="UnblockDisk"/>.</summary>
    public bool DiskHangs { get; private set; }

    /// <summary>The length of a tick on this machine's clock.</summary>
    public long TickLength { get; set; } = SimOptions.Tick;

    /// <summary>Replaces the disk with an empty one that has the log of a new member.</summary>
    public void Format(ReadOnlyMemory<byte> configuration)
    {
        Kill("its disk is empty");
        Member = NextMember;
        _disks++;
        Disk = new SimDisk((int)cluster.Random.NextUnsigned());
        Store = new StateStore(KeyValueState.Initial(configuration));
        Snapshots = new SnapshotFolder();
        var start = new LogBase(LogPosition.Zero, configuration);
        using var log = DurableLog.Create(
            Disk,
            new LogIdentity(ClusterId, Member, Epoch.First),
            start,
            default,
            cluster.Options.Log
        );
        Durable = DurableRecord.From(log);
        cluster.Network.Register(Member, number);
    }

    /// <summary>Forced recovery: continues from a survivor's log and state in the next epoch, as a new and only member.</summary>
    public void Recover(Machine survivor)
    {
        (_disks, Disk, Store, Snapshots) = (FirstRecovered, survivor.Disk, survivor.Store, survivor.Snapshots);
        Member = NextMember;
        _disks++;
        using var log = DurableLog.Open(Disk, cluster.Options.Log);
        FinishInstall(log);
        var alone = new Configuration([new Member(Member, Name, $"{Name}:7411", MemberRole.Voter)], []);
        log.Rebase(
            log.Identity with
            {
                Member = Member,
                Epoch = log.Identity.Epoch.Next(),
            },
            new HardState(log.HardState.Term.Next(), MemberId.None, log.HardState.Commit),
            Pryv.Consensus.Wire.ConfigurationCodec.Encode(alone)
        );
        cluster.Network.Register(Member, number);
    }

    /// <summary>
    /// Starts the member whose log is on the disk, if there is one. After a disk failure the start is retried later.
    /// </summary>
    public void Start()
    {
        if (Process is not null || Member.IsNone)
        {
            return;
        }

        try
        {
            Open();
        }
        catch (DiskException failure)
        {
            cluster.Log(this, $"cannot start: {failure.Message}");
            cluster.StartLater(this);
        }
    }

    /// <summary>Kills the process. Everything it has written stays, whether flushed or not.</summary>
    public void Kill(string why)
    {
        if (Process is null)
        {
            return;
        }

        cluster.Log(this, $"dies: {why}");
        _incarnation++;
        _deferred.Clear();
        _hung.Clear();
        _isPaused = false;
        Process.Dispose();
        Process = null;
    }

    public void CutPower()
    {
        Kill("power cut");
        Disk.Crash();
        Store.PowerCut(cluster.Random);
        Snapshots.PowerCut(cluster.Random);
    }

    /// <summary>
    /// Flips a bit on the disk while the process is down. The log must then be unchanged, be reported as damaged, or lack at most
    /// the last flush, whose loss cannot be detected. Returns false if the log is not intact, in which case the disk counts as
    /// lost.
    /// </summary>
    public bool SurvivesBitFlip()
    {
        Kill("a bit of its disk is about to turn over");
        Disk.Faults.FailingFlush = 0;
        Disk.FlipSomeBit(cluster.Random.Next);
        try
        {
            using var log = DurableLog.Open(Disk, cluster.Options.Log);
            var (all, allButTheLastFlush) = Durable.ContainedIn(DurableRecord.From(log));
            SimulationException.Require(
                allButTheLastFlush,
                $"{Name}'s log opens after a bit flipped, and lacks more than its last flush"
            );
            cluster.Log(this, all ? "has a flipped bit that harms nothing" : "has a flipped bit in its last flush");
            return all;
        }
        catch (LogDamageException damage)
        {
            cluster.Log(this, $"has a flipped bit: {damage.Message}");
            return false;
        }
    }

    /// <summary>Simulates SIGSTOP: time continues but the process does not, and its events are queued.</summary>
    public void Pause()
    {
        _isPaused = Process is not null;
        cluster.Log(this, "is paused");
    }

    public void Resume()
    {
        _isPaused = false;
        cluster.Log(this, "goes on");
        while (!_isPaused && _deferred.TryDequeue(out var action))
        {
            Now(action);
        }
    }

    public void HangDisk()
    {
        DiskHangs = true;
        cluster.Log(this, "has a disk that hangs");
    }

    /// <summary>Lets the hanging flushes complete.</summary>
    public void UnblockDisk()
    {
        DiskHangs = false;
        while (!DiskHangs && _hung.TryDequeue(out var action))
        {
            Now(action);
        }
    }

    /// <summary>Runs an action in the process after a flush completes.</summary>
    public void AfterFlush(Action action) => Later(1 + cluster.Random.Next((int)FlushDelay), () =>
        {
            if (DiskHangs)
            {
                _hung.Enqueue(action);
            }
            else
            {
                action();
            }
        });

    /// <summary>Runs an action in the process later, unless the process has died by then.</summary>
    public void Later(long delay, Action action)
    {
        var incarnation = _incarnation;
        cluster.Scheduler.After(delay, () =>
        {
            if (incarnation == _incarnation)
            {
                Now(action);
            }
        });
    }

    /// <summary>
    /// Runs an action in the process now, or when it resumes if it is paused. A disk failure kills the process.
    /// </summary>
    public void Now(Action action)
    {
        if (_isPaused)
        {
            _deferred.Enqueue(action);
            return;
        }

        try
        {
            action();
        }
        catch (DiskException failure)
        {
            Kill(failure.Message);
            cluster.StartLater(this);
        }
    }

    /// <summary>Passes a client's request to the process, or refuses it if no process is running.</summary>
    public void Request(Action<SimProcess, Action<bool, object?>> request, Action<bool, object?> answer)
    {
        if (Process is not { } process)
        {
            answer(false, null);
            return;
        }

        Now(() => request(process, answer));
    }

    private void Open()
    {
        var log = DurableLog.Open(Disk, cluster.Options.Log);
        ClusterChecks.Opened(this, log);
        FinishInstall(log);
        Durable = DurableRecord.From(log);
        Process = new SimProcess(this, cluster, log);
        cluster.Log(
            this,
            $"starts as {Member}: {Describe.Format(log.HardState)}, log {log.First}..{log.Last}, applied {Store.Current.Applied.Index}"
        );
        cluster.Checks.Started(this);
        Later(TickLength, Tick);
    }

    private void Tick()
    {
        Later(TickLength, Tick);
        Process!.Tick();
    }

    /// <summary>
    /// A crash between the two halves of an install leaves the new state with the old log. The log matches the state only if it
    /// contains the last applied entry with the same term. The index alone is not enough, because an uncommitted tail may extend
    /// past it.
    /// </summary>
    private void FinishInstall(DurableLog log)
    {
        var applied = Store.Current.Applied;
        if (applied.Index > log.Last || (applied.Index >= log.Base.Position.Index && log.TermAt(applied.Index) != applied.Term))
        {
            cluster.Log(this, $"finishes the install of {Describe.Format(applied)}");
            log.Reset(new LogBase(applied, Store.Current.Configuration), log.HardState with { Commit = applied.Index });
        }
    }
}
