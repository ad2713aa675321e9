using System.Text.Json.Nodes;
using Pryvd.Agent.Checks;
using Pryvd.Agent.Networking;

namespace Pryvd.Agent.Upgrades;

/// <summary>
/// An nftables table on the containers' bridges, which notes the addresses of two kinds of containers. A client has opened a TCP
/// connection that could change data. A speaker has exchanged data with anything outside its bridge. Failed connections, name
/// queries and pryvd's own checks count as neither. Only the packets of a closed address are dropped.
/// </summary>
/// <param name="folder">Has an empty file for each table that may exist, so that a later daemon finds it.</param>
internal sealed class ConnectionLog(NetworkTools tools, string folder, string table)
{
    public static readonly TimeSpan MaxClosedTime = TimeSpan.FromMinutes(1);

    private const int MaxElements = 4_096;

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
        const string accepted = "ether type ip tcp flags & (syn | ack) == syn | ack";
        const string opened = "tcp flags & (syn | ack) == syn";
        const string note = "add @clients { ip daddr }";

        // nft has no match for the length of a segment's data.
        var empty = Enumerable.Range(5, 11).Select(words => $"tcp doff {words} ip length {20 + (4 * words)} accept");

        // Programs reach name servers and web sites to start, and keep no data there, so those make no client. A request on a new
        // connection makes no speaker until it is answered. On an older connection, data may be a message that counts as delivered.
        var script = $$"""
            table bridge {{table}} {
              set clients { type ipv4_addr; flags dynamic; size {{MaxElements}}; }
              set speakers { type ipv4_addr; flags dynamic; size {{MaxElements}}; }
              set servers { type ipv4_addr . inet_service; flags dynamic; size {{MaxElements}}; }
              set checks { type ipv4_addr . inet_service; flags dynamic, timeout; timeout 1m; size {{MaxElements}}; }
              set closed { type ipv4_addr; flags timeout; timeout {{MaxClosedTime.TotalSeconds:0}}s; }
              chain no_data {
                meta l4proto { icmp, igmp } accept
                {{string.Join("\n    ", empty)}}
              }
              chain siblings {
                type filter hook forward priority 0;
                {{accepted}} {{note}}
              }
              chain leaving {
                type filter hook input priority 0;
                ether type != ip accept
                ip saddr @closed drop
                meta l4proto { tcp, udp } th dport 53 accept
                {{accepted}} add @servers { ip saddr . tcp sport }
                ip daddr . tcp dport @checks accept
                jump no_data
                add @speakers { ip saddr }
              }
              chain arriving {
                type filter hook output priority 0;
                ether type != ip accept
                ip daddr @closed drop
                {{accepted}} tcp sport != { 53, 80, 443 } {{note}}
                {{(privateRange is null ? "" : $"{accepted} ip saddr {privateRange} tcp sport != 53 {note}")}}
                {{accepted}} tcp sport != 53 add @speakers { ip daddr }
                {{opened}} delete @checks { ip saddr . tcp sport }
                {{opened}} meta skuid 0 ip dscp {{Probes.Dscp}} add @checks { ip saddr . tcp sport }
                meta l4proto != tcp accept
                tcp sport 53 accept
                ip daddr . tcp dport @servers accept
                jump no_data
                add @speakers { ip daddr }
              }
            }
            """;
        Directory.CreateDirectory(folder);
        await File.WriteAllBytesAsync(Path.Combine(folder, table), [], cancel);
        await tools.RunAsync(["nft", "-f", "-"], cancel, script);
    }

    /// <exception cref="NetworkException">The table is full, or a reload of the firewall has removed it.</exception>
    public Task<IReadOnlyList<string>> ReadClientsAsync(CancellationToken cancel) => ReadAsync("clients", cancel);

    /// <inheritdoc cref="ReadClientsAsync"/>
    public Task<IReadOnlyList<string>> ReadSpeakersAsync(CancellationToken cancel) => ReadAsync("speakers", cancel);

    /// <summary>Cuts the addresses off from all but their own bridge. That ends by itself, in case this daemon dies.</summary>
    /// <exception cref="NetworkException">nft has failed.</exception>
    public Task CloseAsync(IEnumerable<string> addresses, CancellationToken cancel) =>
        tools.RunAsync(["nft", $"add element bridge {table} closed {{ {string.Join(", ", addresses)} }}"], cancel);

    /// <exception cref="NetworkException">nft could not be run.</exception>
    public Task OpenAsync(CancellationToken cancel) => tools.TryAsync(["nft", $"flush set bridge {table} closed"], cancel);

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

    private async Task<IReadOnlyList<string>> ReadAsync(string set, CancellationToken cancel)
    {
        var listing = JsonNode.Parse(await tools.RunAsync(["nft", "--json", $"list set bridge {table} {set}"], cancel))!;
        var elements = listing["nftables"]!.AsArray().SelectMany(item => item!["set"]?["elem"]?.AsArray() ?? []).ToList();
        return elements.Count < MaxElements
            ? elements.ConvertAll(element => $"{(element is JsonObject ? element["elem"]!["val"] : element)}")
            : throw new NetworkException("too many addresses have connected");
    }
}
