using System.Collections.Immutable;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>
/// A node without a machine: a driver that is a list, a leader that grants what is claimed, work that ends when the test says so. It
/// counts as broken whatever must never be asked of a real one.
/// </summary>
internal sealed partial class World
{
    public static readonly NodeId Self = new("node-1");

    private readonly List<AgentEvent> _heard = [];
    private readonly List<AgentEffect> _undone = [];
    private readonly List<DriverInstance> _runs = [];
    private readonly Dictionary<InstanceId, Assignment> _orders = [];
    private readonly Dictionary<InstanceId, InstanceStatus> _recorded = [];
    private readonly Dictionary<InstanceId, long> _highestRun = [];
    private readonly Dictionary<InstanceId, Assignment> _configured = [];
    private AgentMemory _memory = AgentMemory.Empty;
    private AgentCore _core;

    public World()
    {
        // A node is given nothing before its leader has heard of it.
        _core = NewCore();
        Apply();
        DoAll();
    }

    public long Now { get; private set; } = 1_000;

    public long Applied { get; set; } = 100;

    /// <summary>What the leader has applied, where the node lags behind.</summary>
    public long LeaderApplied { get; set; }

    public Epoch Epoch { get; set; } = Epoch.First;

    public List<string> Said { get; } = [];

    public List<StartOrder> Starts { get; } = [];

    public List<InstanceId> CleanedUp { get; } = [];

    /// <summary>The checks that are on.</summary>
    public Dictionary<(InstanceId Instance, long Run), IReadOnlyList<CheckSpec>> Watched { get; } = [];

    public List<AgentReport> Reports { get; } = [];

    /// <summary>Ends that people should hear of, in their order.</summary>
    public List<string> Restarts { get; } = [];

    public bool LeaderIsThere { get; set; } = true;

    /// <summary>What the leader knows of the homes here; a new one knows none.</summary>
    public HomeList LeaderHomes { get; set; } = HomeList.Empty;

    public bool TakesHomes { get; set; } = true;

    public long LongestLeaseMs { get; set; } = 4_000;

    /// <summary>What was made, with what was known of the home.</summary>
    public List<Assignment> FoldersMade { get; } = [];

    public bool CanStart { get; set; } = true;

    /// <summary>What the driver says when it cannot.</summary>
    public Func<StartOrder, string> StartFault { get; set; } = _ => "no such program";

    /// <summary>Whether what is started begins to run only with <see cref="Begin"/>, as containers do.</summary>
    public bool StartsLate { get; set; }

    /// <summary>What happens waits, as it does while the agent writes to a slow disk, and is taken all at once.</summary>
    public bool IsBusy { get; set; }

    /// <summary>Starts take long: others are before them, or the machine is slow.</summary>
    public bool HoldsStarts { get; set; }

    /// <summary>The one instance that a fault of the program may hold up.</summary>
    public InstanceId? Faulty { get; set; }

    public string? FolderFault { get; set; }

    public bool DataLost { get; set; }

    public ImmutableHashSet<InstanceId> Unverified { get; set; } = [];

    public string? VersionFault { get; set; }

    /// <summary>Where <see cref="VersionFault"/> strikes.</summary>
    public VersionStage VersionFaultAt { get; set; } = VersionStage.Fetching;

    /// <summary>Why versions do not pass when they are verified.</summary>
    public string? VerifyFault { get; set; }

    /// <summary>How often a version was verified.</summary>
    public int Verified { get; private set; }

    /// <summary>Whether homes have data of people who have left.</summary>
    public bool HasFormerUsers { get; set; }

    /// <summary>Why that cannot be deleted; it takes for ever while this is empty.</summary>
    public string? DeleteFault { get; set; }

    public bool IsFrozen { get; set; }

    /// <summary>The error of the thaw hook; null if it succeeds.</summary>
    public string? ThawError { get; set; }

    /// <summary>How often it was to be deleted.</summary>
    public int Deletions { get; private set; }

    /// <summary>What orders are configured with; null while it cannot be read yet.</summary>
    public Func<Assignment, Configuration?> ConfigurationOf { get; set; } = order => new Configuration { Generation = order.Generation, SpecVersion = order.SpecVersion };

    /// <summary>The files of which runs were told.</summary>
    public List<string> Told { get; } = [];

    public string TellFault { get; set; } = "";

    /// <summary>The roles that were taken: with a start for copies that did not run, by a hook for those that did.</summary>
    public List<string> Roles { get; } = [];

    public string? RoleFault { get; set; }

    /// <summary>How often a version was to be made ready.</summary>
    public int VersionTries { get; private set; }

    public AgentCore Core => _core;

    public IReadOnlyDictionary<InstanceId, Assignment> Orders => _orders;

    public IEnumerable<DriverInstance> Alive => _runs.Where(r => r.End is null);

    public DriverInstance? Run(InstanceId instance) => Alive.SingleOrDefault(r => r.Instance == instance);

    public LocalStatus? Status(InstanceId instance) => _core.Instances.FirstOrDefault(f => f.Instance == instance)?.Status;

