using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd;

/// <summary>Base class of tests that have their own cluster. The daemons' logs are printed if the test fails.</summary>
[Collection(nameof(RealDaemons))]
public abstract class ClusterTest(ITestOutputHelper output) : IDisposable
{
    private readonly List<IDisposable> _owned = [];

    protected TestCluster Nodes { get; } = new(output);

    protected ITestOutputHelper Output { get; } = output;

    public void Dispose()
    {
        // Containers outlive the daemons, and write to the homes until their engine is disposed.
        Nodes.Close(afterNodes: () => _owned.ForEach(o => o.Dispose()));
        GC.SuppressFinalize(this);
    }

    /// <summary>
    /// Registers a resource that the daemons depend on, such as a disk or a network. It is disposed after the daemons have
    /// exited.
    /// </summary>
    protected T Own<T>(T resource)
        where T : IDisposable
    {
        _owned.Add(resource);
        return resource;
    }

    /// <summary>Writes a measured duration to the test output.</summary>
    protected void Measured(string what, TimeSpan time) => Output.WriteLine($"MEASURED {what}: {time.TotalMilliseconds:F0} ms");
}
