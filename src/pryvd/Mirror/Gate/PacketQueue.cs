using System.Buffers.Binary;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Sender;

namespace Pryvd.Mirror.Gate;

/// <summary>
/// The packets that wait to leave one network namespace. They stay in the kernel, which drops them while no process reads the queue.
/// </summary>
internal sealed unsafe class PacketQueue : IDisposable
{
    public const ushort Number = 7414;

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

    /// <summary>The ids of the last packet that has passed its barrier, and of the last one that has left. Ids wrap around.</summary>
    private uint _cleared,
        _released;

    private bool _isDisposed;

    /// <param name="socket">Belongs to the namespace. The queue shares it.</param>
    /// <param name="followLease">Is called on the queue's thread, also while no packets arrive.</param>
    public PacketQueue(Descriptor socket, Outbox outbox, Func<bool> hasLease, Action followLease)
    {
        const byte bind = 1;
        const byte withoutPayload = 1;
        const uint maxPackets = 1 << 16;
        const uint keepsLargeSegments = 4;
        const int socketLevel = 1;
        const int forceReceiveBuffer = 33;
        const int receiveTimeout = 20;
        var (request, bufferBytes) = (new NetlinkWriter(), 16 << 20);
        _ = Posix.setsockopt(socket.Number, socketLevel, forceReceiveBuffer, &bufferBytes, sizeof(int));
        request.Message(ConfigureMessage, 0, family: 0, Number, () =>
        {
            request.Bytes(1, [bind, 0, 0, 0]).Bytes(2, [0, 0, 0, 0, withoutPayload]).Numbers(3, maxPackets);
            request.Numbers(4, keepsLargeSegments).Numbers(5, keepsLargeSegments);
        });
        request.Run(socket, "opening a netfilter queue");
        var timeout = stackalloc long[] { 0, IdleIntervalMs * 1_000 };
        _ = Posix.setsockopt(socket.Number, socketLevel, receiveTimeout, timeout, 2 * sizeof(long));
        (_socket, _outbox, _hasLease, _followLease) = (socket.Share(), outbox, hasLease, followLease);
        Threads.Start("gate", Run);
    }

    public void Dispose()
    {
        const int noOperation = 1;
        using var gate = _gate.EnterScope();
        _isDisposed = true;

        // A message ends the reader's wait.
        _ = new NetlinkWriter().Message(noOperation, NetlinkWriter.Acknowledge, family: 0, resource: 0).TrySend(_socket);
    }

    private void Run()
    {
        const int waitForOne = 0x10000;
        const int idOffset = 24;
        var buffers = stackalloc byte[MessagesPerRead * MessageBytes];
        var ranges = stackalloc BufferRange[MessagesPerRead];
        var headers = stackalloc MessageHeader[MessagesPerRead];
        for (var index = 0; index < MessagesPerRead; index++)
        {
            ranges[index] = new BufferRange((nint)(buffers + (index * MessageBytes)), MessageBytes);
            headers[index] = new MessageHeader { Ranges = (nint)(ranges + index), RangeCount = 1 };
        }

        for (uint last = 0; TryRelease(_cleared, out var released); )
        {
            _followLease();
            if (released != last && !Posix.WaitUntilReadable(_socket, RetryIntervalMs))
            {
                continue;
            }

            // A failure is a timeout, or means that the kernel has dropped packets, as any network may.
            var (count, before) = (Posix.recvmmsg(_socket.Number, headers, MessagesPerRead, waitForOne, timeout: null), last);
            for (var index = 0; index < count; index++)
            {
                var message = buffers + (index * MessageBytes);
                last =
                    ((ushort*)message)[2] == PacketMessage
                        ? BinaryPrimitives.ReverseEndianness(*(uint*)(message + idOffset))
                        : last;
            }

            if (last != before)
            {
                Hold(last);
            }
        }

        _socket.Dispose();
    }

    private void Hold(uint packet) => _outbox.Hold(() => TryRelease(packet, out _));

    /// <summary>Lets all packets up to this one leave, now or once the lease allows it. Returns false after the queue was closed.</summary>
    private bool TryRelease(uint packet, out uint released)
    {
        const uint accept = 1;
        using var gate = _gate.EnterScope();
        _cleared = (int)(packet - _cleared) > 0 ? packet : _cleared;
        if (_cleared != _released && !_isDisposed && _hasLease())
        {
            var verdict = new NetlinkWriter();
            verdict.Message(BatchVerdictMessage, 0, family: 0, Number, () => verdict.Numbers(2, accept, _cleared));
            _released = verdict.TrySend(_socket) ? _cleared : _released;
        }

        released = _released;
        return !_isDisposed;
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
