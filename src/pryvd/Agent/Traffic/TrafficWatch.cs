using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Peers.Places;
using Pryvd.Store;

namespace Pryvd.Agent.Traffic;

/// <summary>Reads the access logs of this node's proxies during a session. The read positions survive daemon restarts.</summary>
internal sealed partial class TrafficWatch(AgentParts parts, LocalStore local, TrafficBook book)
{
    private const string Key = "traffic";
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan AddressPace = TimeSpan.FromSeconds(10);

    /// <summary>Polls between checkpoints of the read positions. A crash re-reads at most this many.</summary>
    private const int RoundsToNote = 60;

    private readonly Dictionary<string, AccessLog> _logs = new(StringComparer.Ordinal);
    private readonly PeerNames _resolver = new(TimeProvider.System);
    private ClusterState? _seen;
    private volatile TrafficNames? _names;
    private IReadOnlyList<Assignment> _proxies = [];
    private volatile IReadOnlyDictionary<string, IPAddress> _addresses = new Dictionary<string, IPAddress>();
    private string _noted = "";

    /// <summary>Polls until the given task completes.</summary>
    public async Task RunAsync(Task ended)
    {
        var kept = Kept();
        _ = LookUpAsync(ended);
        for (var round = 1; !ended.IsCompleted; round++)
        {
            var moved = parts.Session.Store.RunningMoved;
            Look(kept);
            await PauseAsync(ended, moved, Pace);

            if (round % RoundsToNote == 0 || ended.IsCompleted)
            {
                Note();
            }
        }

        _logs.Values.ToList().ForEach(log => log.Dispose());
    }

    /// <summary>A node without a proxy waits until the assignments change.</summary>
    private Task PauseAsync(Task ended, Task moved, TimeSpan pace) => Task.WhenAny(ended, _proxies.Count > 0 ? Task.Delay(pace) : moved);

    /// <summary>
    /// Resolves the host names of nodes in the background, so that a hanging DNS server does not block the log reading.
    /// </summary>
    private async Task LookUpAsync(Task ended)
    {
        while (!ended.IsCompleted)
        {
            var moved = parts.Session.Store.RunningMoved;
            var hosts = _proxies.Count == 0 ? [] : parts.Session.Store.Read().State.Nodes.Living.Select(node => node.Host).Where(host => !IPAddress.TryParse(host, out _)).Distinct(StringComparer.Ordinal).ToList();
            if (hosts.Count > 0)
            {
                var found = await _resolver.ResolveAsync(hosts);
                _addresses = hosts.Zip(found).Where(item => item.Second is not null).ToDictionary(item => item.First, item => item.Second!, StringComparer.Ordinal);
                _names = null;
            }

            await PauseAsync(ended, moved, hosts.Count > 0 ? AddressPace : Pace);
        }
    }

    private void Look(Dictionary<string, LogPlace> kept)
    {
        var state = parts.Session.Store.Read().State;
        _names = ReferenceEquals(state.Nodes, _seen?.Nodes) ? _names : null;
        if (!ReferenceEquals(state.Running.Assignments, _seen?.Running.Assignments))
        {
            _proxies = [.. state.Running.Assignments.On(new NodeId(parts.Session.NodeId)).Where(held => held.Spec.Traffic.Length > 0)];
            Forget(_proxies.Select(PathOf).ToHashSet(StringComparer.Ordinal));
            book.Keep(_proxies.Select(held => held.Instance.ToString()).ToHashSet(StringComparer.Ordinal));
            _names = null;
        }

        _seen = state;
        foreach (var proxy in _proxies)
        {
            var path = PathOf(proxy);
            if (!_logs.TryGetValue(path, out var log))
            {
                _logs[path] = log = new AccessLog(path, kept.GetValueOrDefault(path)) { Folder = parts.Self.Paths.DataOf(proxy) };
            }

            Read(log, proxy.Instance.ToString(), state);
        }
    }

    private string PathOf(Assignment proxy) => $"{parts.Self.Paths.DataOf(proxy)}/{proxy.Spec.Traffic}";

    private void Read(AccessLog log, string proxy, ClusterState state)
    {
        try
        {
            log.Read(bytes =>
            {
                if (AccessLine.Parse(bytes.Span) is { } line)
                {
                    var names = _names ??= new TrafficNames(state, _addresses);
                    book.Add(new TrafficBook.Key(proxy, names.Host(line.Host), names.Instance(line.Upstream)), line);
                }
            });
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            parts.Session.Parts.Logger.LogDebug("The traffic of {Proxy} cannot be read now: {Reason}", proxy, failure.Message);
            log.Dispose();
        }
    }

    private void Forget(HashSet<string> here)
    {
        foreach (var gone in _logs.Keys.Where(path => !here.Contains(path)).ToList())
        {
            _logs[gone].Dispose();
            _logs.Remove(gone);
        }
    }

    private Dictionary<string, LogPlace> Kept()
    {
        try
        {
            return local.Get(Key) is { } bytes ? JsonSerializer.Deserialize(bytes, TrafficFormat.Default.Positions) ?? [] : [];
        }
        catch (JsonException)
        {
            // Damaged checkpoints are ignored, because only metrics depend on them.
            return [];
        }
    }

    private void Note()
    {
        var now = JsonSerializer.Serialize(_logs.ToDictionary(log => log.Key, log => log.Value.Place), TrafficFormat.Default.Positions);
        if (now != _noted && (_logs.Count > 0 || _noted.Length > 0))
        {
            local.Put(Key, System.Text.Encoding.UTF8.GetBytes(now));
            _noted = now;
        }
    }

    [JsonSerializable(typeof(Dictionary<string, LogPlace>), TypeInfoPropertyName = "Positions")]
    private sealed partial class TrafficFormat : JsonSerializerContext;
}
