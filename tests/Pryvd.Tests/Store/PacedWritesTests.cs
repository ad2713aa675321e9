using Pryvd.Store;

namespace Pryvd.Tests.Store;

/// <summary>Checkpoint writes are paced so that log flushes do not queue behind them.</summary>
public sealed class PacedWritesTests
{
    [Fact]
    public void Writes_of_SQLite_go_through_the_pacing_layer()
    {
        using var folder = new Folder();
        var before = PacedWrites.Steps;
        using var database = Database.Open(Path.Combine(folder.Path, "a.db"), DatabaseMode.Create);
        database.Execute("PRAGMA synchronous = OFF; CREATE TABLE t (x); INSERT INTO t VALUES (zeroblob(8000000))");
        Assert.InRange(PacedWrites.Steps - before, 20, 1_000);
    }
}
