using System.Text.RegularExpressions;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Says which parts of a setting stand in the compose file, and which come from an env file or the caller's environment.
/// </summary>
/// <param name="Name">The environment variable or the key that the setting defines.</param>
/// <param name="OwnText">The text that the compose file contributes.</param>
/// <param name="Supplied">The variables that the setting reads, directly or through other variables.</param>
/// <param name="Missing">Those of the variables that are unset or empty, even if they have a default.</param>
internal sealed partial record TextSource(
    string Name,
    string OwnText,
    IReadOnlyList<TextSource.Input> Supplied,
    IReadOnlyList<string> Missing
)
{
    /// <summary>Bounds the cost of a long chain of variables. Text from further variables is sealed under the first one.</summary>
    private const int MaxInputs = 256;

    public static readonly TextSource None = new("", "", [], []);

    /// <summary>Follows variables to those from which their values are built.</summary>
    /// <param name="find">Returns null for a variable that is not set.</param>
    public static TextSource Trace(string name, string ownText, IEnumerable<Input> inputs, Func<string, Input?> find)
    {
        var all = inputs.ToList();
        var visited = all.Select(input => input.Name).ToHashSet(StringComparer.Ordinal);
        for (var i = 0; i < all.Count && all.Count < MaxInputs; i++)
        {
            all.AddRange([.. all[i].Reads.Where(visited.Add).Select(inner => find(inner) ?? new Input(inner, "", []))]);
        }

        return new TextSource(
            name,
            ownText,
            all.FindAll(input => input.IsPrivate),
            [.. all.Where(input => input.Value.Length == 0).Select(input => input.Name)]
        );
    }

    /// <summary>Replaces all that the compose file does not contain. Recognised secrets keep their own placeholders.</summary>
    /// <param name="store">Returns the placeholder for a text that came from a variable.</param>
    public string Seal(string text, Func<string, string, string> store)
    {
        var open = Supplied.Where(input => LiteralsOf(input.Value).Any()).ToList();
        if (open.Count == 0)
        {
            return text;
        }

        var pieces = open.Where(input => input.Reads.Count == 0)
            .SelectMany(input => LiteralsOf(input.Value).Select(piece => (input.Name, Text: piece)))
            .OrderByDescending(piece => piece.Text.Length);
        foreach (var (name, piece) in pieces)
        {
            text = ReplaceForeign(text, literal => ReplaceWord(literal, piece, () => store(name, piece)));
        }

        // The rest was built from several variables, or was changed when a command was split.
        var owner = (open.Find(input => input.Reads.Count > 0) ?? open[0]).Name;
        text = ReplaceForeign(text, literal => store(owner, literal));

        // In a component file, a dollar sign would escape the placeholder that follows it.
        return DollarsBeforeVariable().Replace(text, dollars => store(owner, dollars.Value));
    }

    /// <summary>Whether a secret is part of a value that no missing variable has influenced.</summary>
    public bool Supplies(string placeholder, string secret) =>
        secret.Length > 0
        && Supplied.Any(input =>
            input.Reads.Count == 0
            && (
                input.Value.Contains(placeholder, StringComparison.Ordinal)
                || input.Value.Contains(secret, StringComparison.Ordinal)
            )
        );

    /// <summary>Whether <see cref="SecretExtractor"/> could have given this name to a secret that it found in the setting.</summary>
    public bool CouldName(string secret) =>
        Missing
            .Concat(Supplied.Select(input => input.Name))
            .Append(Name)
            .Any(name => secret == name || secret.StartsWith($"{name}_", StringComparison.Ordinal))
        || OwnText.Contains(secret, StringComparison.Ordinal)
        || (
            secret.EndsWith("_PASSWORD", StringComparison.Ordinal)
            && OwnText.Contains($"@{secret[..^"_PASSWORD".Length]}", StringComparison.Ordinal)
        );

    private string ReplaceForeign(string text, Func<string, string> replace) =>
        Piece()
            .Replace(text, piece =>
                ComposeInterpolator.HasVariable(piece.Value) || OwnText.Contains(piece.Value, StringComparison.Ordinal)
                    ? piece.Value
                    : replace(piece.Value)
            );

    private static string ReplaceWord(string text, string word, Func<string> replacement)
    {
        var rest = text.Split(word);
        var result = new System.Text.StringBuilder(rest[0]);
        for (var i = 1; i < rest.Length; i++)
        {
            var isInsideWord = Joins(rest[i - 1], word) || Joins(word, rest[i]);
            result.Append(isInsideWord ? word : replacement()).Append(rest[i]);
        }

        return result.ToString();

        static bool Joins(string left, string right) =>
            left is [.., var last] && right is [var first, ..] && char.IsLetterOrDigit(last) && char.IsLetterOrDigit(first);
    }

    /// <summary>Replaces all text between the placeholders.</summary>
    public static string SealAll(string text, Func<string, string> store) => None.ReplaceForeign(text, store);

    public static IEnumerable<string> LiteralsOf(string text) =>
        Piece().Matches(text).Select(piece => piece.Value).Where(piece => !ComposeInterpolator.HasVariable(piece));

    [GeneratedRegex(ComposeInterpolator.AnyVariable + "|[^\ue000]+", RegexOptions.CultureInvariant)]
    private static partial Regex Piece();

    [GeneratedRegex(@"(?<!\$)(?>\$+)(?=\ue000)", RegexOptions.CultureInvariant)]
    private static partial Regex DollarsBeforeVariable();

    /// <summary>A variable from outside the compose file.</summary>
    /// <param name="Value">Has placeholders for recognised secrets.</param>
    /// <param name="Reads">The variables to which its line in an env file refers.</param>
    internal sealed record Input(string Name, string Value, IReadOnlyList<string> Reads)
    {
        /// <summary>A switch such as 'true' reveals nothing, and neither do the variables that pryvd sets itself.</summary>
        public bool IsPrivate =>
            !SecretExtractor.IsSwitch(Value) && !SiteVariables.Includes(Name) && Name != ComposeInterpolator.ProjectVariable;
    }
}
