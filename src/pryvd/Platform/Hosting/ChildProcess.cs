using System.Diagnostics;
using System.Text;

namespace Pryvd.Hosting;

/// <summary>The standard streams of a child that become pipes. The others are inherited.</summary>
[Flags]
internal enum Pipes
{
    None = 0,
    Input = 1,
    Output = 2,
    Errors = 4,
    All = Input | Output | Errors,
}

/// <summary>The exit code of a child, and its output without surrounding white space.</summary>
internal sealed record ProcessResult(int ExitCode, string Output, string Errors);

/// <summary>
/// Starts, reads and stops the child processes of the daemon and the client. A program that cannot be started causes a
/// <see cref="System.ComponentModel.Win32Exception"/>. Instances are started by the guard instead.
/// </summary>
internal sealed record ChildProcess(params IReadOnlyList<string> Command)
{
    private const int InterruptSignal = 2;

    /// <summary>A process that waits for a hung disk does not exit even when it is killed.</summary>
    private static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(5);

    public string Folder { get; init; } = "";

    /// <summary>The Unix user to run as, or null for this process's own.</summary>
    public string? User { get; init; }

    /// <summary>Selects the variables of this process that the child gets.</summary>
    public Func<string, bool> InheritsVariable { get; init; } = _ => true;

    /// <summary>Further variables. The last value of a name counts.</summary>
    public IEnumerable<KeyValuePair<string, string>> Variables { get; init; } = [];

    public bool IgnoresCtrlCOnWindows { get; init; }

    /// <summary>Sends SIGINT, and kills the process if it has not exited after the grace period.</summary>
    public static async Task InterruptAsync(Process process, TimeSpan grace)
    {
        if (OperatingSystem.IsLinux() && !process.HasExited)
        {
            _ = Libc.Kill(process.Id, InterruptSignal);
            await WaitAsync(process, grace);
        }

        process.Kill();
        await WaitAsync(process, KillTimeout);
    }

    /// <summary>Starts the program for a caller that reads its pipes, and ends it.</summary>
    public Process Start(Pipes pipes)
    {
        var start = new ProcessStartInfo(Command[0], Command.Skip(1))
        {
            WorkingDirectory = Folder,
            UserName = User,
            RedirectStandardInput = pipes.HasFlag(Pipes.Input),
            RedirectStandardOutput = pipes.HasFlag(Pipes.Output),
            RedirectStandardError = pipes.HasFlag(Pipes.Errors),
            StandardInputEncoding = pipes.HasFlag(Pipes.Input) ? new UTF8Encoding(false) : null,
        };
        foreach (var name in start.Environment.Keys.Where(name => !InheritsVariable(name)).ToList())
        {
            start.Environment.Remove(name);
        }

        foreach (var (name, value) in Variables)
        {
            start.Environment[name] = value;
        }

        if (OperatingSystem.IsWindows())
        {
            start.CreateNewProcessGroup = IgnoresCtrlCOnWindows;
        }

        return Process.Start(start)!;
    }

    /// <summary>Runs the program to its end, without input.</summary>
    /// <param name="readOutput">Reads output that is too large for the result. If it throws, the program is killed.</param>
    public ProcessResult Run(Action<StreamReader>? readOutput = null)
    {
        using var process = Start(Pipes.All);
        process.StandardInput.Close();

        // Callers block threads of the pool, so the second pipe must not depend on another one.
        var errors = Task.Factory.StartNew(
            process.StandardError.ReadToEnd,
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        try
        {
            readOutput?.Invoke(process.StandardOutput);
            var output = process.StandardOutput.ReadToEnd();
            process.WaitForExit();
            return new ProcessResult(process.ExitCode, output.Trim(), errors.GetAwaiter().GetResult().Trim());
        }
        finally
        {
            process.Kill();
        }
    }

    /// <summary>Runs the program to its end, without input. A cancellation kills it.</summary>
    public async Task<ProcessResult> RunAsync(CancellationToken cancel)
    {
        using var process = Start(Pipes.All);
        process.StandardInput.Close();
        try
        {
            var texts = await Task.WhenAll(
                process.StandardOutput.ReadToEndAsync(cancel),
                process.StandardError.ReadToEndAsync(cancel)
            );
            await process.WaitForExitAsync(cancel);
            return new ProcessResult(process.ExitCode, texts[0].Trim(), texts[1].Trim());
        }
        finally
        {
            process.Kill();
        }
    }

    private static async Task WaitAsync(Process process, TimeSpan timeout)
    {
        using var deadline = new CancellationTokenSource(timeout);
        await process.WaitForExitAsync(deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
