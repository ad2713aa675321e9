using Pryvd.Model.Networking;

namespace Pryvd.Model.Receivers;

/// <summary>The command line with which a receiver learns which machines can serve.</summary>
internal static class AddressCommand
{
    /// <summary>Returns null while no machine is known, so that the command never gets an empty list.</summary>
    public static List<string>? Build(ClusterState state, ReceiverSetting receiver)
    {
        if (ServingNodes.Of(state, receiver.AddressesOf) is not [var preferred, ..] nodes)
        {
            return null;
        }

        string Join(Func<PublicNode, string> part) =>
            string.Join(' ', nodes.Select(part).Where(text => text.Length > 0).Distinct().Order(StringComparer.Ordinal));

        (string Name, string Value)[] values =
        [
            ("nodes", Join(node => node.Node.Name)),
            ("ipv4", Join(node => node.Ipv4)),
            ("ipv6", Join(node => node.Ipv6)),
            ("preferred_node", preferred.Node.Name),
            ("preferred_ipv4", preferred.Ipv4),
            ("preferred_ipv6", preferred.Ipv6),
        ];
        var filled = receiver
            .Arguments.Select(argument =>
                values.Aggregate(argument, (text, value) =>
                    text.Replace($"${{{value.Name}}}", value.Value, StringComparison.Ordinal)
                )
            )
            .ToList();
        return
        [
            receiver.To,
            .. filled,
            .. filled.SequenceEqual(receiver.Arguments) ? nodes.SelectMany(node => node.Addresses) : [],
        ];
    }
}
