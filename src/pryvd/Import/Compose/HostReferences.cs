using System.Globalization;
using System.Text.RegularExpressions;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Finds host names in a setting: in URLs such as <c>http://tika:9998</c>, in <c>db:5432</c>, or as a bare name if the setting's
/// name suggests a host.
/// </summary>
internal static partial class HostReferences
{
    private const int MaxHostsPerRange = 100;

    /// <summary>Replaces the host names in a value.</summary>
    /// <param name="setting">Name of the variable or option; empty for a positional argument.</param>
    /// <param name="replacement">Returns the replacement for a host and its optional port, or null to keep the host.</param>
    public static string Replace(string setting, string value, Func<string, int?, string?> replacement)
    {
        var pattern = HostSettingName().IsMatch(setting) && !value.Contains("://", StringComparison.Ordinal) ? List() : Address();
        return pattern.Replace(value, match =>
            match.Groups["hosts"].Success ? HostInList().Replace(match.Value, ReplaceHost) : ReplaceHost(match)
        );

        string ReplaceHost(Match match)
        {
            var host = match.Groups["host"].Value;
            return (replacement(host, Port(match.Groups["port"].Value)) ?? host) + match.Value[host.Length..];
        }
    }

    /// <summary>Returns each host in a value, with its port if one is given.</summary>
    public static IReadOnlyList<(string Host, int? Port)> Find(string setting, string value)
    {
        var found = new List<(string, int?)>();
        Replace(setting, value, (host, port) =>
        {
            found.Add((host, port));
            return null;
        });
        return found;
    }

    /// <summary>Expands host ranges that a program would expand itself: minio{1...4} means minio1 to minio4.</summary>
    public static IEnumerable<string> ExpandRanges(string value) =>
        Range()
            .Matches(value)
            .SelectMany(match =>
            {
                var (first, last) = (Number("first"), Number("last"));
                return Enumerable
                    .Range(first, Math.Clamp(last - first + 1, 0, MaxHostsPerRange))
                    .Select(i =>
                        string.Create(
                            CultureInfo.InvariantCulture,
                            $"{match.Groups["before"].Value}{i}{match.Groups["after"].Value}"
                        )
                    );

                int Number(string group) => int.Parse(match.Groups[group].Value, NumberStyles.None, CultureInfo.InvariantCulture);
            });

    private static int? Port(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port is > 0 and <= 65_535
            ? port
            : null;

    // Matches host names in URLs, where credentials may precede the host. Outside URLs, matches only NAME:PORT and settings such
    // as host=NAME or "rpc.address: NAME". To keep the time linear, it looks back only from the last @, and takes a list of hosts at once.
    [GeneratedRegex(
        @"(?<=://(?:[^/\s]*(?=@(?>[^/\s@]*)(?!@))@)?)(?![^/\s]*@)(?<hosts>(?>(?:[^/?#\s""'@,]+,)*)[\w.-]*(?::\d{1,5})?)(?<![/@])"
            + @"|(?=[A-Za-z])(?<=(?:host|server|address|endpoint)[""']?[ \t]*[:=][ \t]*[""']?)(?<host>(?>[A-Za-z][\w.-]*))(?!://)(?::(?<port>\d{1,5}))?"
            + @"|(?<![\w./:-])(?<host>[A-Za-z][\w.-]*):(?<port>\d{2,5})(?![\w:.@])",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase
    )]
    private static partial Regex Address();

    [GeneratedRegex(@"(?<=^|,)(?<host>[\w.-]+)(?::(?<port>\d{1,5}))?", RegexOptions.CultureInvariant)]
    private static partial Regex HostInList();

    [GeneratedRegex(
        @"(?<=://)(?<before>[\w.-]*)\{(?<first>\d{1,4})\.\.\.(?<last>\d{1,4})\}(?<after>[\w.-]*)",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex Range();

    [GeneratedRegex(@"(?<=^|[,;\s])(?<host>[\w.-]+)(?::(?<port>\d{1,5}))?(?=$|[,;\s])", RegexOptions.CultureInvariant)]
    private static partial Regex List();

    [GeneratedRegex("HOST|ADDR|ENDPOINT|UPSTREAM|SERVERS?$", RegexOptions.CultureInvariant | RegexOptions.IgnoreCase)]
    private static partial Regex HostSettingName();
}
