using System.Runtime.InteropServices;

namespace Pryvd.Guard.Native;

/// <summary>Wraps posix_spawn with its attributes and file actions, which are freed on dispose.</summary>
internal sealed class SpawnAction : IDisposable
{
    private const string Library = "libc";

    // Buffer size for the posix_spawn structs, large enough for any C library. In glibc, the attributes take 336 bytes, the file
    // actions 80 and a signal set 128.
    private const int RecordBytes = 512;
    private const short DefaultSignals = 0x04;
    private const short SignalMask = 0x08;
    private const short NewSession = 0x80;

    private readonly nint _attributes = Marshal.AllocHGlobal(RecordBytes);
    private readonly nint _files = Marshal.AllocHGlobal(RecordBytes);

    /// <summary>
    /// Configures the child process to start in a new session, with no blocked signals, default signal actions, and only stdin,
    /// stdout and stderr open.
    /// </summary>
    public SpawnAction(string input, int output, int error)
    {
        Require(InitializeAttributes(_attributes));
        Require(InitializeFiles(_files));
        UseSignals();
        Require(AddOpen(_files, 0, input, Sys.ReadOnly, 0));
        Require(AddDuplicate(_files, output, 1));
        Require(AddDuplicate(_files, error, 2));
        CloseOthers();
    }

    /// <summary>Starts the process. Returns 0 on success, otherwise the error number.</summary>
    public int Spawn(string executable, NativeStrings arguments, NativeStrings environment, out int pid) =>
        Spawn(out pid, executable, _files, _attributes, arguments.Pointer, environment.Pointer);

    public void Dispose()
    {
        _ = DestroyFiles(_files);
        _ = DestroyAttributes(_attributes);
        Marshal.FreeHGlobal(_files);
        Marshal.FreeHGlobal(_attributes);
    }

    private static void Require(int error)
    {
        if (error != 0)
        {
            throw new GuardException($"Could not prepare to start the process: {Marshal.GetPInvokeErrorMessage(error)}.");
        }
    }

    private void UseSignals()
    {
        var signals = Marshal.AllocHGlobal(RecordBytes);
        _ = EmptySignals(signals);
        Require(SetMask(_attributes, signals));
        _ = FillSignals(signals);
        Require(SetDefaults(_attributes, signals));
        Marshal.FreeHGlobal(signals);
        Require(SetFlags(_attributes, DefaultSignals | SignalMask | NewSession));
    }

    // Closes all descriptors except stdin, stdout and stderr in the child process. This matters only for descriptors that this
    // process inherited, because the ones that it opens itself are close-on-exec. The libc function requires glibc 2.34.
    private void CloseOthers()
    {
        try
        {
            Require(AddCloseFrom(_files, 3));
        }
        catch (EntryPointNotFoundException)
        {
            return;
        }
    }

    [DllImport(Library, EntryPoint = "posix_spawn")]
    private static extern int Spawn(
        out int pid,
        [MarshalAs(UnmanagedType.LPUTF8Str)] string path,
        nint files,
        nint attributes,
        nint arguments,
        nint environment
    );

    [DllImport(Library, EntryPoint = "posix_spawnattr_init")]
    private static extern int InitializeAttributes(nint attributes);

    [DllImport(Library, EntryPoint = "posix_spawnattr_destroy")]
    private static extern int DestroyAttributes(nint attributes);

    [DllImport(Library, EntryPoint = "posix_spawnattr_setflags")]
    private static extern int SetFlags(nint attributes, short flags);

    [DllImport(Library, EntryPoint = "posix_spawnattr_setsigmask")]
    private static extern int SetMask(nint attributes, nint signals);

    [DllImport(Library, EntryPoint = "posix_spawnattr_setsigdefault")]
    private static extern int SetDefaults(nint attributes, nint signals);

    [DllImport(Library, EntryPoint = "posix_spawn_file_actions_init")]
    private static extern int InitializeFiles(nint files);

    [DllImport(Library, EntryPoint = "posix_spawn_file_actions_destroy")]
    private static extern int DestroyFiles(nint files);

    [DllImport(Library, EntryPoint = "posix_spawn_file_actions_addopen")]
    private static extern int AddOpen(
        nint files,
        int descriptor,
        [MarshalAs(UnmanagedType.LPUTF8Str)] string path,
        int flags,
        uint mode
    );

    [DllImport(Library, EntryPoint = "posix_spawn_file_actions_adddup2")]
    private static extern int AddDuplicate(nint files, int from, int to);

    [DllImport(Library, EntryPoint = "posix_spawn_file_actions_addclosefrom_np")]
    private static extern int AddCloseFrom(nint files, int from);

    [DllImport(Library, EntryPoint = "sigemptyset")]
    private static extern int EmptySignals(nint signals);

    [DllImport(Library, EntryPoint = "sigfillset")]
    private static extern int FillSignals(nint signals);
}