    /// <summary>A command was applied that changed this node's orders.</summary>
    public void Order(InstanceId instance, Func<Assignment?, long, Assignment?> change)
    {
        Applied++;
        if (change(_orders.GetValueOrDefault(instance), Applied) is { } next)
        {
            _orders[instance] = next;
        }
        else
        {
            _orders.Remove(instance);
        }

        Apply();
    }

    public void Apply() => Hear(new AgentEvent.OrdersChanged(State()));

    public Orders State() => new(
        Epoch,
        new LogIndex(Applied),
        true,
        _orders.Values.SelectMany(Pryvd.Agent.Core.Orders.ProgramsOf).ToImmutableSortedDictionary(a => a.Instance, a => a),
        _orders.Values.SelectMany(PartOrders.Of).Where(a => _recorded.TryGetValue(a.Instance.Whole, out var status) && status.Generation == a.Generation).ToImmutableSortedDictionary(a => a.Instance, a => WholeFacts.OfPart(_recorded[a.Instance.Whole], a)),
        LongestLeaseMs)
    {
        RecordsNotes = true,
        Unverified = Unverified,
    };

    public void Hear(AgentEvent happened)
    {
        _heard.Add(happened);
        if (IsBusy)
        {
            return;
        }

        List<AgentEvent> heard = [.. _heard];
        _heard.Clear();
        foreach (var effect in _core.Step(heard, Now))
        {
            if (effect is AgentEffect.Remember remember)
            {
                _memory = remember.Memory;
            }
            else
            {
                _undone.Add(effect);
            }
        }
    }

    /// <summary>Does one thing that was asked, the one at a position; false when nothing is left to do.</summary>
    public bool Do(int position)
    {
        var open = _undone.FindAll(effect => !HoldsStarts || !_undone.Exists(start => start is AgentEffect.Start && InstanceOf(start) == InstanceOf(effect)));
        if (open.Count == 0)
        {
            return false;
        }

        var effect = open[position % open.Count];
        var index = _undone.IndexOf(effect);
        if (InstanceOf(effect) is { } instance)
        {
            // What is asked of one instance is done in its order.
            index = _undone.FindIndex(e => InstanceOf(e) == instance);
            effect = _undone[index];
        }

        _undone.RemoveAt(index);
        Carry(effect);
        return true;
    }

    public void DoAll()
    {
        while (Do(0))
        {
            Assert.True(Said.Count < 10_000, "the agent does not come to rest");
        }
    }

    public void Pass(long ms)
    {
        Now += ms;
        foreach (var run in Alive.Where(r => r.LeaseEndBootMs < Now).ToList())
        {
            End(run, new RunEnd(RunEndCause.Fenced, null, 9, run.LeaseEndBootMs!.Value));
        }

        Hear(new AgentEvent.Tick());
    }

    /// <summary>Lets time pass as the agent asks for it, doing all that it wants.</summary>
    public void Live(long ms)
    {
        for (var until = Now + ms; Now < until;)
        {
            DoAll();
            Pass(Math.Clamp(_core.NextWakeBootMs - Now, 1, Math.Min(1_000, until - Now)));
        }

        DoAll();
    }

    public void Crash(DriverInstance run, int exitCode) => End(run, new RunEnd(RunEndCause.Exited, exitCode, 0, Now));

    /// <summary>The engine has started the container.</summary>
    public void Begin(InstanceId instance)
    {
        var run = Run(instance)! with { IsStarting = false };
        _runs[_runs.FindIndex(r => r.Instance == instance && r.Run == run.Run)] = run;
        Hear(new AgentEvent.RunChanged(run));
    }

    /// <summary>The daemon is killed and comes back; what it had asked for and nobody did is gone.</summary>
    public void RestartDaemon()
    {
        _heard.Clear();
        _undone.Clear();
        Watched.Clear();
        _core = NewCore();
        Apply();
    }

    /// <summary>The node's data folder is gone, and with it all that leads to what its guard still runs.</summary>
    public void LoseData()
    {
        _memory = AgentMemory.Empty;
        _runs.Clear();
        _highestRun.Clear();
    }

    /// <summary>The machine starts anew: its clock counts from zero, and nothing runs.</summary>
    public void Reboot()
    {
        _runs.Clear();
        Now = 1_000;
        RestartDaemon();
    }

    private AgentCore NewCore() => new(new AgentSelf(Self, "run", "n1", "dc1", "10.0.0.1", "/run/pryvd/pryvd.sock", new AgentPaths("/data")), _memory);

    /// <summary>What instances are configured with has changed.</summary>
    public void ConfigureAll() => _configured.Values.ToList().ForEach(Configure);

    /// <summary>The lease of what runs is this long from now: as after a planned stop.</summary>
    public void Lengthen(InstanceId instance, long ms)
    {
        var run = Run(instance)!;
        _runs[_runs.IndexOf(run)] = run with { LeaseEndBootMs = Now + ms };
    }
}
