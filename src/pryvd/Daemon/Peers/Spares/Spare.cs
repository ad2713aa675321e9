using System.Net.Sockets;

namespace Pryvd.Peers.Spares;

/// <summary>An idle connection that a hidden node has opened to this node.</summary>
/// <param name="run">The id of the daemon process that opened it.</param>
internal sealed class Spare(string node, string run, Socket socket)
{
    private readonly TaskCompletionSource<Stream?> _taken = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public string Node => node;

    public string Run => run;

    public Socket Socket => socket;

    /// <summary>The address from which the connection came.</summary>
    public string Source { get; } = $"{(socket.RemoteEndPoint as System.Net.IPEndPoint)?.Address}";

    /// <summary>Completes with the local connection that the spare must be joined to, or with null if it is not needed.</summary>
    public Task<Stream?> Taken => _taken.Task;

    /// <summary>Returns a stream that leads to the hidden node's peer port.</summary>
    public Stream Take()
    {
        var (near, far) = Relay.CreatePair();
        _taken.SetResult(far);
        return near;
    }

    public void Discard() => _taken.SetResult(null);
}
