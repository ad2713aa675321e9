using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// The named pipes for the stdout and stderr of an instance's process. The process also holds them open for reading, so it gets
/// no SIGPIPE if the guard process dies. Output waits in the pipes until the guard process restarts.
/// </summary>
internal sealed class OutputPipes : IDisposable
{
    private const uint OwnerOnly = 0b110_000_000;

    private readonly string _path;

    private OutputPipes(string path) => _path = path;

    /// <summary>
    /// The non-blocking descriptors from which the guard process reads the pipes. They are also open for writing, so that reads
    /// never return end of file.
    /// </summary>
    public int Output { get; private set; } = -1;

    public int Error { get; private set; } = -1;

    /// <summary>The child process's descriptors for the pipes; -1 after they have been passed to the process.</summary>
    public int OutputEnd { get; private set; } = -1;

    public int ErrorEnd { get; private set; } = -1;

    /// <param name="path">Base path, to which .out and .err are appended.</param>
    /// <exception cref="GuardException">The disk is full, or too many files are open.</exception>
    public static OutputPipes Create(string path)
    {
        var pipes = new OutputPipes(path);
        try
        {
            pipes.Output = CreatePipe(path + ".out");
            pipes.Error = CreatePipe(path + ".err");
            pipes.OutputEnd = Open(path + ".out", Sys.ReadWrite);
            pipes.ErrorEnd = Open(path + ".err", Sys.ReadWrite);
            return pipes;
        }
        catch (GuardException)
        {
            pipes.Remove();
            throw;
        }
    }

    /// <summary>
    /// Opens the output pipes of a process that a previous guard process started. Returns null if the pipes are missing.
    /// </summary>
    public static OutputPipes? Reopen(string path) =>
        File.Exists(path + ".out") && File.Exists(path + ".err")
            ? new OutputPipes(path)
            {
                Output = Open(path + ".out", Sys.ReadWrite | Sys.NonBlocking),
                Error = Open(path + ".err", Sys.ReadWrite | Sys.NonBlocking),
            }
            : null;

    /// <summary>Changes the owner, so that the user can reopen the pipes as /dev/stdout and /dev/stderr.</summary>
    public void Chown(SystemUser user)
    {
        if (Sys.ChangeOwner(OutputEnd, user.Uid, user.Gid) != 0 || Sys.ChangeOwner(ErrorEnd, user.Uid, user.Gid) != 0)
        {
            throw new GuardException($"The owner of the output pipes could not be changed to {user.Name}: {Sys.LastError()}.");
        }
    }

    public void CloseEnds()
    {
        (OutputEnd, ErrorEnd) = (Closed(OutputEnd), Closed(ErrorEnd));
    }

    /// <summary>Closes and deletes the pipes.</summary>
    public void Remove()
    {
        Dispose();
        RemoveFiles(_path);
    }

    public static void RemoveFiles(string path)
    {
        _ = Sys.Unlink(path + ".out");
        _ = Sys.Unlink(path + ".err");
    }

    public void Dispose()
    {
        CloseEnds();
        (Output, Error) = (Closed(Output), Closed(Error));
    }

    private static int CreatePipe(string path)
    {
        _ = Sys.Unlink(path);
        return Sys.MakePipe(path, OwnerOnly) == 0
            ? Open(path, Sys.ReadWrite | Sys.NonBlocking)
            : throw new GuardException(
                $"The pipe {path} could not be created: {Sys.LastError()}. Check the free space and free inodes on that disk."
            );
    }

    private static int Open(string path, int flags) =>
        Sys.Open(path, flags | Sys.CloseOnExec, 0) is var descriptor and >= 0
            ? descriptor
            : throw new GuardException(
                $"The pipe {path} could not be opened: {Sys.LastError()}. If too many files are open, raise LimitNOFILE of the guard."
            );

    private static int Closed(int descriptor)
    {
        if (descriptor >= 0)
        {
            _ = Sys.Close(descriptor);
        }

        return -1;
    }
}
