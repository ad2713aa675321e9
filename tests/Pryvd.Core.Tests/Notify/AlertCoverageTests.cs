using Pryvd.Model.Alerts;
using Pryvd.Tests.House;

namespace Pryvd.Tests.Notify;

public sealed class AlertCoverageTests
{
    /// <summary>The alerts that no test with real daemons can cause. AlertLifecycleTests covers them.</summary>
    private static readonly AlertCode[] NotCausedFromOutside =
    [
        // This alert needs a bug in pryvd.
        AlertCode.InternalError,
        // The change starts only when all new voters respond, and then takes milliseconds.
        AlertCode.VotersChanging,
        // An invalid setting is rejected when it is written, so this alert needs a setting from a later release or damaged keys.
        AlertCode.ReceiverUnreadable,
        // The alert begins three weeks after the credential was granted, at the earliest.
        AlertCode.CredentialExpiring,
        // These two alerts begin after a week or more.
        AlertCode.SecurityUpdatesOverdue,
        AlertCode.MaintenanceSkipped,
        // Only a daemon that owns its machine runs the package manager.
        AlertCode.PatchingIncomplete,
    ];

    [Fact]
    public void Every_alert_code_is_named_in_a_test_with_real_daemons_or_cannot_be_caused_from_outside()
    {
        var sources = Repository
            .Sources("tests/EndToEnd")
            .Concat(Directory.GetFiles($"{Repository.Root}/tests/postgres", "*.py"))
            .Concat(Directory.GetFiles($"{Repository.Root}/tests/mirror", "*.py"))
            .Append($"{Repository.Root}/tests/machines/test_maintenance.py")
            .Select(File.ReadAllText)
            .ToList();
        var untested = AlertCode.All.Where(code =>
            !sources.Exists(source => source.Contains($"\"{code.Name}\"", StringComparison.Ordinal))
        );

        Assert.Equal(NotCausedFromOutside.Select(code => code.Name).Order(), untested.Select(code => code.Name).Order());
    }
}
