using Pryv.V1;

namespace Pryvd.Cli.Client;

/// <summary>Lists the instances on a node. Uses stale reads, so it works without a leader.</summary>
internal static class InstancesOn
{
    /// <param name="node">Name or id of the node.</param>
    /// <exception cref="Grpc.Core.RpcException">The state cannot be read.</exception>
    public static Task<IReadOnlyList<Instance>> Node(Call call, string node) => Find(call, node, instance => instance.Node);

    /// <summary>Lists the instances whose mirrored standby is on a node.</summary>
    public static Task<IReadOnlyList<Instance>> MirroredTo(Call call, string node) =>
        Find(call, node, instance => instance.Standby is { Mirrored: true } standby ? standby.Node : null);

    private static async Task<IReadOnlyList<Instance>> Find(Call call, string node, Func<Instance, string?> nodeOf)
    {
        var known = await call.Once(options =>
            call.Daemon.Nodes.GetNodeAsync(
                new GetNodeRequest
                {
                    Node = node,
                    Mode = new ReadMode { Stale = true },
                },
                options
            )
        );
        var name = known.Node?.Name ?? node;
        var components = await Pages.All(call, new ListComponentsRequest { Mode = new ReadMode { Stale = true } });
        return
        [
            .. components.Components.SelectMany(component => component.Instances).Where(instance => nodeOf(instance) == name),
        ];
    }
}
