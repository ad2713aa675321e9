using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Peers.Addresses;
using Pryvd.Store;

namespace Pryvd.Agent.Traffic;

/// <summary>Reads the access logs of this node's proxies. The read positions survive daemon restarts.</summary>
internal sealed partial class TrafficCollector(AgentContext context, LocalStore local, TrafficStats stats)
{
    private const string Key = "traffic";
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ResolveInterval = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Number of polls between saves of the read positions. After a crash, the lines of at most this many polls are read again.
    /// </summary>
    private const int PollsPerCheckpoint = 60;

    private readonly Dictionary<string, AccessLog> _logs = new(StringComparer.Ordinal);
    private readonly PeerDnsCache _resolver = new(TimeProvider.System);
    private ClusterState? _lastState;
    private volatile TrafficNames? _names;
    private IReadOnlyList<Assignment> _proxies = [];
    private volatile IReadOnlyDictionary<string, IPAddress> _addresses = new Dictionary<string, IPAddress>();
    private string _lastSaved = "";

    /// <summary>Polls until the given task completes.</summary>
    public async Task RunAsync(Task ended)
    {
        var checkpoints = LoadCheckpoints();
        _ = ResolveAddressesAsync(ended);
        for (var round = 1; !ended.IsCompleted; round++)
        {
            var moved = context.Session.Store.WorkloadChanged;
            Poll(checkpoints);
            await WaitAsync(ended, moved, Interval);

            if (round % PollsPerCheckpoint == 0 || ended.IsCompleted)
            {
                SaveCheckpoints();
            }
        }

        _logs.Values.ToList().ForEach(log => log.Dispose());
    }

    /// <summary>Waits for the poll interval. If this node runs no proxy, waits until the assigned instances change.</summary>
    private Task WaitAsync(Task ended, Task moved, TimeSpan interval) =>
        Task.WhenAny(ended, _proxies.Count > 0 ? AlignedDelay.WaitAsync(interval, context.Session.Clock) : moved);

    /// <summary>
    /// Resolves the host names of nodes in the background, so that a hanging DNS server does not block the log reading.
    /// </summary>
    private async Task ResolveAddressesAsync(Task ended)
    {
        while (!ended.IsCompleted)
        {
            var moved = context.Session.Store.WorkloadChanged;
            var hosts =
                _proxies.Count == 0
                    ? []
                    : context
                        .Session.Store.Read()
                        .State.Nodes.Active.Select(node => node.Host)
                        .Where(host => !IPAddress.TryParse(host, out _))
                        .Distinct(StringComparer.Ordinal)
                        .ToList();
            if (hosts.Count > 0)
            {
                var found = await _resolver.ResolveAsync(hosts);
                _addresses = hosts
                    .Zip(found)
                    .Where(item => item.Second is not null)
                    .ToDictionary(item => item.First, item => item.Second!, StringComparer.Ordinal);
                _names = null;
            }

            await WaitAsync(ended, moved, hosts.Count > 0 ? ResolveInterval : Interval);
        }
    }

    private void Poll(Dictionary<string, AccessLogPosition> checkpoints)
    {
        var state = context.Session.Store.Read().State;
        var hasSameAddresses =
            ReferenceEquals(state.Nodes, _lastState?.Nodes) && ReferenceEquals(state.Addresses, _lastState?.Addresses);
        _names = hasSameAddresses ? _names : null;
        if (!ReferenceEquals(state.Running.Assignments, _lastState?.Running.Assignments))
        {
            _proxies =
            [
                .. state
                    .Running.Assignments.On(new NodeId(context.Session.NodeId))
                    .Where(assignment => assignment.Spec.Traffic.Length > 0),
            ];
            Forget(_proxies.Select(PathOf).ToHashSet(StringComparer.Ordinal));
            stats.RetainProxies(_proxies.Select(assignment => assignment.Instance.ToString()).ToHashSet(StringComparer.Ordinal));
            _names = null;
        }

        if (!hasSameAddresses || !ReferenceEquals(state.Running, _lastState?.Running))
        {
            stats.Outcomes.Follow(_proxies.Count > 0 ? state : ClusterState.Empty);
        }

        _lastState = state;
        foreach (var proxy in _proxies)
        {
            var path = PathOf(proxy);
            if (!_logs.TryGetValue(path, out var log))
            {
                _logs[path] = log = new AccessLog(path, checkpoints.GetValueOrDefault(path))
                {
                    Folder = context.Self.Paths.DataOf(proxy),
                };
            }

            Read(log, proxy.Instance.ToString(), state);
        }

        ReportFailingRoutes();
    }

    private void ReportFailingRoutes()
    {
        var failing = stats.Outcomes.FindFailing();
        var problems = context.Session.Problems;
        problems.RemoveWhere(warning => warning.Kind == NodeWarningKind.RouteFailing && !failing.Contains(warning.Subject));
        foreach (var route in failing)
        {
            problems.Set($"route {route}", new NodeWarning(NodeWarningKind.RouteFailing, route));
        }
    }

    private string PathOf(Assignment proxy) => $"{context.Self.Paths.DataOf(proxy)}/{proxy.Spec.Traffic}";

    private void Read(AccessLog log, string proxy, ClusterState state)
    {
        try
        {
            log.Read(bytes =>
            {
                if (AccessLine.Parse(bytes.Span) is { } line)
                {
                    var names = _names ??= new TrafficNames(state, _addresses);
                    var host = names.Host(line.Host);
                    stats.Add(new TrafficStats.Key(proxy, host, names.Instance(line.Upstream)), line);
                    stats.Outcomes.Add(host, line, names.Instance);
                }
            });
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            context.Session.Context.Logger.LogDebug(
                "The traffic of {Proxy} cannot be read now: {Reason}",
                proxy,
                failure.Message
            );
            log.Dispose();
        }
    }

    private void Forget(HashSet<string> here)
    {
        foreach (var removed in _logs.Keys.Where(path => !here.Contains(path)).ToList())
        {
            _logs[removed].Dispose();
            _logs.Remove(removed);
        }
    }

    private Dictionary<string, AccessLogPosition> LoadCheckpoints()
    {
        try
        {
            return local.Get(Key) is { } bytes ? JsonSerializer.Deserialize(bytes, TrafficFormat.Default.Positions) ?? [] : [];
        }
        catch (JsonException)
        {
            // The saved read positions are damaged. Ignore them, because only traffic metrics depend on them.
            return [];
        }
    }

    private void SaveCheckpoints()
    {
        var now = JsonSerializer.Serialize(
            _logs.ToDictionary(log => log.Key, log => log.Value.Position),
            TrafficFormat.Default.Positions
        );
        if (now != _lastSaved && (_logs.Count > 0 || _lastSaved.Length > 0))
        {
            local.Put(Key, System.Text.Encoding.UTF8.GetBytes(now));
            _lastSaved = now;
        }
    }

    [JsonSerializable(typeof(Dictionary<string, AccessLogPosition>), TypeInfoPropertyName = "Positions")]
    private sealed partial class TrafficFormat : JsonSerializerContext;
}
