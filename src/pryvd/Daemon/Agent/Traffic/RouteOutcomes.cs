using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Traffic;

/// <summary>Counts the failed requests of this node's proxies by route for alerts, and by version for updates. Thread-safe.</summary>
internal sealed class RouteOutcomes(TimeProvider clock)
{
    private const int AlertSeconds = 30;
    private const int AlertRequests = 10;
    private const int MaxAlertAgeSeconds = 600;
    private const double RaiseShare = 0.5;
    private const double ClearShare = 0.25;
    private const int MaxVersions = 4;

    private readonly Lock _gate = new();
    private readonly long _startedAt = clock.GetTimestamp();
    private readonly Dictionary<string, RouteHistory> _routes = new(StringComparer.Ordinal);
    private Dictionary<(string Host, string Instance, string Port), Target> _targets = [];

    private double Now => clock.GetElapsedTime(_startedAt).TotalSeconds;

    /// <summary>Notes which version answers at each target of the route table. Forgets the routes that should not be served.</summary>
    public void Follow(ClusterState state)
    {
        var running = state.Running;
        var wanted = (
            from assignment in running.Assignments.All
            where running.Components.GetValueOrDefault(assignment.Instance.Component) is { Stopped: false, Deleting: false }
            from route in assignment.Spec.Routes
            where !assignment.Spec.Ports.Any(port => port.Name == route.Port && assignment.IsStopped(port.Part))
            select HostPattern.ForInstance(route.Host, assignment.Instance) + route.Path
        ).ToHashSet(StringComparer.Ordinal);
        var targets =
            from route in RouteTable.Build(state)
            from path in route.Paths.Prepend(new RoutePath("", route.Targets))
            from target in path.Targets
            select (Key: (route.Host, $"{target.Instance}", $"{target.Port}"), Route: route.Host + path.Path, target.Instance);
        lock (_gate)
        {
            _routes.Keys.Except(wanted).ToList().ForEach(route => _routes.Remove(route));
            wanted.Except(_routes.Keys).ToList().ForEach(route => _routes.Add(route, new RouteHistory()));
            _targets = targets
                .DistinctBy(item => item.Key)
                .ToDictionary(
                    item => item.Key,
                    item => Track(running, item.Instance, item.Route, _targets.GetValueOrDefault(item.Key))
                );
        }
    }

    /// <param name="host">The route's host name.</param>
    /// <param name="instanceAt">Returns the instance at an upstream address.</param>
    public void Add(string host, AccessLine line, Func<string, string> instanceAt)
    {
        var lateSeconds = line.Time == 0 ? 0 : (clock.GetUtcNow().ToUnixTimeMilliseconds() / 1_000.0) - line.Time;
        var isError = line.Status >= 500;

        // The proxy's own redirects and refusals say nothing about the application.
        if (lateSeconds > AlertSeconds || (line.Upstream is "" or "-" && !isError))
        {
            return;
        }

        lock (_gate)
        {
            // After a broken connection, the last upstream is the proxy itself, where the request has waited.
            var target = Find(line.Upstream) ?? (isError ? Find(line.FirstUpstream) : null);
            if (!_routes.TryGetValue(target?.Route ?? host, out var route))
            {
                return;
            }

            var now = Now;
            route.All.Add((long)now, isError);
            if (target is not null && target.Counts(line.Status, now - lateSeconds - line.Seconds))
            {
                route.SeriesOf(target).Add((long)now, isError);
            }
        }

        Target? Find(string upstream) =>
            _targets.GetValueOrDefault((host, instanceAt(upstream), upstream[(upstream.LastIndexOf(':') + 1)..]));
    }

    /// <summary>Returns the routes whose requests mostly fail, and those that have not clearly recovered yet.</summary>
    public HashSet<string> FindFailing()
    {
        var failing = new HashSet<string>(StringComparer.Ordinal);
        lock (_gate)
        {
            foreach (var (name, route) in _routes)
            {
                var samples = route.All.Read((long)Now).Where(sample => sample.AgeSeconds <= MaxAlertAgeSeconds);
                var count = RequestCount.Latest(samples, AlertSeconds, AlertRequests);
                route.IsFailing = route.IsFailing
                    ? count.Share > ClearShare
                    : count is { Requests: >= AlertRequests, Share: > RaiseShare };
                if (route.IsFailing)
                {
                    failing.Add(name);
                }
            }
        }

        return failing;
    }

    public ReadRequestCountsReply Read(ICollection<string> components)
    {
        lock (_gate)
        {
            var series =
                from route in _routes
                from version in route.Value.Versions
                where components.Contains(version.Key.Component)
                select new RequestSeries
                {
                    Component = version.Key.Component,
                    RunVersion = version.Key.RunVersion,
                    Route = route.Key,
                    Seconds = { version.Value.Read((long)Now).Select(ToProto) },
                };
            return new ReadRequestCountsReply { Series = { series } };
        }
    }

    private static RequestSecond ToProto(RequestSample sample) =>
        new()
        {
            Age = sample.AgeSeconds,
            Requests = sample.Count.Requests,
            Errors = sample.Count.Errors,
        };

    /// <summary>
    /// A target counts for a version once the whole instance is healthy with it. Until then, a restarting database may cause its
    /// errors. It counts for that version until it leaves the route table.
    /// </summary>
    private Target Track(ComponentTables running, InstanceId instance, string route, Target? known)
    {
        var assignment = running.Assignments.Find(instance)!;
        var version = running.IsHealthyAndCurrent(assignment) ? assignment.RunVersion : known?.RunVersion;
        if (known is not null && known.RunVersion == version && known.Route == route)
        {
            return known;
        }

        var spec = assignment.Spec;
        var isProven = spec
            .ProcessSpecs.Where(process => UpdateOrders.HostsOf(spec, process).Any())
            .All(process => process.StartsFirst || process.Checks.Count > 0);
        return new Target(route, instance.Component, version) { ReadyAt = isProven ? Now : null };
    }

    private sealed record Target(string Route, string Component, long? RunVersion)
    {
        /// <summary>Null while a program without checks has not answered yet. It is healthy, but may still be starting.</summary>
        public double? ReadyAt { get; set; }

        public bool Counts(int status, double startedAt)
        {
            ReadyAt ??= status is 502 or 503 or 504 ? null : startedAt;
            return RunVersion is not null && startedAt >= ReadyAt;
        }
    }

    private sealed class RouteHistory
    {
        public RecentRequests All { get; } = new();

        public Dictionary<(string Component, long RunVersion), RecentRequests> Versions { get; } = [];

        public bool IsFailing { get; set; }

        public RecentRequests SeriesOf(Target target)
        {
            var key = (target.Component, target.RunVersion!.Value);
            if (!Versions.TryGetValue(key, out var series))
            {
                var own = Versions.Keys.Where(other => other.Component == target.Component);
                own.OrderByDescending(other => other.RunVersion)
                    .Skip(MaxVersions - 1)
                    .ToList()
                    .ForEach(old => Versions.Remove(old));
                Versions[key] = series = new RecentRequests();
            }

            return series;
        }
    }
}
