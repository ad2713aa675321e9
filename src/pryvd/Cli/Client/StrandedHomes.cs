using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Client;

/// <summary>
/// The instances that would lose their data if a node were removed, because they have no healthy replica on another node.
/// The instances of components that run on every node end with the node, and only their users count.
/// </summary>
internal sealed class StrandedHomes
{
    public static readonly StrandedHomes None = new();

    private const string Anywhere = "anywhere";

    /// <summary>Null if the cluster's state could not be read.</summary>
    public Node? Node { get; private init; }

    /// <summary>The instances whose standby is on the node.</summary>
    public IReadOnlyList<string> Standbys { get; private init; } = [];

    private IReadOnlyList<Instance> Lost { get; init; } = [];

    private IReadOnlyList<Instance> Ending { get; init; } = [];

    private Call? DaemonCall { get; init; }

    private bool IsUnresponsive { get; init; }

    private string Names => Lines.Names([.. Lost.Select(instance => instance.Id)]);

    /// <summary>
    /// A warning that names the instances that lose their data and says how to prevent the loss. The text starts with a space. It
    /// is empty if no instance is affected or the cluster state could not be read.
    /// </summary>
    public string Warning => HomesWarning + (LastCopies.Length > 0 ? $" {LastCopies}" : "");

    /// <summary>
    /// A warning that lists the data folders on this node, such as standby copies, that are the last remaining copy of an
    /// instance's data. Empty if there are none.
    /// </summary>
    public string LastCopies { get; private init; } = "";

    private string HomesWarning =>
        Lost.Count == 0
            ? ""
            : $" {Lines.Names([.. Lost.Select(instance => $"{instance.Id} (last saved: {LastBackupTime(instance)})")])} "
                + $"{(Lost.Count == 1 ? "loses its" : "lose their")} data: the data stays in that machine's data folder, in "
                + "homes/, and is not copied to another node. "
                + (
                    IsUnresponsive
                        ? "Data that was not backed up exists only on that machine's disk."
                        : $"'{Suggestion.Move.For(Lost[0].Id)}' moves the project to another node first, and "
                            + $"'{Suggestion.BackupCreate.For(string.Join(' ', Lost.Take(10).Select(instance => instance.Id)))}' backs it up."
                );

    /// <summary>Names the users whose instance ends with the node, and offers to move them. This needs a leader.</summary>
    public async Task OfferToMoveUsersAsync(bool asks)
    {
        foreach (var instance in Ending)
        {
            if (InstanceId.TryParse(instance.Id, out var id))
            {
                await new UserEvacuation(DaemonCall!, id.Component).OfferBeforeNodeRemovalAsync(id, asks && !IsUnresponsive);
            }
        }
    }

    /// <summary>Describes how to recover the instances after the node was removed. Starts with a space.</summary>
    public async Task<string> RecoveryAdvice()
    {
        var recoverable =
            Lost.Count == 0
                ? null
                : (await Pages.All(DaemonCall!, new ListComponentsRequest()))
                    .Components.SelectMany(component => component.Instances)
                    .FirstOrDefault(instance => instance.NewerData && Lost.Any(lost => lost.Id == instance.Id));
        var others = Lost.Count > 1 ? " 'pryvd ps' shows the other projects without data." : "";
        return recoverable is null ? FromBackup : $" {recoverable.Id} has no data now: {recoverable.Detail}.{others}";
    }

    private string FromBackup
    {
        get
        {
            if (Lost.Count == 0)
            {
                return "";
            }

            var noData = $" {Names} {(Lost.Count == 1 ? "has" : "have")} no data now";
            return Lost.Any(instance => instance.SavedMs > 0)
                ? $"{noData}: 'pryvd backup restore --lost' restores the last backups on other nodes."
                : $"{noData}, and there is no backup: '{Suggestion.Explain.For(Lost[0].Id)}' shows how to recover the "
                    + "instance.";
        }
    }

    /// <param name="call">
    /// The current CLI command. Its connection reads the node's local state, which works without a leader.
    /// </param>
    /// <param name="node">Name or id of the node, or null for this node.</param>
    public static async Task<StrandedHomes> Find(Call call, string? node)
    {
        try
        {
            var target = node
                ?? (await call.Once(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options))).Node;
            var known = await call.Once(options =>
                call.Daemon.Nodes.GetNodeAsync(
                    new GetNodeRequest
                    {
                        Node = target,
                        Mode = new ReadMode { Stale = true },
                    },
                    options
                )
            );
            var components = await Pages.All(call, new ListComponentsRequest { Mode = new ReadMode { Stale = true } });
            var (name, all) = (
                known.Node?.Name ?? target,
                components
                    .Components.Where(component => !IsOnEachNode(component))
                    .SelectMany(component => component.Instances)
                    .ToList()
            );
            return new StrandedHomes
            {
                Lost =
                [
                    .. all.Where(instance =>
                        instance.Node == name
                        && instance.Home != Anywhere
                        && instance.Role != "follower"
                        && !all.Exists(other => TakesOver(other, instance))
                    ),
                ],
                Ending =
                [
                    .. components
                        .Components.Where(IsOnEachNode)
                        .SelectMany(component => component.Instances)
                        .Where(instance => instance.Node == name),
                ],
                Node = known.Node,
                Standbys = [.. all.Where(instance => instance.Standby?.Node == name).Select(instance => instance.Id)],
                DaemonCall = call,
                LastCopies = known.LastCopiesWarning,
                IsUnresponsive = known.Node?.State is "dead" or "unreachable",
            };
        }
        catch (RpcException)
        {
            return None;
        }
    }

    private static bool IsOnEachNode(Pryv.V1.Component component) =>
        component.SpecJson.Length > 0 && SpecJson.Read(component.SpecJson).OnEachNode;

    private static bool TakesOver(Instance other, Instance instance) =>
        other.Node != instance.Node
        && other.State == "healthy"
        && instance.Role == "primary"
        && InstanceId.TryParse(other.Id, out var copy)
        && InstanceId.TryParse(instance.Id, out var id)
        && copy.First == id.First;

    private string LastBackupTime(Instance instance) =>
        instance.SavedMs == 0 ? "never" : DaemonCall!.Output.Time(instance.SavedMs);
}
