using System.Globalization;
using System.Text.Json;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Alerts;

/// <summary>
/// Temporarily suppresses notifications, for example during maintenance. The setting is a JSON object that maps each silenced
/// name to an end time. A name is a component, a node or an alert category.
/// </summary>
public static class Silence
{
    public const string Key = Settings.Prefix + "silence";

    public const string Everything = "*";

    public const int MaxNames = 100;

    /// <summary>The maximum duration of a silence, so that a forgotten silence eventually expires.</summary>
    public static readonly TimeSpan MaxDuration = TimeSpan.FromDays(30);

    private const string Format = "yyyy-MM-dd'T'HH:mm:ss'Z'";

    /// <summary>Returns the end of each active silence in cluster time, by name. Expired silences are omitted.</summary>
    public static SortedDictionary<string, long> Read(VarTable vars, long nowMs)
    {
        var silences = new SortedDictionary<string, long>(StringComparer.Ordinal);
        if (vars.Find(new VarName(VarScope.Cluster, Key)) is not { } set || Validate(set.Json) is not null)
        {
            return silences;
        }

        using var document = JsonDocument.Parse(set.Json);
        foreach (var item in document.RootElement.EnumerateObject())
        {
            if (TryRead(item.Value, out var untilMs) && untilMs > nowMs)
            {
                silences[item.Name] = untilMs;
            }
        }

        return silences;
    }

    /// <summary>Formats silences as the value of the setting.</summary>
    public static string ToJson(IReadOnlyDictionary<string, long> silences)
    {
        var json = new CanonicalJson();
        foreach (var (name, untilMs) in silences)
        {
            json.Text(name, DateTimeOffset.FromUnixTimeMilliseconds(untilMs).ToString(Format, CultureInfo.InvariantCulture));
        }

        return json.EndText();
    }

    /// <summary>Returns true if any of the silences applies to an alert.</summary>
    /// <param name="key">The alert's <see cref="Notice.Key"/>.</param>
    public static bool Covers(IReadOnlyDictionary<string, long> silences, string key) =>
        silences.Count > 0
        && (
            silences.ContainsKey(Everything)
            || silences.ContainsKey(key.Split(' ')[0])
            || (Notice.SubjectOf(key).Split('/') is [_, var name, ..] && silences.ContainsKey(name))
        );

    /// <summary>
    /// Returns true if the name can be silenced: it is the wildcard, an alert category, or an existing component or node.
    /// </summary>
    public static bool IsKnownName(ClusterState state, string name) =>
        name == Everything
        || NoticeKinds.AllNames.Contains(name)
        || state.Running.Components.ContainsKey(name)
        || state.Nodes.FindActive(name) is not null;

    /// <summary>Returns an error message, or null if the value is valid.</summary>
    public static string? Validate(string json)
    {
        using var document = JsonDocument.Parse(json);
        return
            document.RootElement is { ValueKind: JsonValueKind.Object } value
            && value.EnumerateObject().Count() <= MaxNames
            && value.EnumerateObject().All(item => TryRead(item.Value, out _))
            ? null
            : $$"""{{Key}} must be an object with at most {{MaxNames}} moments, such as {"web": "2027-01-31T18:00:00Z"}; 'pryvd notify silence' sets it""";
    }

    private static bool TryRead(JsonElement value, out long untilMs)
    {
        var isTime = DateTimeOffset.TryParseExact(
            value.ValueKind == JsonValueKind.String ? value.GetString() : null,
            Format,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out var until
        );
        untilMs = until.ToUnixTimeMilliseconds();
        return isTime;
    }
}
