using Pryvd.Mirror.Files;
using Pryvd.Mirror.Gate;
using Pryvd.Mirror.Sender;

namespace Pryvd.Mirror.Fuse;

/// <summary>The threads that take requests from the kernel. Another one starts whenever all are busy, and unneeded ones end.</summary>
internal sealed class FuseServer(FuseMount mount, NodeTable nodes, Outbox outbox, ProjectGate gate)
{
    /// <summary>Asynchronous reads and writes must leave threads for the calls that programs wait for.</summary>
    public const ushort MaxBackgroundRequests = MaxThreads * 3 / 4;

    private const int MaxThreads = 32;
    private const int BufferBytes = FuseMount.MaxTransferBytes + (2 * ContentOperations.Alignment);
    private const int MinIdleThreads = 2;
    private const int SurplusTimeoutMs = 3_000;

    private int _threads;
    private int _idleThreads;
    private long _allBusyAtMs;

    public ManualResetEventSlim Unmounted { get; } = new();

    /// <summary>The features that both the kernel and the mirror support.</summary>
    public InitFlags Features { get; set; }

    public void Start()
    {
        Volatile.Write(ref _allBusyAtMs, Environment.TickCount64);
        if (Interlocked.Increment(ref _threads) > MaxThreads)
        {
            Interlocked.Decrement(ref _threads);
            return;
        }

        Interlocked.Increment(ref _idleThreads);
        Threads.Start("fuse", Serve);
    }

    private unsafe void Serve()
    {
        const int page = ContentOperations.Alignment;

        // The data of reads and writes starts at a page boundary, as direct I/O requires.
        var buffer = Posix.MapMemory(BufferBytes);
        var data = buffer + page;
        var request = data - sizeof(InHeader) - sizeof(TransferIn);
        var readReply = new Span<byte>(data - FuseMount.HeaderBytes, FuseMount.HeaderBytes + FuseMount.MaxTransferBytes);
        var handler = new RequestHandler(this, mount, nodes, outbox, gate);
        while (mount.Receive(request, FuseMount.MaxTransferBytes + page) is > 0 and var length)
        {
            if (Interlocked.Decrement(ref _idleThreads) == 0)
            {
                Start();
            }

            handler.Handle(new ReadOnlySpan<byte>(request, length), readReply);

            // The writeback makes requests each second, so the threads of an idle mount get here too.
            if (
                Volatile.Read(ref _idleThreads) >= MinIdleThreads
                && Environment.TickCount64 - Volatile.Read(ref _allBusyAtMs) > SurplusTimeoutMs
            )
            {
                _ = Posix.munmap(buffer, BufferBytes);
                Interlocked.Decrement(ref _threads);
                return;
            }

            Interlocked.Increment(ref _idleThreads);
        }

        Unmounted.Set();
    }
}
