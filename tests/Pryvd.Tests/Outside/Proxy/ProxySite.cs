using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Networking;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Networking;

namespace Pryvd.Tests.Outside.Proxy;

/// <summary>
/// The built-in proxies of n1 and n2 in front of a recording application on n2. The copies on n3 refuse connections. Each site has
/// loopback addresses of its own, so that its ports are free.
/// </summary>
internal sealed partial class ProxySite : IAsyncDisposable
{
    public const int HttpPort = 9080;
    public const int HttpsPort = 9443;
    public const int ApplicationPort = 9100;
    public const int GrpcPort = 9101;

    /// <summary>Only the proxy of n2 knows where the route with this port is served.</summary>
    public const int MovedPort = 9102;

    private readonly string _network = $"127.{Random.Shared.Next(64, 250)}.{Random.Shared.Next(256)}";

    public ProxySite()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var now = DateTimeOffset.UtcNow;
        using var certificate = new CertificateRequest("CN=site", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            now,
            now.AddDays(1)
        );
        Set("cluster", "https.pem", $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}");
        var proxy = FrontDoorFile
            .Read(FrontDoorFile.Proxy)
            .Replace("count: each_node", "count: 2", StringComparison.Ordinal)
            .Replace("node: 80,", $"node: {HttpPort},", StringComparison.Ordinal)
            .Replace("node: 443,", $"node: {HttpsPort},", StringComparison.Ordinal)
            .Replace("again: auto, again-grpc: auto", "again: 9001, again-grpc: 9002", StringComparison.Ordinal);
        World.Run(proxy, "n1", "n2");
    }

    public NetworkWorld World { get; } = new();

    public RunningProxy Proxy { get; } = new();

    public RunningProxy Second { get; } = new();

    public RecordingApplication Application { get; } = new();

    public string Visitor => Address(9);

    public string Address(int node) => $"{_network}.{node}";

    public void Set(string scope, string key, string text) =>
        World.Ok(Make.Set(scope, key, JsonValue.Create(text).ToJsonString()));

    public void Run(string name, int port, string routes, params string[] nodes) =>
        World.Run(
            $"component: {name}\ncount: {nodes.Length}\ncommand: [serve]\nports: {{ http: {port} }}\nroutes: {{ {routes} }}",
            nodes
        );

    public async Task StartAsync()
    {
        await Application.ListenAsync(Address(2), ApplicationPort);
        await Application.ListenAsync(Address(2), MovedPort);
        await Application.ListenAsync(Address(2), GrpcPort, HttpProtocols.Http2);
        await StartFirstAsync(Proxy);
        await Second.StartAsync(World, 1, text => Adapt(text, 2), Address(2), HttpPort);
    }

    public Task StartFirstAsync(RunningProxy proxy) =>
        proxy.StartAsync(
            World,
            0,
            text => Adapt(text, 1).Replace($"{Address(2)}:{MovedPort}", $"{Address(3)}:{MovedPort}", StringComparison.Ordinal),
            Address(1),
            HttpPort
        );

    public async Task ReloadAsync()
    {
        await Second.ReloadAsync();
        await Proxy.ReloadAsync();
    }

    public Task<Exchange> SendAsync(Visit visit) => SendAsync(visit, "https", 1, HttpsPort);

    public Task<Exchange> SendDirectlyAsync(Visit visit) =>
        SendAsync(visit, "http", 2, visit.Protocol == Protocol.Grpc ? GrpcPort : ApplicationPort);

    public async Task<Exchange> SendAsync(Visit visit, string scheme, int node, int port, string prelude = "")
    {
        var exchange = new Exchange(visit);
        Application.Expect(exchange);
        await exchange.RunAsync(scheme, IPAddress.Parse(Visitor), new IPEndPoint(IPAddress.Parse(Address(node)), port), prelude);
        return exchange;
    }

    public async ValueTask DisposeAsync()
    {
        await Proxy.DisposeAsync();
        await Second.DisposeAsync();
        await Application.DisposeAsync();
    }

    private string Adapt(string text, int node)
    {
        foreach (var other in Enumerable.Range(1, 3))
        {
            var host = World.State.InstanceHostOf(World.State.Nodes.Find(new NodeId($"id{other}"))!);
            text = text.Replace($" {host}:", $" {Address(other)}:", StringComparison.Ordinal);
        }

        var relay = Address(20 + node);
        return Ipv6Listener()
            .Replace(text, "")
            .Replace($"listen {HttpPort} ", $"listen {Address(node)}:{HttpPort} ", StringComparison.Ordinal)
            .Replace($"listen {HttpsPort} ", $"listen {Address(node)}:{HttpsPort} ", StringComparison.Ordinal)
            .Replace("listen 74", $"listen {Address(node)}:74", StringComparison.Ordinal)
            .Replace("127.0.0.1", Address(10 + node), StringComparison.Ordinal)
            .Replace("127.254.0.1", Address(30 + node), StringComparison.Ordinal)
            .Replace("127.255.0.1", relay, StringComparison.Ordinal)
            .Replace(Regex.Escape("127.255.0.1"), Regex.Escape(relay), StringComparison.Ordinal);
    }

    [GeneratedRegex(@"listen \[::\][^;]*;")]
    private static partial Regex Ipv6Listener();
}
