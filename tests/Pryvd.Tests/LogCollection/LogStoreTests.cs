using Google.Protobuf;
using Pryv.V1;
using Pryvd.LogCollection;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.LogCollection;

/// <summary>V3, V4: tests retention and search in a collector's log store.</summary>
public sealed class LogStoreTests : IDisposable
{
    private static readonly DateTimeOffset _now = new(2026, 1, 31, 12, 30, 0, TimeSpan.Zero);

    private readonly string _folder = Directory.CreateTempSubdirectory("pryvd-collected-").FullName;
    private readonly FakeTimeProvider _clock = new(_now);
    private readonly LogStore _store;
    private readonly PlanWorld _world = new();
    private long _position;

    public LogStoreTests() => _store = new LogStore(_folder, () => _world.State.Vars, _clock);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Lines_are_found_by_each_filter_and_by_combinations()
    {
        _store.Append(
            "n1",
            [Line("core/0", "first"), Line("core/1", "second"), Line("core10/0", "third"), Line("", "who did it", "audit")]
        );
        _store.Append("n2", [Line("core/0", "fourth")]);

        Assert.Equal(["who did it", "first", "second", "third", "fourth"], Found(new()));
        Assert.Equal(["first", "fourth"], Found(new() { Subject = "core/0" }));
        Assert.Equal(["first", "second", "fourth"], Found(new() { Subject = "core" }));
        Assert.Equal(["who did it", "first", "second", "third"], Found(new() { Node = "n1" }));
        Assert.Equal(["who did it"], Found(new() { Category = "audit" }));
        Assert.Equal(
            ["fourth"],
            Found(
                new()
                {
                    Subject = "core",
                    Node = "n2",
                    Text = "our",
                }
            )
        );
        Assert.Empty(Found(new() { Category = "debug" }));
    }

    [Theory]
    [InlineData("a \"quoted\" \\ word")]
    [InlineData("\u001b[2J\u0007 \t <script> 😀 ä")]
    [InlineData("\",\"node\":\"n2\",\"text\":\"")]
    public void Text_is_stored_unchanged_and_cannot_pose_as_another_field(string text)
    {
        _store.Append("n1", [Line("core/0", text)]);

        Assert.Equal([text], Found(new() { Text = text }));
        Assert.Equal([text], Found(new() { Text = text[1..^1] }));
        Assert.Empty(Found(new() { Node = "n2" }));
        Assert.Empty(Found(new() { Text = "core/0" }));
    }

    [Fact]
    public void A_part_of_an_escaped_character_is_not_found()
    {
        _store.Append("n1", [Line("core/0", "a\tb")]);

        Assert.Empty(Found(new() { Text = "t" }));
    }

    [Fact]
    public void Lines_are_filtered_and_sorted_by_time_and_a_limit_keeps_the_newest()
    {
        _store.Append("n1", [.. Enumerable.Range(0, 300).Select(minute => Line("core/0", $"{minute}", minutesAgo: minute))]);

        Assert.Equal(Enumerable.Range(0, 300).Reverse().Select(minute => $"{minute}"), Found(new()));
        Assert.Equal(["90", "89", "88"], Found(new() { SinceMs = Ms(90), UntilMs = Ms(87) }));
        Assert.Equal(["1", "0"], Found(new() { Most = 2 }));
        Assert.True(Find(new() { Most = 2 }).IsCut);
        Assert.False(Find(new() { Most = 300 }).IsCut);
    }

    [Fact]
    public void Among_lines_with_one_timestamp_the_last_are_returned_in_order()
    {
        _store.Append("n1", [.. Enumerable.Range(0, 300).Select(number => Line("core/0", $"{number}"))]);

        Assert.Equal(["297", "298", "299"], Found(new() { Most = 3 }));
    }

    [Fact]
    public void Resent_lines_are_deduplicated_but_equal_lines_are_kept()
    {
        CollectedLine[] lines = [Line("core/0", "same"), Line("core/0", "same")];
        _store.Append("n1", lines);
        _store.Append("n1", lines);

        Assert.Equal(["same", "same"], Found(new()));
    }

    [Fact]
    public void A_truncated_line_does_not_affect_other_lines()
    {
        _store.Append("n1", [Line("core/0", "before")]);
        var file = Assert.Single(_store.Others.Files()).FullName;
        File.AppendAllText(file, "{\"time\":\"2026-01-31T12:29:00.000Z\",\"node\":\"n1\",\"ins");
        _store.Append("n1", [Line("core/0", "after")]);

        Assert.Equal(["before", "after"], Found(new()));
    }

    /// <summary>V3: important entries are stored separately from bulk output.</summary>
    [Fact]
    public void A_flood_pushes_out_the_oldest_of_its_kind_and_nothing_that_is_important()
    {
        _world.Set("pryvd.logs.max_size_mb", 1);
        _store.Append("n1", [Line("", "who did it", "audit", minutesAgo: 600), Line("core/0", "old", minutesAgo: 600)]);
        for (var batch = 0; batch < 10; batch++)
        {
            _store.Append(
                "n1",
                [.. Enumerable.Range(0, 10).Select(_ => Line("core/0", new string('x', 60_000), minutesAgo: 60 * (10 - batch)))]
            );
        }

        Assert.InRange(_store.Others.Files().Sum(file => file.Length), 1, 6 << 20);
        Assert.Empty(Found(new() { Text = "old" }));
        Assert.Equal(["who did it"], Found(new() { Category = "audit" }));
    }

    [Fact]
    public void Lines_are_deleted_when_they_are_too_old()
    {
        _world.Set("pryvd.logs.max_age_hours", 2);
        _store.Append(
            "n1",
            [Line("core/0", "old", minutesAgo: 600), Line("", "who did it", "audit", minutesAgo: 600), Line("core/0", "new")]
        );

        Assert.Equal(["new"], Found(new()));
    }

    [Fact]
    public void Lines_of_a_node_that_may_not_be_read_are_not_found()
    {
        _store.Append("n1", [Line("core/0", "one")]);
        _store.Append("n2", [Line("core/0", "two")]);

        Assert.Equal("two", Assert.Single(Find(new(), node => node == "n2").Lines).Text.ToStringUtf8());
    }

    private static long Ms(int minutesAgo) => _now.AddMinutes(-minutesAgo).ToUnixTimeMilliseconds();

    private CollectedLine Line(string instance, string text, string category = "", int minutesAgo = 0) =>
        new()
        {
            TimeMs = Ms(minutesAgo),
            Instance = instance,
            Category = category,
            Stream = category.Length > 0 ? "" : "stdout",
            Place = ++_position,
            Text = ByteString.CopyFromUtf8(text),
        };

    private IEnumerable<string> Found(FindLogsRequest request) => Find(request).Lines.Select(line => line.Text.ToStringUtf8());

    private FoundLogs Find(FindLogsRequest request, Func<string, bool>? mayRead = null)
    {
        request.Most = request.Most == 0 ? LogSearch.MaxLines : request.Most;
        request.UntilMs = request.UntilMs == 0 ? _now.AddHours(1).ToUnixTimeMilliseconds() : request.UntilMs;
        return new LogSearch(_store).Find(request, mayRead ?? (_ => true), CancellationToken.None);
    }
}
