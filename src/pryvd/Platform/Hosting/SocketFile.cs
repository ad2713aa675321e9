using System.Net.Sockets;
using System.Runtime.Versioning;

namespace Pryvd.Hosting;

/// <summary>
/// Manages the file of the local socket. A lock file next to it distinguishes a running daemon from a killed one that left its
/// socket behind. The socket is bound under a temporary name and renamed only after its mode and group are set. Its permissions
/// are therefore never too wide.
/// </summary>
[SupportedOSPlatform("linux")]
public sealed class SocketFile : IDisposable
{
    private const int Backlog = 512;
    private const UnixFileMode OwnerAndGroup =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite;

    private readonly LockFile _lockFile;
    private readonly string? _group;

    private SocketFile(string path, string? group, LockFile lockFile)
    {
        Path = path;
        _group = group;
        _lockFile = lockFile;
    }

    public string Path { get; }

    /// <summary>Locks the socket path, so that no other daemon serves it.</summary>
    /// <param name="group">The group whose members may connect. Null means the group pryvd, if it exists.</param>
    /// <exception cref="StartupException">Another daemon serves the socket, or the path is another kind of file.</exception>
    public static SocketFile Acquire(string path, string? group)
    {
        try
        {
            Directory.CreateDirectory(System.IO.Path.GetDirectoryName(path)!);
            RequireFree(path);
            return LockFile.TryAcquire(path + ".lock", out var holder) is { } lockFile
                ? new SocketFile(path, group, lockFile)
                : throw new StartupException(
                    $"The socket {path} is in use by another pryvd (pid {holder}). Stop that process, or use a different --socket."
                );
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException(
                $"The socket {path} cannot be created: {e.Message} Check that this user can write to the folder.",
                e
            );
        }
    }

    /// <summary>Creates a listening socket at <see cref="Path"/> with mode 0660. The caller owns it.</summary>
    /// <exception cref="StartupException">The socket cannot be bound, or its group cannot be set.</exception>
    public Socket Bind()
    {
        var temporary = Path + ".new";
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            File.Delete(temporary);
            socket.Bind(new UnixDomainSocketEndPoint(temporary));
            File.SetUnixFileMode(temporary, OwnerAndGroup);
            SocketGroup.Apply(temporary, _group);
            socket.Listen(Backlog);
            File.Move(temporary, Path, overwrite: true);
            return socket;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or SocketException or ArgumentException)
        {
            socket.Dispose();
            throw new StartupException($"The socket {Path} cannot be bound: {e.Message}", e);
        }
        catch (StartupException)
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Removes the socket and releases the lock.</summary>
    public void Dispose()
    {
        File.Delete(Path);
        _lockFile.Dispose();
    }

    private static void RequireFree(string path)
    {
        if (FileStat.FromPath(path) is { IsSocket: false })
        {
            throw new StartupException(
                $"{path} exists and is not a socket, so it was not replaced. Move it away, or set another --socket."
            );
        }
    }
}
