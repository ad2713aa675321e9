using System.Text;
using Pryvd.Guard.Containers;

namespace Pryvd.Tests.Guard;

/// <summary>
/// Each line that a container writes is copied exactly once, even across guard restarts and whatever timestamp precision the
/// engine has.
/// </summary>
public sealed class ContainerLogPositionTests : IDisposable
{
    private readonly string _path = Path.GetTempFileName();
    private readonly FakeTimeProvider _clock = new(new DateTimeOffset(2026, 1, 31, 12, 0, 10, TimeSpan.Zero));

    public void Dispose() => File.Delete(_path);

    [Fact]
    public void Entries_of_a_second_are_counted_where_the_engine_gives_no_finer_time()
    {
        Assert.Equal(
            [true, true, true],
            Accepted("2026-01-31T14:00:01+02:00", "2026-01-31T14:00:02+02:00", "2026-01-31T14:00:02+02:00")
        );
        Assert.Equal(new DateTimeOffset(2026, 1, 31, 12, 0, 2, TimeSpan.Zero).ToUnixTimeSeconds(), Loaded().Since);
        Assert.Equal(
            [false, false, true, true],
            Accepted(
                "2026-01-31T14:00:02+02:00",
                "2026-01-31T14:00:02+02:00",
                "2026-01-31T14:00:02+02:00",
                "2026-01-31T14:00:03+02:00"
            )
        );
    }

    [Fact]
    public void With_finer_timestamps_nothing_is_lost_when_the_engine_has_deleted_the_copied_entries()
    {
        Assert.Equal(
            [true, true, true],
            Accepted("2026-01-31T12:00:02.1Z", "2026-01-31T12:00:02.123456789Z", "2026-01-31T12:00:02.2Z")
        );
        Assert.Equal([true, true], Accepted("2026-01-31T12:00:02.21Z", "2026-01-31T12:00:02.3Z"));
        Assert.Equal([false, false, true], Accepted("2026-01-31T12:00:02.21Z", "2026-01-31T12:00:02.3Z", "2026-01-31T12:00:03Z"));
    }

    [Fact]
    public void Entries_that_docker_repeats_are_copied_once_and_entries_after_a_clock_reset_are_copied()
    {
        Assert.Equal(
            [true, true, false, true],
            Accepted("2026-01-31T12:00:02.1Z", "2026-01-31T12:00:02.2Z", "2026-01-31T12:00:02.1Z", "2026-01-31T12:00:02.3Z")
        );
        Assert.Equal([true, true, true], Accepted("2026-01-31T13:00:00.1Z", "2026-01-31T12:00:05.1Z", "2026-01-31T12:00:05.2Z"));
    }

    [Fact]
    public void A_position_of_version_0_2_is_understood()
    {
        File.WriteAllText(_path, "2026-01-31T12:00:02 0000000002");
        Assert.Equal(
            [false, false, true],
            Accepted("2026-01-31T12:00:02.1Z", "2026-01-31T12:00:02.2Z", "2026-01-31T12:00:02.3Z")
        );
    }

    private LogPosition Loaded() => new LogPosition(_path, _clock).Load();

    private List<bool> Accepted(params string[] times)
    {
        var position = Loaded();
        position.BeginRead();
        var accepted = times.Select(time => position.IsNew(Encoding.ASCII.GetBytes(time))).ToList();
        position.Save();
        return accepted;
    }
}
