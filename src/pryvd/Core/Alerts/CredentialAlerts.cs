using Pryvd.Model;
using Pryvd.Model.Alerts;

namespace Pryvd.Alerts;

/// <summary>Warns before a credential expires. One that was granted for less than a month is meant to end, and gets no warning.</summary>
internal static class CredentialAlerts
{
    private const long DayMs = 24 * 3_600_000;
    private const long WarningPeriodMs = 7 * DayMs;
    private const long MinLifetimeMs = 28 * DayMs;

    public static IEnumerable<Notice> Collect(ClusterState state, long nowMs) =>
        from grant in state.Grants.Values
        where
            grant.IsActive(nowMs)
            && grant.ExpiresMs - nowMs < WarningPeriodMs
            && grant.ExpiresMs - grant.CreatedMs >= MinLifetimeMs
        select new Notice(
            AlertCode.CredentialExpiring,
            $"credential/{grant.Name}",
            $"The credential {grant.Name} expires on {DateTimeOffset.FromUnixTimeMilliseconds(grant.ExpiresMs):yyyy-MM-dd}. Replace it "
                + "by repeating its 'pryvd access grant' with --replace, or revoke it if it is no longer needed."
        )
        {
            SinceMs = grant.ExpiresMs - WarningPeriodMs,
        };
}
