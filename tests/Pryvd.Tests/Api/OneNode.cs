using Pryvd.Model;

namespace Pryvd.Tests.Api;

/// <summary>A single-node cluster shared by the tests of a class. Each test must use its own names.</summary>
public sealed class OneNode : IAsyncLifetime
{
    public TestNode Node { get; private set; } = null!;

    /// <summary>
    /// Waits until the cluster has recorded the member's first start. After that the state changes only when a test changes it.
    /// </summary>
    public async Task InitializeAsync()
    {
        Node = await TestNode.InitAsync();
        await Within.UntilAsync(() =>
            Node.Session.Store.Read().State.Nodes.Active.Single() is var self && DiskCopies.StartsOf(self, self.Member) > 0
        );
    }

    public async Task DisposeAsync() => await Node.DisposeAsync();
}
