using Pryvd.Sessions.Observer;

namespace Pryvd.Tests.Sessions;

/// <summary>An upstream serves a limited number of observers.</summary>
public sealed class PullSlotsTests
{
    private readonly PullSlots _slots = new();

    [Fact]
    public void At_capacity_no_slot_is_available_until_one_is_released()
    {
        var first = _slots.TryAcquire("a", 2)!;
        Assert.NotNull(_slots.TryAcquire("b", 2));
        Assert.Null(_slots.TryAcquire("c", 2));

        first.Dispose();

        Assert.NotNull(_slots.TryAcquire("c", 2));
        Assert.Equal(["b", "c"], _slots.Children.Order());
    }

    [Fact]
    public void A_reconnecting_child_reuses_its_slot_and_its_previous_stream_ends()
    {
        var previous = _slots.TryAcquire("a", 1)!;
        var again = _slots.TryAcquire("a", 1)!;

        Assert.True(previous.Ended.IsCancellationRequested);
        previous.Dispose();
        Assert.False(again.Ended.IsCancellationRequested);
        Assert.Equal(["a"], _slots.Children);
    }

    [Fact]
    public void A_new_leader_keeps_only_a_few_children()
    {
        var taken = Enumerable.Range(0, 10).Select(i => _slots.TryAcquire($"n{i}", 32)!).ToList();

        _slots.Shrink(4);

        Assert.Equal(6, taken.Count(s => s.Ended.IsCancellationRequested));
    }

    [Fact]
    public async Task Closing_waits_for_open_streams()
    {
        var slot = _slots.TryAcquire("a", 1)!;
        var closing = _slots.CloseAsync();

        Assert.True(slot.Ended.IsCancellationRequested);
        Assert.False(closing.IsCompleted);
        Assert.Null(_slots.TryAcquire("b", 9));

        slot.Dispose();
        await closing.WaitAsync(TimeSpan.FromSeconds(30));
    }

    [Fact]
    public async Task Closing_also_waits_for_a_replaced_stream()
    {
        var previous = _slots.TryAcquire("a", 1)!;
        var again = _slots.TryAcquire("a", 1)!;
        var closing = _slots.CloseAsync();
        again.Dispose();

        Assert.False(closing.IsCompleted);

        previous.Dispose();
        await closing.WaitAsync(TimeSpan.FromSeconds(30));
    }
}
