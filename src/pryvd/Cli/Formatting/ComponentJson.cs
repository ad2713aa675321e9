using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Summaries;

namespace Pryvd.Cli.Formatting;

/// <summary>
/// Builds the JSON output for components and routes. Scripts rely on field names and order, so new fields are only added at the
/// end.
/// </summary>
internal static class ComponentJson
{
    public static JsonObject Component(Component component) =>
        new()
        {
            ["name"] = component.Name,
            ["version"] = component.Version,
            ["state"] = ComponentFormatter.State(component),
            ["instances"] = JsonText.Array(component.Instances, Instance),
            ["spec"] = JsonText.Value(component.SpecJson),
            ["changed_index"] = component.ChangedIndex,
            ["update"] = component.Update is not { } update
                ? null
                : new JsonObject
                {
                    ["state"] = update.State,
                    ["detail"] = JsonText.OrNull(update.Detail),
                    ["approved_version"] = update.Approved == 0 ? null : update.Approved,
                    ["failed_version"] = update.Failed == 0 ? null : update.Failed,
                    ["reason"] = JsonText.OrNull(update.Reason),
                },
            ["condition"] = ComponentFormatter.Condition(component),
            ["data_safety"] = DataSafetyText.Json(component.Safety),
            ["summary"] = Summary(ProjectSummaries.Read(component)),
        };

    public static JsonObject Summary(StateSummary summary) =>
        new()
        {
            ["state"] = summary.State,
            ["level"] = summary.Level,
            ["text"] = JsonText.OrNull(summary.Text),
        };

    public static JsonObject Instance(Instance instance) =>
        new()
        {
            ["id"] = instance.Id,
            ["node"] = JsonText.OrNull(instance.Node),
            ["datacenter"] = JsonText.OrNull(instance.Datacenter),
            ["state"] = instance.State,
            ["detail"] = JsonText.OrNull(instance.Detail),
            ["since"] = instance.SinceMs == 0 ? null : Times.Rfc3339(instance.SinceMs),
            ["wanted"] = instance.Wanted,
            ["generation"] = instance.Generation,
            ["spec_version"] = instance.SpecVersion,
            ["address"] = JsonText.OrNull(instance.Address),
            ["ports"] = new JsonObject(
                instance
                    .Ports.OrderBy(port => port.Key, StringComparer.Ordinal)
                    .Select(port => KeyValuePair.Create(port.Key, (JsonNode?)port.Value))
            ),
            ["leased"] = instance.Leased,
            ["reason"] = JsonText.OrNull(instance.Reason),
            ["outdated"] = instance.Outdated,
            ["role"] = JsonText.OrNull(instance.Role),
            ["position"] = instance.HasPosition ? instance.Position : null,
            ["behind"] = instance.HasBehind ? instance.Behind : null,
            ["in_sync"] = instance.HasInSync ? instance.InSync : null,
            ["next_run"] = instance.NextRunMs == 0 ? null : Times.Rfc3339(instance.NextRunMs),
            ["runs"] = JsonText.Array(instance.Runs, Run),
            ["restarts"] = instance.Restarts is not { } restarts
                ? null
                : new JsonObject
                {
                    ["count"] = restarts.Count,
                    ["last"] = Times.Rfc3339(restarts.LastMs),
                    ["reason"] = restarts.Last,
                },
            ["standby"] = instance.Standby is not { } standby
                ? null
                : new JsonObject
                {
                    ["node"] = standby.Node,
                    ["moment"] = standby.MomentMs == 0 ? null : Times.Rfc3339(standby.MomentMs),
                    ["mirrored"] = standby.Mirrored,
                    ["in_sync"] = standby.InSync,
                    ["gated"] = standby.Gated,
                    ["without_gate"] = JsonText.OrNull(standby.WithoutGate),
                    ["held_ms"] = standby.HeldMs,
                    ["problem"] = JsonText.OrNull(standby.Problem),
                    ["kept_version"] = standby.KeptVersion == 0 ? null : standby.KeptVersion,
                    ["kept_moment"] = standby.KeptVersion == 0 ? null : Times.Rfc3339(standby.KeptMomentMs),
                },
            ["missing"] = JsonText.OrNull(instance.Missing),
            ["note"] = JsonText.OrNull(instance.Note),
            ["part_states"] = JsonText.Array(instance.PartStates, Part),
        };

