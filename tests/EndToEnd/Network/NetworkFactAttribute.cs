using EndToEnd.Faults.Lab;

namespace EndToEnd.Network;

/// <summary>
/// A test that turns the private network on. It is skipped, with a reason, if this machine lacks what that takes.
/// </summary>
public sealed class NetworkFactAttribute : FactAttribute
{
    public NetworkFactAttribute(params string[] tools) =>
        Skip = LabNeeds.FindSkipReason([
            "ip",
            "nft",
            "wg",
            "wireguard-go",
            "conntrack",
            "redis-server",
            "/dev/net/tun",
            "/usr/lib/python3/dist-packages/redis",
            .. tools,
        ]);
}
