using System.Text;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>
/// Validates a spec's limits, internal references and requirements. The file parser shows all errors with their positions. The
/// Raft command that stores a spec saves only the first error in its reply.
/// </summary>
public static partial class SpecRules
{
    private const string RealTimePrefix = "SIGRTMIN+";
    private const int MaxRealTimeOffset = 30;

    private static readonly string[] Signals =
    [
        "SIGTERM",
        "SIGINT",
        "SIGQUIT",
        "SIGHUP",
        "SIGUSR1",
        "SIGUSR2",
        "SIGWINCH",
        "SIGKILL",
    ];

    private static readonly string[] RareSignals =
    [
        "SIGABRT",
        "SIGALRM",
        "SIGTRAP",
        "SIGPWR",
        "SIGCONT",
        "SIGTSTP",
        "SIGPIPE",
        "SIGIO",
        "SIGURG",
        "SIGVTALRM",
        "SIGPROF",
        "SIGXCPU",
        "SIGXFSZ",
        "SIGSYS",
    ];

    /// <summary>
    /// Returns true if the signal may be used to stop a component. Real-time signals are allowed, because an init process in a
    /// container stops on SIGRTMIN+3.
    /// </summary>
    public static bool IsStopSignal(string name) =>
        Signals.Contains(name, StringComparer.Ordinal)
        || RareSignals.Contains(name, StringComparer.Ordinal)
        || (
            name.StartsWith(RealTimePrefix, StringComparison.Ordinal)
            && int.TryParse(
                name.AsSpan(RealTimePrefix.Length),
                System.Globalization.NumberStyles.None,
                System.Globalization.CultureInfo.InvariantCulture,
                out var number
            )
            && number is > 0 and <= MaxRealTimeOffset
        );

    /// <summary>Returns all validation errors, in the order of the component file's keys.</summary>
    /// <param name="hasVars">Whether the spec may reference <see cref="ClusterVariables"/>. False for the oldest log
    /// entries.</param>
    public static IReadOnlyList<SpecError> Validate(ComponentSpec spec, bool hasVars = true) =>
        spec.Parts.Count > 0 || spec.HasDatabases
            ? ValidateWithParts(spec.WithAllParts(), hasVars)
            :
            [
                .. Identity(spec),
                .. Artifact(spec),
                .. Image(spec),
                .. Container(spec, hasVars),
                .. Unit(spec, hasVars),
                .. Commands(spec, hasVars),
                .. Environment(spec, hasVars),
                .. Files(spec, hasVars),
                .. Bundles(spec),
                .. Ports(spec),
                .. PrivateNetworkKeys(spec),
                .. Checks(spec, hasVars),
                .. Placement(spec),
                .. Policies(spec),
                .. Update(spec),
                .. Hooks(spec, hasVars),
                .. Routes(spec),
                .. Traffic(spec),
                .. Cloning(spec),
                .. Size(spec),
            ];

    public static bool IsHostName(string host) => host.Length <= SpecLimits.HostCharacters && host.Split('.').All(IsLabel);

    public static bool IsComponentName(string text) =>
        text.Length <= SpecLimits.NameCharacters && Names.IsName(text) && char.IsAsciiLetterOrDigit(text[0]);

    /// <summary>Like <see cref="IsComponentName"/>, but the name may begin with a namespace.</summary>
    internal static bool IsFullName(string text) =>
        text.Length <= SpecLimits.NameCharacters && IsComponentName(NamespaceName.Local(text));

    private static IEnumerable<SpecError> Identity(ComponentSpec spec)
    {
        if (!IsFullName(spec.Name))
        {
            yield return new SpecError(
                "component",
                $"'{Clip.To(spec.Name, 64)}' is not a valid component name; use at most {SpecLimits.NameCharacters} "
                    + "letters, digits and ._-, starting with a letter or digit"
            );
        }

        if (IsOutOfRange(spec.Count, 0, ComponentSpec.MaxCount))
        {
            yield return new SpecError(
                "count",
                $"count is {spec.Count}; a component has 0 to {ComponentSpec.MaxCount} instances"
            );
        }

        foreach (var error in Replicas(spec).Concat(EachNode(spec)).Concat(Schedule(spec)).Concat(Standby(spec)))
        {
            yield return error;
        }
    }

