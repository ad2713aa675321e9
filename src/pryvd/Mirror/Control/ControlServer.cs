using System.Net.Sockets;
using System.Text.Json;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Control;

/// <summary>The local socket of a mirror process. A lock on the socket's folder keeps a second process from starting.</summary>
internal sealed class ControlServer
{
    private readonly Descriptor _folder;
    private readonly string _path;

    public ControlServer(string path)
    {
        (_path, _folder) = (path, Descriptor.OpenPath(Path.GetDirectoryName(path)!, Posix.Folder));
        if (!_folder.TryLock())
        {
            throw new IOException($"another process serves {path}");
        }
    }

    /// <summary>Serves each connection on a thread of its own, until the process exits.</summary>
    public void Start(Action<ControlConnection> serve)
    {
        File.Delete(_path);
        var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(ControlConnection.AddressOf(_folder, _path));
        Posix.Check(Posix.chmod(Posix.Text(_path), FolderCalls.PrivateFile), "chmod");
        listener.Listen();
        Threads.Start("control", () =>
        {
            while (true)
            {
                var socket = listener.Accept();
                Threads.Start("control", () => Serve(socket, serve));
            }
        });
    }

    private static void Serve(Socket socket, Action<ControlConnection> serve)
    {
        try
        {
            using var connection = new ControlConnection(socket);
            serve(connection);
        }
        catch (Exception failure) when (failure is IOException or JsonException)
        {
            MirrorLog.Write($"A request of the daemon failed: {failure.Message}");
        }
    }
}
