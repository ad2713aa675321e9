using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Pryvd.Specs;
using Event = Pryv.V1.Event;
using FieldDiff = Pryv.V1.FieldDiff;

namespace Pryvd.Summaries;

/// <summary>Describes an event as text: the fields that differ between two objects, or the fields of a new object.</summary>
internal static class EventChanges
{
    private const int MaxLength = 80;
    private const int MaxSpecChanges = 8;
    private const string ComponentPrefix = "component/";

    private static readonly JsonSerializerOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The daemon's bookkeeping fields, which are shown only if nothing else differs.</summary>
    private static readonly string[] _internalFields =
    [
        "generation",
        "spec_version",
        "run_version",
        "restart",
        "given_ms",
        "seen_ms",
        "runs",
        "wanted",
    ];

    /// <param name="running">Has the specs that were too long for their events, or is null.</param>
    public static string Describe(Event item, ComponentTables? running)
    {
        // A finished update removes only the record of its progress, which must not read as a removed component.
        if (item is { Kind: "component.updated", New: "" })
        {
            return "finished";
        }

        var (old, now) = (Parse(item.Old), Parse(item.New));
        if (item.Subject.StartsWith(ComponentPrefix, StringComparison.Ordinal) && (IsHash(old) || IsHash(now)) && now is not null)
        {
            var versions = running?.Versions.ForComponent(item.Subject[ComponentPrefix.Length..]).ToList() ?? [];
            var index = item.Kind == "component.put" ? versions.FindIndex(version => version.TimeMs == item.TimeMs) : -1;
            return index > 0
                ? DescribeSpecs(versions[index].Version, versions[index - 1].SpecJson, versions[index].SpecJson)
                : "";
        }

        if (
            item.Kind == "component.put"
            && old?["spec"] is { } before
            && now?["spec"] is { } after
            && !JsonNode.DeepEquals(before, after)
        )
        {
            return DescribeSpecs(now["version"]!.GetValue<long>(), before.ToJsonString(), after.ToJsonString());
        }

        return (old, now) switch
        {
            (null, null) => "",
            (null, JsonObject added) => $"+ {Fields(added, added.Select(field => field.Key))}",
            (JsonObject first, JsonObject second) => Differences(first, second),
            (null, { } added) => added.ToJsonString(Readable),
            ({ }, null) => "removed",
            ({ } first, { } second) => $"{first.ToJsonString(Readable)} -> {second.ToJsonString(Readable)}",
        };
    }

    /// <summary>An event has only the size and the hash of a long value.</summary>
    private static bool IsHash(JsonNode? value) => value is JsonObject { Count: 2 } fields && fields.ContainsKey("sha256");

    private static string DescribeSpecs(long version, string before, string after)
    {
        var lines = ChangedLines(before, after);
        var more = lines.Count > MaxSpecChanges ? $", and {lines.Count - MaxSpecChanges} more" : "";
        return string.Join(", ", lines.Take(MaxSpecChanges).Prepend($"version {version}")) + more;
    }

    /// <summary>Returns no lines for a spec with keys of another release.</summary>
    private static List<string> ChangedLines(string before, string after)
    {
        try
        {
            var fields = SpecChanges
                .Compare(SpecJson.Read(before), SpecJson.Read(after))
                .Select(field => new FieldDiff
                {
                    Path = field.Path,
                    Old = field.Old,
                    New = field.New,
                });
            return [.. FieldChangeText.Lines(fields).Select(line => line.Trim())];
        }
        catch (RowDamageException)
        {
            return [];
        }
    }

    private static JsonNode? Parse(string json)
    {
        try
        {
            return json.Length == 0 ? null : JsonNode.Parse(json);
        }
        catch (JsonException)
        {
            return JsonValue.Create(json);
        }
    }

    private static string Differences(JsonObject before, JsonObject after)
    {
        var (old, now) = (Leaves(before).ToDictionary(), Leaves(after).ToDictionary());
        var changed = now
            .Keys.Union(old.Keys)
            .Where(key => old.GetValueOrDefault(key, "") != now.GetValueOrDefault(key, ""))
            .ToList();
        var relevant = changed.Except(_internalFields).ToList();
        return string.Join(
            ", ",
            (relevant.Count > 0 ? relevant : changed).Select(key =>
                $"{key} {OrNone(old.GetValueOrDefault(key, ""))} -> {OrNone(now.GetValueOrDefault(key, ""))}"
            )
        );
    }

    /// <summary>Flattens nested objects into dotted paths, so that a change shows only the affected field.</summary>
    private static IEnumerable<KeyValuePair<string, string>> Leaves(JsonObject value, string path = "") =>
        value.SelectMany(field =>
            field.Value is JsonObject inner
                ? Leaves(inner, $"{path}{field.Key}.")
                : [KeyValuePair.Create(path + field.Key, Text(field.Value))]
        );

    private static string OrNone(string text) => text.Length > 0 ? text : "none";

    private static string Fields(JsonObject value, IEnumerable<string> keys) =>
        string.Join(", ", keys.Where(key => Text(value[key]).Length > 0).Select(key => $"{key} {Summarize(value[key])}"));

    /// <summary>Abbreviates a large nested value, such as the spec of a new component. The JSON output has all of it.</summary>
    private static string Summarize(JsonNode? value) =>
        (value, Text(value)) switch
        {
            (JsonObject, { Length: > MaxLength }) => "{…}",
            (JsonArray, { Length: > MaxLength }) => "[…]",
            (_, var text) => text,
        };

    private static string Text(JsonNode? value) =>
        value switch
        {
            null => "",
            JsonValue one when one.TryGetValue<string>(out var text) => text,
            JsonObject { Count: 0 } => "",
            _ => value.ToJsonString(Readable),
        };
}