    private static IEnumerable<SpecError> Artifact(ComponentSpec spec)
    {
        if (spec.Artifact is not { } artifact)
        {
            yield break;
        }

        if (artifact.Sha256.Length != 64 || artifact.Sha256.AsSpan().IndexOfAnyExcept("0123456789abcdef") >= 0)
        {
            yield return new SpecError("artifact", "the artifact's sha256 must be 64 lower-case hexadecimal digits");
        }

        if (artifact.Size is < 0 or > SpecLimits.MaxArtifactBytes)
        {
            yield return new SpecError(
                "artifact",
                $"the artifact has {artifact.Size} bytes; at most {SpecLimits.MaxArtifactBytes >> 30} GiB are allowed"
            );
        }

        if (!IsFileName(artifact.Name))
        {
            yield return new SpecError(
                "artifact",
                $"'{Clip.To(artifact.Name, 64)}' is not a valid file name; rename the file using letters, digits and ._-, not starting with a dot"
            );
        }
    }

    private static IEnumerable<SpecError> Placement(ComponentSpec spec)
    {
        if (IsOutOfRange(spec.Resources.CpuMillis, 0, SpecLimits.MaxCpuMillis))
        {
            yield return new SpecError("resources.cpu", $"cpu must be between 0 and {SpecLimits.MaxCpuMillis / 1_000} cores");
        }

        if (IsOutOfRange(spec.Resources.MemoryMb, 0, SpecLimits.MaxMemoryMb))
        {
            yield return new SpecError("resources.memory", $"memory must be between 0 and {SpecLimits.MaxMemoryMb} MiB");
        }

        foreach (var error in Limits(spec).Concat(Constraints(spec)).Concat(Spread(spec)))
        {
            yield return error;
        }

        if (IsOutOfRange(spec.Priority, 0, 100))
        {
            yield return new SpecError(
                "priority",
                $"priority is {spec.Priority}; it must be from 0 to 100, and higher priorities are placed first"
            );
        }
    }

    private static IEnumerable<SpecError> Limits(ComponentSpec spec)
    {
        var limits = spec.Limits;
        if (limits != ResourceLimits.None && spec.Driver == Driver.Process)
        {
            yield return new SpecError(
                "limits",
                $"limits are enforced by systemd or a container engine, but the driver is {spec.Driver.Word()}; add "
                    + "'driver: systemd', or remove 'limits'"
            );
        }

        if (IsOutOfRange(limits.CpuMillis, 0, SpecLimits.MaxCpuMillis))
        {
            yield return new SpecError("limits.cpu", $"cpu must be between 0 and {SpecLimits.MaxCpuMillis / 1_000} cores");
        }

        if (IsOutOfRange(limits.MemoryMb, 0, SpecLimits.MaxMemoryMb))
        {
            yield return new SpecError("limits.memory", $"memory must be between 0 and {SpecLimits.MaxMemoryMb} MiB");
        }

        if (IsOutOfRange(limits.Tasks, 0, SpecLimits.MaxTasks))
        {
            yield return new SpecError("limits.tasks", $"tasks must be between 0 and {SpecLimits.MaxTasks}");
        }
    }

