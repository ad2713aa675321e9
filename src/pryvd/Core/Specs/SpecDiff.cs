using System.Text.Json;
using Pryvd.Model.Components;

namespace Pryvd.Specs;

/// <summary>The differences between a submitted spec and the spec stored in the cluster.</summary>
/// <param name="Change">"new", "changed" or "unchanged".</param>
/// <param name="Fields">The changed fields, sorted by path. For a new component, the fields that differ from the
/// defaults.</param>
public sealed record SpecDiff(string Name, string Change, IReadOnlyList<FieldChange> Fields)
{
    /// <summary>The changes in component file syntax, for display (<see cref="SpecChanges"/>).</summary>
    public IReadOnlyList<FieldChange> DisplayFields { get; private init; } = [];

    public const string New = "new";

    public const string Changed = "changed";

    public const string Unchanged = "unchanged";

    /// <summary>Compares a submitted spec with the component's current spec.</summary>
    /// <param name="current">The current component, or null if it does not exist.</param>
    public static SpecDiff Create(Component? current, ComponentSpec spec) => FromJson(current?.SpecJson, spec);

    /// <summary>Compares a submitted spec with a current spec that is given as JSON.</summary>
    /// <param name="current">The current spec as canonical JSON, or null if there is none.</param>
    public static SpecDiff FromJson(string? current, ComponentSpec spec)
    {
        var after = Flat(SpecJson.Write(spec));
        if (current is null)
        {
            var defaults = Flat(
                SpecJson.Write(
                    new ComponentSpec
                    {
                        Name = spec.Name,
                        Count = 1,
                        Command = [],
                    }
                )
            );
            return new SpecDiff(spec.Name, New, [.. Differing(defaults, after).Select(field => field with { Old = "" })])
            {
                DisplayFields = SpecChanges.Compare(null, spec),
            };
        }

        var fields = Differing(Flat(current), after).ToList();
        return new SpecDiff(spec.Name, current == SpecJson.Write(spec) ? Unchanged : Changed, fields)
        {
            DisplayFields = SpecChanges.Compare(SpecJson.Read(current), spec),
        };
    }

    private static IEnumerable<FieldChange> Differing(
        SortedDictionary<string, string> before,
        SortedDictionary<string, string> after
    ) =>
        before
            .Keys.Union(after.Keys, StringComparer.Ordinal)
            .Order(StringComparer.Ordinal)
            .Select(path => new FieldChange(path, before.GetValueOrDefault(path, ""), after.GetValueOrDefault(path, "")))
            .Where(field => field.Old != field.New && !IsListAppearing(field));

    /// <summary>
    /// Whether the change only adds or removes an empty list. Such a change is not shown, because added and removed list entries
    /// are reported individually.
    /// </summary>
    private static bool IsListAppearing(FieldChange field) => (field.Old, field.New) is ("[]", "") or ("", "[]");

    private static SortedDictionary<string, string> Flat(string json)
    {
        using var document = JsonDocument.Parse(json);
        var fields = new SortedDictionary<string, string>(StringComparer.Ordinal);
        Flatten("", document.RootElement, fields);
        ShowRun(fields);
        ShowImage(fields);
        return fields;
    }

    /// <summary>
    /// Shows `run: once` as it is written in the component file. Internally this setting is stored as a health check, so that
    /// check's fields are hidden.
    /// </summary>
    private static void ShowRun(SortedDictionary<string, string> fields)
    {
        var checkPaths = fields
            .Keys.Where(path => path.StartsWith($"checks.{RunOnce.Check.Name}.", StringComparison.Ordinal))
            .ToList();
        checkPaths.ForEach(path => fields.Remove(path));
        if (checkPaths.Count > 0)
        {
            fields["run"] = "\"once\"";
        }
    }

    /// <summary>For a container image, hides the artifact fields, because the image id already identifies the content.</summary>
    private static void ShowImage(SortedDictionary<string, string> fields)
    {
        if (fields.ContainsKey("image.id"))
        {
            fields
                .Keys.Where(path => path.StartsWith("artifact", StringComparison.Ordinal))
                .ToList()
                .ForEach(path => fields.Remove(path));
        }
    }

    private static void Flatten(string path, JsonElement value, SortedDictionary<string, string> fields)
    {
        if (value.ValueKind == JsonValueKind.Object)
        {
            foreach (var field in value.EnumerateObject())
            {
                Flatten(path.Length == 0 ? field.Name : $"{path}.{field.Name}", field.Value, fields);
            }
        }
        else if (
            value.ValueKind == JsonValueKind.Array
            && value.EnumerateArray().Any(item => item.ValueKind == JsonValueKind.Object)
        )
        {
            FlattenList(path, [.. value.EnumerateArray()], fields);
        }
        else
        {
            fields[path] = value.GetRawText();
        }
    }

    private static void FlattenList(string path, IReadOnlyList<JsonElement> items, SortedDictionary<string, string> fields)
    {
        var names = items.Select(NameOf).ToList();
        for (var i = 0; i < items.Count; i++)
        {
            var isUnique = names[i] is not null && names.Count(name => name == names[i]) == 1;
            Flatten(isUnique ? $"{path}.{names[i]}" : $"{path}[{i}]", items[i], fields);
        }
    }

    /// <summary>Returns the name that identifies a list entry for the user.</summary>
    private static string? NameOf(JsonElement item) =>
        new[] { "name", "host", "key", "path" }
            .Select(key => item.TryGetProperty(key, out var name) ? name.GetString() : null)
            .FirstOrDefault(name => name is not null);
}

/// <summary>One changed field.</summary>
/// <param name="Old">The old value as JSON; empty if there was none.</param>
/// <param name="New">The new value as JSON; empty if it was removed.</param>
public sealed record FieldChange(string Path, string Old, string New);
