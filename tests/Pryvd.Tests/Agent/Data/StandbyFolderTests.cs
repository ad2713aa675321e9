using Pryvd.Agent.Data;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Data;

/// <summary>S8: a sync round never modifies the complete copy or the copy that is kept from before an update.</summary>
public sealed class StandbyFolderTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    [Fact]
    public void S8_rounds_change_neither_the_whole_tree_nor_the_one_from_before_an_update()
    {
        var standby = new StandbyFolder(Path.Combine(_folder.Path, "homes/db/0.standby"));
        standby.Make();
        Round(standby, "a");
        standby.Keep(2, hasRun: true);
        Round(standby, "b");
        Round(standby, "c");
        Assert.Equal(new KeptTree("a", 1, 2), standby.Whole!.Kept);
        Assert.Equal((standby.TreeOf("a"), null), (standby.KeptOf(1), standby.KeptOf(2)));

        // The previous version never ran successfully, so its data is not a rollback target.
        standby.Keep(3, hasRun: false);
        Assert.Equal(new KeptTree("a", 1, 3), standby.Whole.Kept);
        standby.Keep(4, hasRun: true);
        Assert.Equal(new KeptTree("c", 1, 4), standby.Whole.Kept);

        standby.KeepNothing();
        Round(standby, "a");
        Assert.Equal(["a", "c"], Directory.GetDirectories(standby.Path).Select(Path.GetFileName).Where(name => name!.Length == 1).Order());
    }

    public void Dispose() => _folder.Dispose();

    private static void Round(StandbyFolder standby, string tree)
    {
        Assert.Equal(tree, standby.Next);
        standby.Open(tree);
        Directory.CreateDirectory(standby.TreeOf(tree));
        standby.Note(new WholeTree(tree, 1, 0));
    }
}