    private static IEnumerable<SpecError> Constraints(ComponentSpec spec)
    {
        if (spec.Constraints.Count > SpecLimits.Constraints)
        {
            yield return TooMany("constraints", spec.Constraints.Count, SpecLimits.Constraints);
        }

        for (var i = 0; i < spec.Constraints.Count; i++)
        {
            var constraint = spec.Constraints[i];
            if (!Names.IsName(constraint.Key))
            {
                yield return new SpecError(
                    $"constraints[{i}].tag",
                    $"'{Clip.To(constraint.Key, 64)}' is not a valid tag key; use letters, digits and ._-"
                );
            }

            if (
                constraint.Values.Count > SpecLimits.ConstraintValues
                || constraint.Values.Any(value => value.Length > TagSet.MaxValue)
            )
            {
                yield return new SpecError(
                    $"constraints[{i}]",
                    $"a constraint may have at most {SpecLimits.ConstraintValues} values of at most {TagSet.MaxValue} "
                        + "characters"
                );
            }

            if (AllowsTooFewNodes(spec, constraint))
            {
                var nodes = constraint.Values.Count == 1 ? "node" : "nodes";
                yield return new SpecError(
                    $"constraints[{i}]",
                    $"{spec.Copies} instances with a fixed port cannot run on {constraint.Values.Count} {nodes}: a port "
                        + "can be used only once per node. Allow more nodes, lower the count, or set the port to auto"
                );
            }
        }
    }

    private static bool AllowsTooFewNodes(ComponentSpec spec, TagConstraint constraint) =>
        constraint is { Key: "node", Not: false, Values.Count: > 0 }
        && constraint.Values.Distinct(StringComparer.Ordinal).Count() < spec.Copies
        && spec.Ports.Any(port => port.Fixed is not null);

    private static IEnumerable<SpecError> Spread(ComponentSpec spec)
    {
        if (spec.StaysIn.Length > 0 && !Names.IsName(spec.StaysIn))
        {
            yield return new SpecError(
                "stays_in",
                $"'{Clip.To(spec.StaysIn, 64)}' is not a valid location; use datacenter, group or the key of a tag"
            );
        }

        if (spec.PreferredNode.Length > 0 && !Names.IsName(spec.PreferredNode))
        {
            yield return new SpecError(
                "preferred_node",
                $"'{Clip.To(spec.PreferredNode, 64)}' is not the name of a node; 'pryvd node list' shows them"
            );
        }
        else if (spec is { PreferredNode.Length: > 0 } and ({ Count: > 1 } or { OnEachNode: true }))
        {
            yield return new SpecError("preferred_node", "several instances cannot prefer one node; use 'constraints' instead");
        }

        if (spec.Spread.Count > SpecLimits.SpreadDomains)
        {
            yield return TooMany("spread", spec.Spread.Count, SpecLimits.SpreadDomains);
        }

        for (var i = 0; i < spec.Spread.Count; i++)
        {
            if (spec.Spread[i] == "node")
            {
                yield return new SpecError(
                    $"spread[{i}]",
                    "instances are always spread over nodes, after the listed failure domains; remove 'node'"
                );
            }
            else if (!Names.IsName(spec.Spread[i]))
            {
                yield return new SpecError(
                    $"spread[{i}]",
                    $"'{Clip.To(spec.Spread[i], 64)}' is not a valid failure domain; use datacenter, group or the key of a tag"
                );
            }
            else if (spec.Spread.Take(i).Contains(spec.Spread[i], StringComparer.Ordinal))
            {
                yield return new SpecError($"spread[{i}]", $"'{spec.Spread[i]}' is listed twice; name each failure domain once");
            }
        }
    }

