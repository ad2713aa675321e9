using System.Runtime.InteropServices;
using Pryvd.Mirror.Sender;

namespace Pryvd.Mirror.Fuse;

/// <summary>The threads that take requests from the kernel. Another one starts whenever all are busy.</summary>
internal sealed class FuseServer(FuseMount mount, NodeTable nodes, Outbox outbox)
{
    /// <summary>Asynchronous reads and writes must leave threads for the calls that programs wait for.</summary>
    public const ushort MaxBackgroundRequests = MaxThreads * 3 / 4;

    private const int MaxThreads = 32;

    private int _threads;
    private int _idleThreads;

    public ManualResetEventSlim Unmounted { get; } = new();

    /// <summary>The features that both the kernel and the mirror support.</summary>
    public InitFlags Features { get; set; }

    public void Start()
    {
        if (Volatile.Read(ref _threads) < MaxThreads && Interlocked.Increment(ref _threads) <= MaxThreads)
        {
            Interlocked.Increment(ref _idleThreads);
            Threads.Start("fuse", Serve);
        }
    }

    private unsafe void Serve()
    {
        const int page = ContentOperations.Alignment;

        // The data of reads and writes starts at a page boundary, as direct I/O requires. The buffer lives as long as the process.
        var data = (byte*)NativeMemory.AlignedAlloc(FuseMount.MaxTransferBytes + (2 * page), page) + page;
        var request = data - sizeof(InHeader) - sizeof(TransferIn);
        var readReply = new Span<byte>(data - FuseMount.HeaderBytes, FuseMount.HeaderBytes + FuseMount.MaxTransferBytes);
        var handler = new RequestHandler(this, mount, nodes, outbox);
        while (mount.Receive(request, FuseMount.MaxTransferBytes + page) is > 0 and var length)
        {
            if (Interlocked.Decrement(ref _idleThreads) == 0)
            {
                Start();
            }

            handler.Handle(new ReadOnlySpan<byte>(request, length), readReply);
            Interlocked.Increment(ref _idleThreads);
        }

        Unmounted.Set();
    }
}
