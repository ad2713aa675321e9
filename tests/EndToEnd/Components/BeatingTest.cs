using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Grpc.Core;
using Pryv.V1;
using Xunit.Abstractions;
using Node = EndToEnd.Harness.Node;

namespace EndToEnd.Components;

/// <summary>
/// A cluster with three components, each with one instance per node, that write heartbeats. <c>leased</c> may run anywhere but
/// never twice, <c>loose</c> may run anywhere and twice, and <c>waiter</c> waits for its home node.
/// </summary>
public abstract class BeatingTest(ITestOutputHelper output) : ClusterTest(output)
{
    protected const string Leased = "leased";
    protected const string Loose = "loose";
    protected const string Waiter = "waiter";
    protected static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    private static readonly Dictionary<string, string> Policies = new()
    {
        [Leased] = "home: anywhere",
        [Loose] = "home: anywhere\nexclusive: false",
        [Waiter] = "home: wait",
    };

    internal Beats Beats => field ??= new Beats(BeatFile);

    private string BeatFile => Nodes[0].PathOf("beats");

    /// <summary>Forms a cluster of hosts in separate network namespaces and starts the components.</summary>
    protected async Task<LabNetwork> FormNetworkAsync(int hosts, TimeSpan deadTimeout)
    {
        var network = Own(new LabNetwork(hosts));
        await Nodes.FormAsync(network.Habitats);
        await RunAllAsync(deadTimeout);
        return network;
    }

    /// <summary>Sets the dead timeout and starts all three components, one instance of each for every node.</summary>
    protected async Task RunAllAsync(TimeSpan deadTimeout)
    {
        (await Nodes[0].Cli("var", "set", $"pryvd.dead_timeout_ms={deadTimeout.TotalMilliseconds:F0}")).Ok();
        await ApplyAsync(Leased, Loose, Waiter);
        await Until.Holds(
            "all instances are alive",
            () => Task.FromResult(Policies.Keys.All(name => Beats.Alive(name).Count == Nodes.Nodes.Count)),
            Timeout
        );
    }

    protected async Task ApplyAsync(params string[] names)
    {
        var files = await Task.WhenAll(names.Select(WriteAsync));
        (await Nodes[0].Cli(["component", "apply", .. files, "--yes", "--timeout", "90s"])).Ok();
    }

    /// <summary>Returns the single live process of the component on the node.</summary>
    internal Life On(Node node, string component)
    {
        var alive = Beats.Alive(component).Where(life => life.Node == node.Name).ToList();
        Assert.True(
            alive.Count == 1,
            $"{alive.Count} of {component} on {node.Name}:\n{string.Join('\n', Beats.Lives(component))}\nnow {Beats.Now / 1_000_000} ms"
        );
        return alive[0];
    }

    /// <summary>Waits until the instance sends heartbeats from another node, and returns the new process.</summary>
    internal Task<Life> WaitUntilElsewhereAsync(string instance, Node node) =>
        Until.Found(
            $"{instance} is alive elsewhere than on {node.Name}",
            () => Task.FromResult(Beats.Alive(instance).FirstOrDefault(life => life.Node != node.Name)),
            Timeout
        );

    /// <summary>Waits until every instance of every component has exactly one live process.</summary>
    internal Task WaitForAllAliveAsync() =>
        Until.Holds(
            "every instance is alive once",
            () =>
                Task.FromResult(
                    Policies.Keys.All(name =>
                        Beats.Alive(name) is var alive
                        && alive.Count == Nodes.Nodes.Count
                        && alive.DistinctBy(life => life.Instance).Count() == alive.Count
                    )
                ),
            Timeout
        );

    /// <summary>Returns the names of the nodes that the node's own route table lists for the component.</summary>
    protected static async Task<IReadOnlyList<string>> RoutesAsync(Node apiNode, string component)
    {
        try
        {
            var reply = await apiNode.Routes.ListRoutesAsync(
                new ListRoutesRequest(),
                deadline: DateTime.UtcNow + TimeSpan.FromSeconds(2)
            );
            return
            [
                .. reply
                    .Routes.Where(route => route.Host == HostOf(component))
                    .SelectMany(route => route.Targets)
                    .Select(target => target.Node),
            ];
        }
        catch (RpcException)
        {
            return [];
        }
    }

    /// <summary>Returns the next steps for the instance from 'component explain'.</summary>
    protected static async Task<string> ExplainNextAsync(Node apiNode, string instance) =>
        string.Join(
            "; ",
            (await apiNode.CliJson("component", "explain", instance))
                .Ok()
                .Json.GetProperty("next")
                .EnumerateArray()
                .Select(line => line.GetString())
        );

    /// <summary>Returns the state of a node as another node has recorded it.</summary>
    protected static async Task<string> StateAsync(Node apiNode, Node node) =>
        (await apiNode.TryStatusAsync())?.Members.FirstOrDefault(member => member.Name == node.Name)?.State ?? "";

    protected static string ScratchOf(Node node, string instance) => Path.Combine(node.DataDir, "scratch", instance);

    protected static string HomeOf(Node node, string instance) => Path.Combine(node.DataDir, "homes", instance);

    private static string HostOf(string component) => $"{component}.test";

    private async Task<string> WriteAsync(string name)
    {
        var file = Nodes[0].PathOf($"{name}.yaml");
        await File.WriteAllTextAsync(
            file,
            $$"""
            component: {{name}}
            count: {{Nodes.Nodes.Count}}
            command: [/usr/bin/python3, {{Shell.Script("beat.py")}}, {{BeatFile}}]
            stop: { grace: 2s }
            ports: { http: auto }
            routes: { {{HostOf(name)}}: http }
            {{Policies[name]}}

            """
        );
        return file;
    }
}
