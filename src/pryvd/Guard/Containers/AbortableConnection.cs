using System.Net.Sockets;

namespace Pryvd.Guard.Containers;

/// <summary>A connection to the container engine. Any thread can abort the connection, even before it is established.</summary>
internal sealed class AbortableConnection
{
    private readonly Lock _gate = new();
    private volatile bool _isAborted;

    public Socket? Socket { get; private set; }

    public bool IsAborted => _isAborted;

    public void Attach(Socket connection)
    {
        lock (_gate)
        {
            Socket = connection;
            if (_isAborted)
            {
                HangUp();
            }
        }
    }

    public void Abort()
    {
        lock (_gate)
        {
            _isAborted = true;
            HangUp();
        }
    }

    private void HangUp()
    {
        try
        {
            Socket?.Shutdown(SocketShutdown.Both);
        }
        catch (Exception closed) when (closed is SocketException or ObjectDisposedException)
        {
            // The connection is already closed.
        }
    }
}
