using System.Text;
using FsCheck;
using FsCheck.Fluent;
using Pryvd.Model.Rows;
using Pryvd.Store;

namespace Pryvd.Tests.Store;

/// <summary>M2: however often a pending row changes, only its last value ends up on disk.</summary>
public sealed class PendingRowsTests
{
    private static readonly Arbitrary<(string Key, bool IsDeleted)[]> Changes = Gen.Zip(
            Gen.Elements("a", "ab", "b", "é"),
            Gen.Elements(true, false, false)
        )
        .ArrayOf()
        .ToArbitrary();

    [Fact]
    public void The_disk_has_the_last_change_of_each_key() =>
        Prop.ForAll(Changes, Changes, (first, second) =>
            {
                var (disk, wanted) = (new Dictionary<string, string>(), new Dictionary<string, string>());
                foreach (var batch in new[] { first, second })
                {
                    var changes = new RowChanges();
                    foreach (var (key, isDeleted) in batch)
                    {
                        Change(changes, wanted, key, isDeleted);
                    }

                    var rows = new PendingRows();
                    rows.Add(changes, StoreProgress.None);
                    Write(rows, disk);
                    Assert.Equal(wanted.OrderBy(row => row.Key), disk.OrderBy(row => row.Key));
                }
            })
            .QuickCheckThrowOnFailure();

    private static void Change(RowChanges changes, Dictionary<string, string> wanted, string key, bool isDeleted)
    {
        if (isDeleted)
        {
            wanted.Remove(key);
            changes.Delete(Tables.Vars, key);
            return;
        }

        var isNew = !wanted.ContainsKey(key);
        wanted[key] = $"{wanted.GetValueOrDefault(key)}{changes.Count}";
        changes.Put(Tables.Vars, key, Encoding.UTF8.GetBytes(wanted[key]), isNew);
    }

    private static void Write(PendingRows rows, Dictionary<string, string> disk)
    {
        foreach (var (bytes, row) in rows.ForTable(Tables.Vars))
        {
            var key = Encoding.UTF8.GetString(bytes);
            Assert.False(row.IsNew && disk.ContainsKey(key), "the disk has a row that is said to be new");
            if (row.IsDeleted)
            {
                disk.Remove(key);
            }
            else
            {
                disk[key] = Encoding.UTF8.GetString(row.Value);
            }
        }
    }
}
