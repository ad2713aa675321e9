using System.Globalization;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>
/// A connection that the kernel tracks: the client, the address it connected to, and where the connection is forwarded.
/// </summary>
/// <param name="IsAnswered">False until the server has sent its first packet on this connection.</param>
public sealed record Flow(Target Client, Service Service, Target Target, bool IsAnswered)
{
    /// <summary>Whether both ends have closed the connection. The kernel tracks it for two more minutes.</summary>
    public bool IsClosed { get; init; }

    /// <summary>
    /// Parses a line of <c>conntrack -L</c>. Returns null for a line about anything but a TCP or UDP connection.
    /// </summary>
    public static Flow? Parse(string line)
    {
        var words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var fields = words.Select(word => word.Split('=')).Where(field => field.Length == 2).ToLookup(f => f[0], f => f[1]);

        // Each field appears twice in a conntrack line: once for the original direction and once for the reply direction.
        return
            words is [("tcp" or "udp") and var protocol, ..]
            && TargetOf(fields["src"].FirstOrDefault(), fields["sport"].FirstOrDefault()) is { } client
            && TargetOf(fields["dst"].FirstOrDefault(), fields["dport"].FirstOrDefault()) is { } requested
            && TargetOf(fields["src"].ElementAtOrDefault(1), fields["sport"].ElementAtOrDefault(1)) is { } target
            ? new Flow(client, new Service(requested.Address, protocol, requested.Port), target, !words.Contains("[UNREPLIED]"))
            {
                IsClosed = words.Contains("TIME_WAIT"),
            }
            : null;
    }

    private static Target? TargetOf(string? address, string? port) =>
        Ipv4.Parse(address ?? "") is { } parsed && int.TryParse(port, CultureInfo.InvariantCulture, out var number)
            ? new Target(parsed, number)
            : null;
}
