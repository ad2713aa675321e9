using System.Globalization;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>A connection that the kernel tracks: its client, the address that the client asked for, and where it leads.</summary>
/// <param name="IsAnswered">False while the client still waits for the first packet of the server.</param>
public sealed record Flow(Target Client, Service Service, Target Target, bool IsAnswered)
{
    /// <summary>
    /// Parses a line of <c>conntrack -L</c>. Returns null for a line about anything but a TCP or UDP connection.
    /// </summary>
    public static Flow? Parse(string line)
    {
        var words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var fields = words.Select(word => word.Split('=')).Where(field => field.Length == 2).ToLookup(f => f[0], f => f[1]);

        // Each field appears twice: for the direction from the client, and for the replies.
        return
            words is [("tcp" or "udp") and var protocol, ..]
            && TargetOf(fields["src"].FirstOrDefault(), fields["sport"].FirstOrDefault()) is { } client
            && TargetOf(fields["dst"].FirstOrDefault(), fields["dport"].FirstOrDefault()) is { } asked
            && TargetOf(fields["src"].ElementAtOrDefault(1), fields["sport"].ElementAtOrDefault(1)) is { } target
            ? new Flow(client, new Service(asked.Address, protocol, asked.Port), target, !words.Contains("[UNREPLIED]"))
            : null;
    }

    private static Target? TargetOf(string? address, string? port) =>
        Ipv4.Parse(address ?? "") is { } parsed && int.TryParse(port, CultureInfo.InvariantCulture, out var number)
            ? new Target(parsed, number)
            : null;
}
