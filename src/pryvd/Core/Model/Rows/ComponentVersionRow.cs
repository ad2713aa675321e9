using Pryvd.Model.Components;

namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the 'component_versions' table, with the same key as <see cref="SpecRow"/>.</summary>
public static class ComponentVersionRow
{
    public static byte[] Write(ComponentVersion item) =>
        new CanonicalJson()
            .Text("component", item.Component)
            .Number("version", item.Version)
            .Number("time_ms", item.TimeMs)
            .Actor("actor", item.Actor)
            .Text("cause", item.Cause)
            .Text("fate", item.Outcome.Word())
            .OptionalText("reason", item.Reason)
            .OptionalNumber("scale", item.IsScale ? 1 : 0)
            .OptionalNumber("ended_ms", item.EndedMs)
            .OptionalText("commit", item.Commit)
            .Json("spec", item.SpecJson)
            .End();

    public static ComponentVersion Read(string key, string json) => RowReader.Read(key, json, row => new ComponentVersion
        {
            Component = row.Text("component"),
            Version = row.Number("version"),
            TimeMs = row.Number("time_ms"),
            Actor = row.Actor("actor"),
            Cause = row.Text("cause"),
            Outcome = row.Choice<VersionOutcome>("fate"),
            Reason = row.OptionalText("reason"),
            IsScale = row.Has("scale"),
            EndedMs = row.OptionalNumber("ended_ms"),
            Commit = row.OptionalText("commit"),
            SpecJson = row.Json("spec"),
        });
}
