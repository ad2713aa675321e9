using Pryvd.Agent.Core;
using Pryvd.Agent.Files;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Operations.Work;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Operations;

/// <summary>S5: components freeze their writes during a backup.</summary>
public sealed class WriteFreezerTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task An_instance_that_was_never_frozen_needs_no_thaw()
    {
        Assert.Equal("ok", _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("a"))).Code);
        Assert.Empty(
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "a", 0, "n1")))
                .Refused
        );
        var freezer = CreateFreezer();

        Assert.Null(await freezer.ThawIfFrozenAsync(_records.Assigned("a", 0), CancellationToken.None));
        Assert.Empty(
            await freezer.ThawAbandonedAsync(
                _records.State,
                _records.Assigned("a", 0).Node,
                new HashSet<InstanceId>(),
                CancellationToken.None
            )
        );
    }

    /// <summary>These tests never call the driver, so it is null.</summary>
    private WriteFreezer CreateFreezer()
    {
        var node = _records.State.Nodes.FindActive("n1")!;
        var self = new AgentSelf(node.Id, "run", node.Name, "dc1", "10.0.0.1", "/run/pryvd.sock", new AgentPaths(_folder.Path));
        return new WriteFreezer(
            self.Paths,
            new HookRunner(
                () => _records.State,
                () => self,
                new SecretCache((_, _) => throw new InvalidOperationException()),
                driver: null
            ),
            driver: null!
        );
    }
}
