using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Pryvd.Peers.Spares;

/// <summary>Joins a spare connection to a local socket, so that its user on each side works with an ordinary socket.</summary>
internal static partial class Relay
{
    private const int UnixFamily = 1;
    private const int StreamType = 1;
    private const int CloseOnExec = 0x80000;

    /// <summary>Copies in both directions until one side ends or fails.</summary>
    public static async Task RunAsync(Stream fromPeer, Stream toPeer, Stream local, CancellationToken stop)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Task[] copies = [fromPeer.CopyToAsync(local, ended.Token), local.CopyToAsync(toPeer, ended.Token)];
        await Task.WhenAny(copies);
        await ended.CancelAsync();

        // The users of the connection notice a failure as its end.
        await Task.WhenAll(copies).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Returns the two ends of a local connection.</summary>
    /// <exception cref="IOException">The process has no file descriptors left.</exception>
    public static (Stream Near, Stream Far) CreatePair()
    {
        var descriptors = new int[2];
        return CreateSocketPair(UnixFamily, StreamType | CloseOnExec, 0, descriptors) == 0
            ? (StreamOf(descriptors[0]), StreamOf(descriptors[1]))
            : throw new IOException($"A socket pair could not be created: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    private static NetworkStream StreamOf(int descriptor) =>
        new(new Socket(new SafeSocketHandle(descriptor, ownsHandle: true)), ownsSocket: true);

    [LibraryImport("libc", EntryPoint = "socketpair", SetLastError = true)]
    private static partial int CreateSocketPair(int family, int type, int protocol, [Out] int[] descriptors);
}
