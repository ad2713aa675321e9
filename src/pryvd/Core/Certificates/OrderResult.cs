using System.Text.RegularExpressions;

namespace Pryvd.Certificates;

/// <summary>The result of one run of lego, which reports errors only as text.</summary>
/// <param name="Certificate">Null if the order failed.</param>
internal sealed partial record OrderResult(IssuedCertificate? Certificate, string Log)
{
    private const int MaxErrorLength = 300;

    public bool IsAccountUnknown => Certificate is null && Log.Contains("accountDoesNotExist", StringComparison.Ordinal);

    /// <summary>The names whose challenge failed. lego prints them in brackets.</summary>
    public IReadOnlyList<string> FailedChallenges => [.. Errors.Select(TagOf).Where(name => name != "")];

    public string LastError => Summarize(Log.TrimEnd().Split('\n')[^1]);

    /// <summary>
    /// One line for each error. lego repeats an error of the last step, such as a CAA check, for all names, so the name before it
    /// says nothing. It stands in brackets before lego 4.14, and then before a colon.
    /// </summary>
    private IEnumerable<string> Errors =>
        Log.Split('\n')
            .Where(line => !line.Contains("[INFO]", StringComparison.Ordinal))
            .SelectMany(SplitList)
            .Select(line => line.Contains("/finalize", StringComparison.Ordinal) ? Tag().Replace(line, "") : line)
            .Select(line => LeadingName().Replace(line, ""));

    /// <summary>Returns the error of the name's challenge, or a rejection of the order that mentions the name, or null.</summary>
    public string? FindError(string host)
    {
        var line =
            FailedChallenges.Count > 0
                ? Errors.LastOrDefault(line => TagOf(line) == host)
                : Errors.LastOrDefault(line =>
                    line.Contains("acme:error:", StringComparison.Ordinal) && Separator().Split(line).Contains(host)
                );
        return line is null ? null : Summarize(line);
    }

    /// <summary>lego 5 lists the errors of all names in one line, after the name of the step.</summary>
    private static IEnumerable<string> SplitList(string line)
    {
        var list = ErrorList().Match(line);
        if (!list.Success)
        {
            return [line];
        }

        return from entry in ListSeparator().Split(list.Groups["entries"].Value)
            let parts = entry.Split(": ", 2)
            select list.Groups["step"].Value == "resolver" ? $"[{parts[0]}] {parts[^1]}" : parts[^1];
    }

    private static string TagOf(string line) => Tag().Match(line).Groups[1].Value;

    private static string Summarize(string line) =>
        string.Concat(ErrorPrefix().Replace(line, "").Where(character => character is >= ' ' and <= '~').Take(MaxErrorLength));

    [GeneratedRegex(@"^\[([^\]]*)\] ")]
    private static partial Regex Tag();

    [GeneratedRegex(@"^[\w*-]+\.[\w.-]+: ")]
    private static partial Regex LeadingName();

    [GeneratedRegex(@"(?<step>\w+): one or more domains had a problem: \[(?<entries>.*)\]")]
    private static partial Regex ErrorList();

    [GeneratedRegex(@"\] \[(?=[\w*.-]+: )")]
    private static partial Regex ListSeparator();

    [GeneratedRegex("[^A-Za-z0-9.*-]+")]
    private static partial Regex Separator();

    [GeneratedRegex("^(.*acme:error:|[0-9/]+ [0-9:]+ )")]
    private static partial Regex ErrorPrefix();
}
