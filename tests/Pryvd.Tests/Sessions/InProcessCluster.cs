using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Sessions.Observer;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Sessions;

/// <summary>A cluster of nodes in this process, connected over real peer ports with mutual TLS.</summary>
/// <param name="clock">The clock of all machines. Defaults to the system clock.</param>
internal sealed class InProcessCluster(TimeProvider? clock = null) : IAsyncDisposable
{
    private readonly List<Machine> _machines = [];

    public IReadOnlyList<Machine> All => _machines;

    public Machine this[int index] => _machines[index];

    public IEnumerable<Machine> Running => _machines.Where(m => m.IsRunning);

    public IEnumerable<Machine> Observers => Running.Where(m => m.Host.Session is ObserverSession);

    /// <summary>Creates a cluster with the given number of voters. The first machine is the initial leader.</summary>
    public static async Task<InProcessCluster> WithVotersAsync(int voters, TimeProvider? clock = null)
    {
        var cluster = new InProcessCluster(clock);
        var first = await cluster.AddAsync("dc1");
        await first.Host.ChangeAsync(() => InitFlow.RunAsync(first.Host, "demo", "", []));
        await Within.UntilAsync(() => first.Session.Leads && first.Session.Store.Read().State.Cluster is not null);
        for (var i = 1; i < voters; i++)
        {
            await cluster.JoinAsync("auto");
        }

        await Within.UntilAsync(() =>
            cluster.Running.All(m => m.Session.Configuration is { IsJoint: false } c && c.Voters.Count() == voters)
        );
        return cluster;
    }

    /// <summary>Joins a new node and waits until its own state shows it as ready.</summary>
    /// <param name="firstPeers">Addresses that the node tries before that of a running member.</param>
    public async Task<Machine> JoinAsync(string role, string datacenter = "dc1", params HostAndPort[] firstPeers)
    {
        var machine = await AddAsync(datacenter);
        var admitting = Running.First();
        var token = await admitting.TokenAsync(role);
        await machine.Host.ChangeAsync(async () =>
        {
            await JoinFlow.RunAsync(
                machine.Host,
                [.. firstPeers, HostAndPort.Parse(admitting.Host.Address, 0)!],
                token,
                "",
                [],
                DateTime.UtcNow + Within.DefaultTimeout,
                CancellationToken.None
            );
            return true;
        });
        await Within.UntilAsync(() => StateOf(machine) == NodeState.Ready);
        return machine;
    }

    /// <summary>Makes a new write and waits until all running nodes have the same rows at the same index.</summary>
    public async Task WaitForSameStateAsync()
    {
        await (await LeaderAsync()).SetAsync("marker", $"\"{Guid.NewGuid():N}\"");
        await Within.UntilAsync(() =>
            Running.All(m => m.Host.Phase == NodePhase.Running)
            && Running.Select(m => m.Session.Store.Digest).Distinct().Count() == 1
        );
    }

    public async Task<Machine> LeaderAsync()
    {
        Machine? leader = null;
        await Within.UntilAsync(() => (leader = Running.FirstOrDefault(m => m.Host.Session is { Leads: true })) is not null);
        return leader!;
    }

    /// <summary>Waits until the observer is attached and returns its upstream node.</summary>
    public async Task<Machine> UpstreamOfAsync(Machine observer)
    {
        await Within.UntilAsync(() => observer.Host.Session is ObserverSession { IsAttached: true });
        var node = ((ObserverSession)observer.Session).Upstream!.Node.Node;
        return _machines.First(m => m.Host.Identity?.Cluster.NodeId == node);
    }

    public static NodeState? StateOf(Machine machine) =>
        machine.Host.Session is { } session ? session.Store.Read().State.Nodes.Find(new NodeId(session.NodeId))?.State : null;

    public async ValueTask DisposeAsync()
    {
        foreach (var machine in Enumerable.Reverse(_machines))
        {
            await machine.DisposeAsync();
        }
    }

    private async Task<Machine> AddAsync(string datacenter)
    {
        var machine = new Machine($"n{_machines.Count + 1}", datacenter, clock);
        _machines.Add(machine);
        await machine.StartAsync();
        return machine;
    }
}
