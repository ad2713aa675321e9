using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Specs.Units;

namespace Pryvd.Specs.Crontabs;

/// <summary>
/// Generates unique component names for crontab entries. For a crontab installed by a package, names start with its file name,
/// because two crontabs may run the same program. They also get a suffix, to differ from the package's own service.
/// </summary>
/// <param name="file">The crontab's file name; empty for a user crontab and for /etc/crontab.</param>
/// <param name="fallback">The component name to use if no program name can be found in a crontab line.</param>
internal sealed partial class CronNames(string file, string fallback)
{
    private const int MaxLength = 50;

    // Wrapper commands, which only start another program or decide whether that program starts.
    private static readonly HashSet<string> Wrappers = new(StringComparer.Ordinal)
    {
        "sh",
        "bash",
        "dash",
        "zsh",
        "env",
        "exec",
        "nice",
        "ionice",
        "chrt",
        "flock",
        "timeout",
        "sudo",
        "su",
        "nohup",
        "setsid",
        "test",
        "[",
        "[[",
        "]",
        "]]",
        "if",
        "then",
        "command",
        "cd",
        "chronic",
        "run-parts",
        "sleep",
        "time",
        "python",
        "python3",
        "perl",
        "php",
        "ruby",
        "node",
        "java",
        "source",
        ".",
        "{",
        "(",
        "!",
        "date",
        "true",
        "echo",
        "root",
    };

    private readonly HashSet<string> _used = new(StringComparer.Ordinal);

    /// <summary>Returns an unused component name for a command.</summary>
    /// <param name="isOnly">Whether the crontab has only this entry.</param>
    public string Allocate(string command, bool isOnly)
    {
        var (own, program) = (Clean(file), ProgramOf(command));
        string name;
        if (own.Length == 0)
        {
            name = program.Length > 0 ? program : fallback;
        }
        else
        {
            name = isOnly || program.Length == 0 || program == own ? $"{own}-cron" : $"{own}-{program}";
        }

        name = name[..Math.Min(name.Length, MaxLength)];
        return Enumerable
            .Range(1, _used.Count + 1)
            .Select(i => i == 1 ? name : string.Create(CultureInfo.InvariantCulture, $"{name}-{i}"))
            .First(_used.Add);
    }

    private static string ProgramOf(string command)
    {
        var words = Word().Matches(command).Select(match => match.Value).ToList();
        return words
            .Where(
                (word, i) =>
                    char.IsAsciiLetter(Paths.FileName(word).FirstOrDefault())
                    && !word.Contains('=', StringComparison.Ordinal)
                    && !Wrappers.Contains(Paths.FileName(word))
                    && (i == 0 || words[i - 1] is not ("cd" or "-x" or "-f" or "-d" or "-e"))
            )
            .Select(word => Clean(Paths.FileName(word)))
            .FirstOrDefault(name => name.Length > 0)
            ?? "";
    }

    private static string Clean(string name) =>
        InvalidCharacters().Replace(ScriptExtension().Replace(name, ""), "-").Trim('-', '.', '_');

    [GeneratedRegex(@"[^\s;&|<>()""'`]+", RegexOptions.CultureInvariant)]
    private static partial Regex Word();

    [GeneratedRegex(@"\.(sh|bash|py|pl|rb|js|php|jar)\z", RegexOptions.CultureInvariant)]
    private static partial Regex ScriptExtension();

    [GeneratedRegex("[^A-Za-z0-9._-]+", RegexOptions.CultureInvariant)]
    private static partial Regex InvalidCharacters();
}
