namespace Pryvd.Cli.Parsing;

/// <summary>
/// Splits the arguments of 'pryvd exec'. Everything after the instance, including options, belongs to the remote command.
/// </summary>
internal static class ProgramWords
{
    private const string Dashes = "--";
    private static readonly string[] WithValue = ["-u", "--user", "-o", "--output", "--socket", "--context", "--timeout"];

    /// <summary>
    /// Flags that Docker and kubectl need for a terminal. They are accepted and ignored, because pryvd detects a terminal itself.
    /// </summary>
    private static readonly string[] NeedNoSaying = ["-i", "-t", "-it", "-ti", "--interactive", "--tty"];

    /// <param name="words">The arguments, starting with "exec".</param>
    public static IReadOnlyList<string> Separate(IReadOnlyList<string> words)
    {
        var own = new List<string> { words[0] };
        for (var at = 1; at < words.Count; at++)
        {
            if (words[at] == Dashes)
            {
                return [.. own, .. words.Skip(at)];
            }

            if (!words[at].StartsWith('-'))
            {
                var program = words.Skip(at + 1).SkipWhile((word, index) => index == 0 && word == Dashes).ToList();
                return [.. own, words[at], .. program.Count > 0 ? [Dashes, .. program] : program];
            }

            if (NeedNoSaying.Contains(words[at]))
            {
                continue;
            }

            own.Add(words[at]);
            if (WithValue.Contains(words[at]) && at + 1 < words.Count)
            {
                own.Add(words[++at]);
            }
        }

        return own;
    }
}
