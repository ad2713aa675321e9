using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Wire;

namespace Simulation;

/// <summary>All machines of a simulation run and the network between them.</summary>
public sealed class Cluster
{
    private readonly List<Machine> _machines = [];
    private long _names;
    private long _values;

    public Cluster(SimOptions options, bool isTraced)
    {
        Options = options;
        Random = new SeededRandom(options.Seed ^ 0x5eed);
        Scheduler = new EventScheduler();
        Trace = new Trace(Scheduler, isTraced);
        Checks = new ClusterChecks(Trace, options);
        Network = new SimNetwork(Scheduler, Random, Trace, Deliver) { Options = options.Network };
        Operator = new Operator(this);
    }

    public SimOptions Options { get; }

    public SeededRandom Random { get; }

    public EventScheduler Scheduler { get; }

    public Trace Trace { get; }

    public SimNetwork Network { get; }

    public ClusterChecks Checks { get; }

    public Operator Operator { get; }

    public History History { get; } = new();

    public IReadOnlyList<Machine> Machines => _machines;

    public long NextName() => ++_names;

    public long NextValue() => ++_values;

    public void Log(Machine machine, string what) => Trace.Add(machine.Name, what);

    /// <summary>Starts the initial members with a shared configuration. Spare machines have an empty disk.</summary>
    public void Start()
    {
        Checks.Voters.MayBeTwo = Options.Voters == 2;
        for (var number = 1; number <= Options.Machines; number++)
        {
            _machines.Add(new Machine(number, this) { TickLength = DrawTickLength() });
        }

        var first = _machines.Take(Options.Members).ToList();
        var configuration = ConfigurationCodec.Encode(new Configuration(first.Select(FirstMember), []));
        first.ForEach(m => m.Format(configuration));
        first.ForEach(m => m.Start());
    }

    /// <summary>Starts a new epoch from the survivor of another cluster. All machines except the first are spare.</summary>
    public void StartFrom(Machine survivor)
    {
        Checks.Voters.MayBeTwo = true;
        for (var number = 1; number <= Options.Machines; number++)
        {
            _machines.Add(new Machine(number, this));
        }

        _machines[0].Recover(survivor);
        _machines[0].Start();
    }

    /// <summary>Returns the running leader with the highest term. Stale leaders of earlier terms may also exist.</summary>
    public Machine? Leader() =>
        _machines.Where(m => m.IsUp && m.Process!.Core.Role == RaftRole.Leader).MaxBy(m => m.Process!.Core.Term);

    /// <summary>
    /// Returns a machine that still believes it leads although a later term has a leader, or null if there is none.
    /// </summary>
    public Machine? StaleLeader() =>
        Leader() is { } leader
            ? _machines.FirstOrDefault(m =>
                m.IsUp && m.Process!.Core.Role == RaftRole.Leader && m.Process.Core.Term < leader.Process!.Core.Term
            )
            : null;

    /// <summary>Returns the configuration if all its members are up and agree on it, and null otherwise.</summary>
    public Configuration? SettledConfiguration()
    {
        if (
            Leader()?.Process is not { } leader
            || leader.Core.Configuration.IsJoint
            || leader.Core.ConfigurationIndex > leader.Core.Commit
        )
        {
            return null;
        }

        var members = leader.Core.Configuration.Members.Keys;
        return members.All(id =>
            _machines.Any(m =>
                m.Member == id && m.IsUp && ConvergenceCheck.IsSame(m.Process!.Core.Configuration, leader.Core.Configuration)
            )
        )
            ? leader.Core.Configuration
            : null;
    }

    /// <summary>Restarts a machine after a random delay, sometimes so short that the others do not notice the outage.</summary>
    public void StartLater(Machine machine)
    {
        var ticks = Random.Next(3) == 0 ? 1 : 6 * Options.Replica.Raft.ElectionTicks;
        Scheduler.After(Random.Next((int)(ticks * SimOptions.Tick)), machine.Start);
    }

    /// <summary>Whether fault injection has stopped.</summary>
    public bool IsHealed { get; private set; }

    /// <summary>Stops all network, power and disk faults.</summary>
    public void Heal()
    {
        Trace.Add("all", "heals");
        IsHealed = true;
        Network.Options = NetworkOptions.Healthy;
        Network.Links.Heal();
        foreach (var machine in _machines)
        {
            machine.Disk.Faults.FailingFlush = 0;
            machine.FlushDelay = SimOptions.Tick / 4;
            machine.UnblockDisk();
            machine.Resume();
            machine.Start();
        }
    }

    private long DrawTickLength() => (long)(SimOptions.Tick * (1 + (((Random.NextDouble() * 2) - 1) * Options.Faults.Drift)));

    private Member FirstMember(Machine machine)
    {
        var role = MemberRole.Voter;
        if (machine.Number > Options.Voters)
        {
            role = MemberRole.Learner;
        }
        else if (Options.HasWitness && machine.Number == Options.Voters)
        {
            role = MemberRole.Witness;
        }

        var wanted = role == MemberRole.Witness ? WantedRole.Witness : WantedRole.Auto;
        return new Member(machine.NextMember, machine.Name, $"{machine.Name}:7411", role, wanted);
    }

    private void Deliver(int number, Message message)
    {
        var machine = _machines[number - 1];
        if (machine.Process is not null)
        {
            machine.Now(() => machine.Process!.Receive(message));
        }
    }
}
