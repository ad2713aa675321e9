using Pryv.V1;
using Pryvd.Agent.Measuring;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Measuring;

/// <summary>V2: metrics of the last hour and the last day are kept in bounded space.</summary>
public sealed class FigureBookTests : IDisposable
{
    private static readonly DateTimeOffset Noon = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly TemporaryFolder _folder = new();
    private readonly FigureBook _book = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_last_hour_has_each_value_and_the_last_day_their_means()
    {
        for (var step = 0; step < 8_640; step++)
        {
            Add(Noon.AddSeconds(10 * step), step % 30 == 0 ? 31 : 1);
        }

        var hour = Read("hour");
        Assert.Equal((360, 10_000, 12), (hour.Values.Count, hour.StepMs, hour.Values.Count(value => value == 31)));
        Assert.Equal(Noon.AddDays(1).AddSeconds(-10), hour.End);
        var day = Read("day");
        Assert.Equal((288, 300_000), (day.Values.Count, day.StepMs));
        Assert.All(day.Values, value => Assert.Equal(2, value));
    }

    [Theory]
    [InlineData(60, "1 . . . . . 2")]
    [InlineData(-30, "2")]
    [InlineData(100_000, "2")]
    [InlineData(-100_000, "2")]
    public void Where_nothing_was_measured_no_old_value_shows(int seconds, string expected)
    {
        Add(Noon, 1);
        Add(Noon.AddSeconds(seconds), 2);

        // After the clock is set back, the history ends at the new time.
        var values = string.Join(' ', Read("hour").Values.Select(value => value < 0 ? "." : $"{value}"));
        Assert.Equal(expected, values.Trim(' ', '.'));
        Assert.EndsWith("2", values, StringComparison.Ordinal);
    }

    [Fact]
    public void What_runs_now_is_listed_with_one_value_and_what_has_ended_is_not()
    {
        _book.Add(Noon, [new("instance/web/0", Measure.Cpu, 0.5), new("instance/web/0", Measure.Memory, 1e9), new("instance/web/1", Measure.Cpu, 1), new("host/web.example", Measure.Requests, 7)], default);
        _book.Add(Noon.AddSeconds(10), [new("instance/web/0", Measure.Cpu, 0.25), new("instance/web/0", Measure.Disk, double.NaN), new("node/n1", Measure.Cpu, 2)], (8, 16e9, 1e12));

        var figures = _book.Read(new GetFiguresRequest()).Figures;

        Assert.Equal(["instance/web/0", "node/n1"], figures.Select(item => item.Subject).Order());
        Assert.Equal([0.25f], figures.Single(item => item.Subject == "instance/web/0").Cpu);
        Assert.Equal(8, figures.Single(item => item.Subject == "node/n1").CpuMost);
        Assert.Equal(360, Assert.Single(_book.Read(new GetFiguresRequest { Subject = "host/web.example" }).Figures).Requests.Count);
    }

    /// <summary>Adding up latencies would make two fast proxies look like one slow proxy.</summary>
    [Fact]
    public void Requests_of_several_proxies_are_summed_up_and_their_times_are_those_of_the_slowest()
    {
        var other = new FigureBook();
        _book.Add(Noon, [new("host/a.example", Measure.Requests, 5), new("host/a.example", Measure.Late, 0.5), new("host/b.example", Measure.Requests, 1), new("node/n1", Measure.Cpu, 1)], default);
        other.Add(Noon, [new("host/a.example", Measure.Requests, 2), new("host/a.example", Measure.Late, 0.25)], default);
        var asked = new GetFiguresRequest { Subject = "host/" };
        var sum = FigureSums.Of([_book.Read(asked), other.Read(asked)], isPresent: false);

        Assert.Equal(["host/a.example", "host/b.example"], sum.Figures.Select(item => item.Subject).Order());
        var both = sum.Figures.Single(item => item.Subject == "host/a.example");
        Assert.Equal((7, 0.5f), (both.Requests[^1], both.LateSeconds[^1]));
    }

    [Fact]
    public void What_comes_and_goes_takes_a_bounded_room()
    {
        for (var round = 0; round < 5; round++)
        {
            _book.Add(Noon.AddSeconds(10 * round), [.. Enumerable.Range(round * 5_000, 5_000).Select(number => new Measured($"instance/web/{number}", Measure.Cpu, 1))], default);
        }

        FigureFile.Save(_folder.In("figures"), "prod", _book);
        Assert.InRange(new FileInfo(_folder.In("figures")).Length, 5_000 * FigureRing.Bytes, FigureBook.MostRings * (FigureRing.Bytes + 30));
        Assert.Equal(5_000, _book.Read(new GetFiguresRequest()).Figures.Count);
    }

    [Fact]
    public void A_file_comes_back_whole_or_not_at_all()
    {
        var path = _folder.In("figures");
        Add(Noon, 3);
        FigureFile.Save(path, "prod", _book);
        var again = new FigureBook();
        Assert.True(FigureFile.Load(path, "prod", again));
        Assert.Equal(_book.Read(new GetFiguresRequest { Subject = "node/n1" }), again.Read(new GetFiguresRequest { Subject = "node/n1" }));

        Assert.False(FigureFile.Load(path, "test", new FigureBook()));
        var whole = File.ReadAllBytes(path);
        foreach (var damaged in (byte[][])[[], whole[..10], whole[..^1], [.. whole[..100], (byte)(whole[100] + 1), .. whole[101..]]])
        {
            File.WriteAllBytes(path, damaged);
            Assert.False(FigureFile.Load(path, "prod", new FigureBook()));
        }
    }

    [Fact]
    public void An_instance_that_moved_and_a_host_with_two_proxies_are_one_line_each()
    {
        GetFiguresReply Of(long end, params float[] values) => new() { EndMs = end, StepMs = 10, Figures = { new SubjectFigures { Subject = "host/a", Requests = { values } } } };

        var sum = FigureSums.Of([Of(30, 1, 1, -1), Of(20, 5, -1, 7), new GetFiguresReply()], isPresent: false);

        Assert.Equal((30, 10), (sum.EndMs, sum.StepMs));
        Assert.Equal([1, 8, -1], Assert.Single(sum.Figures).Requests);
    }

    [Fact]
    public void A_node_that_does_not_answer_has_no_figures() => Assert.Empty(FigureSums.Of([new GetFiguresReply()], isPresent: false).Figures);

    private void Add(DateTimeOffset time, double value) => _book.Add(time, [new("node/n1", Measure.Cpu, value)], default);

    private (IReadOnlyList<float> Values, long StepMs, DateTimeOffset End) Read(string span)
    {
        var reply = _book.Read(new GetFiguresRequest { Subject = "node/n1", Span = span });
        return (Assert.Single(reply.Figures).Cpu, reply.StepMs, DateTimeOffset.FromUnixTimeMilliseconds(reply.EndMs));
    }
}
