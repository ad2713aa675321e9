using Pryvd.Model.Components;

namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the 'instance_statuses' table, keyed by instance.</summary>
public static class InstanceStatusRow
{
    public static byte[] Write(InstanceStatus item) =>
        Fields(item).Number("since_ms", item.SinceMs).Number("changed", item.Changed.Value).End();

    /// <summary>Formats an instance status for the event log.</summary>
    public static string Show(InstanceStatus item) => Fields(item).EndText();

    public static InstanceStatus Read(string key, string json) => RowReader.Read(key, json, row => new InstanceStatus(
            row.Instance(),
            new NodeId(row.Text("node")),
            row.Number("generation"),
            row.Number("spec_version"),
            row.Number("restart"),
            row.Choice<InstanceState>("state"),
            row.Text("detail"),
            row.Number("since_ms"),
            row.Index("changed")
        )
        {
            ReportedNote = row.Has("note") ? row.Choice<StatusReason>("note") : StatusReason.None,
            Served = ServedPorts.Parse(row.OptionalText("served")),
            FailedParts = row.OptionalText("failed_parts"),
        });

    private static CanonicalJson Fields(InstanceStatus item) =>
        new CanonicalJson()
            .Text("instance", item.Instance.ToString())
            .Text("node", item.Node.Value)
            .Number("generation", item.Generation)
            .Number("spec_version", item.SpecVersion)
            .Number("restart", item.Restart)
            .Text("state", item.State.Word())
            .Text("detail", item.Detail)
            .OptionalText("note", item.ReportedNote.WordOrEmpty())
            .OptionalText("served", item.Served.Text)
            .OptionalText("failed_parts", item.FailedParts);
}
