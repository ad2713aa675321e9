using System.Net.Sockets;

namespace Pryvd.Guard.Containers;

/// <summary>A connection to the engine that any thread can abort, even before it is established.</summary>
internal sealed class EndableConnection
{
    private readonly Lock _gate = new();
    private volatile bool _isEnded;

    public Socket? Socket { get; private set; }

    public bool IsEnded => _isEnded;

    public void Keep(Socket connection)
    {
        lock (_gate)
        {
            Socket = connection;
            if (_isEnded)
            {
                HangUp();
            }
        }
    }

    public void End()
    {
        lock (_gate)
        {
            _isEnded = true;
            HangUp();
        }
    }

    private void HangUp()
    {
        try
        {
            Socket?.Shutdown(SocketShutdown.Both);
        }
        catch (Exception gone) when (gone is SocketException or ObjectDisposedException)
        {
            // The connection is already closed.
        }
    }
}
