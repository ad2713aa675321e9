using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Messages;
using Pryvd.Specs;
using Pryvd.Summaries;

namespace Pryvd.Cli.Formatting;

/// <summary>Formats components and instances as text.</summary>
internal static class ComponentFormatter
{
    /// <summary>The state of an instance whose node is unresponsive, dead or removed.</summary>
    public const string Unknown = "unknown";

    /// <summary>The state of a scheduled instance while it waits for its next start time.</summary>
    public const string Scheduled = "scheduled";

    private const string Primary = "primary";
    private const string Done = "done";
    public const string GaveUp = "gave_up";
    public const string CrashLoop = "crash_loop";

    private const string Running = "running";

    /// <summary>
    /// Returns the component's lifecycle state, regardless of the health of its instances. Use <see cref="Condition"/> for a
    /// state that includes health.
    /// </summary>
    public static string State(Component component) =>
        component switch
        {
            { Deleting: true } => "deleting",
            { Stopped: true } => "stopped",
            { Instances.Count: > 0 } when component.Instances.All(instance => instance.State == Done) => Done,
            { Instances.Count: > 0 } when component.Instances.All(instance => instance.State == Scheduled) => Scheduled,
            _ => Running,
        };

    /// <summary>
    /// Returns the value of the JSON field 'condition'. An enabled component is "running" if at least one instance is healthy and
    /// none needs an operator. Otherwise the word is the state of a troubled instance, such as crash_loop.
    /// </summary>
    public static string Condition(Component component) =>
        State(component) is var state && state == Running && component.Instances.Count > 0
            ? component.Instances.FirstOrDefault(NeedsOperator)?.State
                ?? (component.Instances.Any(IsHealthy) ? Running : component.Instances[0].State)
            : state;

    /// <summary>
    /// Returns the component's state, followed by the state of its update if there is one, for example "healthy, halted".
    /// </summary>
    public static string StateWithUpdate(Component component)
    {
        var state = ProjectSummaries.Read(component).State;
        return component.Update is { } update ? $"{state}, {update.State.Replace('_', ' ')}" : state;
    }

    /// <summary>Returns what is wrong with each component that has a problem.</summary>
    public static IEnumerable<string> Problems(IEnumerable<Component> components) =>
        components
            .Select(ProjectSummaries.Read)
            .Where(summary => Levels.IsProblem(summary.Level) && summary.Text.Length > 0)
            .Select(summary => summary.Text);

    /// <summary>Lists the nodes that run the component, and marks each node that hosts a primary replica.</summary>
    public static string Nodes(Component component)
    {
        var hasSeveralPrimaries = component.Instances.Count(instance => instance.Role == Primary) > 1;
        var byNode = component.Instances.Where(instance => instance.Node != "").GroupBy(instance => instance.Node);
        return string.Join(",", byNode.Select(Describe));

        string Describe(IGrouping<string, Instance> here)
        {
            var primaries = here.Where(instance => instance.Role == Primary).Select(instance => instance.Id).ToList();
            if (primaries.Count == 0)
            {
                return here.Key;
            }

            return hasSeveralPrimaries ? $"{here.Key} (primary of {string.Join(" ", primaries)})" : $"{here.Key} (primary)";
        }
    }

    /// <summary>
    /// Formats the number of unplanned restarts within the last day and the time of the latest: "3, last 5 min ago".
    /// </summary>
    public static string Restarts(IEnumerable<Instance> instances, DateTimeOffset now)
    {
        var reported = instances.Select(instance => instance.Restarts).OfType<Restarts>().ToList();
        if (reported.Count == 0)
        {
            return "";
        }

        var ageMs = Math.Max(0, now.ToUnixTimeMilliseconds() - reported.Max(item => item.LastMs));
        return $"{reported.Sum(item => item.Count)}, last {DurationText.Format(TimeSpan.FromMilliseconds(ageMs))} ago";
    }

    /// <summary>
    /// Describes what is still kept of a deleted component, and uses disk space: its last version and its data.
    /// </summary>
    public static string Deleted(Output output, DeletedComponent deleted)
    {
        var data = deleted.Nodes.Count == 0 ? "" : $" and its data on {string.Join(", ", deleted.Nodes)}";
        var stay = deleted.Nodes.Count == 0 ? "stays" : "stay";
        var until = deleted.EndsMs == 0 ? "" : $" until {output.Time(deleted.EndsMs)}";
        return $"{deleted.Name} was deleted; its last version{data} {stay}{until}. "
            + $"'{Suggestion.Rollback.For(deleted.Name)}' restores it, '{Suggestion.Delete.For(deleted.Name)} --purge' frees the space.";
    }

