using Pryvd.Alerts;
using Pryvd.Model.Alerts;

namespace Pryvd.Tests.Postgres;

public sealed class LonePrimaryTests
{
    /// <summary>A primary accepts writes even if its check has never given a result.</summary>
    [Fact]
    public void A_primary_that_stays_starting_without_a_follower_raises_an_alert()
    {
        var cluster = new ShopCluster();
        cluster.Deploy(ShopCluster.File);
        cluster.Report(cluster.Primary, "starting");
        var sinceMs = cluster.State.Running.StatusOf(cluster.Primary)!.SinceMs;

        Assert.False(HasAlert(TimeSpan.FromMinutes(1)));
        Assert.True(HasAlert(TimeSpan.FromMinutes(6)));

        bool HasAlert(TimeSpan after) =>
            DataProtectionAlerts
                .From(cluster.State, sinceMs + (long)after.TotalMilliseconds, new NodeDowntime(cluster.State, _ => []))
                .Any(alert => alert.Code == AlertCode.ReplicaMissing && alert.Subject == $"instance/{cluster.Primary.Instance}");
    }
}
