using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Printing;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Calling;

/// <summary>Instances that lose their data with a node that leaves: no other node takes it up, and no other copy of them is healthy (S7). What runs on each node ends with this one.</summary>
internal sealed class StrandedHomes
{
    public static readonly StrandedHomes None = new();

    private const string Anywhere = "anywhere";

    private IReadOnlyList<Instance> Lost { get; init; } = [];

    private Call? Asked { get; init; }

    private bool IsSilent { get; init; }

    private string Names => Lines.Names([.. Lost.Select(instance => instance.Id)]);

    /// <summary>Who loses what, and what would save it. It begins with a blank; empty when there are none, or when the state cannot be read.</summary>
    public string Warning => HomesWarning + (LastCopies.Length > 0 ? $" {LastCopies}" : "");

    /// <summary>Names the standbys and other copies that are the last of their instance; empty if there are none.</summary>
    public string LastCopies { get; private init; } = "";

    private string HomesWarning => Lost.Count == 0 ? ""
        : $" {Lines.Names([.. Lost.Select(instance => $"{instance.Id} (last saved: {When(instance)})")])} {(Lost.Count == 1 ? "loses its" : "lose their")} data: it stays in that machine's data folder, in homes/, and no other node takes it up. "
        + (IsSilent ? "What was not saved is on that machine's disk alone." : $"'pryvd component move {Lost[0].Id}' brings it to another node first, and 'pryvd backup create {string.Join(' ', Lost.Take(10).Select(instance => instance.Id))}' saves it.");

    /// <summary>Once the node is gone: what brings them back. It begins with a blank.</summary>
    public async Task<string> WayBack()
    {
        var kept = Lost.Count == 0 ? null : (await Pages.All(Asked!, new ListComponentsRequest())).Components.SelectMany(component => component.Instances)
            .FirstOrDefault(instance => LostHome.HasNewer(instance.Detail) && Lost.Any(lost => lost.Id == instance.Id));
        return kept is null ? FromBackup : $" {kept.Id} has no data now: {kept.Detail}.{(Lost.Count > 1 ? " 'pryvd component list' shows what else has none." : "")}";
    }

    private string FromBackup => Lost.Count == 0 ? ""
        : Lost.Any(instance => instance.SavedMs > 0) ? $" {Names} {(Lost.Count == 1 ? "has" : "have")} no data now: 'pryvd backup restore --lost' brings the last backups to other nodes."
        : $" {Names} {(Lost.Count == 1 ? "has" : "have")} no data now, and there is no backup: 'pryvd component explain {Lost[0].Id}' says what brings it back.";

    /// <param name="call">Used to read this node's own copy of the state, which answers without a leader.</param>
    /// <param name="node">Name or id; null for this node.</param>
    public static async Task<StrandedHomes> Find(Call call, string? node)
    {
        try
        {
            var asked = node ?? (await call.Once(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options))).Node;
            var known = await call.Once(options => call.Daemon.Nodes.GetNodeAsync(new GetNodeRequest { Node = asked, Mode = new ReadMode { Stale = true } }, options));
            var components = await Pages.All(call, new ListComponentsRequest { Mode = new ReadMode { Stale = true } });
            var (name, all) = (known.Node?.Name ?? asked, components.Components.Where(component => !IsOnEachNode(component)).SelectMany(component => component.Instances).ToList());
            return new StrandedHomes
            {
                Lost = [.. all.Where(instance => instance.Node == name && instance.Home != Anywhere && instance.Role != "follower" && !all.Exists(other => TakesOver(other, instance)))],
                Asked = call,
                LastCopies = known.LastCopiesWarning,
                IsSilent = known.Node?.State is "dead" or "unreachable",
            };
        }
        catch (RpcException)
        {
            return None;
        }
    }

    private static bool IsOnEachNode(Pryv.V1.Component component) => component.SpecJson.Length > 0 && SpecJson.Read(component.SpecJson).OnEachNode;

    private static bool TakesOver(Instance other, Instance instance) =>
        other.Node != instance.Node && other.State == "healthy" && instance.Role == "primary"
        && InstanceId.TryParse(other.Id, out var copy) && InstanceId.TryParse(instance.Id, out var held) && copy.First == held.First;

    private string When(Instance instance) => instance.SavedMs == 0 ? "never" : Asked!.Output.Time(instance.SavedMs);
}
