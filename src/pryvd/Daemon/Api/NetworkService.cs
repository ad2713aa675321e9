using System.Security.Cryptography;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Alerts;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Network;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Node = Pryvd.Model.Node;

namespace Pryvd.Api;

/// <summary>
/// Enables and disables the private network. Checks the nodes before enabling it, and collects their tunnel measurements.
/// </summary>
internal sealed class NetworkService(NodeHost host, Reads reads, Writes writes) : Networks.NetworksBase
{
    private const string SetMethod = "/pryv.v1.Networks/SetNetwork";

    /// <summary>Maximum number of nodes measured in one call. Nodes with a network warning are measured first.</summary>
    private const int MaxMeasuredNodes = 100;

    /// <summary>Each node tests the UDP port against this many neighbours on either side, in name order.</summary>
    private const int TestedNeighbours = 50;

    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(20);

    public void Register() =>
        writes.Register<SetNetworkRequest>(
            SetMethod,
            "network",
            request => request.RequestId,
            (request, envelope) =>
                envelope.SetNetwork = new SetNetwork
                {
                    Enabled = request.Enabled,
                    Range = request.Settings?.Range ?? "",
                    Port = request.Settings?.Port ?? 0,
                    Mtu = request.Settings?.Mtu ?? 0,
                }
        );

    public override Task<WriteReply> SetNetwork(SetNetworkRequest request, ServerCallContext context) =>
        writes.SendAsync<WriteReply>(request, "network", context);

    /// <summary>
    /// Answers from this node's local state, because operators most often inspect the network when there is no leader.
    /// </summary>
    public override async Task<GetNetworkReply> GetNetwork(GetNetworkRequest request, ServerCallContext context)
    {
        var session = host.RequireSession();
        var state = session.Store.Read().State;
        var network = state.Cluster?.Network;
        var reply = new GetNetworkReply
        {
            Enabled = network is not null,
            Settings = network is null ? null : ToProto(network),
            Names = { NetworkNames.All(state).Select(ToProto) },
            PublicPorts = { NetworkChecks.Ports(state).Where(port => port.Port.IsPublic).Select(ToProto) },
            ExposedPorts = { NetworkChecks.ExposedPorts(state).Select(ToProto) },
        };
        if (network is not null && request.Probe)
        {
            var nodes = state.Nodes.Active.OrderBy(node => !NetworkAlerts.For(node).Any()).Take(MaxMeasuredNodes);
            reply.Nodes.Add(await Task.WhenAll(nodes.Select(node => MeasureAsync(session, state, node, context))));
        }

        return reply;
    }

    public override async Task<TestNetworkReply> TestNetwork(TestNetworkRequest request, ServerCallContext context)
    {
        var state = (await reads.GetViewAsync(null, context)).View.State;
        var current = state.Cluster?.Network;
        var reply = new TestNetworkReply { Changes = request.Enabled != (current is not null) };
        if (reply.Changes)
        {
            reply.Ports.Add(NetworkChecks.Ports(state).Where(port => !port.Port.IsPublic).Select(ToProto));
            reply.Restarts.Add(NetworkChecks.Restarts(state).Select(instance => $"{instance}"));
        }

        if (!request.Enabled)
        {
            return reply;
        }

        var requested = request.Settings ?? new NetworkSettings();
        var chosenRange = requested.Range.Length > 0 ? requested.Range : current?.Range;
        var ranges = chosenRange is null ? NetworkChecks.DefaultRanges : [chosenRange];
        reply.Settings = new NetworkSettings
        {
            Range = ranges[0],
            Port = requested.Port != 0 ? requested.Port : current?.Port ?? PrivateNetwork.DefaultPort,
            Mtu = requested.Mtu != 0 ? requested.Mtu : current?.Mtu ?? PrivateNetwork.DefaultMtu,
        };
        if (PrivateNetwork.Validate(ranges[0], reply.Settings.Port, reply.Settings.Mtu) is { } error)
        {
            throw Errors.Invalid(Sentence.WithPeriod(error));
        }

        reply.Changes = current is null || !ToProto(current).Equals(reply.Settings);
        if (reply.Changes)
        {
            reply.Problems.Add(state.Nodes.Active.Select(FindObstacle).OfType<string>());
        }

        if (reply is { Changes: true, Problems.Count: 0 })
        {
            await TestNodesAsync([.. state.Nodes.Active], ranges, reply, context);
        }

        return reply;
    }

    private static string? FindObstacle(Node node) =>
        node switch
        {
            { IsUnresponsive: true } => $"{node.Name} is {node.State.Word()}, so it cannot be checked; see 'pryvd status'",
            _ when NetworkChecks.IsLoopback(node.Host) =>
                $"{node.Name} has the loopback address {node.Host}; every node needs a machine and an address of its own",
            _ => null,
        };

