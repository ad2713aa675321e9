using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Summaries;

namespace Pryvd.Cli.Formatting;

/// <summary>Converts the status to JSON. Unknown values are null.</summary>
internal static class StatusJson
{
    public static JsonObject Create(StatusReply status, ListComponentsReply projects) =>
        new()
        {
            ["state"] = status.State,
            ["cluster"] = JsonText.OrNull(status.Cluster),
            ["cluster_id"] = JsonText.OrNull(status.ClusterId),
            ["node"] = JsonText.OrNull(status.Node),
            ["node_id"] = JsonText.OrNull(status.NodeId),
            ["role"] = JsonText.OrNull(status.Role),
            ["leader"] = JsonText.OrNull(status.Leader),
            ["term"] = status.Term,
            ["quorum"] = status.Quorum,
            ["commit_index"] = status.CommitIndex,
            ["applied_index"] = status.AppliedIndex,
            ["epoch"] = status.Epoch,
            ["cluster_version"] = status.ClusterVersion,
            ["version"] = status.Version,
            ["members"] = JsonText.Array(status.Members, JsonViews.Member),
            ["notices"] = JsonText.Array(status.Notices, notice => JsonValue.Create(notice)),
            ["problem"] = JsonText.OrNull(status.Problem),
            ["denial"] = JsonText.OrNull(status.Denial),
            ["info"] = JsonViews.Info(status.Info),
            ["timing"] = Timing(status.Timing),
            ["backups"] = JsonText.OrNull(status.Backups),
            ["outages"] = JsonText.Array(status.Outages, outage => JsonValue.Create(outage)),
            ["alerts"] = JsonText.Array(status.Needs, Alert),
            ["ended_alerts"] = JsonText.Array(status.Ended, Alert),
            ["warning"] = JsonText.OrNull(status.Warning),
            ["projects"] = JsonText.Array(projects.Components, project => new JsonObject
            {
                ["name"] = project.Name,
                ["summary"] = ComponentJson.Summary(ProjectSummaries.Read(project)),
            }),
            ["more_projects"] = projects.NextPageToken.Length > 0,
        };

    public static JsonObject Raft(StatusReply status) =>
        new()
        {
            ["leader"] = JsonText.OrNull(status.Leader),
            ["term"] = status.Term,
            ["quorum"] = status.Quorum,
            ["commit_index"] = status.CommitIndex,
            ["applied_index"] = status.AppliedIndex,
            ["epoch"] = status.Epoch,
            ["cluster_version"] = status.ClusterVersion,
            ["members"] = JsonText.Array(status.Members, JsonViews.Member),
            ["timing"] = Timing(status.Timing),
        };

    public static JsonObject Alert(Need alert) =>
        new()
        {
            ["code"] = JsonText.OrNull(alert.Code),
            ["kind"] = alert.Kind,
            ["subject"] = JsonText.OrNull(alert.Subject),
            ["text"] = alert.Text,
            ["outage"] = alert.Outage,
            ["transient"] = alert.Passing,
            ["severity"] = JsonText.OrNull(alert.Severity),
            ["since"] = Times.Rfc3339(alert.SinceMs),
            ["ended"] = Times.Rfc3339(alert.EndedMs),
            ["effect"] = JsonText.OrNull(alert.Effect),
            ["command"] = JsonText.OrNull(alert.Command),
            ["data_loss"] = alert.Loss,
        };

    private static JsonObject? Timing(Timing? timing) =>
        timing is null
            ? null
            : new JsonObject
            {
                ["heartbeat_ms"] = timing.HeartbeatMs,
                ["election_min_ms"] = timing.ElectionMinMs,
                ["election_max_ms"] = timing.ElectionMaxMs,
                ["measured_round_trip_p99_ms"] = timing.MeasuredRoundTripP99Ms,
                ["measured_flush_p99_ms"] = timing.MeasuredFlushP99Ms,
                ["recommended_election_min_ms"] = timing.RecommendedElectionMinMs,
            };
}
