using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Threading.Channels;
using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Guard.Native;
using Pryvd.Guard.Protocol;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// One connection to the guard process. The connection carries concurrent calls, whose replies may arrive in any order, and
/// notifications of process exits. When the connection is lost, all pending calls fail and the connection is not reopened.
/// </summary>
internal sealed class GuardConnection : IAsyncDisposable
{
    private const int MaxConcurrentCalls = 256;
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    private readonly NetworkStream _stream;
    private readonly ConcurrentDictionary<ulong, TaskCompletionSource<GuardReply>> _calls = [];
    private readonly Channel<GuardRun> _ends = Channel.CreateUnbounded<GuardRun>(
        new UnboundedChannelOptions { SingleReader = true }
    );
    private readonly SemaphoreSlim _sending = new(1);
    private readonly SemaphoreSlim _callSlots = new(MaxConcurrentCalls);
    private readonly Task _receiving;
    private readonly int _pid;
    private ulong _lastId;
    private volatile bool _isLost;

    private GuardConnection(NetworkStream stream)
    {
        (_stream, _pid) = (stream, Mirror.Control.ControlConnection.PeerOf(stream.Socket));
        _receiving = ReceiveAsync();
    }

    public bool IsLost => _isLost;

    /// <summary>The protocol version of the guard process (its <see cref="GuardFrames.Version"/>).</summary>
    public uint Version { get; private set; }

    /// <summary>The pryvd version that the guard process runs.</summary>
    public string Release { get; private set; } = "";

    /// <summary>
    /// Process exits and container status changes, delivered after a watch request. Completes when the connection is lost.
    /// </summary>
    public ChannelReader<GuardRun> Ends => _ends.Reader;

    /// <summary>Returns null if nothing listens on the socket.</summary>
    /// <exception cref="DriverException">
    /// The process that listens on the socket is not a compatible pryvd guard process.
    /// </exception>
    public static async Task<GuardConnection?> TryOpenAsync(string path, CancellationToken ct)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), ct);
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }

        var connection = new GuardConnection(new NetworkStream(socket, ownsSocket: true));
        try
        {
            var reply = await connection.CallAsync(
                new GuardRequest { Hello = new GuardHello { Version = GuardFrames.Version } },
                ct
            );
            (connection.Version, connection.Release) = (reply.Welcome.Version, reply.Welcome.Release);
            return connection;
        }
        catch (GuardLostException)
        {
            // The guard process accepted the connection while it was exiting, so treat it as not running.
            await connection.DisposeAsync();
            return null;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    /// <exception cref="GuardLostException">The connection was lost; the call may have been carried out.</exception>
    /// <exception cref="DriverException">The guard process rejected the call or did not respond.</exception>
    public Task<GuardReply> CallAsync(GuardRequest request, CancellationToken ct) => CallAsync(request, TimeSpan.Zero, ct);

    /// <param name="duration">How long the request itself may take.</param>
    /// <inheritdoc cref="CallAsync(GuardRequest, CancellationToken)"/>
    public async Task<GuardReply> CallAsync(GuardRequest request, TimeSpan duration, CancellationToken ct)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(ct);
        timeout.CancelAfter(CallTimeout + duration);
        try
        {
            await _callSlots.WaitAsync(timeout.Token);
            try
            {
                return ThrowIfRejected(await SendAsync(request, timeout.Token));
            }
            finally
            {
                _callSlots.Release();
            }
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            var isKilled = TryKillGuard();
            throw new DriverException(
                $"The guard process has not answered within {(CallTimeout + duration).TotalSeconds} s. "
                    + (isKilled ? "It was killed, and is started again." : "Is its process stopped, or its disk hung?")
            );
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stream.DisposeAsync();
        await _receiving;
    }

    private static GuardReply ThrowIfRejected(GuardReply reply) =>
        reply.WhatCase == GuardReply.WhatOneofCase.Refusal
            ? throw new DriverException(reply.Refusal.Message)
            {
                IsEngineUnresponsive = reply.Refusal.EngineSilent,
                IsBusy = reply.Refusal.Busy,
            }
            : reply;

    /// <summary>
    /// A stopped guard starts nothing, and failovers on other nodes wait for it. A guard that is only slow, or waits for its disk,
    /// is left alone.
    /// </summary>
    private bool TryKillGuard() =>
        !_isLost
        && _pid > 0
        && ProcessTable.Find(_pid) is not null
        && ProcessTable.IsStopped(_pid)
        && Sys.Kill(_pid, PosixSignals.Kill) == 0;

    private async Task<GuardReply> SendAsync(GuardRequest request, CancellationToken ct)
    {
        request.Id = Interlocked.Increment(ref _lastId);
        var frame = GuardFrames.Encode(request);
        if (frame.Length > GuardFrames.MaxMessageBytes)
        {
            throw new DriverException(
                $"The request has {frame.Length} bytes, but the limit is {GuardFrames.MaxMessageBytes}: shorten its environment or its arguments."
            );
        }

        var answer = new TaskCompletionSource<GuardReply>(TaskCreationOptions.RunContinuationsAsynchronously);
        _calls[request.Id] = answer;
        try
        {
            await WriteAsync(frame, ct);
            return IsLost ? throw new GuardLostException() : await answer.Task.WaitAsync(ct);
        }
        finally
        {
            _calls.TryRemove(request.Id, out _);
        }
    }

    // Writes one frame. If the write is cancelled halfway, the connection is closed, because the guard process would read the
    // next message as the rest of this frame.
    private async Task WriteAsync(byte[] frame, CancellationToken ct)
    {
        await _sending.WaitAsync(ct);
        try
        {
            await _stream.WriteAsync(frame, CancellationToken.None).AsTask().WaitAsync(ct);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            _isLost = true;
            throw new GuardLostException();
        }
        catch (OperationCanceledException)
        {
            _isLost = true;
            await _stream.DisposeAsync();
            throw;
        }
        finally
        {
            _sending.Release();
        }
    }

    private async Task ReceiveAsync()
    {
        try
        {
            while (await ReadAsync() is { } reply)
            {
                Dispatch(reply);
            }
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or InvalidProtocolBufferException)
        {
            // The connection is lost. Pending calls are failed below.
        }

        // Marks the connection as lost before failing the pending calls, so that a caller that retries opens a new connection.
        _isLost = true;
        _ends.Writer.Complete();
        await _stream.DisposeAsync();
        foreach (var call in _calls.Values)
        {
            call.TrySetException(new GuardLostException());
        }
    }

    private void Dispatch(GuardReply reply)
    {
        if ((reply.Ended ?? reply.Changed) is { } run)
        {
            _ends.Writer.TryWrite(run);
        }
        else if (_calls.TryGetValue(reply.Id, out var call))
        {
            call.TrySetResult(reply);
        }
    }

    private async Task<GuardReply?> ReadAsync()
    {
        var header = new byte[GuardFrames.HeaderBytes];
        if (await _stream.ReadAtLeastAsync(header, header.Length, throwOnEndOfStream: false) < header.Length)
        {
            return null;
        }

        var length = BinaryPrimitives.ReadInt32LittleEndian(header);
        if (length is < 0 or > GuardFrames.MaxMessageBytes)
        {
            return null;
        }

        var body = new byte[length];
        await _stream.ReadExactlyAsync(body);
        return GuardReply.Parser.ParseFrom(body);
    }
}

/// <summary>The guard process has exited, or the connection to it was lost.</summary>
internal sealed class GuardLostException() : Exception("The connection to the guard process was lost.");
