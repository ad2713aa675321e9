using System.Text;
using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// Runs a cleanup script when the guard process dies for any reason. A helper shell (about 1 MB) blocks on a pipe that only the
/// guard process holds open, and runs the script when the pipe closes.
/// </summary>
internal sealed class CleanupShell : IDisposable
{
    private const string Shell = "/bin/sh";
    private const int FinishTimeoutMs = 1_000;

    private readonly int _pipe;

    private CleanupShell(int pipe, ProcessHandle process) => (_pipe, Process) = (pipe, process);

    /// <summary>The shell process. It exits early only if it is killed.</summary>
    public ProcessHandle Process { get; }

    /// <param name="script">
    /// The shell script. It must first read its standard input to the end. It runs with an empty environment.
    /// </param>
    /// <param name="name">The process name that operators see.</param>
    /// <param name="arguments">The script's arguments, starting at $1.</param>
    /// <exception cref="GuardException">The shell cannot be started.</exception>
    public static CleanupShell Start(string script, string name, params IEnumerable<string> arguments)
    {
        var ends = new int[2];
        if (Sys.Pipe(ends, Sys.CloseOnExec) != 0)
        {
            throw new GuardException($"A pipe could not be created: {Sys.LastError()}.");
        }

        try
        {
            using var action = new SpawnAction($"/proc/self/fd/{ends[0]}", NullDevice.Descriptor, NullDevice.Descriptor);
            using var argv = new NativeStrings([Shell, "-c", script, name, .. arguments]);
            using var environment = new NativeStrings([]);
            if (action.Spawn(Shell, argv, environment, out var pid) == 0 && ProcessHandle.Open(pid) is { } process)
            {
                return new CleanupShell(ends[1], process);
            }
        }
        finally
        {
            _ = Sys.Close(ends[0]);
        }

        _ = Sys.Close(ends[1]);
        throw new GuardException($"{Shell} could not be started.");
    }

    /// <summary>Sends a line to the shell in a single write, so that the shell never acts on a partial line.</summary>
    public void Write(string line)
    {
        var bytes = Encoding.ASCII.GetBytes(line + "\n");
        _ = Sys.Write(_pipe, bytes, bytes.Length);
    }

    /// <summary>
    /// Runs the cleanup script now, without ending the guard process, and waits for the helper shell to finish.
    /// </summary>
    public void Finish()
    {
        _ = Sys.Close(_pipe);
        _ = Process.WaitForExit(FinishTimeoutMs);
        Process.Reap();
        Process.Dispose();
    }

    /// <summary>Closes the pipe, which makes the shell run its cleanup.</summary>
    public void Dispose()
    {
        _ = Sys.Close(_pipe);
        Process.Dispose();
    }
}