    /// <summary>
    /// Returns a note about the component's update, or null if there is no update or it is proceeding normally.
    /// </summary>
    public static string? UpdateNote(Component component) =>
        component.Update is { State: not "updating" } update
            ? $"the update of {component.Name} is {update.State.Replace('_', ' ')}: {update.Detail}"
            : null;

    /// <summary>
    /// Returns whether the instance is healthy, has completed as a one-off task, or is waiting for its scheduled start.
    /// </summary>
    public static bool IsHealthy(Instance instance) => instance.State is "healthy" or Done or Scheduled;

    /// <summary>Returns the time at which the instance entered its current state, or 0 if the state is unknown.</summary>
    public static long SinceMs(Instance instance) => instance.State == Unknown ? 0 : instance.SinceMs;

    /// <summary>Returns whether the instance should run and its node is reachable.</summary>
    public static bool Runs(Instance instance) => instance is { Wanted: true, State: not Unknown };

    /// <summary>Returns whether the instance exited unexpectedly and is not running now.</summary>
    public static bool HasExited(Instance instance) => instance.State is "backoff" or CrashLoop or GaveUp;

    /// <summary>Returns whether the instance is unlikely to recover without an operator.</summary>
    public static bool NeedsOperator(Instance instance) => instance.State is CrashLoop or GaveUp or "failed" or "data_lost";

    public static string Healthy(Component component) => $"{component.Instances.Count(IsHealthy)}/{component.Instances.Count}";

    public static string Ports(Instance instance) => Ports(instance.Ports);

    public static string Ports(IEnumerable<KeyValuePair<string, int>> ports) =>
        string.Join(",", ports.OrderBy(port => port.Key, StringComparer.Ordinal).Select(port => $"{port.Key}={port.Value}"));

    /// <summary>Formats the instance's state, with its role if it is replicated.</summary>
    public static string StateOf(Instance instance)
    {
        var sync = instance is { HasInSync: true, InSync: false, State: "healthy" } ? ", not in sync" : "";
        return instance.Role == "" ? instance.State : $"{instance.State} {instance.Role}{sync}";
    }

    public static string Line(Call call, Instance instance) =>
        $"{call.NameOf(instance.Id)}  {(instance.Node == "" ? "no node" : instance.Node)}  {StateOf(instance)}{(instance.Detail == "" ? "" : $"  ({instance.Detail})")}";

    /// <summary>Describes how an instance differs from its desired state.</summary>
    public static string Missing(Call call, Instance instance) => $"{call.NameOf(instance.Id)} {instance.Missing}";

    /// <summary>Formats the changes that applying the component files would make, one line per change.</summary>
    public static IEnumerable<string> Lines(IEnumerable<ComponentDiff> components, bool isProject = false) =>
        components.SelectMany(diff =>
            FieldChangeText
                .Lines(InTermsOf(isProject, diff.Words.Count > 0 ? diff.Words : diff.Fields))
                .Prepend($"{Sign(diff.Change)} {(isProject ? "project" : "component")} {diff.Name} ({diff.Change})")
        );

    /// <summary>The key 'parts' of a component file is 'services' in a compose file.</summary>
    public static IEnumerable<FieldDiff> InTermsOf(bool isProject, IEnumerable<FieldDiff> fields) =>
        fields.Select(field =>
            isProject && field.Path.Split('.', 2) is ["parts", var rest]
                ? new FieldDiff(field) { Path = $"services.{rest}" }
                : field
        );

    /// <summary>Formats the preview of a change: what the cluster would do, and what it would wait for.</summary>
    public static IEnumerable<string> Lines(Call call, PlanComponentsReply plan) =>
        Lines(plan.Components).Concat(Steps(call, plan)).Concat(Notes(plan));

    public static IEnumerable<string> Notes(PlanComponentsReply plan) => plan.Notes.Select(note => $"  ! {note}");

    public static IEnumerable<string> Steps(Call call, PlanComponentsReply plan) =>
        plan
            .Decisions.Select(item =>
                $"  {item.Action} {call.NameOf(item.Instance)}{(item.Node == "" ? "" : $" on {item.Node}")}: {item.Reason}"
            )
            .Concat(Waits(call, plan.Waits));

    public static IEnumerable<string> Waits(Call call, IEnumerable<PlanWait> waits) =>
        waits.Select(item => $"  {call.NameOf(item.Instance)} waits: {item.Reason}");

    public static bool Changes(PlanComponentsReply plan) =>
        plan.Decisions.Count > 0 || plan.Components.Any(diff => diff.Change != "unchanged");

    private static string Sign(string change) =>
        change switch
        {
            "new" => "+",
            "changed" => "~",
            _ => "=",
        };
}