    public static JsonObject Part(Part part) =>
        new()
        {
            ["id"] = part.Id,
            ["state"] = part.State,
            ["detail"] = JsonText.OrNull(part.Detail),
            ["since"] = part.SinceMs == 0 ? null : Times.Rfc3339(part.SinceMs),
            ["restarts"] = part.Restarts,
            ["memory"] = part.Memory == 0 ? null : part.Memory,
            ["ports"] = new JsonObject(
                part.Ports.OrderBy(port => port.Key, StringComparer.Ordinal)
                    .Select(port => KeyValuePair.Create(port.Key, (JsonNode?)port.Value))
            ),
            ["next_run"] = part.NextRunMs == 0 ? null : Times.Rfc3339(part.NextRunMs),
            ["runs"] = JsonText.Array(part.Runs, Run),
        };

    private static JsonObject Run(PastRun run) =>
        new()
        {
            ["started"] = Times.Rfc3339(run.StartMs),
            ["ended"] = Times.Rfc3339(run.EndMs),
            ["failure"] = JsonText.OrNull(run.Failure),
        };

    public static JsonObject Deleted(DeletedComponent deleted) =>
        new()
        {
            ["name"] = deleted.Name,
            ["version"] = deleted.Version,
            ["data"] = deleted.Data,
            ["ends"] = deleted.EndsMs == 0 ? null : Times.Rfc3339(deleted.EndsMs),
            ["nodes"] = JsonText.Array(deleted.Nodes, node => node),
        };

    public static JsonObject Diff(ComponentDiff diff) =>
        new()
        {
            ["name"] = diff.Name,
            ["change"] = diff.Change,
            ["fields"] = Fields(diff.Fields),
        };

    public static JsonArray Fields(IEnumerable<FieldDiff> fields) => JsonText.Array(fields, field => new JsonObject
        {
            ["path"] = field.Path,
            ["old"] = JsonText.Value(field.Old),
            ["new"] = JsonText.Value(field.New),
        });

    public static JsonObject Plan(PlanComponentsReply plan) =>
        new()
        {
            ["components"] = JsonText.Array(plan.Components, Diff),
            ["decisions"] = JsonText.Array(plan.Decisions, item => new JsonObject
            {
                ["action"] = item.Action,
                ["instance"] = item.Instance,
                ["node"] = JsonText.OrNull(item.Node),
                ["reason"] = item.Reason,
            }),
            ["waits"] = JsonText.Array(plan.Waits, item => new JsonObject
            {
                ["instance"] = item.Instance,
                ["reason"] = item.Reason,
            }),
            ["notes"] = JsonText.Array(plan.Notes, note => JsonValue.Create(note)),
        };

    public static JsonObject Routes(ListRoutesReply reply) =>
        new() { ["routes"] = JsonText.Array(reply.Routes, RouteJson), ["applied_index"] = reply.AppliedIndex };

    private static JsonObject RouteJson(Route route) =>
        new()
        {
            ["host"] = route.Host,
            ["targets"] = JsonText.Array(route.Targets, Target),
            ["redirect"] = route.Redirect,
            ["sticky"] = route.Sticky,
            ["paths"] = JsonText.Array(route.Paths, path => new JsonObject
            {
                ["path"] = path.Path,
                ["targets"] = JsonText.Array(path.Targets, Target),
                ["sticky"] = path.Sticky,
            }),
            ["with_rules"] = route.WithRules is null ? null : RouteJson(route.WithRules),
        };

    private static JsonObject Target(RouteTarget target) =>
        new()
        {
            ["instance"] = target.Instance,
            ["node"] = target.Node,
            ["address"] = target.Address,
            ["port"] = target.Port,
            ["generation"] = target.Generation,
        };
}
