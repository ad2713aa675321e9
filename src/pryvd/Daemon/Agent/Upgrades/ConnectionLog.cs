using System.Text.Json.Nodes;
using Pryvd.Agent.Networking;

namespace Pryvd.Agent.Upgrades;

/// <summary>
/// An nftables table that notes which containers of this node have opened a TCP connection that could change data. It sees the
/// server's answer on the containers' bridge, so a failed connection does not count. It changes no packet.
/// </summary>
/// <param name="folder">Has an empty file for each table that may exist, so that a later daemon finds it.</param>
internal sealed class ConnectionLog(NetworkTools tools, string folder, string table)
{
    private const int MaxClients = 4_096;

    public ConnectionLog(NetworkTools tools, string folder)
        : this(tools, folder, $"pryvd_upgrade_{Guid.NewGuid():N}") { }

    public string Table => table;

    public static IEnumerable<ConnectionLog> List(NetworkTools tools, string folder) =>
        (Directory.Exists(folder) ? Directory.GetFiles(folder) : []).Select(path => new ConnectionLog(
            tools,
            folder,
            Path.GetFileName(path)
        ));

    /// <param name="privateRange">The addresses at which other projects and the members of this one are reached, or null.</param>
    /// <exception cref="NetworkException">nft is missing or has failed.</exception>
    public async Task CreateAsync(string? privateRange, CancellationToken cancel)
    {
        // Programs reach name servers and web sites to start, and keep no data there.
        const string accepted = "ether type ip tcp flags & (syn | ack) == syn | ack";
        const string note = "add @clients { ip daddr }";
        var script = $$"""
            table bridge {{table}} {
              set clients { type ipv4_addr; flags dynamic; size {{MaxClients}}; }
              chain siblings {
                type filter hook forward priority 0;
                {{accepted}} {{note}}
              }
              chain others {
                type filter hook output priority 0;
                {{accepted}} tcp sport != { 53, 80, 443 } {{note}}
                {{(privateRange is null ? "" : $"{accepted} ip saddr {privateRange} tcp sport != 53 {note}")}}
              }
            }
            """;
        Directory.CreateDirectory(folder);
        await File.WriteAllBytesAsync(Path.Combine(folder, table), [], cancel);
        await tools.RunAsync(["nft", "-f", "-"], cancel, script);
    }

    /// <summary>Returns the addresses of the containers that have connected.</summary>
    /// <exception cref="NetworkException">The table is full, or a reload of the firewall has removed it.</exception>
    public async Task<IReadOnlyList<string>> ReadAsync(CancellationToken cancel)
    {
        var listing = JsonNode.Parse(await tools.RunAsync(["nft", "--json", $"list set bridge {table} clients"], cancel))!;
        var clients = listing["nftables"]!.AsArray().SelectMany(item => item!["set"]?["elem"]?.AsArray() ?? []).ToList();
        return clients.Count < MaxClients
            ? clients.ConvertAll(client => $"{(client is JsonObject ? client["elem"]!["val"] : client)}")
            : throw new NetworkException("too many addresses have connected");
    }

    /// <exception cref="NetworkException">nft could not be run.</exception>
    public async Task DeleteAsync(CancellationToken cancel)
    {
        if (NetworkTools.Find("nft") is not null)
        {
            // This fails if the table is gone already.
            await tools.TryAsync(["nft", $"delete table bridge {table}"], cancel);
        }

        File.Delete(Path.Combine(folder, table));
    }
}
