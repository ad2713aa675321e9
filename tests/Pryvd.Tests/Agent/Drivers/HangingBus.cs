using System.Net.Sockets;
using System.Text;

namespace Pryvd.Tests.Agent.Drivers;

/// <summary>A proxy for this machine's system bus that a test can make hang.</summary>
internal sealed class HangingBus : IDisposable
{
    private readonly Socket _listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly ManualResetEventSlim _answers = new(initialState: true);
    private byte[]? _trigger;

    public HangingBus(string path)
    {
        Path = path;
        _listener.Bind(new UnixDomainSocketEndPoint(path));
        _listener.Listen();
        _ = Task.Run(ServeAsync);
    }

    public string Path { get; }

    public void Hang() => _answers.Reset();

    /// <summary>Hangs after the next message that contains the text. That message is delivered, but its reply is not.</summary>
    public void HangAfter(string text) => _trigger = Encoding.UTF8.GetBytes(text);

    public void Resume() => _answers.Set();

    public void Dispose()
    {
        Resume();
        _listener.Dispose();
    }

    private async Task ServeAsync()
    {
        while (true)
        {
            var caller = await _listener.AcceptAsync();
            var bus = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await bus.ConnectAsync(new UnixDomainSocketEndPoint("/run/dbus/system_bus_socket"));
            _ = ForwardAsync(caller, bus);
            _ = ForwardAsync(bus, caller);
        }
    }

    private async Task ForwardAsync(Socket from, Socket to)
    {
        using (from)
        using (to)
        {
            var bytes = new byte[65_536];
            while (await from.ReceiveAsync(bytes) is > 0 and var read)
            {
                await Task.Run(_answers.Wait);
                if (_trigger is { } last && bytes.AsSpan(0, read).IndexOf(last) >= 0)
                {
                    _trigger = null;
                    Hang();
                }

                await to.SendAsync(bytes.AsMemory(0, read));
            }
        }
    }
}
