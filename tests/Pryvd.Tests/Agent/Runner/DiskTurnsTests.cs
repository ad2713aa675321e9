using Pryvd.Agent.Runner;

namespace Pryvd.Tests.Agent.Runner;

/// <summary>Disk work that hangs blocks only its own instance.</summary>
public sealed class DiskTurnsTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task Work_waits_for_that_of_the_same_instance_and_for_no_other()
    {
        using var turns = new DiskTurns();
        var (done, hangs) = (new List<string>(), new TaskCompletionSource());
        var first = turns.Enter("core/0", async () =>
        {
            await hangs.Task;
            done.Add("core/0 first");
        })();
        var second = turns.Enter("core/0", () => Say("core/0 second"))();
        await turns.Enter("core/1", () => Say("core/1"))().WaitAsync(Patience);
        Assert.False(second.IsCompleted);

        hangs.SetResult();
        await Task.WhenAll(first, second).WaitAsync(Patience);
        Assert.Equal(["core/1", "core/0 first", "core/0 second"], done);

        await Assert.ThrowsAsync<InvalidOperationException>(() => turns.Enter("core/0", () => throw new InvalidOperationException())());
        await turns.Enter("core/0", () => Say("after a failure"))().WaitAsync(Patience);

        Task Say(string what)
        {
            done.Add(what);
            return Task.CompletedTask;
        }
    }
}
