using Pryv.V1;
using Pryvd.Cli.Recovery;

namespace Pryvd.Tests.Cli;

public sealed class RestoreFindingsTests
{
    private const long HourMs = 3_600_000;

    private readonly GetRestoreReply _restore = new()
    {
        Instances =
        {
            Instance("shop/0", "shop", "aaaa", 3 * HourMs, version: 4),
            Instance("shop.db/0", "shop", $"bbbb@{12 * HourMs}", 12 * HourMs, version: 5),
            Instance("wiki/0", "wiki", "cccc", HourMs, version: 9),
            Instance("wiki/1", "wiki", "dddd", 2 * HourMs, version: 9),
        },
    };

    [Fact]
    public void Files_are_compared_only_with_the_archived_database_of_their_own_project()
    {
        Assert.Equal(
            [9 * HourMs, 0, 0, 0],
            _restore.Instances.Select(instance => RestoreFindings.BehindDatabaseMs(_restore, instance))
        );
        Assert.Collection(
            RestoreFindings.DescribeOlderFiles(_restore),
            line => Assert.Contains("files of shop are 9", line, StringComparison.Ordinal),
            line => Assert.Contains("restore shop --at 1970-01-01T03:00:00", line, StringComparison.Ordinal)
        );
    }

    [Fact]
    public void A_drill_offers_no_command_that_would_change_production()
    {
        _restore.Drill = true;

        Assert.DoesNotContain("pryvd", Assert.Single(RestoreFindings.DescribeOlderFiles(_restore)), StringComparison.Ordinal);
    }

    [Fact]
    public void An_outdated_project_is_reported_with_the_newest_version_that_wrote_its_data()
    {
        _restore.Outdated.Add("shop");

        Assert.Contains("by version 5", Assert.Single(RestoreFindings.DescribeOutdated(_restore)), StringComparison.Ordinal);
    }

    private static RestoredInstance Instance(string id, string project, string backup, long timeMs, long version) =>
        new()
        {
            Instance = id,
            Project = project,
            Backup = backup,
            BackupMs = timeMs,
            Version = version,
        };
}
