using Pryvd.Agent.Runner;

namespace Pryvd.Tests.Agent.Runner;

/// <summary>Disk work that hangs blocks only its own instance.</summary>
public sealed class FolderWorkQueueTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task Work_waits_for_that_of_the_same_instance_and_for_no_other()
    {
        using var queue = new FolderWorkQueue();
        var (done, hangs) = (new List<string>(), new TaskCompletionSource());
        var first = queue.Enqueue("core/0", async () =>
        {
            await hangs.Task;
            done.Add("core/0 first");
        })();
        var second = queue.Enqueue("core/0", () => MarkDone("core/0 second"))();
        await queue.Enqueue("core/1", () => MarkDone("core/1"))().WaitAsync(WaitTimeout);
        Assert.False(second.IsCompleted);

        hangs.SetResult();
        await Task.WhenAll(first, second).WaitAsync(WaitTimeout);
        Assert.Equal(["core/1", "core/0 first", "core/0 second"], done);

        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            queue.Enqueue("core/0", () => throw new InvalidOperationException())()
        );
        await queue.Enqueue("core/0", () => MarkDone("after a failure"))().WaitAsync(WaitTimeout);

        Task MarkDone(string name)
        {
            done.Add(name);
            return Task.CompletedTask;
        }
    }
}
