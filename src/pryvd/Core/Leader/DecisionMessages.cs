using Pryvd.Planning;

namespace Pryvd.Leader;

/// <summary>Converts the planner's decisions to their protobuf form for commands.</summary>
internal static class DecisionMessages
{
    /// <summary>
    /// Leaves out the decisions that a listed node could not apply, such as a lost node of the previous release. One such decision would
    /// get the whole command rejected, and with it every failover.
    /// </summary>
    public static IEnumerable<Planning.Decision> SupportedBy(Model.ClusterState state, IEnumerable<Planning.Decision> decisions)
    {
        var oldest = state.Nodes.Active.Min(node => (uint?)node.CommandVersion) ?? Commands.CommandVersions.Known;
        return decisions.Where(decision =>
            oldest >= Commands.CommandVersions.Known
            || oldest >= Commands.CommandVersions.RequiredBy(new() { Decide = new() { Decisions = { ToProto(decision) } } })
        );
    }

    public static Pryv.Internal.V1.Decision ToProto(Planning.Decision decision)
    {
        var message = new Pryv.Internal.V1.Decision
        {
            Component = decision.Instance.Component,
            Ordinal = decision.Instance.Number,
            Action = Word(decision.Action),
            Reason = Model.Clip.AtWord(decision.Reason, Commands.Limits.ReasonCharacters),
            ComponentVersion = decision.ComponentVersion,
            Version = decision.Version,
            AssignmentChanged = decision.AssignmentChanged.Value,
            NodeChanged = decision.NodeChanged.Value,
            CopyMomentMs = decision.CopySnapshotTimeMs,
            AwaitedCopies = decision.Quorum.Awaited,
            HolderCopies = decision.Quorum.Holders,
            PrimaryChanged = decision.Primary?.Changed.Value ?? 0,
        };
        message.NodeId = decision.Action
            is DecisionAction.Place
                or DecisionAction.Standby
                or DecisionAction.CopyKept
                or DecisionAction.StandbyReady
            ? decision.Node.Value
            : "";
        foreach (var (name, number) in decision.Ports)
        {
            message.Ports.Add(name, number);
        }

        return message;
    }

    public static Pryv.Internal.V1.Decision ToProto(Model.ClusterState state, CopyMove standby) =>
        new()
        {
            Component = standby.Assignment.Instance.Component,
            Ordinal = standby.Assignment.Instance.Number,
            Action = Commands.DecideCommand.SpreadStandbyAction,
            NodeId = standby.To.Id.Value,
            Reason = Model.Clip.AtWord(standby.Reason, Commands.Limits.ReasonCharacters),
            ComponentVersion = state.Running.Components[standby.Assignment.Instance.Component].Version,
            AssignmentChanged = standby.Assignment.Changed.Value,
            NodeChanged = standby.To.Changed.Value,
        };

    public static Pryv.Internal.V1.UpdateStep ToProto(Planning.UpdateStep step) =>
        new()
        {
            Component = step.Component,
            Action = step.Action == UpdateAction.RollBack ? "roll_back" : step.Action.ToString().ToLowerInvariant(),
            Reason = Model.Clip.AtWord(step.Reason, Commands.Limits.ReasonCharacters),
            ComponentVersion = step.Version,
            ToVersion = step.RollbackVersion,
        };

    public static string Word(DecisionAction action) =>
        action switch
        {
            DecisionAction.CopyKept => "copy_kept",
            DecisionAction.StandbyReady => "standby_ready",
            DecisionAction.InSync => "in_sync",
            DecisionAction.OutOfSync => "out_of_sync",
            _ => action.ToString().ToLowerInvariant(),
        };
}
