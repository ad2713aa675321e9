using Pryvd.Agent.Core;
using Pryvd.Agent.Files;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Operations.Work;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Operations;

/// <summary>S5: components freeze their writes during a backup.</summary>
public sealed class HeldWritesTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly MemoryRecords _records = MakeRunning.Cluster();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task An_instance_whose_writes_were_never_held_needs_nothing_afterwards()
    {
        Assert.Equal("ok", _records.Apply(MakeRunning.Put(MakeRunning.Spec("a"))).Code);
        Assert.Empty(_records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "place", "a", 0, "n1"))).Refused);
        var writes = Writes();

        Assert.Null(await writes.LetGoAsync(_records.Assigned("a", 0), CancellationToken.None));
        Assert.Empty(await writes.LetOthersGoAsync(_records.State, _records.Assigned("a", 0).Node, new HashSet<InstanceId>(), CancellationToken.None));
    }

    /// <summary>These tests never call the driver, so it is null.</summary>
    private HeldWrites Writes()
    {
        var node = _records.State.Nodes.FindLiving("n1")!;
        var self = new AgentSelf(node.Id, "run", node.Name, "dc1", "10.0.0.1", "/run/pryvd.sock", new AgentPaths(_folder.Path));
        return new HeldWrites(self.Paths, new HookRunner(() => _records.State, () => self, new OpenedSecrets((_, _) => throw new InvalidOperationException()), driver: null), driver: null!);
    }
}
