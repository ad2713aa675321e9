using Pryv.V1;
using Pryvd.Agent.Monitoring;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Monitoring;

/// <summary>V2: metrics of the last hour and the last day are kept in bounded space.</summary>
public sealed class MetricHistoryTests : IDisposable
{
    private static readonly DateTimeOffset Noon = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly TemporaryFolder _folder = new();
    private readonly MetricHistory _history = new();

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

    [Fact]
    public void The_leader_gets_the_highest_memory_use_of_the_day_and_the_memory_that_is_available_now()
    {
        for (var step = 0; step < 120; step++)
        {
            var bytes = (step < 60 ? 512 : 128) << 20;
            _history.Add(
                Noon.AddSeconds(10 * step),
                [new("node/n1", MetricKind.Memory, bytes), new("instance/shop/0", MetricKind.Memory, bytes)],
                (1, 1 << 30, 1)
            );
        }

        Assert.Equal((896, 512), (_history.Memory!.AvailableMb, _history.Memory.InstanceMb["shop/0"]));
    }

    [Theory]
    [InlineData(60, "1 . . . . . 2")]
    [InlineData(-30, "2")]
    [InlineData(100_000, "2")]
    [InlineData(-100_000, "2")]
    public void Gaps_in_the_measurements_do_not_show_old_values(int seconds, string expected)
    {
        Add(Noon, 1);
        Add(Noon.AddSeconds(seconds), 2);

        // After the clock is set back, the history ends at the new time.
        var values = string.Join(' ', Read("hour").Values.Select(value => value < 0 ? "." : $"{value}"));
        Assert.Equal(expected, values.Trim(' ', '.'));
        Assert.EndsWith("2", values, StringComparison.Ordinal);
    }

    [Fact]
    public void Running_subjects_are_listed_with_one_value_and_exited_ones_are_not()
    {
        _history.Add(
            Noon,
            [
                new("instance/web/0", MetricKind.Cpu, 0.5),
                new("instance/web/0", MetricKind.Memory, 1e9),
                new("instance/web/1", MetricKind.Cpu, 1),
                new("host/web.example", MetricKind.Requests, 7),
            ],
            default
        );
        _history.Add(
            Noon.AddSeconds(10),
            [
                new("instance/web/0", MetricKind.Cpu, 0.25),
                new("instance/web/0", MetricKind.Disk, double.NaN),
                new("node/n1", MetricKind.Cpu, 2),
            ],
            (8, 16e9, 1e12)
        );

        var metrics = _history.Read(new GetFiguresRequest()).Figures;

        Assert.Equal(["instance/web/0", "node/n1"], metrics.Select(item => item.Subject).Order());
        Assert.Equal([0.25f], metrics.Single(item => item.Subject == "instance/web/0").Cpu);
        Assert.Equal(8, metrics.Single(item => item.Subject == "node/n1").CpuMost);
        Assert.Equal(
            360,
            Assert.Single(_history.Read(new GetFiguresRequest { Subject = "host/web.example" }).Figures).Requests.Count
        );
    }

    /// <summary>Adding up latencies would make two fast proxies look like one slow proxy.</summary>
    [Fact]
    public void Requests_of_several_proxies_are_summed_up_and_their_times_are_those_of_the_slowest()
    {
        var other = new MetricHistory();
        _history.Add(
            Noon,
            [
                new("host/a.example", MetricKind.Requests, 5),
                new("host/a.example", MetricKind.Late, 0.5),
                new("host/b.example", MetricKind.Requests, 1),
                new("node/n1", MetricKind.Cpu, 1),
            ],
            default
        );
        other.Add(Noon, [new("host/a.example", MetricKind.Requests, 2), new("host/a.example", MetricKind.Late, 0.25)], default);
        var request = new GetFiguresRequest { Subject = "host/" };
        var sum = MetricMerger.Merge([_history.Read(request), other.Read(request)], isCurrent: false);

        Assert.Equal(["host/a.example", "host/b.example"], sum.Figures.Select(item => item.Subject).Order());
        var both = sum.Figures.Single(item => item.Subject == "host/a.example");
        Assert.Equal((7, 0.5f), (both.Requests[^1], both.LateSeconds[^1]));
    }

    [Fact]
    public void Short_lived_subjects_take_bounded_space()
    {
        for (var round = 0; round < 5; round++)
        {
            _history.Add(
                Noon.AddSeconds(10 * round),
                [
                    .. Enumerable
                        .Range(round * 5_000, 5_000)
                        .Select(number => new MetricSample($"instance/web/{number}", MetricKind.Cpu, 1)),
                ],
                default
            );
        }

        MetricFile.Save(_folder.In("figures"), "prod", _history);
        Assert.InRange(
            new FileInfo(_folder.In("figures")).Length,
            5_000 * MetricRingBuffer.Bytes,
            MetricHistory.MaxSeries * (MetricRingBuffer.Bytes + 30)
        );
        Assert.Equal(5_000, _history.Read(new GetFiguresRequest()).Figures.Count);
    }

    [Fact]
    public void A_file_is_loaded_completely_or_not_at_all()
    {
        var path = _folder.In("figures");
        Add(Noon, 3);
        MetricFile.Save(path, "prod", _history);
        var loaded = new MetricHistory();
        Assert.True(MetricFile.Load(path, "prod", loaded));
        Assert.Equal(
            _history.Read(new GetFiguresRequest { Subject = "node/n1" }),
            loaded.Read(new GetFiguresRequest { Subject = "node/n1" })
        );

        Assert.False(MetricFile.Load(path, "test", new MetricHistory()));
        var intact = File.ReadAllBytes(path);
        foreach (
            var damaged in (byte[][])
                [
                    [],
                    intact[..10],
                    intact[..^1],
                    [.. intact[..100], (byte)(intact[100] + 1), .. intact[101..]],
                ]
        )
        {
            File.WriteAllBytes(path, damaged);
            Assert.False(MetricFile.Load(path, "prod", new MetricHistory()));
        }
    }

    [Fact]
    public void An_instance_that_moved_and_a_host_with_two_proxies_are_one_line_each()
    {
        GetFiguresReply Reply(long end, params float[] values) =>
            new()
            {
                EndMs = end,
                StepMs = 10,
                Figures =
                {
                    new SubjectFigures { Subject = "host/a", Requests = { values } },
                },
            };

        var sum = MetricMerger.Merge([Reply(30, 1, 1, -1), Reply(20, 5, -1, 7), new GetFiguresReply()], isCurrent: false);

        Assert.Equal((30, 10), (sum.EndMs, sum.StepMs));
        Assert.Equal([1, 8, -1], Assert.Single(sum.Figures).Requests);
    }

    [Fact]
    public void An_unresponsive_node_has_no_metrics() =>
        Assert.Empty(MetricMerger.Merge([new GetFiguresReply()], isCurrent: false).Figures);

    private void Add(DateTimeOffset time, double value) => _history.Add(time, [new("node/n1", MetricKind.Cpu, value)], default);

    private (IReadOnlyList<float> Values, long StepMs, DateTimeOffset End) Read(string span)
    {
        var reply = _history.Read(new GetFiguresRequest { Subject = "node/n1", Span = span });
        return (Assert.Single(reply.Figures).Cpu, reply.StepMs, DateTimeOffset.FromUnixTimeMilliseconds(reply.EndMs));
    }
}
