using System.Collections;
using System.Runtime.InteropServices;
using Pryvd.Guard;
using Pryvd.Guard.Native;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// Starts the guard process, which supervises the instances. It is detached, so that it outlives the daemon and the terminal. If
/// systemd runs the guard as a unit, the daemon connects to that guard and never starts its own.
/// </summary>
/// <param name="pryvdCommand">
/// The command line that runs pryvd: the path of the executable, and any arguments that precede the subcommand.
/// </param>
internal sealed class GuardLauncher(IReadOnlyList<string> pryvdCommand, string dataDir)
{
    private const int StartTimeoutMs = 15_000;
    private static readonly string[] _setsid = ["/usr/bin/setsid", "/bin/setsid"];

    // .NET runtime settings that reduce the memory use of the guard process: one small heap and no background GC thread. The
    // sizes are hexadecimal. The native runtime ignores a size that starts with 0x.
    private static readonly string[] _lowMemorySettings =
    [
        "DOTNET_gcConcurrent=0",
        "DOTNET_GCHeapHardLimit=8000000",
        "DOTNET_GCgen0size=80000",
    ];

    /// <summary>Starts the guard process and waits until it is ready.</summary>
    /// <exception cref="DriverException">The guard process did not start.</exception>
    public Task StartAsync(CancellationToken ct) => Task.Run(Start, ct);

    private void Start()
    {
        var ends = new int[2];
        if (Sys.Pipe(ends, Sys.CloseOnExec) != 0)
        {
            throw new DriverException($"The guard process could not be started: {Sys.LastError()}.");
        }

        try
        {
            Spawn(ends[1]);
            _ = Sys.Close(ends[1]);
            RequireReady(FirstLineReader.Read(ends[0], StartTimeoutMs));
        }
        finally
        {
            _ = Sys.Close(ends[0]);
        }
    }

    // Starts the guard process through setsid, which forks and exits, so that the guard is not a child of this process. Only the
    // three standard file descriptors are inherited.
    private void Spawn(int outputFd)
    {
        if (_setsid.FirstOrDefault(File.Exists) is not { } setsid)
        {
            throw new DriverException(
                "The guard process could not be started: setsid is not installed on this machine. Install util-linux."
            );
        }

        using var action = new SpawnAction("/dev/null", outputFd, outputFd);
        using var arguments = new NativeStrings([
            setsid,
            "--fork",
            .. pryvdCommand,
            GuardOptions.Verb,
            GuardOptions.DataDirFlag,
            dataDir,
            GuardOptions.DetachFlag,
        ]);
        using var environment = new NativeStrings(
            Environment
                .GetEnvironmentVariables()
                .Cast<DictionaryEntry>()
                .Select(v => $"{v.Key}={v.Value}")
                .Concat(_lowMemorySettings)
        );
        if (action.Spawn(setsid, arguments, environment, out var pid) is var error && error != 0)
        {
            throw new DriverException($"The guard process could not be started: {Marshal.GetPInvokeErrorMessage(error)}.");
        }

        using var process = ProcessHandle.Open(pid);
        _ = process?.WaitForExit(StartTimeoutMs);
        process?.Reap();
    }

    private void RequireReady(string output)
    {
        if (output != GuardProcess.Ready)
        {
            throw new DriverException(
                output.Length > 0
                    ? output
                    : $"The guard process did not start within {StartTimeoutMs / 1000} s; see "
                        + $"{Path.Combine(dataDir, "guard", "guard.log")} for the cause."
            );
        }
    }
}
