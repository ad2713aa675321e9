using System.Net;
using System.Net.Sockets;

namespace Pryvd.Net;

/// <summary>
/// Opens TCP connections to other nodes. Tries all addresses of a host name with overlapping attempts, so that an address that
/// does not answer causes only a short delay (RFC 8305).
/// </summary>
internal static class TcpDialer
{
    /// <summary>The next address is tried after this time, or as soon as an attempt has failed.</summary>
    private static readonly TimeSpan AttemptDelay = TimeSpan.FromMilliseconds(250);

    /// <inheritdoc cref="ConnectAsync(string, int, Action{Socket}, CancellationToken)"/>
    public static Task<Socket> ConnectAsync(string host, int port, CancellationToken cancel) =>
        ConnectAsync(host, port, _ => { }, cancel);

    /// <summary>Returns the first connection that succeeds. It sends without delay.</summary>
    /// <param name="configure">Sets the options of each socket before it connects.</param>
    /// <exception cref="SocketException">The name has no address, or all attempts have failed.</exception>
    public static async Task<Socket> ConnectAsync(string host, int port, Action<Socket> configure, CancellationToken cancel)
    {
        var addresses = IPAddress.TryParse(host, out var literal)
            ? [literal]
            : await Dns.GetHostAddressesAsync(host, cancel).WaitAsync(cancel);
        return await ConnectAsync([.. addresses.Select(address => new IPEndPoint(address, port))], configure, cancel);
    }

    /// <inheritdoc cref="ConnectAsync(string, int, Action{Socket}, CancellationToken)"/>
    public static async Task<Socket> ConnectAsync(
        IReadOnlyList<IPEndPoint> targets,
        Action<Socket> configure,
        CancellationToken cancel
    )
    {
        var untried = new Queue<IPEndPoint>(AlternateFamilies(targets));
        var attempts = new List<Task<Socket>>();
        var failure = new SocketException((int)SocketError.HostNotFound);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        try
        {
            while (untried.Count + attempts.Count > 0)
            {
                cancel.ThrowIfCancellationRequested();
                if (untried.TryDequeue(out var target))
                {
                    attempts.Add(AttemptAsync(target, configure, ended.Token));
                }

                var delay = Task.Delay(
                    untried.Count > 0 ? AttemptDelay : Timeout.InfiniteTimeSpan,
                    TimeProvider.System,
                    ended.Token
                );
                if (await Task.WhenAny([.. attempts, delay]) is Task<Socket> finished)
                {
                    attempts.Remove(finished);
                    try
                    {
                        return await finished;
                    }
                    catch (SocketException refused)
                    {
                        failure = refused;
                    }
                }
            }

            throw failure;
        }
        finally
        {
            await ended.CancelAsync();
            await CloseAllAsync(attempts);
        }
    }

    /// <summary>
    /// Connects a socket for blocking calls. After one asynchronous call, .NET only emulates those, which adds latency. So a name
    /// is connected twice, and the first connection only chooses the address.
    /// </summary>
    /// <exception cref="SocketException">The name has no address, or all attempts have failed.</exception>
    /// <exception cref="OperationCanceledException">No address of the name has answered in time.</exception>
    public static void Connect(Socket socket, string host, int port, TimeSpan timeout)
    {
        socket.SendTimeout = (int)timeout.TotalMilliseconds;
        if (IPAddress.TryParse(host, out var address))
        {
            socket.Connect(address, port);
            return;
        }

        using var deadline = new CancellationTokenSource(timeout + AttemptDelay);
        using var first = ConnectAsync(host, port, deadline.Token).GetAwaiter().GetResult();
        socket.Connect(first.RemoteEndPoint!);
    }

    /// <summary>Keeps the resolver's order within each family. A family without connectivity then delays only one attempt.</summary>
    private static IEnumerable<IPEndPoint> AlternateFamilies(IEnumerable<IPEndPoint> targets) =>
        targets
            .Distinct()
            .GroupBy(target => target.AddressFamily)
            .SelectMany(family => family.Index())
            .OrderBy(item => item.Index)
            .Select(item => item.Item);

    private static async Task<Socket> AttemptAsync(IPEndPoint target, Action<Socket> configure, CancellationToken cancel)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            configure(socket);
            await socket.ConnectAsync(target, cancel);
            return socket;
        }
        catch (NotSupportedException)
        {
            socket.Dispose();
            throw new SocketException((int)SocketError.AddressFamilyNotSupported);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static async Task CloseAllAsync(List<Task<Socket>> attempts)
    {
        foreach (var attempt in attempts)
        {
            await ((Task)attempt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (attempt.IsCompletedSuccessfully)
            {
                (await attempt).Dispose();
            }
        }
    }
}
