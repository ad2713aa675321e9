using System.Buffers.Binary;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Sender;

namespace Pryvd.Mirror.Gate;

/// <summary>
/// The packets that wait to leave one network namespace. They stay in the kernel, which drops them while no process reads the queue.
/// </summary>
internal sealed unsafe class PacketQueue : IDisposable
{
    /// <summary>Gets each packet, which either leaves at once or gets a <see cref="HoldMark"/>.</summary>
    public const ushort NewQueue = 7415;

    /// <summary>Gets the packets with such a mark. The rules of the previous release send every packet here.</summary>
    public const ushort HeldQueue = 7414;

    /// <summary>
    /// With segments of 64 KiB, this is 128 MiB. Further packets stay charged to their sockets, whose buffers stop the program.
    /// </summary>
    private const uint MaxDetachedPackets = 2048;

    private const int PacketMessage = 3 << 8;
    private const int ConfigureMessage = PacketMessage | 2;
    private const int BatchVerdictMessage = PacketMessage | 3;

    /// <summary>Nothing announces that a lease was renewed.</summary>
    private const int RetryIntervalMs = 20;

    /// <summary>Nor does anything announce its end. The standby takes over a second later at the earliest.</summary>
    private const int IdleIntervalMs = 500;

    private const int MessagesPerRead = 64;

    /// <summary>The rest of each message is cut off.</summary>
    private const int MessageBytes = 32;

    private readonly Lock _gate = new();
    private readonly Descriptor _socket;
    private readonly Outbox _outbox;
    private readonly Func<bool> _hasLease;
    private readonly Action _followLease;

    /// <summary>The ids of the last held packet that has passed its barrier, and of the last one that has left. Ids wrap around.</summary>
    private uint _cleared,
        _released;

    /// <summary>The id of the last held packet that the queue's thread has read.</summary>
    private uint _held;

    private bool _isDisposed;

    /// <param name="socket">Belongs to the namespace. The queue shares it.</param>
    /// <param name="followLease">Is called on the queue's thread, also while no packets arrive.</param>
    public PacketQueue(Descriptor socket, Outbox outbox, Func<bool> hasLease, Action followLease)
    {
        const int socketLevel = 1;
        const int forceReceiveBuffer = 33;
        const int receiveTimeout = 20;
        var bufferBytes = 16 << 20;
        _ = Posix.setsockopt(socket.Number, socketLevel, forceReceiveBuffer, &bufferBytes, sizeof(int));
        Bind(Bind(new NetlinkWriter(), HeldQueue), NewQueue).Run(socket, "opening a netfilter queue");
        var timeout = stackalloc long[] { 0, IdleIntervalMs * 1_000 };
        _ = Posix.setsockopt(socket.Number, socketLevel, receiveTimeout, timeout, 2 * sizeof(long));
        (_socket, _outbox, _hasLease, _followLease) = (socket.Share(), outbox, hasLease, followLease);
        Threads.Start("gate", Run);
    }

    /// <summary>The number of held packets.</summary>
    public uint Count
    {
        get
        {
            using var gate = _gate.EnterScope();
            return _held - _released;
        }
    }

    public void Dispose()
    {
        const int noOperation = 1;
        using var gate = _gate.EnterScope();
        _isDisposed = true;

        // A message ends the reader's wait.
        _ = new NetlinkWriter().Message(noOperation, NetlinkWriter.Acknowledge, family: 0, resource: 0).TrySend(_socket);
    }

    private static NetlinkWriter Bind(NetlinkWriter request, ushort queue)
    {
        const byte bind = 1;
        const byte withoutPayload = 1;
        const uint maxPackets = 1 << 16;
        const uint keepsLargeSegments = 4;
        return request.Message(ConfigureMessage, 0, family: 0, queue, () =>
        {
            request.Bytes(1, [bind, 0, 0, 0]).Bytes(2, [0, 0, 0, 0, withoutPayload]).Numbers(3, maxPackets);
            request.Numbers(4, keepsLargeSegments).Numbers(5, keepsLargeSegments);
        });
    }

