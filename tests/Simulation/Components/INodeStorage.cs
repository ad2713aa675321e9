using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Simulation.Components;

/// <summary>The disk of a simulated machine, and the parts of its daemon that work on the disk.</summary>
internal interface INodeStorage
{
    HomeList Homes { get; }

    /// <summary>Starts the background loops of a new daemon.</summary>
    void Start();

    void KillDaemon();

    /// <summary>The data folder of the node was deleted.</summary>
    void Wipe();

    /// <summary>The node has applied a newer state.</summary>
    void OnStateChanged(ClusterState state);

    /// <summary>Prepares the folder of an instance, and tells the agent the result.</summary>
    void MakeFolder(Assignment order);

    void OnStarted(StartRequest order);

    /// <summary>Runs the hook, and tells the agent the result.</summary>
    void Thaw(AgentEffect.Thaw thaw);

    /// <summary>Adds the results of work and the standbys to a report.</summary>
    void AddTo(AgentReport report);
}
