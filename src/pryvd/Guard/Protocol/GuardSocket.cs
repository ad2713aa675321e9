using System.Text;
using Pryvd.Guard.Native;

namespace Pryvd.Guard.Protocol;

/// <summary>
/// The listening socket of the guard process, with mode 0600. It accepts connections only from root and from the user that runs
/// the process.
/// </summary>
internal sealed class GuardSocket : IDisposable
{
    private const int UnixDomain = 1;
    private const int Stream = 1;
    private const int MaxPathBytes = 107;
    private const string TemporarySuffix = ".new";
    private const int Backlog = 128;
    private const int SocketLevel = 1;
    private const int PeerCredentials = 17;
    private const int UidOffset = 4;
    private const uint OnlyOwner = 0b001_111_111;

    private readonly string _path;

    private GuardSocket(string path, int descriptor) => (_path, Descriptor) = (path, descriptor);

    public int Descriptor { get; }

    /// <summary>Whether the path is short enough for a Unix socket.</summary>
    public static bool Fits(string path) => Encoding.UTF8.GetByteCount(path + TemporarySuffix) <= MaxPathBytes;

    /// <summary>Creates a socket that listens at the path.</summary>
    /// <exception cref="GuardException">The socket cannot be bound to the path.</exception>
    public static GuardSocket Listen(string path)
    {
        // Bind to a temporary path first, so that the socket appears at its final path only when it is ready for connections.
        var temporaryPath = path + TemporarySuffix;
        var address = AddressOf(temporaryPath);
        var descriptor = Sys.NewSocket(UnixDomain, Stream | Sys.CloseOnExec | Sys.NonBlocking, 0);
        _ = Sys.Unlink(temporaryPath);
        var mask = Sys.FileModeMask(OnlyOwner);
        var isBound =
            descriptor >= 0 && Sys.Bind(descriptor, address, (uint)address.Length) == 0 && Sys.Listen(descriptor, Backlog) == 0;
        var reason = Sys.LastError();
        _ = Sys.FileModeMask(mask);
        if (!isBound)
        {
            throw new GuardException(
                $"The socket {path} cannot be bound: {reason}. Check that its folder exists and that this user can write to it."
            );
        }

        File.Move(temporaryPath, path, overwrite: true);
        return new GuardSocket(path, descriptor);
    }

    /// <summary>Accepts a connection; null when the caller is not allowed.</summary>
    public int? Accept()
    {
        var connection = Sys.Accept(Descriptor, 0, 0, Sys.CloseOnExec | Sys.NonBlocking);
        if (connection < 0)
        {
            return null;
        }

        var peer = new byte[12];
        var length = (uint)peer.Length;
        if (
            Sys.GetOption(connection, SocketLevel, PeerCredentials, peer, ref length) == 0
            && BitConverter.ToUInt32(peer, UidOffset) is var user
            && (user == 0 || user == Sys.EffectiveUser())
        )
        {
            return connection;
        }

        _ = Sys.Close(connection);
        return null;
    }

    public void Dispose()
    {
        _ = Sys.Unlink(_path);
        _ = Sys.Close(Descriptor);
    }

    private static byte[] AddressOf(string path)
    {
        var bytes = Encoding.UTF8.GetBytes(path);
        return bytes.Length <= MaxPathBytes
            ? [UnixDomain, 0, .. bytes, 0]
            : throw new GuardException(
                $"The path of the socket {path} is too long: at most {MaxPathBytes} bytes are possible. Set a shorter one with --socket."
            );
    }
}