    private static IEnumerable<SpecError> Policies(ComponentSpec spec)
    {
        var (restart, stop, logs) = (spec.Restart, spec.Stop, spec.Logs);
        if (Time("restart.first_delay", restart.FirstDelayMs, 10, SpecLimits.HourMs) is { } first)
        {
            yield return first;
        }

        if (Time("restart.last_delay", restart.LastDelayMs, Math.Max(restart.FirstDelayMs, 10), SpecLimits.DayMs) is { } last)
        {
            yield return last;
        }

        if (IsOutOfRange(restart.LoopCrashes, 1, 1_000))
        {
            yield return new SpecError("restart.loop_crashes", "loop_crashes must be from 1 to 1000");
        }

        if (Time("restart.loop_window", restart.LoopWindowMs, SpecLimits.SecondMs, SpecLimits.DayMs) is { } window)
        {
            yield return window;
        }

        foreach (var error in Retries(spec))
        {
            yield return error;
        }

        if (!IsStopSignal(stop.Signal))
        {
            yield return new SpecError(
                "stop.signal",
                $"'{Clip.To(stop.Signal, 64)}' is not a valid stop signal; use one such as {string.Join(", ", Signals)}, or SIGRTMIN+3"
            );
        }

        if (Time("stop.grace", stop.GraceMs, 0, SpecLimits.DayMs) is { } grace)
        {
            yield return grace;
        }

        if (spec.User is { } user && !IsUserName(user))
        {
            yield return new SpecError("user", $"'{Clip.To(user, 64)}' is not a valid user name");
        }

        if (spec is { Capabilities.Count: > 0, Image: not null })
        {
            yield return new SpecError(
                "capabilities",
                "a container gets its capabilities from the engine; write 'container: { cap_add: [...] }'"
            );
        }

        if (spec.Capabilities.FirstOrDefault(name => !Capabilities.All.Contains(name)) is { } unknown)
        {
            yield return new SpecError(
                "capabilities",
                $"'{Clip.To(unknown, 64)}' is not a known capability, such as "
                    + $"NET_BIND_SERVICE.{SpellingSuggestion.Hint(Clip.To(unknown, 64), Capabilities.All)}"
            );
        }

        if (logs.FileBytes is < SpecLimits.MinLogFileBytes or > SpecLimits.MaxLogFileBytes)
        {
            yield return new SpecError(
                "logs.file_size",
                $"file_size must be from {SpecLimits.MinLogFileBytes >> 10} KiB to {SpecLimits.MaxLogFileBytes >> 30} GiB"
            );
        }

        if (IsOutOfRange(logs.Files, 1, 100))
        {
            yield return new SpecError("logs.files", "files must be from 1 to 100");
        }
    }

    private static IEnumerable<SpecError> Routes(ComponentSpec spec)
    {
        if (spec.Routes.Count > SpecLimits.Routes)
        {
            yield return TooMany("routes", spec.Routes.Count, SpecLimits.Routes);
        }

        var hosts = new HashSet<string>(StringComparer.Ordinal);
        foreach (var route in spec.Routes)
        {
            var (host, port, toFollowers) = route;
            var path = $"routes.{host}{route.Path}";
            if (!IsHostName(HostPattern.Example(host)))
            {
                yield return new SpecError(
                    path,
                    $"'{Clip.To(host, 64)}' is not a valid host name; use labels of at most 63 lower-case letters, digits and -, joined by dots"
                );
            }
            else if (route.Path.Length > 0 && !IsRoutePath(route.Path))
            {
                yield return new SpecError(
                    path,
                    $"'{Clip.To(route.Path, 64)}' is not a valid route path; it must start with / and have letters, digits and ._~- between single slashes"
                );
            }
            else if (!hosts.Add(host + route.Path))
            {
                yield return new SpecError(path, $"host {host} is listed twice; route each host to one port");
            }

            if ((ValidateDestination(spec, route) ?? RouteRuleValidation.FindError(route)) is { } error)
            {
                yield return new SpecError(path, error);
            }

            if (toFollowers && !spec.IsReplicated && !Users.UserReplicaRules.IsRouteToReplicas(spec, route))
            {
                yield return new SpecError(
                    path,
                    "the route is for follower replicas, but the component has none; add 'replicas', or remove 'role'"
                );
            }
        }
    }

