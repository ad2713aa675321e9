using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Grpc.Core;

namespace Benchmarks.Load.Wire;

/// <summary>
/// A minimal HTTP/2 and gRPC connection without TLS that carries one unary call at a time. A call takes one send and about one
/// receive, and neither blocks.
/// </summary>
/// <remarks>Headers and trailers are not decoded: a response with a message is a success, and one without is a failure. The
/// server's flow-control windows are ignored, because only one request is in flight at a time.</remarks>
internal sealed class UnaryConnection : IDisposable
{
    private const int PingBytes = 8;
    private const int MaxWindow = int.MaxValue;
    private const int FirstWindow = 65_535;
    private const int RefillAt = 1 << 30;

    private readonly Socket _socket;
    private byte[] _received = new byte[4 * 1024];
    private int _from;
    private int _to;
    private byte[] _message = new byte[1024];
    private int _messageBytes;
    private long _unreported;
    private int _stream = -1;

    /// <exception cref="RpcException">Nothing is listening at the endpoint.</exception>
    public UnaryConnection(EndPoint to)
    {
        var isUnix = to.AddressFamily == AddressFamily.Unix;
        _socket = new Socket(to.AddressFamily, SocketType.Stream, isUnix ? ProtocolType.Unspecified : ProtocolType.Tcp);
        try
        {
            if (!isUnix)
            {
                _socket.NoDelay = true;
            }

            _socket.Connect(to);
            SendPreface();
        }
        catch (Exception failure) when (failure is SocketException or RpcException)
        {
            _socket.Dispose();
            throw Unavailable(failure.Message);
        }
    }

    public SafeHandle Handle => _socket.SafeHandle;

    /// <exception cref="RpcException">The connection is broken and cannot be used again.</exception>
    public void Send(UnaryRequest request)
    {
        _stream += 2;
        _messageBytes = 0;
        SendAll(request.ForStream(_stream));
    }

    /// <summary>
    /// Reads the received data; call it only when data is available. Returns true if the response to the last request is
    /// complete.
    /// </summary>
    /// <exception cref="RpcException">The connection is broken and cannot be used again.</exception>
    public bool Receive()
    {
        ReceiveSome();
        var isEnded = false;
        while (_to - _from >= Frame.HeaderBytes)
        {
            var frame = Frame.Read(_received.AsSpan(_from));
            var frameBytes = Frame.HeaderBytes + frame.Length;
            if (_to - _from < frameBytes)
            {
                EnsureCapacity(frameBytes);
                break;
            }

            isEnded |= HandleFrame(frame, _received.AsSpan(_from + Frame.HeaderBytes, frame.Length));
            _from += frameBytes;
        }

        return isEnded;
    }

    /// <summary>Returns the message of a complete response. The bytes are valid until the next request.</summary>
    /// <exception cref="RpcException">The response has no message, because the call was rejected.</exception>
    public ReadOnlySpan<byte> Answer()
    {
        var length = _messageBytes < UnaryRequest.PrefixBytes ? -1 : BinaryPrimitives.ReadInt32BigEndian(_message.AsSpan(1));
        return _messageBytes == UnaryRequest.PrefixBytes + length && _message[0] == 0
            ? _message.AsSpan(UnaryRequest.PrefixBytes, length)
            : throw new RpcException(new Status(StatusCode.Unknown, "the call was refused, or half answered"));
    }

    public void Dispose() => _socket.Dispose();

    private static RpcException Unavailable(string reason) => new(new Status(StatusCode.Unavailable, reason));

    /// <summary>Sends the preface (RFC 9113, section 3.4), default settings and the maximum receive window.</summary>
    private void SendPreface()
    {
        SendAll("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8);
        SendFrame(new Frame(FrameType.Settings, 0, 0, 0), []);
        SendWindowUpdate(MaxWindow - FirstWindow);
    }

    /// <summary>Returns true if the frame completes the response.</summary>
    private bool HandleFrame(Frame frame, ReadOnlySpan<byte> payload)
    {
        if (frame.Stream != 0 && frame.Stream != _stream)
        {
            return false;
        }

        switch (frame.Type)
        {
            case FrameType.Data:
                HandleData(frame, payload);
                return frame.Has(Frame.EndStream);
            case FrameType.Headers:
                return frame.Has(Frame.EndStream);
            case FrameType.Settings when !frame.Has(Frame.Ack):
                SendFrame(new Frame(FrameType.Settings, Frame.Ack, 0, 0), []);
                return false;
            case FrameType.Ping when !frame.Has(Frame.Ack):
                SendFrame(new Frame(FrameType.Ping, Frame.Ack, 0, PingBytes), payload);
                return false;
            case FrameType.ResetStream or FrameType.GoAway:
                throw Unavailable($"the server ended the call ({frame.Type})");
            default:
                return false;
        }
    }

    private void HandleData(Frame frame, ReadOnlySpan<byte> payload)
    {
        if (frame.Has(Frame.Padded))
        {
            throw Unavailable("the server pads its frames; this client does not know how to take that");
        }

        if (_message.Length < _messageBytes + payload.Length)
        {
            Array.Resize(ref _message, 2 * (_messageBytes + payload.Length));
        }

        payload.CopyTo(_message.AsSpan(_messageBytes));
        _messageBytes += payload.Length;
        _unreported += payload.Length;
        if (_unreported >= RefillAt)
        {
            SendWindowUpdate((int)_unreported);
            _unreported = 0;
        }
    }

    private void SendWindowUpdate(int bytes)
    {
        Span<byte> increment = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(increment, bytes);
        SendFrame(new Frame(FrameType.WindowUpdate, 0, 0, sizeof(int)), increment);
    }

    private void SendFrame(Frame frame, ReadOnlySpan<byte> payload)
    {
        Span<byte> bytes = stackalloc byte[Frame.HeaderBytes + PingBytes];
        frame.Write(bytes);
        payload.CopyTo(bytes[Frame.HeaderBytes..]);
        SendAll(bytes[..(Frame.HeaderBytes + payload.Length)]);
    }

    private void SendAll(ReadOnlySpan<byte> bytes)
    {
        try
        {
            while (!bytes.IsEmpty)
            {
                bytes = bytes[_socket.Send(bytes)..];
            }
        }
        catch (SocketException failure)
        {
            throw Unavailable(failure.Message);
        }
    }

    private void ReceiveSome()
    {
        if (_from == _to)
        {
            (_from, _to) = (0, 0);
        }
        else if (_to == _received.Length)
        {
            EnsureCapacity(_to - _from + 1);
        }

        try
        {
            var more = _socket.Receive(_received.AsSpan(_to));
            _to += more > 0 ? more : throw Unavailable("the server closed the connection");
        }
        catch (SocketException failure)
        {
            throw Unavailable(failure.Message);
        }
    }

    /// <summary>Moves the unread bytes to the start of a buffer of at least the given size.</summary>
    private void EnsureCapacity(int bytes)
    {
        var target = _received.Length < bytes ? new byte[2 * bytes] : _received;
        _received.AsSpan(_from, _to - _from).CopyTo(target);
        (_received, _from, _to) = (target, 0, _to - _from);
    }
}
