using Pryvd.Tests.Api;

namespace Pryvd.Tests.Outside;

/// <summary>
/// Tests the public API with third-party gRPC clients: calls, streams, deadlines, rejections, limits, gzip, health and
/// reflection.
/// </summary>
public sealed class OutsideClientTests(OneNode cluster) : IClassFixture<OneNode>
{
    [OutsideClientFact(OutsideLanguage.Python)]
    public Task Pythons_grpcio_is_served() => OutsideClient.Python.AssertPassesAsync(cluster.Node.Socket, checks: 9);

    [OutsideClientFact(OutsideLanguage.Node)]
    public Task Grpc_js_is_served() => OutsideClient.Node.AssertPassesAsync(cluster.Node.Socket, checks: 6);
}
