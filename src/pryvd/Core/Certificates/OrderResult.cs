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

    /// <summary>lego repeats an error of the last step, such as a CAA check, for all names, so its tag says nothing.</summary>
    private IEnumerable<string> Errors =>
        Log.Split('\n')
            .Where(line => !line.Contains("[INFO]", StringComparison.Ordinal))
            .Select(line => line.Contains("/finalize", StringComparison.Ordinal) ? Tag().Replace(line, "") : line);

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

    private static string TagOf(string line) => Tag().Match(line).Groups[1].Value;

    private static string Summarize(string line) =>
        string.Concat(ErrorPrefix().Replace(line, "").Where(character => character is >= ' ' and <= '~').Take(MaxErrorLength));

    [GeneratedRegex(@"^\[([^\]]*)\] ")]
    private static partial Regex Tag();

    [GeneratedRegex("[^A-Za-z0-9.*-]+")]
    private static partial Regex Separator();

    [GeneratedRegex("^(.*acme:error:|[0-9/]+ [0-9:]+ )")]
    private static partial Regex ErrorPrefix();
}
