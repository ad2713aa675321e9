using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Networking;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>On the leader, records which proxies serve and whether the delegated name resolves.</summary>
/// <param name="isFollowed">Whether a command follows the addresses of the proxies.</param>
internal sealed class PublicAddressMonitor(MemberSession session, Func<bool> isFollowed)
{
    /// <summary>As for the name servers, a proxy's state changes after this many contrary checks in a row.</summary>
    private const int ChecksToChange = 2;

    private const int FailedLookupsToAlert = 5;

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromMilliseconds(1_500);

    /// <summary>A new leader needs some time to decrypt the receivers.</summary>
    private static readonly TimeSpan ReceiversKnownAfter = TimeSpan.FromMinutes(1);

    private readonly Dictionary<NodeId, int> _contraryChecks = [];
    private int _failedLookups;

    public PeriodicTask Proxies => new("checking the proxies", TimeSpan.FromSeconds(1), CheckProxiesAsync);

    public PeriodicTask Delegation => new("checking the delegated name", TimeSpan.FromSeconds(30), CheckDelegationAsync);

    private static async Task<bool> IsAliveAsync(HttpClient http, string url, CancellationToken cancel)
    {
        try
        {
            using var response = await http.GetAsync(new Uri(url), HttpCompletionOption.ResponseHeadersRead, cancel);
            return (int)response.StatusCode < 400;
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException or OperationCanceledException)
        {
            return false;
        }
    }

    private static async Task<string?> FindLookupErrorAsync(PublicZone zone, CancellationToken cancel)
    {
        var answer = await AuthoritativeDns.LookUpAsync(zone.Marker.Alias, zone.Name, cancel)
            ?? await AskResolverAsync(zone.Marker.Alias, cancel);
        if (!answer.HasAddress)
        {
            return "it does not resolve";
        }

        return answer.Name == zone.Marker.Target ? null : "another server answers for it";
    }

    private static async Task<DnsAnswer> AskResolverAsync(string name, CancellationToken cancel)
    {
        try
        {
            var entry = await Dns.GetHostEntryAsync($"{name}.", cancel);
            return new DnsAnswer(entry.HostName.TrimEnd('.').ToLowerInvariant(), HasAddress: true);
        }
        catch (SocketException)
        {
            return new DnsAnswer(name, HasAddress: false);
        }
    }

    private async Task CheckProxiesAsync(CancellationToken cancel)
    {
        var state = session.Store.Read().State;
        if (!session.Leads)
        {
            _contraryChecks.Clear();
            return;
        }

        var proxies = isFollowed() || PublicZone.Find(state) is not null ? ServingNodes.Proxies(state) : [];
        if (proxies.Count == 0)
        {
            await (session.LedFor > ReceiversKnownAfter ? RecordAsync(ServingNodes.Key, null) : Task.CompletedTask);
            return;
        }

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false });
        http.Timeout = ProbeTimeout;
        var results = await Task.WhenAll(
            proxies.Select(proxy => IsAliveAsync(http, ServingNodes.AliveUrl(state, proxy.Node), cancel))
        );
        var (before, alive) = (ServingNodes.Of(state, ServingNodes.Proxy), new HashSet<NodeId>());
        foreach (var (id, answers) in proxies.Select(proxy => proxy.Node.Id).Zip(results))
        {
            var wasServing = before.Count == 0 ? answers : before.Exists(proxy => proxy.Node.Id == id);
            _contraryChecks[id] = answers == wasServing ? 0 : _contraryChecks.GetValueOrDefault(id) + 1;
            if (_contraryChecks[id] >= ChecksToChange ? answers : wasServing)
            {
                alive.Add(id);
            }
        }

        await RecordAsync(ServingNodes.Key, ServingNodes.Next(state, proxy => alive.Contains(proxy.Node.Id)));
    }

    private async Task CheckDelegationAsync(CancellationToken cancel)
    {
        if (!session.Leads)
        {
            _failedLookups = 0;
            return;
        }

        var error = PublicZone.Find(session.Store.Read().State) is { } zone ? await FindLookupErrorAsync(zone, cancel) : null;
        _failedLookups = error is null ? 0 : _failedLookups + 1;
        if (error is null || _failedLookups >= FailedLookupsToAlert)
        {
            await RecordAsync(PublicZone.ProblemKey, error);
        }
    }

    /// <param name="text">Null deletes the variable.</param>
    private async Task RecordAsync(string key, string? text)
    {
        if (ServingNodes.TextOf(session.Store.Read().State, key) == text)
        {
            return;
        }

        var envelope = RequestIds.Envelope("", new Model.Actor(session.NodeName, -1, 0), "the check of the public addresses");
        var scope = VarScope.Cluster.ToString();
        if (text is null)
        {
            envelope.DeleteVars = new DeleteVars
            {
                Deletes =
                {
                    new VarDelete { Scope = scope, Key = key },
                },
            };
        }
        else
        {
            var json = ByteString.CopyFromUtf8(JsonValue.Create(text).ToJsonString());
            envelope.SetVars = new SetVars
            {
                Writes =
                {
                    new VarWrite
                    {
                        Scope = scope,
                        Key = key,
                        Json = json,
                    },
                },
            };
        }

        try
        {
            await LeaderCalls.ProposeAsync(session, envelope);
        }
        catch (Exception failure) when (failure is RpcException or NotLeaderException or Store.StoreException or TimeoutException)
        {
            session.Context.Logger.LogDebug("Recording {Key} will be retried: {Reason}", key, failure.Message);
        }
    }
}
