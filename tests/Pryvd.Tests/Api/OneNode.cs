namespace Pryvd.Tests.Api;

/// <summary>A single-node cluster shared by the tests of a class. Each test must use its own names.</summary>
public sealed class OneNode : IAsyncLifetime
{
    public TestNode Node { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        Node = await TestNode.InitAsync();
        await FirstReport.WaitAsync(Node.Session);
    }

    public async Task DisposeAsync() => await Node.DisposeAsync();
}