    private static string? ValidateDestination(ComponentSpec spec, RouteSpec route) =>
        route switch
        {
            { IsSticky: true } when route.IsPrivate || HostPattern.IsPerUser(route.Host) =>
                "a private route or a route for each user cannot be sticky; remove 'sticky'",
            { Redirect: "" } => NoSuchPort(spec, route.Port),
            _ when !IsHostName(route.Redirect) =>
                $"'{Clip.To(route.Redirect, 64)}' is not a host name; redirect to a name such as example.com, without https:// or a path",
            _ when route.IsPrivate || route.Path.Length > 0 || route.Host.Contains('{', StringComparison.Ordinal) =>
                "only a public host name without a path or a placeholder can redirect",
            _ when spec.Routes.Any(other => other.Host == route.Redirect && other.Redirect.Length > 0) =>
                $"{route.Redirect} is itself redirected; name the host that serves the site",
            { Port: "" } => null,
            _ => NoSuchPort(spec, route.Port),
        };

    private static IEnumerable<SpecError> Size(ComponentSpec spec)
    {
        var bytes = Encoding.UTF8.GetByteCount(SpecJson.Write(spec));
        var max = spec.Parts.Count > 0 ? SpecLimits.BytesWithParts : SpecLimits.Bytes;
        if (bytes > max)
        {
            yield return new SpecError(
                "",
                $"the component has {bytes} bytes as JSON; at most {max} are allowed. Move large content into the artifact"
            );
        }
    }

    private static IEnumerable<SpecError> Traffic(ComponentSpec spec) =>
        spec.Traffic.Length == 0 || IsFileName(spec.Traffic)
            ? []
            :
            [
                new SpecError(
                    "traffic",
                    $"'{Clip.To(spec.Traffic, 64)}' is not a valid file name; name a file directly in the instance's data folder, such as access.json"
                ),
            ];

    private static bool IsFileName(string name) =>
        name.Length <= SpecLimits.FileNameCharacters && Names.IsName(name) && name[0] is not ('.' or '-');

    private static bool IsRoutePath(string path) =>
        path.Length <= SpecLimits.FileNameCharacters
        && path[0] == '/'
        && path[1..]
            .Split('/')
            .All(part => part.Length > 0 && part is not ("." or "..") && part.AsSpan().IndexOfAnyExcept(PathCharacters) < 0);

    private static bool IsLabel(string label) =>
        label.Length is > 0 and <= 63
        && label.AsSpan().IndexOfAnyExcept(LabelCharacters) < 0
        && label[0] != '-'
        && label[^1] != '-';

    private static readonly System.Buffers.SearchValues<char> PathCharacters = System.Buffers.SearchValues.Create(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._~-"
    );

    private static readonly System.Buffers.SearchValues<char> LabelCharacters = System.Buffers.SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyz0123456789-"
    );

    private static string? NoSuchPort(ComponentSpec spec, string port)
    {
        if (spec.Ports.Any(known => known.Name == port))
        {
            return null;
        }

        var known = spec.Ports.Count == 0 ? "it has none" : $"it has {string.Join(", ", spec.Ports.Select(item => item.Name))}";
        return $"the component has no port '{Clip.To(port, 64)}' ({known}); add it under 'ports', or name another port";
    }

    private static bool IsOutOfRange(long value, long min, long max) => value < min || value > max;

    private static SpecError TooMany(string path, int count, int max) =>
        new(path, $"'{path}' has {count} entries; at most {max} are allowed");

    private static SpecError? Time(string path, int ms, int minMs, int maxMs) =>
        IsOutOfRange(ms, minMs, maxMs)
            ? new SpecError(
                path,
                $"{path[(path.LastIndexOf('.') + 1)..]} must be from {FormatDuration(minMs)} to {FormatDuration(maxMs)}"
            )
            : null;

    private static string FormatDuration(int ms) =>
        ms switch
        {
            >= SpecLimits.HourMs when ms % SpecLimits.HourMs == 0 => $"{ms / SpecLimits.HourMs}h",
            >= SpecLimits.SecondMs when ms % SpecLimits.SecondMs == 0 => $"{ms / SpecLimits.SecondMs}s",
            _ => $"{ms}ms",
        };
}
