using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.ComponentModel;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Benchmarks.Load.Polling;

/// <summary>
/// One thread that reads many sockets with epoll. .NET's socket engine wakes a thread-pool thread for each event and makes one
/// extra failing read before each wait. With many small requests, that overhead cost more than the requests.
/// </summary>
internal sealed unsafe class PollThread : IDisposable
{
    private const int Readable = 0x1;
    private const int PeerClosed = 0x2000;
    private const int MaxEvents = 256;

    /// <summary>Layout of struct epoll_event, which is packed only on x86-64.</summary>
    private static readonly (int Bytes, int Data) Item =
        RuntimeInformation.ProcessArchitecture == Architecture.X64 ? (12, 4) : (16, 8);

    private readonly SafeFileHandle _poll = new(Checked(Libc.CreatePoll(Libc.CloseOnExec)), ownsHandle: true);
    private readonly SafeFileHandle _stop = new(
        Checked(Libc.CreateEvent(0, Libc.CloseOnExec | Libc.NonBlocking)),
        ownsHandle: true
    );
    private readonly ConcurrentDictionary<long, IPolled> _polled = new();
    private readonly Thread _thread;
    private readonly Action<Action> _runBatch;
    private readonly Action<Exception> _failed;
    private long _number;

    /// <param name="name">The thread's name.</param>
    /// <param name="runBatch">Wraps the action that reads all ready sockets in one batch.</param>
    /// <param name="failed">Called with the exception that ended one reader. The other readers continue.</param>
    public PollThread(string name, Action<Action> runBatch, Action<Exception> failed)
    {
        (_runBatch, _failed) = (runBatch, failed);
        Watch(_stop, 0);
        _thread = new Thread(Run) { Name = name, IsBackground = true };
        _thread.Start();
    }

    /// <summary>Polls the socket until its reader ends.</summary>
    public void Add(IPolled polled)
    {
        var number = Interlocked.Increment(ref _number);
        _polled[number] = polled;
        try
        {
            Watch(polled.Socket, number);
        }
        catch (Exception failure) when (failure is Win32Exception or ObjectDisposedException)
        {
            _polled.TryRemove(number, out _);
            polled.End();
        }
    }

    /// <summary>Stops the thread and ends all readers.</summary>
    public void Dispose()
    {
        long one = 1;
        _ = Libc.Write(_stop, (byte*)&one, sizeof(long));
        _thread.Join();
        foreach (var number in _polled.Keys)
        {
            End(number);
        }

        _stop.Dispose();
        _poll.Dispose();
    }

    private void Run()
    {
        var events = stackalloc byte[MaxEvents * Item.Bytes];
        var (list, count, isStopped) = ((nint)events, 0, false);
        Action readAll = () =>
        {
            // More sockets may have become ready during the reads. Handle them in the same batch.
            for (var read = 0; count > 0 && !isStopped && read < MaxEvents; count = Wait((byte*)list, 0))
            {
                isStopped = !Read((byte*)list, count);
                read += count;
            }
        };
        while (!isStopped)
        {
            count = Wait((byte*)list, Timeout.Infinite);
            _runBatch(readAll);
        }
    }

    private int Wait(byte* events, int timeoutMs)
    {
        var count = Libc.WaitPoll(_poll, events, MaxEvents, timeoutMs);
        return count >= 0 || Marshal.GetLastPInvokeError() == Libc.Interrupted ? count : throw new Win32Exception();
    }

    /// <summary>Returns false if the thread was asked to stop.</summary>
    private bool Read(byte* events, int count)
    {
        for (var i = 0; i < count; i++)
        {
            var number = BinaryPrimitives.ReadInt64LittleEndian(
                new ReadOnlySpan<byte>(events + (i * Item.Bytes) + Item.Data, sizeof(long))
            );
            if (number == 0)
            {
                return false;
            }

            if (_polled.TryGetValue(number, out var polled) && !Receive(polled))
            {
                End(number);
            }
        }

        return true;
    }

    /// <summary>Catches all exceptions, so that bad data on one socket cannot end the shared thread.</summary>
    private bool Receive(IPolled polled)
    {
        try
        {
            return polled.Receive();
        }
        catch (Exception exception)
        {
            _failed(exception);
            return false;
        }
    }

    private void End(long number)
    {
        if (_polled.TryRemove(number, out var polled))
        {
            // Closing the socket removes it from the epoll set.
            polled.End();
        }
    }

    private void Watch(SafeHandle file, long number)
    {
        var item = stackalloc byte[Item.Bytes];
        BinaryPrimitives.WriteInt32LittleEndian(new Span<byte>(item, sizeof(int)), Readable | PeerClosed);
        BinaryPrimitives.WriteInt64LittleEndian(new Span<byte>(item + Item.Data, sizeof(long)), number);
        Checked(Libc.ControlPoll(_poll, Libc.Add, file, item));
    }

    private static int Checked(int result) => result >= 0 ? result : throw new Win32Exception();
}
