using System.Net.Sockets;
using System.Text;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Users;
using Pryvd.Sessions;
using Pryvd.Store;

namespace Pryvd.Agent.Traffic;

/// <summary>
/// Lets the proxies on this node look up which instance serves a user's host name, using the local cluster state. Speaks nginx's
/// auth_request protocol on a Unix socket: <c>GET /HOST</c> returns 204 with the instance in the <c>Home</c> header, or 403 for
/// an unknown user.
/// </summary>
internal sealed class UserLookup(ClusterSession session, string path)
{
    private const int MaxRequestBytes = 4 << 10;
    private const int MaxConnections = 1_000;
    private const int Backlog = 4_096;

    /// <summary>All Unix users may read and write the socket, because a proxy's worker processes may run as any user.</summary>
    private const UnixFileMode Everybody = (UnixFileMode)0b110_110_110;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    private int _connections;
    private volatile Patterns? _patterns;

    /// <summary>
    /// Opens the lookup socket as soon as a component has per-user routes, or the node has a proxy, which also learns from the
    /// socket whether the daemon runs. Serves lookups until the given task completes.
    /// </summary>
    public PeriodicTask Periodic(Task ended) =>
        new("finding users for proxies", TimeSpan.FromSeconds(1), _ =>
            Owners().Count > 0 || HasProxy() ? ServeAsync(ended) : Task.CompletedTask
        );

    /// <summary>
    /// Returns the name that identifies an instance in lookup replies and templates. All replicas of an instance have the same
    /// name.
    /// </summary>
    public static string NameOf(InstanceId instance) => $"{instance.Component}-{instance.First.Suffix}";

    private bool HasProxy() =>
        session.Store.Read().State.Running.Assignments.On(new NodeId(session.NodeId)).Any(ProxyGate.IsProxy);

    private async Task ServeAsync(Task ended)
    {
        using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        File.Delete(path);
        listener.Bind(new UnixDomainSocketEndPoint(path));
        File.SetUnixFileMode(path, Everybody);
        listener.Listen(Backlog);
        while (listener.AcceptAsync() is var accepted && await Task.WhenAny(accepted, ended) == accepted)
        {
            _ = AnswerAsync(await accepted);
        }
    }

    private async Task AnswerAsync(Socket connection)
    {
        using var stream = new NetworkStream(connection, ownsSocket: true);
        using var timeout = new CancellationTokenSource(RequestTimeout);
        try
        {
            if (
                Interlocked.Increment(ref _connections) <= MaxConnections
                && await ReadHostAsync(stream, timeout.Token) is { } host
            )
            {
                var reply = Find(host) is { } home ? $"204 No Content\r\nHome: {NameOf(home)}" : "403 Forbidden";
                await stream.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.0 {reply}\r\n\r\n"), timeout.Token);
            }
        }
        catch (Exception end) when (end is IOException or OperationCanceledException or StoreException)
        {
            // The connection is closed without a reply. The proxy handles this in the same way as when the daemon is down.
        }
        finally
        {
            Interlocked.Decrement(ref _connections);
        }
    }

    /// <summary>Reads the whole request, because closing a socket with unread data would reset the connection.</summary>
    private static async Task<string?> ReadHostAsync(Stream stream, CancellationToken cancel)
    {
        var (buffer, length) = (new byte[MaxRequestBytes], 0);
        while (!buffer.AsSpan(0, length).EndsWith("\r\n\r\n"u8))
        {
            var read = length < buffer.Length ? await stream.ReadAsync(buffer.AsMemory(length), cancel) : 0;
            if (read == 0)
            {
                return null;
            }

            length += read;
        }

        return Encoding.UTF8.GetString(buffer, 0, length).Split(' ', 3) is ["GET", ['/', .. var host], _] ? host : null;
    }

    private InstanceId? Find(string host)
    {
        var owners = Owners();
        foreach (var wildcard in HostPattern.MatchingWildcards(host))
        {
            foreach (var owner in owners[wildcard])
            {
                if (session.Store.Users.Get(owner.Component, UserName.KeyOf(host[..^(wildcard.Length - 1)])) is { } user)
                {
                    return owner.IsForReplicas
                        ? UserReplicaRules.ReadFrom(session.Store.Read().State, user.Instance, user.Key)
                        : user.Instance;
                }
            }
        }

        return null;
    }

    /// <summary>Returns the components that have per-user routes, keyed by the route's wildcard host name.</summary>
    private ILookup<string, Owner> Owners()
    {
        var components = session.Store.Read().State.Running.Components;
        if (_patterns is not { } patterns || !ReferenceEquals(patterns.Components, components))
        {
            var routes =
                from component in components.Values
                from route in component.Spec.Routes
                where HostPattern.IsPerUser(route.Host)
                orderby route.Path.Length
                select (
                    Wildcard: HostPattern.ToWildcard(route.Host),
                    Owner: new Owner(component.Name, UserReplicaRules.IsRouteToReplicas(component.Spec, route))
                );
            _patterns = patterns = new Patterns(components, routes.ToLookup(route => route.Wildcard, route => route.Owner));
        }

        return patterns.Owners;
    }

    private sealed record Owner(string Component, bool IsForReplicas);

    private sealed record Patterns(object Components, ILookup<string, Owner> Owners);
}
