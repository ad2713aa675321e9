using System.Globalization;
using System.Text.RegularExpressions;

namespace Pryvd.Model.Projects;

/// <summary>
/// Rewrites a message for the user of a compose project, who knows <c>shop/db</c> and not <c>shop.db/0.1</c>. The cluster words
/// its messages for components, and stores many of them, so they are translated when they are shown.
/// </summary>
/// <param name="nameOf">
/// Returns the name by which users know a component, or null if the component keeps the numbers of its instances.
/// </param>
public sealed partial class ProjectWording(Func<string, string?> nameOf)
{
    /// <summary>The verbs of 'pryvd component' that are also commands of their own.</summary>
    private const string Verbs = "clone|delete|explain|failover|history|move|restart|restore|rollback|show|take-over|trigger";

    /// <summary>Creates the wording for a project with one instance.</summary>
    public static ProjectWording Create(string project, IEnumerable<string> services)
    {
        var names = services.ToDictionary(
            service => MemberNames.Create(project, service),
            service => $"{project}/{service}",
            StringComparer.Ordinal
        );
        names[project] = project;
        return new ProjectWording(names.GetValueOrDefault);
    }

    /// <summary>Replaces only the words component, instance and part.</summary>
    public static string TranslateNouns(string text) => Noun().Replace(text, TranslateNoun);

    /// <summary>Whether the text names a component that this wording knows.</summary>
    public bool Mentions(string text) => Id().Matches(text).Any(id => nameOf(id.Groups["component"].Value) is not null);

    public string Translate(string text)
    {
        var pieces = CommandOrValue().Split(text);
        return string.Concat(pieces.Select((piece, index) => index % 2 == 0 ? TranslateProse(piece) : TranslateLiteral(piece)));
    }

    /// <summary>Shortens a suggested command. An id stays wherever the project's name would mean more than that instance.</summary>
    public string TranslateCommand(string command) =>
        Shortenable().Replace(command, "pryvd ").Split(' ') switch
        {
            ["pryvd", "component", "list"] => "pryvd ps",
            ["pryvd", "data", "restore", var copy] => $"pryvd restore --from {copy}",
            ["pryvd", "backup", "restore", var target] => $"pryvd restore {WithoutNumber(target)}",
            [
                "pryvd",
                ("show" or "explain" or "move" or "failover" or "logs" or "trigger")
                and var verb,
                var target,
                .. var rest,
            ] => string.Join(' ', ["pryvd", verb, WithoutNumber(target), .. rest]),
            ["pryvd", "data", ("list" or "lost") and var verb, var target, .. var rest] => string.Join(
                ' ',
                ["pryvd", "data", verb, WithoutNumber(target), .. rest]
            ),
            var words => string.Join(' ', words),
        };

    private static string TranslateNoun(Match noun)
    {
        var article = noun.Groups["article"].Value;
        var word = noun.Groups["noun"].Value switch
        {
            "component file" => "compose file",
            "component" or "instance" => "project",
            "components" => "projects",
            "instances" when noun.Groups["count"].Success => "projects",
            "part" => "service",
            _ => "services",
        };
        return article is "an" or "An" ? $"{article[0]} {word}" : $"{article} {word}";
    }

    private string TranslateLiteral(string piece) =>
        piece.StartsWith('\'') ? $"'{TranslateCommand(piece[1..^1])}'" : PartsKey().Replace(piece, "services.");

    private string TranslateProse(string text)
    {
        var replicated = Id()
            .Matches(text)
            .Where(id => id.Groups["replica"].Success)
            .Select(id => id.Groups["component"].Value)
            .ToHashSet(StringComparer.Ordinal);
        var named = Id().Replace(text, id => TranslateId(id, replicated));
        return TranslateNouns(BareCommand().Replace(PartsKey().Replace(named, "services."), ""));
    }

    /// <param name="replicated">The components whose replicas the text must tell apart.</param>
    private string TranslateId(Match id, HashSet<string> replicated)
    {
        var component = id.Groups["component"].Value;
        if (nameOf(component) is not { } name)
        {
            return id.Value;
        }

        if (name == component)
        {
            return id.Groups["service"].Success ? $"{name}/{id.Groups["service"].Value}" : name;
        }

        if (!id.Groups["number"].Success || !replicated.Contains(component))
        {
            return name;
        }

        var replica = id.Groups["replica"].Success ? int.Parse(id.Groups["replica"].Value, CultureInfo.InvariantCulture) : 0;
        return $"{name} (replica {replica + 1})";
    }

    private string WithoutNumber(string target) =>
        Id()
            .Replace(target, id =>
                nameOf(id.Groups["component"].Value) == id.Groups["component"].Value ? TranslateId(id, []) : id.Value
            );

    /// <summary>Matches a name or an id, but none inside a path, a URL or a host name.</summary>
    [GeneratedRegex(
        @"(?<![\w./:@-])(?<component>(?>[\w-]+(?:\.[\w-]+)*))(?:/(?<number>[0-9]+)(?:\.(?<replica>[0-9]))?(?:/(?<service>[\w-]+))?)?(?![\w/-]|\.\w)"
    )]
    private static partial Regex Id();

    /// <summary>Matches a quoted command, or a line of a plan that shows the user's own values.</summary>
    [GeneratedRegex(@"('pryvd [^'\n]*'|^ {4}.*$)", RegexOptions.Multiline)]
    private static partial Regex CommandOrValue();

    /// <summary>The article keeps most quoted output of programs from matching.</summary>
    [GeneratedRegex(
        @"(?<![\w./-])(?<article>[Tt]he|[Aa]n?|[Aa]ll|[Nn]o|[Ii]ts|[Tt]his|[Tt]hese|[Ee]ach|other|fewer|moved|[~+]|(?<count>[0-9]+)(?! instances of)|[0-9]+) "
            + @"(?<noun>component file|components?|instances?|parts?(?!s? of))(?![\w/-]|\.\w)"
    )]
    private static partial Regex Noun();

    [GeneratedRegex(@"(?<=^ *|, )parts\.(?=\w)")]
    private static partial Regex PartsKey();

    [GeneratedRegex($"^pryvd component (?=(?:{Verbs})(?: |$))")]
    private static partial Regex Shortenable();

    [GeneratedRegex($@"(?<=^|')component (?=(?:apply|{Verbs})\b)")]
    private static partial Regex BareCommand();
}
