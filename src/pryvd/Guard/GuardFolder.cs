using System.Text;
using Pryvd.Guard.Containers;
using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// The subfolder of the node's data folder that holds the files of the guard process. Only its owner can access it (mode 0700).
/// </summary>
internal sealed record GuardFolder(string Path)
{
    private const string Supervised = "supervised";
    private const int MaxPidBytes = 20;
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    public string LockPath => System.IO.Path.Combine(Path, "lock");

    public string LogPath => System.IO.Path.Combine(Path, "guard.log");

    /// <summary>The file from which the daemon reads the socket path of the guard process.</summary>
    public string AddressPath => System.IO.Path.Combine(Path, "address");

    public string DefaultSocket => System.IO.Path.Combine(Path, "socket");

    private string RunsPath => System.IO.Path.Combine(Path, "runs");

    private string PipesPath => System.IO.Path.Combine(Path, "pipes");

    private string MarkerPath => System.IO.Path.Combine(Path, "mark");

    public static GuardFolder In(string dataFolder) =>
        new(System.IO.Path.Combine(System.IO.Path.GetFullPath(dataFolder), "guard"));

    private string ContainersPath => System.IO.Path.Combine(Path, "containers");

    private string FrozenPath => System.IO.Path.Combine(Path, "held");

    private string UnitsPath => System.IO.Path.Combine(Path, "units");

    public void Create()
    {
        foreach (var folder in (string[])[Path, RunsPath, PipesPath, UnitsPath, ContainersPath, FrozenPath])
        {
            Directory.CreateDirectory(folder, OwnerOnly);
        }
    }

    public string RunFileOf(RunKey run) => System.IO.Path.Combine(RunsPath, run.FileName);

    public string PipesOf(RunKey run) => System.IO.Path.Combine(PipesPath, run.FileName);

    public string EnvironmentOf(RunKey run) => System.IO.Path.Combine(UnitsPath, run.FileName);

    /// <summary>The file that records how much of a container's output has been copied to the log.</summary>
    /// <param name="name">The file name of the run, or the name of a kept container.</param>
    public LogPosition PositionOf(string name) => new(System.IO.Path.Combine(ContainersPath, name), TimeProvider.System);

    public IEnumerable<string> EnvironmentFiles() => Directory.EnumerateFiles(UnitsPath);

    /// <summary>The file that lists the paused (SIGSTOP) processes of an instance, one per line.</summary>
    public string FrozenFileOf(RunKey instance) => System.IO.Path.Combine(FrozenPath, instance.FileName);

    public IEnumerable<string> FrozenFiles() => Directory.EnumerateFiles(FrozenPath);

    public IEnumerable<string> RunFiles() => Directory.EnumerateFiles(RunsPath);

    public IEnumerable<string> PipeFiles() => Directory.EnumerateFileSystemEntries(PipesPath);

    /// <summary>Returns the path of the socket on which the guard process listens while it is running.</summary>
    public string Address() => AddressLines() is [var address, ..] ? address : DefaultSocket;

    /// <summary>Whether the guard process last ran under a service manager such as systemd, which will restart it.</summary>
    public bool IsSupervised() => AddressLines() is [_, Supervised, ..];

    public void Announce(string socket, bool isSupervised) =>
        File.WriteAllLines(AddressPath, isSupervised ? [socket, Supervised] : [socket]);

    private string[] AddressLines() => File.Exists(AddressPath) ? File.ReadAllLines(AddressPath) : [];

    /// <summary>
    /// Returns the pid of the guard process that holds or last held this folder's lock. Empty if the folder was never locked.
    /// </summary>
    public string LockHolderPid()
    {
        // Open the lock file with a direct system call. A FileStream would try to lock the file, which fails while the guard
        // process holds the lock.
        var file = Sys.Open(LockPath, Sys.ReadOnly | Sys.CloseOnExec, 0);
        if (file < 0)
        {
            return "";
        }

        var pid = new byte[MaxPidBytes];
        var length = Sys.Read(file, pid, pid.Length);
        _ = Sys.Close(file);
        return Encoding.ASCII.GetString(pid, 0, (int)Math.Max(0, length)).Trim();
    }

    /// <summary>
    /// Returns this guard process's random id, creating it on first use. The id marks the processes that it starts, because
    /// several guards may run on one machine.
    /// </summary>
    public string GetOrCreateMarker()
    {
        if (File.Exists(MarkerPath) && File.ReadAllText(MarkerPath).Trim() is { Length: > 0 } marker)
        {
            return marker;
        }

        var created = Guid.NewGuid().ToString("N")[..12];
        File.WriteAllText(MarkerPath, created + "\n", Encoding.ASCII);
        return created;
    }
}