    private async Task TestNodesAsync(
        List<Node> nodes,
        IReadOnlyList<string> ranges,
        TestNetworkReply reply,
        ServerCallContext context
    )
    {
        var (nonce, port) = (RandomNumberGenerator.GetHexString(16), reply.Settings.Port);
        var results = await Task.WhenAll(
            nodes.Select(
                (node, position) =>
                {
                    var peers = nodes.Where((_, other) => other != position && Math.Abs(other - position) <= TestedNeighbours);
                    var request = new TestNodeNetworkRequest
                    {
                        Port = port,
                        Nonce = nonce,
                        Peers = { peers.Select(peer => peer.Name) },
                    };
                    return TestNodeAsync(node, request, context);
                }
            )
        );
        var answers = nodes.Zip(results, (node, result) => (node.Name, Result: result)).ToList();
        reply.Problems.Add(answers.SelectMany(answer => answer.Result.Problems.Select(problem => $"{answer.Name}: {problem}")));

        // Ignores nodes that could not run the UDP test. These nodes sent no datagrams, so missing datagrams from them do not
        // indicate a firewall problem. A hidden node needs no open port, because it starts its tunnels itself.
        var failed = answers.Where(answer => answer.Result.Problems.Count > 0).Select(answer => answer.Name).ToList();
        reply.Problems.Add(
            from answer in answers
            where !nodes.Exists(node => node.Name == answer.Name && node.IsHidden())
            let unheard = answer.Result.Unheard.Except(failed).ToList()
            where unheard.Count > 0
            select $"{answer.Name} receives nothing on UDP port {port} from {string.Join(", ", unheard)}; open it with "
                + $"'ufw allow {port}/udp' or 'firewall-cmd --permanent --add-port={port}/udp && firewall-cmd --reload', "
                + "and in the provider's firewall"
        );

        IEnumerable<string> CollisionsOf(string range) =>
            (
                from answer in answers
                from route in answer.Result.Routes.Concat(nodes.Select(node => $"{node.Host} {node.Name}"))
                where NetworkChecks.Overlaps(range, route)
                let parts = route.Split(' ')
                select $"{answer.Name}: {range} overlaps {parts[0]} ({parts[^1]}); choose another range with --range"
            ).DistinctBy(text => text.Split(':')[0]);

        reply.Settings.Range = ranges.FirstOrDefault(range => !CollisionsOf(range).Any()) ?? ranges[0];
        reply.Problems.Add(CollisionsOf(reply.Settings.Range));
    }

    private async Task<TestNodeNetworkReply> TestNodeAsync(Node node, TestNodeNetworkRequest request, ServerCallContext context)
    {
        var (session, cancel) = (host.RequireSession(), context.CancellationToken);
        try
        {
            return node.Id.Value == session.NodeId
                ? await host.Workloads.TestNetworkAsync(request, cancel)
                : await session
                    .Channels.Client(node.Id.Value, node.Address)
                    .TestNodeNetworkAsync(request, deadline: DateTime.UtcNow + QueryTimeout, cancellationToken: cancel);
        }
        catch (RpcException failure)
        {
            return new TestNodeNetworkReply { Problems = { $"the node could not be checked: {failure.Status.Detail}" } };
        }
    }

    private async Task<NetworkNode> MeasureAsync(ClusterSession session, ClusterState state, Node node, ServerCallContext context)
    {
        var (measured, cancel) = (new NetworkNode { Problem = $"the node is {node.State.Word()}" }, context.CancellationToken);
        try
        {
            if (node.Id.Value == session.NodeId)
            {
                measured = await host.Workloads.MeasureNetworkAsync(cancel);
            }
            else if (!node.IsUnresponsive)
            {
                measured = await session
                    .Channels.Client(node.Id.Value, node.Address)
                    .ReadNetworkAsync(
                        new GetNetworkRequest(),
                        deadline: DateTime.UtcNow + QueryTimeout,
                        cancellationToken: cancel
                    );
            }
        }
        catch (RpcException failure)
        {
            measured.Problem = $"the node did not answer: {failure.Status.Detail}";
        }

        (measured.Name, measured.Address) = (node.Name, state.InstanceHostOf(node));
        return measured;
    }

    private static NetworkSettings ToProto(PrivateNetwork network) =>
        new()
        {
            Range = network.Range,
            Port = network.Port,
            Mtu = network.Mtu,
        };

    private static NetworkPort ToProto(InstancePort port) =>
        new()
        {
            Instance = $"{port.Instance}",
            Name = port.Port.Name,
            Node = port.Node.Name,
            Number = port.Number,
            Protocol = port.Port.Protocol.Word(),
        };

    private static Pryv.V1.NetworkName ToProto(Network.NetworkName name)
    {
        var hasAllPorts = name.Part is { } part && ServicePorts.HasAllPorts(part);
        var ports =
            from item in ServicePorts.For(name.Spec, name.Part?.Name)
            from protocol in ServicePorts.ProtocolsOf(item.Port)
            select $"{item.Number}/{protocol}";
        return new Pryv.V1.NetworkName
        {
            Name = name.Name,
            Address = $"{name.Address}",
            AllPorts = hasAllPorts,
            Ports = { hasAllPorts ? [] : ports },
        };
    }
}
