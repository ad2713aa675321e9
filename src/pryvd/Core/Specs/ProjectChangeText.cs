using Pryvd.Model.Namespaces;
using ComponentDiff = Pryv.V1.ComponentDiff;
using FieldDiff = Pryv.V1.FieldDiff;

namespace Pryvd.Specs;

/// <summary>Formats the change of a compose project by service. A new or removed service takes one line.</summary>
internal static class ProjectChangeText
{
    /// <param name="before">The services of the current version.</param>
    /// <param name="after">The services in the file.</param>
    public static IEnumerable<string> Lines(ComponentDiff diff, IReadOnlyList<string> before, IReadOnlyList<string> after)
    {
        if (diff.Change == "unchanged")
        {
            return [];
        }

        var isNew = diff.Change == "new";
        var services = after.Union(isNew ? [] : before).ToList();
        var fields = diff.Words.ToLookup(field =>
            services.Where(name => field.Path.StartsWith(PrefixOf(name), StringComparison.Ordinal)).MaxBy(name => name.Length)
        );
        var title = $"project {NamespaceName.Describe(diff.Name)}";
        var lines = isNew ? [$"+ {title}"] : Changed(title, fields[null], prefix: "");
        return lines.Concat(
            services.SelectMany(name =>
                (isNew || !before.Contains(name), after.Contains(name)) switch
                {
                    (true, _) => [$"+ service {name}{Summary(fields[name], PrefixOf(name))}"],
                    (_, false) => [$"- service {name}"],
                    _ => Changed($"service {name}", fields[name], PrefixOf(name)),
                }
            )
        );
    }

    private static string PrefixOf(string service) => $"parts.{service}.";

    private static string Summary(IEnumerable<FieldDiff> fields, string prefix)
    {
        var values = fields.ToLookup(field => field.Path[prefix.Length..], field => field.New);
        List<string> words =
        [
            .. values["image"].Concat(values["image.name"]),
            .. values["nodes"].Select(count => $"on {count} nodes"),
            .. values["replicas"].Select(count => $"{count} replicas"),
            .. values["count"].Select(count => $"{count} containers"),
        ];
        return words.Count == 0 ? "" : $" ({string.Join(", ", words)})";
    }

    private static IEnumerable<string> Changed(string title, IEnumerable<FieldDiff> fields, string prefix)
    {
        var own = fields.Select(field => new FieldDiff(field) { Path = field.Path[prefix.Length..] }).ToList();

        return own.Count == 0 ? [] : FieldChangeText.Lines(own).Prepend($"~ {title}");
    }
}
