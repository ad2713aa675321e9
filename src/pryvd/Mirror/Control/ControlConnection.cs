using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Control;

/// <summary>A connection between the daemon and a mirror process. Each request and each reply is one line of JSON.</summary>
internal sealed class ControlConnection(Socket socket) : IDisposable
{
    private readonly StreamReader _reader = new(new NetworkStream(socket, ownsSocket: true));

    /// <summary>Returns null if the process is not running.</summary>
    public static ControlConnection? TryOpen(string path)
    {
        if (!File.Exists(path))
        {
            return null;
        }

        using var folder = Descriptor.OpenPath(Path.GetDirectoryName(path)!, Posix.Folder);
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { SendTimeout = 1_000 };
        try
        {
            socket.Connect(AddressOf(folder, path));
            return new ControlConnection(socket);
        }
        catch (SocketException failure)
        {
            socket.Dispose();
            var isAbsent = failure.SocketErrorCode is SocketError.ConnectionRefused or SocketError.AddressNotAvailable;
            return isAbsent ? null : throw new IOException($"{path} does not answer: {failure.Message}");
        }
    }

    /// <summary>The id of the process at the other end.</summary>
    public int Pid => PeerOf(socket);

    public static int PeerOf(Socket connected)
    {
        const int socketLevel = 1;
        const int peerCredentials = 17;
        Span<byte> credentials = stackalloc byte[12];
        connected.GetRawSocketOption(socketLevel, peerCredentials, credentials);
        return BitConverter.ToInt32(credentials);
    }

    /// <summary>The address of a socket has at most 107 bytes, so it refers to the folder by descriptor.</summary>
    public static UnixDomainSocketEndPoint AddressOf(Descriptor folder, string path) =>
        new($"/proc/self/fd/{folder.Number}/{Path.GetFileName(path)}");

    public void SetReadTimeout(TimeSpan timeout) => socket.ReceiveTimeout = (int)timeout.TotalMilliseconds;

    public Task<SenderStatus> CallAsync(SenderRequest request, CancellationToken cancel)
    {
        Write(request, ControlJson.Default.SenderRequest);
        return ReadAsync(ControlJson.Default.SenderStatus, cancel);
    }

    /// <exception cref="IOException">The request failed.</exception>
    public async Task<ReceiverReply> CallAsync(ReceiverRequest request, CancellationToken cancel)
    {
        Write(request, ControlJson.Default.ReceiverRequest);
        var reply = await ReadAsync(ControlJson.Default.ReceiverReply, cancel);
        return reply.Error is null ? reply : throw new IOException(reply.Error);
    }

    /// <summary>Returns null when the other end has closed the connection.</summary>
    public T? Read<T>(JsonTypeInfo<T> type)
        where T : class => _reader.ReadLine() is { } line ? JsonSerializer.Deserialize(line, type) : null;

    public void Write<T>(T message, JsonTypeInfo<T> type) =>
        _reader.BaseStream.Write([.. JsonSerializer.SerializeToUtf8Bytes(message, type), (byte)'\n']);

    public void Dispose() => _reader.Dispose();

    private async Task<T> ReadAsync<T>(JsonTypeInfo<T> type, CancellationToken cancel) =>
        await _reader.ReadLineAsync(cancel) is [.., '}'] line
            ? JsonSerializer.Deserialize(line, type)!
            : throw new IOException("the mirror's process has exited");
}
