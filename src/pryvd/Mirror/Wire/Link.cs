using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Pryvd.Net;

namespace Pryvd.Mirror.Wire;

/// <summary>A TLS connection between a sender and a receiver. One thread receives, and any thread may send.</summary>
internal sealed class Link : IDisposable
{
    public const int MaxMessageBytes = 16 << 20;

    private const int SilenceTimeoutMs = 5_000;
    private const int ConnectTimeoutMs = 1_500;

    /// <summary>An incompatible protocol would get another name, so that the handshake picks one that both ends know.</summary>
    private static readonly SslApplicationProtocol Protocol = new("pryvd-mirror/1");

    private readonly Socket _socket;
    private readonly SslStream _stream;
    private readonly Lock _sending = new();
    private readonly ByteWriter _incoming = new();

    /// <summary>Shows whether another small message has arrived.</summary>
    private readonly byte[] _readAhead = new byte[16 << 10];

    private Memory<byte> _unread;

    private Link(Socket socket)
    {
        (socket.NoDelay, socket.ReceiveTimeout, socket.SendTimeout) = (true, SilenceTimeoutMs, 0);
        _socket = socket;
        _stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
    }

    /// <summary>The shortest round trip that the kernel has measured, which load does not inflate.</summary>
    public TimeSpan MinRoundTrip
    {
        get
        {
            const int tcpInfo = 11;
            const int minRttOffset = 148;
            Span<byte> info = stackalloc byte[minRttOffset + sizeof(uint)];
            _socket.GetRawSocketOption((int)ProtocolType.Tcp, tcpInfo, info);
            return TimeSpan.FromMicroseconds(BinaryPrimitives.ReadUInt32LittleEndian(info[minRttOffset..]));
        }
    }

    /// <summary>True only if <see cref="Receive"/> would not wait.</summary>
    public bool HasMessage =>
        _unread.Length >= sizeof(int) && _unread.Length - sizeof(int) >= BinaryPrimitives.ReadInt32LittleEndian(_unread.Span);

    /// <summary>The peer's certificate is compared, not validated, so no roots are loaded and nothing is downloaded.</summary>
    private static X509ChainPolicy OfflinePolicy =>
        new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };

    /// <summary>Whether an exception ends only the connection. Any other exception is a bug, and ends the process.</summary>
    public static bool IsFailure(Exception failure) =>
        failure
            is IOException
                or SocketException
                or AuthenticationException
                or InvalidDataException
                or OperationCanceledException;

    public static Link Connect(string host, int port, LinkKey key)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            TcpDialer.Connect(socket, host, port, TimeSpan.FromMilliseconds(ConnectTimeoutMs));
            var link = new Link(socket);
            link._stream.AuthenticateAsClient(
                new SslClientAuthenticationOptions
                {
                    TargetHost = key.Name,
                    EnabledSslProtocols = SslProtocols.Tls13,
                    ApplicationProtocols = [Protocol],
                    AllowTlsResume = false,
                    CertificateChainPolicy = OfflinePolicy,
                    LocalCertificateSelectionCallback = (_, _, _, _, _) => key.Certificate,
                    RemoteCertificateValidationCallback = (_, presented, _, _) => key.Matches(presented),
                }
            );
            return link;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <param name="findKey">Returns the key with a <see cref="LinkKey.Name"/>, or null.</param>
    public static (Link Link, LinkKey Key) Accept(Socket socket, Func<string?, LinkKey?> findKey)
    {
        var link = new Link(socket);
        LinkKey? key = null;
        link._stream.AuthenticateAsServer(
            new SslServerAuthenticationOptions
            {
                EnabledSslProtocols = SslProtocols.Tls13,
                ApplicationProtocols = [Protocol],
                AllowTlsResume = false,
                ClientCertificateRequired = true,
                CertificateChainPolicy = OfflinePolicy,
                ServerCertificateSelectionCallback = (_, name) =>
                {
                    key = findKey(name) ?? throw new AuthenticationException("no standby has the key that the caller named");
                    return key.Certificate;
                },
                RemoteCertificateValidationCallback = (_, presented, _, _) => key?.Matches(presented) == true,
            }
        );
        return (link, key!);
    }

    /// <summary>Starts a message for <see cref="Send"/>.</summary>
    public static ByteWriter Begin(MessageKind kind, ByteWriter? reused = null) =>
        (reused ?? new ByteWriter()).Clear().Write(0).Write(kind);

    public void Send(ByteWriter message)
    {
        BinaryPrimitives.WriteInt32LittleEndian(message.Written, message.Length - sizeof(int));
        lock (_sending)
        {
            _stream.Write(message.Written);
        }
    }

    /// <param name="body">Valid until the next call.</param>
    public MessageKind Receive(out ByteReader body)
    {
        Read(_incoming.Clear().Extend(sizeof(int)));
        var length = BinaryPrimitives.ReadInt32LittleEndian(_incoming.Written);
        if (length is < 1 or > MaxMessageBytes)
        {
            throw new InvalidDataException($"a message has an invalid length of {length} bytes");
        }

        Read(_incoming.Clear().Extend(length));
        body = new ByteReader(_incoming.Written);
        return body.Read<MessageKind>();
    }

    /// <summary>Makes the calls of all threads fail.</summary>
    public void Abort()
    {
        try
        {
            _socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
        {
            // The connection has ended already.
        }
    }

    public void Dispose() => _stream.Dispose();

    private void Read(Span<byte> target)
    {
        if (_unread.IsEmpty)
        {
            _unread = _readAhead.AsMemory(0, _stream.ReadAtLeast(_readAhead, 1));
        }

        var count = Math.Min(target.Length, _unread.Length);
        _unread.Span[..count].CopyTo(target);
        _unread = _unread[count..];
        _stream.ReadExactly(target[count..]);
    }
}
