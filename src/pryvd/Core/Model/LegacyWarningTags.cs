using System.Globalization;

namespace Pryvd.Model;

/// <summary>
/// Converts node warnings to and from tags, for clusters that may contain nodes of release 0.4. Before command set version 5,
/// nodes reported warnings as tags. A tag holds at most 256 characters, so warnings that do not fit are dropped.
/// </summary>
public static class LegacyWarningTags
{
    private const string NeedsKey = "pryvd.needs";
    private const string GuardKey = "pryvd.guard";
    private const string CloneKey = "pryvd.copy";
    private const string ProjectsKey = "pryvd.returned";
    private const string PodmanPrefix = "podman:";
    private const string DateFormat = "yyyy-MM-dd";

    public static TagSet Encode(IEnumerable<NodeWarning> warnings)
    {
        var tags = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (key, item) in warnings.Select(Encode).Where(tag => tag.Key.Length > 0))
        {
            var value = tags.TryGetValue(key, out var earlier) ? $"{earlier},{item}" : item;
            if (value.Length <= TagSet.MaxValue)
            {
                tags[key] = value;
            }
        }

        return TagSet.From(tags);
    }

    public static IEnumerable<NodeWarning> Decode(TagSet tags)
    {
        if (tags.Items.TryGetValue(GuardKey, out var release))
        {
            yield return new NodeWarning(NodeWarningKind.GuardOutdated, release);
        }

        if (tags.Items.TryGetValue(CloneKey, out var address))
        {
            yield return new NodeWarning(NodeWarningKind.Cloned, address);
        }

        foreach (var project in Items(tags, ProjectsKey))
        {
            yield return project.StartsWith(PodmanPrefix, StringComparison.Ordinal)
                ? new NodeWarning(NodeWarningKind.PodmanProjectRestarted, project[PodmanPrefix.Length..])
                : new NodeWarning(NodeWarningKind.DockerProjectRestarted, project);
        }

        foreach (var warning in Items(tags, NeedsKey).Select(DecodeNeed).OfType<NodeWarning>())
        {
            yield return warning;
        }
    }

    /// <summary>
    /// Removes the tags that older nodes use internally to report warnings. These tags are not shown to operators.
    /// </summary>
    public static TagSet Hide(TagSet tags) => tags.Without([NeedsKey, CloneKey]);

    private static (string Key, string Item) Encode(NodeWarning warning) =>
        warning.Kind switch
        {
            NodeWarningKind.GuardOutdated => (GuardKey, warning.Subject),
            NodeWarningKind.Cloned => (CloneKey, warning.Subject),
            NodeWarningKind.DockerProjectRestarted => (ProjectsKey, warning.Subject),
            NodeWarningKind.PodmanProjectRestarted => (ProjectsKey, PodmanPrefix + warning.Subject),
            NodeWarningKind.RebootRequired => (NeedsKey, "reboot"),
            NodeWarningKind.DashboardCertificateExpiring => (NeedsKey, $"certificate:{FormatDate(warning)}"),
            NodeWarningKind.HttpsCertificateExpiring => (
                NeedsKey,
                $"https:{warning.Subject} {warning.Expires.ToUnixTimeSeconds()}"
            ),
            NodeWarningKind.StandbyOutdated or NodeWarningKind.StandbyMissing => (NeedsKey, $"standby:{warning.Subject}"),
            NodeWarningKind.DataLeftBehind when warning.ExpiresMs > 0 => (
                NeedsKey,
                $"data:{warning.Subject} {FormatDate(warning)}"
            ),
            NodeWarningKind.DataLeftBehind => (NeedsKey, $"data:{warning.Subject}"),
            _ => ("", ""),
        };

    private static NodeWarning? DecodeNeed(string item)
    {
        var kindAndDetail = item.Split(':', 2);
        var detail = kindAndDetail.ElementAtOrDefault(1)?.Split(' ') ?? [""];
        return kindAndDetail[0] switch
        {
            "reboot" => new NodeWarning(NodeWarningKind.RebootRequired),
            "certificate" => new NodeWarning(NodeWarningKind.DashboardCertificateExpiring, "", ParseDate(detail[0])),
            "https" => new NodeWarning(NodeWarningKind.HttpsCertificateExpiring, detail[0], ParseSeconds(detail[^1])),
            "standby" => new NodeWarning(NodeWarningKind.StandbyOutdated, detail[0]),
            "data" => new NodeWarning(NodeWarningKind.DataLeftBehind, detail[0], ParseDate(detail[^1])),
            _ => null,
        };
    }

    private static string[] Items(TagSet tags, string key) =>
        tags.Items.GetValueOrDefault(key)?.Split(',', StringSplitOptions.RemoveEmptyEntries) ?? [];

    private static string FormatDate(NodeWarning warning) => warning.Expires.ToString(DateFormat, CultureInfo.InvariantCulture);

    private static long ParseDate(string text) =>
        DateTimeOffset.TryParseExact(text, DateFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var date)
            ? date.ToUnixTimeMilliseconds()
            : 0;

    private static long ParseSeconds(string text) =>
        uint.TryParse(text, CultureInfo.InvariantCulture, out var seconds) ? seconds * 1_000L : 0;
}
