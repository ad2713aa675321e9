using Grpc.Health.V1;
using Grpc.Net.Client;
using Pryvd.Membership;
using Pryvd.Rpc;
using static Grpc.Health.V1.HealthCheckResponse.Types;
using HealthClient = Grpc.Health.V1.Health.HealthClient;

namespace Pryvd.Tests.Api;

/// <summary>The standard health service tells load balancers and probes whether a node is ready.</summary>
public sealed class HealthTests
{
    [Fact]
    public async Task A_node_serves_from_when_it_runs_in_a_cluster_until_it_begins_to_stop()
    {
        await using var node = await TestNode.StartAsync("n1");
        var local = new HealthClient(node.Channel);
        Assert.Equal(ServingStatus.NotServing, await CheckAsync(local));

        await node.Host.ChangeAsync(() => InitFlow.RunAsync(node.Host, "demo", "", []));
        Assert.Equal(ServingStatus.Serving, await CheckAsync(local));
        using var channel = GrpcChannel.ForAddress(
            $"https://{node.Host.Address}",
            new GrpcChannelOptions
            {
                HttpHandler = GrpcTransport.MutualTls(() => node.Session.Identity.Certificate, (_, _, _, _) => true),
                DisposeHttpClient = true,
            }
        );
        var peer = new HealthClient(channel);
        Assert.Equal(ServingStatus.Serving, await CheckAsync(peer));

        node.Health.Stop();
        Assert.Equal(ServingStatus.NotServing, await CheckAsync(local));
        Assert.Equal(ServingStatus.NotServing, await CheckAsync(peer));
    }

    private static async Task<ServingStatus> CheckAsync(HealthClient client) =>
        (await client.CheckAsync(new HealthCheckRequest(), TestCalls.WithDeadline)).Status;
}
