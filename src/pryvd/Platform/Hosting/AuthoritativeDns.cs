using System.Net;
using System.Net.Sockets;
using DnsClient;

namespace Pryvd.Hosting;

/// <summary>
/// Asks a zone's own name servers for a name that may not exist yet. The machine's resolver would remember a negative answer,
/// often for an hour, and so hide the record that the operator is about to create.
/// </summary>
internal static class AuthoritativeDns
{
    private const int MaxQueries = 8;
    private const int MaxServers = 3;

    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns null if the name servers cannot be found or reached, as in a network that allows only its own resolver.</summary>
    /// <param name="newZone">A zone that may not be delegated yet, or empty. The resolver is asked only for names above it.</param>
    public static async Task<DnsAnswer?> LookUpAsync(string name, string newZone, CancellationToken cancel)
    {
        try
        {
            var resolver = new LookupClient(Configure(new LookupClientOptions()));
            var servers = await FindParentServersAsync(resolver, name, newZone, cancel);
            for (var query = 0; query < MaxQueries && servers.Length > 0; query++)
            {
                var options = Configure(new LookupClientOptions(servers) { Recursion = false });
                var client = new LookupClient(options);
                var reply = await client.QueryAsync($"{name}.", QueryType.A, cancellationToken: cancel);
                if (reply.Answers.CnameRecords().FirstOrDefault() is { } alias)
                {
                    name = alias.CanonicalName.Value.TrimEnd('.').ToLowerInvariant();
                    servers = await FindParentServersAsync(resolver, name, newZone, cancel);
                }
                else if (reply.Header.HasAuthorityAnswer)
                {
                    var hasAddress =
                        reply.Answers.Count > 0
                        || (await client.QueryAsync($"{name}.", QueryType.AAAA, cancellationToken: cancel)).Answers.Count > 0;
                    return new DnsAnswer(name, hasAddress);
                }
                else
                {
                    servers = await AddressesAsync(resolver, reply, cancel);
                }
            }

            return null;
        }
        catch (Exception failure)
            when (failure is DnsResponseException or SocketException or ArgumentException or InvalidOperationException)
        {
            return null;
        }
    }

    private static LookupClientOptions Configure(LookupClientOptions options)
    {
        (options.UseCache, options.Retries, options.Timeout) = (false, 0, QueryTimeout);
        options.ContinueOnEmptyResponse = false;
        options.ContinueOnDnsError = false;
        return options;
    }

    private static async Task<IPAddress[]> FindParentServersAsync(
        LookupClient resolver,
        string name,
        string newZone,
        CancellationToken cancel
    )
    {
        var labels = ($".{name}".EndsWith($".{newZone}", StringComparison.Ordinal) ? newZone : name).Split('.');
        for (var first = 1; first < labels.Length; first++)
        {
            var parent = $"{string.Join('.', labels[first..])}.";
            var reply = await resolver.QueryAsync(parent, QueryType.NS, cancellationToken: cancel);
            if (
                reply
                    .Answers.NsRecords()
                    .Any(record => record.DomainName.Value.Equals(parent, StringComparison.OrdinalIgnoreCase))
            )
            {
                return await AddressesAsync(resolver, reply, cancel);
            }
        }

        return [];
    }

    /// <summary>Returns the addresses of the name servers that a reply names.</summary>
    private static async Task<IPAddress[]> AddressesAsync(
        LookupClient resolver,
        IDnsQueryResponse reply,
        CancellationToken cancel
    )
    {
        var addresses = reply.Additionals.ARecords().Select(record => record.Address).Take(MaxServers).ToList();
        var servers = addresses.Count > 0 ? [] : reply.Answers.Concat(reply.Authorities).NsRecords().Take(MaxServers).ToList();
        foreach (var server in servers)
        {
            var found = await resolver.QueryAsync(server.NSDName.Value, QueryType.A, cancellationToken: cancel);
            addresses.AddRange(found.Answers.ARecords().Select(record => record.Address).Take(1));
        }

        return [.. addresses];
    }
}

/// <param name="Name">The name to which all aliases lead, in lower case.</param>
internal sealed record DnsAnswer(string Name, bool HasAddress);
