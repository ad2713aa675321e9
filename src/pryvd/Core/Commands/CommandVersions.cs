using System.Globalization;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Case = Pryv.Internal.V1.CommandEnvelope.CommandOneofCase;

namespace Pryvd.Commands;

/// <summary>Versions of the Raft command format. Each version adds commands or fields.</summary>
public static class CommandVersions
{
    /// <summary>
    /// The highest command set version that this program supports. The node stops applying the log at a command that requires a
    /// higher version.
    /// </summary>
    public const uint Known = 11;

    /// <summary>
    /// The command set of the previous release. A new cluster starts with it, a leader raises an older cluster to it before any other
    /// command, and nodes with an older one cannot join. Code outside this folder therefore never asks for an earlier version.
    /// </summary>
    public const uint Floor = Known - 1;

    /// <summary>Returns the lowest cluster version that can apply the command with all its fields, values, settings and keys.</summary>
    public static uint RequiredBy(CommandEnvelope command)
    {
        var isReleased = command.CommandCase switch
        {
            Case.SetVars => command.SetVars.Writes.All(write => SettingWrites.IsReleased(write.Key)),
            Case.PutComponent => command.PutComponent.Writes.All(write => SpecJson.IsReleased(write.SpecJson)),
            _ => true,
        };
        return isReleased ? FieldVersions.RequiredBy(command) : Known;
    }

    /// <summary>
    /// Returns the cluster version at which the command also has its optional effects. For example, only newer versions keep a
    /// record of a removed user, or a component's earlier specs for automatic rollback.
    /// </summary>
    public static uint PreferredBy(CommandEnvelope command) =>
        command.CommandCase is Case.PutComponent or Case.DeleteComponent or Case.DeleteNamespace or Case.RemoveUsers
        || command.PutJob is { Users.Count: > 0 }
        || ChangesHistory(command)
            ? Known
            : RequiredBy(command);

    /// <summary>
    /// Whether the command changes an instance's standby copy or removes an instance. From cluster version 5 on, such a command
    /// also records which copies of the data exist.
    /// </summary>
    private static bool ChangesHistory(CommandEnvelope command) =>
        command.Decide?.Decisions.Any(decision => decision.Action is DecideCommand.StandbyAction or "remove") == true;

    /// <summary>Returns a node that does not support the version, or null if all do.</summary>
    public static Node? FindNodeBehind(ClusterState state, uint version) =>
        state.Nodes.Active.FirstOrDefault(node => node.CommandVersion < version);

    /// <summary>Returns the state with the version at which a deploy would be applied, so that its plan comes to the same result.</summary>
    public static ClusterState AsRaised(ClusterState state) =>
        state.Cluster is { } cluster && FindNodeBehind(state, Known) is null
            ? state with
            {
                Cluster = cluster with { ClusterVersion = Known },
            }
            : state;

    /// <summary>
    /// Checks that all nodes support a command before the leader appends it to the log. A node stops applying the log at the
    /// first command or cluster version that it does not support.
    /// </summary>
    /// <param name="raise">
    /// The command set version to which the cluster must be raised before the command is proposed, or 0 if none.
    /// </param>
    /// <returns>The rejection, or null if the command may be written.</returns>
    public static CommandReply? CheckBeforePropose(ClusterState state, CommandEnvelope command, out uint raise)
    {
        var (needed, wanted) = (RequiredBy(command), PreferredBy(command));
        var version = Math.Max(
            needed,
            Math.Min(wanted, state.Nodes.Active.Select(node => node.CommandVersion).DefaultIfEmpty(wanted).Min())
        );
        raise = version > state.Cluster?.ClusterVersion ? version : 0;
        return raise == 0 ? null : RejectIfNodesBehind(state, needed);
    }

    /// <summary>
    /// Rejects the command if any node does not support the version, and names those nodes. Otherwise returns null.
    /// </summary>
    private static CommandReply? RejectIfNodesBehind(ClusterState state, uint version)
    {
        var older = state
            .Nodes.Active.Where(node => node.CommandVersion < version)
            .Select(node => $"{node.Name} (pryvd {ReleaseOf(node)})")
            .ToList();
        var have = older.Count == 1 ? "has" : "have";
        var more = older.Count > 5 ? " ..." : "";
        return older.Count == 0
            ? null
            : Reply.Conflict(
                $"this needs pryvd {ReleaseOf(version)} on all nodes, and {older.Count} {have} an older one: {string.Join(", ", older.Take(5))}{more}. "
                    + "Nothing was changed. Upgrade them first, or decommission those that are permanently gone"
            );
    }

    /// <summary>
    /// Returns the pryvd release that a node runs, for display. The stored records of releases 0.1 and 0.2 both say 0.1.0.
    /// </summary>
    public static string ReleaseOf(Node node) => node.CommandVersion <= 2 ? ReleaseOf(node.CommandVersion) : node.Version;

    /// <summary>Returns the first release that supports a command set version.</summary>
    public static string ReleaseOf(uint version) => string.Create(CultureInfo.InvariantCulture, $"0.{version}");
}
