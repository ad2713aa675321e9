using Google.Protobuf;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Simulation.Components;

namespace Simulation.Data;

/// <summary>A simulated cluster of five machines whose data is in real folders, with its checker and its operator.</summary>
internal sealed class DataRun : IDisposable
{
    public const int FailoverAfterMs = 8_000;

    private const int MachineCount = 5;
    private const int StepMs = 50;

    /// <summary>Flushes cost nothing in a file system in memory.</summary>
    private static readonly string Parent = Directory.Exists("/dev/shm") ? "/dev/shm" : Path.GetTempPath();

    private readonly string _root = Path.Combine(Parent, $"pryvd-sim-{Guid.NewGuid():N}");
    private readonly List<DataMachine> _machines = [];
    private readonly List<(Func<bool> Condition, Action Action, long DeadlineMs)> _waiting = [];
    private LogIndex _checked = LogIndex.Zero;
    private long _streams;

    public DataRun(ulong seed, DataOptions options)
    {
        Options = options;
        Checker = new DataChecker(this);
        Operator = new DataOperator(this);
        Faults = new MachineFaults(this);
        Cluster = new ComponentRun(seed, MachineCount, drift: 0.02, isCalm: true, AddMachine) { StepMs = StepMs };
        Cluster.RaiseVersion();
        SetVariable(SettingRule.StandbyAfter.Key, $"\"{FailoverAfterMs}ms\"");
        SetVariable(SettingRule.DeadTimeoutMs.Key, "5000");
        Cluster.Put(options.CreateSpec());
    }

    public DataOptions Options { get; }

    public ComponentRun Cluster { get; }

    public DataChecker Checker { get; }

    public DataOperator Operator { get; }

    public MachineFaults Faults { get; }

    public IReadOnlyList<DataMachine> Machines => _machines;

    public List<SavedBackup> Backups { get; } = [];

    /// <summary>How often each kind of event happened, so that a test can tell that a run did something.</summary>
    public Dictionary<string, int> Counts { get; } = [];

    public ClusterState State => Cluster.State.Newest;

    public Component? Component => State.Running.Components.GetValueOrDefault(DataOptions.Name);

    public DateTimeOffset Now => DateTimeOffset.FromUnixTimeMilliseconds(Cluster.NowMs);

    public bool HasLeader => Cluster.Leader is { } leader && Cluster.Leads(leader);

    public bool HasPendingSteps => _waiting.Count > 0;

    public void Dispose()
    {
        _machines.ForEach(machine => machine.Dispose());
        if (Directory.Exists(_root))
        {
            Directory.Delete(_root, recursive: true);
        }
    }

    public void Note(string what) => Cluster.Log(what.Replace(_root, "", StringComparison.Ordinal));

    public long NextStream() => ++_streams;

    public void Count(string what) => Counts[what] = Counts.GetValueOrDefault(what) + 1;

    public T? Pick<T>(IEnumerable<T> items)
        where T : class
    {
        var all = items.ToList();
        return all.Count == 0 ? null : all[Cluster.Next(all.Count)];
    }

    public DataMachine MachineOf(NodeId node) => _machines.First(machine => machine.Id == node);

    public bool IsKnownDead(DataMachine machine) => State.Nodes.Find(machine.Id) is { State: NodeState.Dead };

    public bool CanTalk(DataMachine one, DataMachine other) =>
        one.Node.IsUp && other.Node.IsUp && Cluster.Reaches(one.Node, other.Node) && Cluster.Reaches(other.Node, one.Node);

    /// <summary>Whether the machine can read the newest state from a leader.</summary>
    public bool IsConnected(DataMachine machine) => HasLeader && CanTalk(machine, MachineOf(Cluster.Leader!.Id));

    public bool IsWanted(InstanceId instance) => Component is { Deleting: false } component && component.Spec.Has(instance);

    public Job? OpenJobOn(InstanceId instance) => JobRules.OpenJobOn(State, instance);

    /// <summary>
    /// Schedules the next step of an operation. The step is dropped if its condition does not come true in time.
    /// </summary>
    public void When(Func<bool> condition, Action action, int timeoutMs = 30_000) =>
        _waiting.Add((condition, action, Cluster.Scheduler.Now + timeoutMs));

    public void Pass(long ms) => PassUntil(() => false, ms);

    /// <returns>False if the time ran out first.</returns>
    public bool PassUntil(Func<bool> condition, long timeoutMs)
    {
        for (var end = Cluster.Scheduler.Now + timeoutMs; !condition(); )
        {
            if (Cluster.Scheduler.Now >= end)
            {
                return false;
            }

            Step();
        }

        return true;
    }

    /// <summary>Lets cluster time pass in which nothing happens, so that copies expire and jobs are retried.</summary>
    public void Skip(TimeSpan time)
    {
        Note($"== {time} pass");
        Cluster.SkippedMs += (long)time.TotalMilliseconds;
        SetVariable("skipped", $"{Cluster.SkippedMs}");
    }

    /// <summary>Shows the checker all commands that it has not seen yet.</summary>
    public void CheckCommitted()
    {
        while (_checked < Cluster.State.Last)
        {
            var before = Cluster.State.At(_checked);
            _checked = _checked.Next();
            var after = Cluster.State.At(_checked);
            foreach (var change in StateChanges.Describe(before, after))
            {
                Note(change);
            }

            Checker.OnCommitted(before, after);
        }
    }

    /// <summary>The last events, and then all copies as they are now.</summary>
    public string Trace(int lines)
    {
        var events = Cluster.LogLines.Where(note => !note.Contains(" commits ", StringComparison.Ordinal)).TakeLast(lines);
        var copies = _machines.SelectMany(machine => machine.FindCopies()).Select(copy => $"{copy}");
        var backups = Backups.Select(backup => $"backup of {backup.Instance} with #{backup.Data}");
        return string.Join('\n', [$"{Options}", .. events, "Copies:", .. copies, .. backups]);
    }

    private void Step()
    {
        Cluster.Advance(StepMs);
        _machines.ForEach(machine => machine.Mirrors.Tick());
        CheckCommitted();
        if (Cluster.Scheduler.Now % Options.WriteIntervalMs == 0)
        {
            _machines.ForEach(machine => machine.AcceptWrites());
            Checker.Tick();
        }

        _waiting.RemoveAll(step => step.DeadlineMs < Cluster.Scheduler.Now);
        var due = _waiting.FindIndex(step => step.Condition());
        if (due >= 0)
        {
            var action = _waiting[due].Action;
            _waiting.RemoveAt(due);
            action();
        }
    }

    private DataMachine AddMachine(SimNode node)
    {
        _machines.Add(new DataMachine(this, node, Path.Combine(_root, $"n{node.Number}")));
        return _machines[^1];
    }

    private void SetVariable(string key, string json) =>
        Cluster.Commit(
            new CommandEnvelope
            {
                Cause = "test",
                SetVars = new SetVars
                {
                    Writes =
                    {
                        new VarWrite
                        {
                            Scope = "cluster",
                            Key = key,
                            Json = ByteString.CopyFromUtf8(json),
                        },
                    },
                },
            }
        );
}

/// <param name="SavedMs">The cluster's time at which it was complete.</param>
internal sealed record SavedBackup(string Id, InstanceId Instance, int Data, FolderImage Image, long SavedMs);
