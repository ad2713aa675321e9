using Pryvd.Sessions;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Sessions;

/// <summary>
/// Operators may save their own snapshots in the folder for temporary snapshots, and cleanup must not delete them.
/// </summary>
public sealed class LeftoverSnapshotsTests
{
    [Fact]
    public void Temporary_snapshots_of_an_earlier_run_are_deleted_and_those_saved_by_operators_stay()
    {
        using var folder = new TemporaryFolder();
        foreach (
            var name in new[]
            {
                "outgoing-1f.db",
                "pull-2e.db.tmp",
                $"save-{Guid.NewGuid():N}.db",
                "incoming.db",
                "received.db",
                "prod.snapshot",
                "save-monday.db",
                "save-20261222.db",
            }
        )
        {
            File.WriteAllText(folder.In(name), "");
        }

        StoreStateMachine.DeleteLeftovers(folder.Path);

        Assert.Equal(
            ["prod.snapshot", "save-20261222.db", "save-monday.db"],
            Directory.GetFiles(folder.Path).Select(Path.GetFileName).Order(StringComparer.Ordinal)
        );
    }
}