    /// <summary>Returns the id of the last packet of a queue among the messages, or null.</summary>
    private static uint? FindLast(byte* messages, int count, ushort queue)
    {
        const int queueOffset = 18;
        const int idOffset = 24;
        for (var index = count - 1; index >= 0; index--)
        {
            var message = messages + (index * MessageBytes);
            if (
                ((ushort*)message)[2] == PacketMessage
                && BinaryPrimitives.ReverseEndianness(*(ushort*)(message + queueOffset)) == queue
            )
            {
                return BinaryPrimitives.ReverseEndianness(*(uint*)(message + idOffset));
            }
        }

        return null;
    }

    private void Run()
    {
        const int waitForOne = 0x10000;
        var buffers = stackalloc byte[MessagesPerRead * MessageBytes];
        var ranges = stackalloc BufferRange[MessagesPerRead];
        var headers = stackalloc MessageHeader[MessagesPerRead];
        for (var index = 0; index < MessagesPerRead; index++)
        {
            ranges[index] = new BufferRange((nint)(buffers + (index * MessageBytes)), MessageBytes);
            headers[index] = new MessageHeader { Ranges = (nint)(ranges + index), RangeCount = 1 };
        }

        for (var mayHaveUnreadHeld = false; TryRelease(_cleared); )
        {
            _followLease();
            if (Count > 0 && !Posix.WaitUntilReadable(_socket, RetryIntervalMs))
            {
                continue;
            }

            // A failure is a timeout, or means that the kernel has dropped packets, as any network may.
            var count = Posix.recvmmsg(_socket.Number, headers, MessagesPerRead, waitForOne, timeout: null);
            mayHaveUnreadHeld &= count == MessagesPerRead;
            if (FindLast(buffers, count, HeldQueue) is { } held)
            {
                Hold(_held = held);
            }

            if (FindLast(buffers, count, NewQueue) is { } packet)
            {
                // No packet may overtake a held one.
                var waiting = Count;
                if (waiting == 0 && !mayHaveUnreadHeld && _hasLease() && _outbox.TryPass())
                {
                    _ = TryAccept(NewQueue, packet);
                }
                else
                {
                    _ = TryAccept(NewQueue, packet, waiting < MaxDetachedPackets ? HoldMark.Detach : HoldMark.Hold);
                    mayHaveUnreadHeld = true;
                }
            }
        }

        _socket.Dispose();
    }

    private void Hold(uint packet) => _outbox.Hold(() => TryRelease(packet));

    /// <summary>Lets all held packets up to this one leave, now or once the lease allows it. Returns false after the queue was closed.</summary>
    private bool TryRelease(uint packet)
    {
        using var gate = _gate.EnterScope();
        _cleared = (int)(packet - _cleared) > 0 ? packet : _cleared;
        if (_cleared != _released && !_isDisposed && _hasLease() && TryAccept(HeldQueue, _cleared))
        {
            _released = _cleared;
        }

        return !_isDisposed;
    }

    /// <summary>Passes all packets of a queue up to this one on to the next chain. After a failure, the next call includes them.</summary>
    private bool TryAccept(ushort queue, uint packet, HoldMark? mark = null)
    {
        const uint accept = 1;
        var verdict = new NetlinkWriter();
        verdict.Message(BatchVerdictMessage, 0, family: 0, queue, () =>
        {
            verdict.Numbers(2, accept, packet);
            if (mark is not null)
            {
                verdict.Numbers(3, (uint)mark);
            }
        });
        return verdict.TrySend(_socket);
    }

    /// <summary>struct iovec.</summary>
    private readonly record struct BufferRange(nint Start, nint Length);

    /// <summary>struct mmsghdr.</summary>
    private readonly record struct MessageHeader(
        nint Address,
        long AddressLength,
        nint Ranges,
        long RangeCount,
        nint Control,
        long ControlLength,
        long Flags,
        long Length
    );
}
