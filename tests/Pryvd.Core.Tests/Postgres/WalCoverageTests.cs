using Pryvd.Backup;

namespace Pryvd.Tests.Postgres;

public sealed class WalCoverageTests
{
    private const long Size = 16 << 20;
    private const long Length = 10_000;

    [Theory]
    [InlineData("1:2 1:3 2:4 2:5~", true)]
    [InlineData("1:2 1:3 2:4 2:5", true)]
    [InlineData("1:2 2:4 2:5~", false)]
    [InlineData("1:2 1:3 1:4 2:5~", false)]
    [InlineData("1:2 1:3 2:4", false)]
    public void A_replay_needs_each_segment_from_the_timeline_that_has_it(string files, bool isReached)
    {
        var names = files.Split(' ').Select(file => FileOf(file[0] - '0', file[2] - '0', isPiece: file.EndsWith('~')));

        var wal = Read([4], head: 5, [.. names]);

        Assert.Equal(isReached, wal.IsReachedFrom((2 * Size) + 1, wal.Stored));
    }

    [Theory]
    [InlineData("0000009000-0 0000010000-1", true)]
    [InlineData("0000009000-0", false)]
    [InlineData("0000010000-1", false)]
    public void The_unfinished_segment_needs_all_of_its_pieces(string pieces, bool hasEnd) =>
        Assert.Equal(hasEnd, Read([], head: 5, [.. pieces.Split(' ').Select(piece => $"{NameOf(1, 5)}-{piece}.gz")]).HasEnd);

    [Theory]
    [InlineData("")]
    [InlineData("1 0 000000010000000000000001 1\n")]
    [InlineData("1 16777216 00000001FFFFFFFF00000001 1\n")]
    public void Text_that_the_hook_does_not_write_is_refused(string text) => Assert.Null(WalCoverage.Read(text, []));

    /// <summary>The histories cross the 4 GB boundary of segment names. Files are lost, and some arrive with a later upload.</summary>
    [Fact]
    public void The_offered_end_is_the_last_one_that_a_replay_of_the_files_reaches()
    {
        var gaps = 0;
        for (var seed = 0; seed < 200; seed++)
        {
            var (random, head) = (new Random(seed), 250L);
            var backup = new StoredBackup("b", "shop.db/0", "c", "n1", 1, DateTimeOffset.UnixEpoch, null)
            {
                Series = "a",
                LogFrom = (head * Size) + 1,
            };
            List<long> switches = [];
            List<string> late = [];
            HashSet<string> stored = [];
            List<ArchivedLog> logs = [];
            DateTimeOffset? expected = null;
            for (var minute = 1; minute <= 12; minute++)
            {
                List<string> files = [];
                for (var end = head + random.Next(3); head < end; head++)
                {
                    (random.Next(12) == 0 ? late : files).Add(FileOf(switches.Count + 1, head));
                }

                if (random.Next(4) == 0)
                {
                    files.Add(FileOf(switches.Count + 1, head));
                    switches.Add(head);
                }

                files.AddRange(random.Next(6) == 0 ? late : []);
                stored.UnionWith(files);
                var wal = Read(switches, head, [.. files, FileOf(switches.Count + 1, head, isPiece: true)]);
                logs.Add(new ArchivedLog($"{minute}", "a", $"{minute}", backup.Time.AddMinutes(minute)) { Wal = wal });
                var segments = Enumerable.Range(250, (int)head - 250);
                if (segments.All(segment => stored.Contains(FileOf(switches.Count(start => start <= segment) + 1, segment))))
                {
                    expected = logs[^1].Time;
                }
            }

            Assert.Equal(expected, ArchivedLog.EndFor(logs, [backup], backup));
            Assert.Equal(expected != logs[^1].Time, ArchivedLog.HasGapAfter(logs, backup));
            gaps += expected == logs[^1].Time ? 0 : 1;
        }

        Assert.InRange(gaps, 20, 180);
    }

    [Fact]
    public void A_restore_also_fetches_the_later_upload_that_fills_a_gap()
    {
        var backup = new StoredBackup("b", "shop.db/0", "c", "n1", 1, DateTimeOffset.UnixEpoch, null)
        {
            Series = "a",
            LogFrom = Size + 1,
        };
        string[][] uploads =
        [
            [],
            [FileOf(1, 1)],
            [],
        ];
        var logs = uploads.Select(
            (files, index) =>
                new ArchivedLog($"{index}", "a", $"{index}", backup.Time.AddMinutes(index + 1))
                {
                    Wal = Read([], head: 2, [.. files, FileOf(1, 2, isPiece: true)]),
                }
        );

        Assert.Equal(["0", "1"], ArchivedLog.Between(logs, backup, backup.Time.AddSeconds(30)).Select(log => log.Id));
    }

    /// <summary>Returns the coverage as it comes back from the repository.</summary>
    private static WalCoverage Read(List<long> switches, long head, string[] files)
    {
        var history = switches.Select((segment, index) => $"{index + 1}\t{segment / 256:X}/{(segment % 256 * Size) + 40:X}");
        var text = $"1 {Size} {NameOf(switches.Count + 1, head)} {Length}\n{string.Join('\n', history)}\n";
        return WalCoverage.Parse(WalCoverage.Read(text, files)!.Value.Wal.Format())!;
    }

    private static string FileOf(int timeline, long segment, bool isPiece = false) =>
        isPiece ? $"{NameOf(timeline, segment)}-{Length:D10}-0.gz" : $"{NameOf(timeline, segment)}.gz";

    private static string NameOf(int timeline, long segment) => $"{timeline:X8}{segment / 256:X8}{segment % 256:X8}";
}
