using Pryvd.Model.Components;

namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the 'components' table, keyed by component name.</summary>
public static class ComponentRow
{
    public static byte[] Write(Component component) => Fields(component).Number("changed", component.Changed.Value).End();

    /// <summary>Formats a component for the event log.</summary>
    public static string Show(Component component) => Fields(component).EndText();

    /// <summary>Formats only the state of the component's update, or returns an empty string if there is no update.</summary>
    public static string ShowUpdate(Component component) =>
        component.Update == UpdateState.None ? "" : WriteUpdate(component.Update).Number("version", component.Version).EndText();

    public static Component Read(string key, string json) => RowReader.Read(key, json, row => new Component
        {
            Spec = SpecJson.Read(row.Json("spec")),
            SpecJson = row.Json("spec"),
            Version = row.Number("version"),
            RunVersion = row.Number("run_version"),
            Stopped = row.Flag("stopped"),
            StoppedParts = row.OptionalTexts("stopped_parts"),
            Deleting = row.Flag("deleting"),
            RestartFrom = row.OptionalNumber("restart"),
            Released = row.OptionalNumber("released"),
            Batch = row.OptionalNumber("batch"),
            Created = row.OptionalNumber("created"),
            DataRetention = row.Has("left_data") ? row.Choice<DataRetention>("left_data") : DataRetention.Stays,
            EmptyFrom = row.OptionalNumber("empty_from"),
            SparedFrom = row.OptionalNumber("spared_from"),
            Update = row.Has("update") ? ReadUpdate(row.Object("update")) : UpdateState.None,
            Approved = row.OptionalNumber("approved"),
            ApprovedRunVersion = row.OptionalNumber("approved_run"),
            IsForced = row.Has("forced"),
            ForcesDataRollback = row.Has("rolls_back_data"),
            RejectedImages = row.OptionalTexts("rejected_images"),
            Blocked = row.Has("blocked") ? ReadBlockage(row.Object("blocked")) : null,
            Changed = row.Index("changed"),
        });

    private static CanonicalJson Fields(Component component)
    {
        var json = new CanonicalJson()
            .Number("version", component.Version)
            .Number("run_version", component.RunVersion)
            .Flag("stopped", component.Stopped)
            .Flag("deleting", component.Deleting);

        if (component.Blocked is { } blocked)
        {
            json = json.Object(
                "blocked",
                new CanonicalJson()
                    .Text("operation", blocked.Operation.Word())
                    .Text("instance", $"{blocked.Instance}")
                    .Text("reason", blocked.Reason)
            );
        }

        // Omit fields with default values, so that the row is identical to the one that earlier pryvd versions write.
        return (component.Update == UpdateState.None ? json : json.Object("update", WriteUpdate(component.Update)))
            .OptionalNumber("restart", component.RestartFrom)
            .OptionalNumber("released", component.Released)
            .OptionalNumber("batch", component.Batch)
            .OptionalNumber("created", component.Created)
            .OptionalText("left_data", component.DataRetention == DataRetention.Stays ? "" : component.DataRetention.Word())
            .OptionalNumber("empty_from", component.EmptyFrom)
            .OptionalNumber("spared_from", component.SparedFrom)
            .OptionalTexts("stopped_parts", component.StoppedParts)
            .OptionalNumber("approved", component.Approved)
            .OptionalNumber("approved_run", component.ApprovedRunVersion)
            .OptionalNumber("forced", component.IsForced ? 1 : 0)
            .OptionalNumber("rolls_back_data", component.ForcesDataRollback ? 1 : 0)
            .OptionalTexts("rejected_images", component.RejectedImages)
            .Json("spec", component.SpecJson);
    }

    private static CanonicalJson WriteUpdate(UpdateState update) =>
        new CanonicalJson()
            .Text("stage", update.Stage.Word())
            .Flag("paused", update.IsPaused)
            .OptionalNumber("failed", update.Failed)
            .OptionalText("reason", update.Reason)
            .OptionalText("failure", update.Failure == FailureStage.None ? "" : update.Failure.Word());

    private static Blockage ReadBlockage(RowReader row) =>
        new(row.Choice<BlockedOperation>("operation"), row.Instance(), row.Text("reason"));

    private static UpdateState ReadUpdate(RowReader row) =>
        new(row.Choice<UpdateStage>("stage"), row.Flag("paused"), row.OptionalNumber("failed"), row.OptionalText("reason"))
        {
            Failure = row.Has("failure") ? row.Choice<FailureStage>("failure") : FailureStage.None,
        };
}
