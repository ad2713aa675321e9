using System.Text;
using Pryvd.Guard.Native;
using Pryvd.Hosting;

namespace Pryvd.Guard.Protocol;

/// <summary>Reports the state of the guard process to systemd (sd_notify(3)). Does nothing if NOTIFY_SOCKET is not set.</summary>
internal static class Readiness
{
    private const string SocketVariable = "NOTIFY_SOCKET";
    private const byte UnixDomain = 1;
    private const int Datagram = 2;
    private const char AbstractPrefix = '@';

    /// <summary>
    /// Tells systemd that the guard process is ready. systemd starts the daemon only after this, so that the daemon can connect
    /// immediately.
    /// </summary>
    public static void NotifyReady(GuardLog log) => Send(log, "READY=1");

    /// <summary>Asks systemd to extend the stop timeout of the guard process.</summary>
    public static void Extend(GuardLog log, TimeSpan time) => Send(log, ServiceManager.ExtensionOf(time));

    private static void Send(GuardLog log, string text)
    {
        if (Environment.GetEnvironmentVariable(SocketVariable) is not { Length: > 1 } path)
        {
            return;
        }

        var socket = Sys.NewSocket(UnixDomain, Datagram | Sys.CloseOnExec, 0);
        var address = AddressOf(path);
        var message = Encoding.ASCII.GetBytes(text);
        if (
            socket < 0
            || Sys.Connect(socket, address, (uint)address.Length) != 0
            || Sys.Write(socket, message, message.Length) != message.Length
        )
        {
            log.Log($"could not send {text} to systemd at {path}: {Sys.LastError()}");
        }

        _ = Sys.Close(socket);
    }

    private static byte[] AddressOf(string path) =>
        path[0] == AbstractPrefix
            ? [UnixDomain, 0, 0, .. Encoding.UTF8.GetBytes(path[1..])]
            : [UnixDomain, 0, .. Encoding.UTF8.GetBytes(path), 0];
}
