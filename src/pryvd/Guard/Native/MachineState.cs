namespace Pryvd.Guard.Native;

/// <summary>Tells whether this machine is shutting down.</summary>
internal static class MachineState
{
    private const int TimeoutMs = 5_000;
    private const int FirstProcess = 1;
    private const string Systemd = "/run/systemd/system";
    private static readonly string[] _systemctlPaths = ["/usr/bin/systemctl", "/bin/systemctl"];

    /// <summary>
    /// True if systemd is powering off, halting, rebooting or running kexec. Also true if this process is PID 1 of a container,
    /// because its exit stops the container. False if the state cannot be determined.
    /// </summary>
    public static bool IsShuttingDown() =>
        Environment.ProcessId == FirstProcess
        || (
            Directory.Exists(Systemd)
            && _systemctlPaths.FirstOrDefault(File.Exists) is { } systemctl
            && QuerySystemState(systemctl) == "stopping"
        );

    // Uses systemctl, which can reach systemd without the system bus.
    private static string QuerySystemState(string systemctl)
    {
        var ends = new int[2];
        if (Sys.Pipe(ends, Sys.CloseOnExec) != 0)
        {
            return "";
        }

        try
        {
            using var action = new SpawnAction("/dev/null", ends[1], NullDevice.Descriptor);
            using var arguments = new NativeStrings([systemctl, "is-system-running"]);
            using var environment = new NativeStrings([]);
            var error = action.Spawn(systemctl, arguments, environment, out var pid);
            _ = Sys.Close(ends[1]);
            return error == 0 ? ReadOutput(pid, ends[0]) : "";
        }
        finally
        {
            _ = Sys.Close(ends[0]);
        }
    }

    private static string ReadOutput(int pid, int pipe)
    {
        using var process = ProcessHandle.Open(pid);
        var output = FirstLineReader.Read(pipe, TimeoutMs);
        _ = Sys.Kill(pid, PosixSignals.Kill);
        _ = process?.WaitForExit(TimeoutMs);
        process?.Reap();
        return output;
    }
}
