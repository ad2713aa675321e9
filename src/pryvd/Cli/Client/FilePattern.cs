using System.Text.RegularExpressions;

namespace Pryvd.Cli.Client;

/// <summary>Finds files by a shell glob. The wildcards *, ? and [a-z] match within one path segment.</summary>
internal static partial class FilePattern
{
    private static readonly EnumerationOptions All = new() { IgnoreInaccessible = true, AttributesToSkip = FileAttributes.None };

    /// <param name="pattern">An absolute path.</param>
    public static IReadOnlyList<string> Find(string pattern)
    {
        IEnumerable<string> found = ["/"];
        foreach (var part in pattern.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            found = [.. found.SelectMany(folder => Within(folder, part))];
        }

        return [.. found.Where(File.Exists).Order(StringComparer.Ordinal)];
    }

    private static IEnumerable<string> Within(string folder, string part)
    {
        if (part.AsSpan().IndexOfAny("*?[") < 0)
        {
            return [Path.Combine(folder, part)];
        }

        var name = new Regex(
            $"^{GlobToken().Replace(part, ToRegex)}\\z",
            RegexOptions.CultureInvariant | RegexOptions.Singleline
        );
        return !Directory.Exists(folder)
            ? []
            : Directory
                .EnumerateFileSystemEntries(folder, "*", All)
                .Where(path => Path.GetFileName(path) is var file && (file[0] != '.' || part[0] == '.') && name.IsMatch(file));
    }

    private static string ToRegex(Match token) =>
        token.Value switch
        {
            "*" => ".*",
            "?" => ".",
            ['[', '!', .. var others, ']'] => $"[^{Escaped(others)}]",
            ['[', .. var ones, ']'] => $"[{Escaped(ones)}]",
            var text => Regex.Escape(text),
        };

    private static string Escaped(string set) =>
        set.Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("[", "\\[", StringComparison.Ordinal)
            .Replace("^", "\\^", StringComparison.Ordinal);

    /// <summary>
    /// Matches one glob token: a character class or a single character. A malformed class is treated as literal text.
    /// </summary>
    [GeneratedRegex(@"\[!?(?:(.)-(?!\])(?!\1)[^\]]|[^\]-])+\]|.", RegexOptions.CultureInvariant | RegexOptions.Singleline)]
    private static partial Regex GlobToken();
}
