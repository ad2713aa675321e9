using Pryv.Consensus;
using Pryv.Consensus.Replication;
using Pryv.Consensus.Runner;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;

namespace Pryvd.Sessions;

/// <summary>
/// Raises the cluster version before proposing the first command that needs it. An older node could apply neither change, so both
/// are refused while such a node is in the cluster or is joining.
/// </summary>
/// <param name="state">Returns the locally applied state.</param>
/// <param name="confirm">Completes when all committed entries are applied locally; returns null if this node is not the
/// leader.</param>
/// <param name="propose">Writes a command to the log.</param>
internal sealed class ClusterVersionRaiser(
    Func<ClusterState> state,
    Func<Task<LogIndex?>> confirm,
    Func<CommandEnvelope, Task<ProposalResult>> propose
)
{
    private readonly SemaphoreSlim _lock = new(1);

    /// <summary>
    /// Whether the command needs a higher cluster version and must therefore be proposed through this class. This is rare.
    /// </summary>
    public bool AppliesTo(CommandEnvelope command) =>
        CommandVersions.PreferredBy(command) > state().Cluster?.ClusterVersion || BringsOlderNode(command);

    public async Task<ProposalResult> ProposeAsync(CommandEnvelope command)
    {
        await _lock.WaitAsync();
        try
        {
            if (BringsOlderNode(command) && !VersionFloor.IsBelow(state()))
            {
                return await propose(command);
            }

            if (await confirm() is null)
            {
                return new ProposalResult(ProposalStatus.NotLeader, LogIndex.Zero, null, "leadership was lost");
            }

            foreach (var step in VersionFloor.CommandsFor(state()))
            {
                step.Actor = command.Actor;
                if (await propose(step) is { Status: not ProposalStatus.Applied } failed)
                {
                    return failed;
                }
            }

            return await RaiseAsync(command) ?? await propose(command);
        }
        finally
        {
            _lock.Release();
        }
    }

    /// <summary>Raises the cluster version if the command needs it. Returns null if the command may now be proposed.</summary>
    private async Task<ProposalResult?> RaiseAsync(CommandEnvelope command)
    {
        if (CommandVersions.CheckBeforePropose(state(), command, out var version) is { } rejection)
        {
            return new ProposalResult(ProposalStatus.Applied, LogIndex.Zero, rejection, null);
        }

        if (version == 0)
        {
            return null;
        }

        var raised = await propose(
            new CommandEnvelope
            {
                Actor = command.Actor,
                Cause = "all nodes support this version",
                RaiseClusterVersion = new RaiseClusterVersion { Version = version },
            }
        );
        return state().Cluster?.ClusterVersion >= version ? null : raised;
    }

    private static bool BringsOlderNode(CommandEnvelope command) =>
        (command.AdmitNode?.Node?.CommandVersion ?? command.ReportNode?.CommandVersion) < CommandVersions.Known;
}
