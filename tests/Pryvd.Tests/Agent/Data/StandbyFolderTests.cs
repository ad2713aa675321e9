using Pryvd.Agent.Data;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Data;

/// <summary>S8: a sync round never modifies the complete copy or the copy that is kept from before an update.</summary>
public sealed class StandbyFolderTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    [Fact]
    public void S8_rounds_change_neither_the_complete_copy_nor_the_pre_update_copy()
    {
        var standby = new StandbyFolder(Path.Combine(_folder.Path, "homes/db/0.standby"));
        standby.Create();
        Round(standby, "a");
        standby.KeepPreUpdateCopy(2);
        Round(standby, "b");
        Round(standby, "c");
        Assert.Equal(new PreUpdateCopy("a", 1, 2), standby.Complete!.Kept);
        Assert.Equal((standby.TreeOf("a"), null), (standby.PreUpdateTreeOf(1), standby.PreUpdateTreeOf(2)));

        standby.KeepPreUpdateCopy(4);
        Assert.Equal(new PreUpdateCopy("c", 1, 4), standby.Complete.Kept);

        standby.ReleasePreUpdateCopy();
        Round(standby, "a");
        Assert.Equal(
            ["a", "c"],
            Directory.GetDirectories(standby.Path).Select(Path.GetFileName).Where(name => name!.Length == 1).Order()
        );
    }

    public void Dispose() => _folder.Dispose();

    private static void Round(StandbyFolder standby, string tree)
    {
        Assert.Equal(tree, standby.Next);
        standby.Open(tree);
        Directory.CreateDirectory(standby.TreeOf(tree));
        standby.MarkComplete(new CompleteCopy(tree, 1, 0));
    }
}
