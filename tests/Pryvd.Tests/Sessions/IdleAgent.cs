using Pryvd.Agent;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Images;
using Pryvd.Guard;
using Pryvd.Membership;
using Pryvd.Operations.Work;

namespace Pryvd.Tests.Sessions;

/// <summary>The agent of a node that runs no components. It sends reports and never needs a guard.</summary>
internal sealed class IdleAgent : IAsyncDisposable
{
    private readonly GuardDriver _driver;

    public IdleAgent(NodeHost host, LeaderCalls leader, ArtifactStore artifacts)
    {
        _driver = new GuardDriver(host.Options.DataDir);
        Agent = new NodeAgent(
            host,
            leader,
            artifacts,
            new LazyDriver(_driver, GuardFolder.In(host.Options.DataDir).Path),
            new NodeImages(host.Options.ContainerEngine)
        )
        {
            Operations = (context, local, stop) => NodeOperations.RunAsync(context, local, [], stop),
            CreateStandbyKinds = StandbyScheduler.CreateKinds,
            CreateUpdatePoint = (context, assignment) => new UpdatePoint(context, assignment),
            BackupRepositoryCheck = RepositoryProbe.RunAsync,
        };
    }

    public NodeAgent Agent { get; }

    public async ValueTask DisposeAsync()
    {
        Agent.Dispose();
        await _driver.DisposeAsync();
    }
}
