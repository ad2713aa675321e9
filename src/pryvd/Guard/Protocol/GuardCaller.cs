using System.Runtime.InteropServices;
using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Guard.Native;

namespace Pryvd.Guard.Protocol;

/// <summary>
/// One client connection to the socket of the guard process. Its operations never block. A client that does not read its messages
/// is disconnected.
/// </summary>
internal sealed class GuardCaller(int descriptor) : IDisposable
{
    private const int MaxUnreadBytes = 4 << 20;
    private const int NoSignal = 0x4000;

    private readonly Queue<byte[]> _out = new();
    private byte[] _in = new byte[4 << 10];
    private int _received;
    private int _sent;
    private int _unread;

    public int Descriptor => descriptor;

    /// <summary>Whether the caller is notified when a supervised process exits.</summary>
    public bool Watches { get; set; }

    public bool HasMore => _out.Count > 0;

    /// <summary>Returns the complete requests that have arrived.</summary>
    /// <exception cref="GuardException">The caller disconnected or sent invalid data.</exception>
    public IReadOnlyList<GuardRequest> Receive()
    {
        Fill();
        var requests = new List<GuardRequest>();
        var at = 0;
        while (
            GuardFrames.LengthAt(_in.AsSpan(at, _received - at)) is { } length
            && _received - at >= GuardFrames.HeaderBytes + length
        )
        {
            requests.Add(Parse(_in.AsSpan(at + GuardFrames.HeaderBytes, length)));
            at += GuardFrames.HeaderBytes + length;
        }

        _in.AsSpan(at, _received - at).CopyTo(_in);
        _received -= at;
        return requests;
    }

    /// <exception cref="GuardException">The caller is not reading its messages.</exception>
    public void Send(GuardReply reply)
    {
        var frame = GuardFrames.Encode(reply);
        _unread += frame.Length;
        if (_unread > MaxUnreadBytes && _out.Count > 0)
        {
            throw new GuardException($"The caller has not read {_unread} bytes of replies.");
        }

        _out.Enqueue(frame);
        Flush();
    }

    /// <summary>Sends as much queued data as the socket accepts.</summary>
    /// <exception cref="GuardException">The caller disconnected.</exception>
    public void Flush()
    {
        while (_out.TryPeek(out var frame))
        {
            var sent = Sys.Send(descriptor, in frame[_sent], frame.Length - _sent, NoSignal);
            if (sent < 0)
            {
                RequireWouldBlock();
                return;
            }

            _sent += (int)sent;
            if (_sent == frame.Length)
            {
                _out.Dequeue();
                _unread -= frame.Length;
                _sent = 0;
            }
        }
    }

    public void Dispose() => _ = Sys.Close(descriptor);

    private static GuardRequest Parse(ReadOnlySpan<byte> message)
    {
        try
        {
            return GuardRequest.Parser.ParseFrom(message);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new GuardException($"The caller sent an invalid request: {e.Message}", e);
        }
    }

    private static void RequireWouldBlock()
    {
        if (Marshal.GetLastPInvokeError() is not (Sys.WouldBlock or Sys.Interrupted))
        {
            throw new GuardException($"The caller disconnected: {Sys.LastError()}.");
        }
    }

    // Reads from the socket only once per poll, so that one busy client cannot delay the others.
    private void Fill()
    {
        if (_received == _in.Length)
        {
            Array.Resize(ref _in, Math.Min(_in.Length * 2, GuardFrames.HeaderBytes + GuardFrames.MaxMessageBytes));
        }

        var chunk = new byte[_in.Length - _received];
        var length = Sys.Read(descriptor, chunk, chunk.Length);
        if (length == 0)
        {
            throw new GuardException("The caller closed the connection.");
        }

        if (length < 0)
        {
            RequireWouldBlock();
            return;
        }

        chunk.AsSpan(0, (int)length).CopyTo(_in.AsSpan(_received));
        _received += (int)length;
    }
}
