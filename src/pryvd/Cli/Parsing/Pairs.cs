namespace Pryvd.Cli.Parsing;

/// <summary>Splits KEY=VALUE arguments whose syntax the command-line parser has already validated.</summary>
internal static class Pairs
{
    public static (string Key, string Value) Split(string text)
    {
        var equals = text.IndexOf('=');
        return (text[..equals], text[(equals + 1)..]);
    }

    /// <summary>Splits the arguments and rejects duplicate keys.</summary>
    public static IEnumerable<(string Key, string Value)> Distinct(IEnumerable<string>? arguments, string option)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        foreach (var pair in (arguments ?? []).Select(Split))
        {
            yield return seen.Add(pair.Key)
                ? pair
                : throw CliException.Usage(
                    $"'{pair.Key}' is given twice{(option == "" ? "" : " with " + option)}; give it once."
                );
        }
    }
}
