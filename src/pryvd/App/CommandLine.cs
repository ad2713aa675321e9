using System.CommandLine;
using System.Runtime.InteropServices;
using Pryvd.Backup;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli;

/// <summary>
/// Parses and runs a command and returns its exit code. Every failure is reported as a message, never as a stack trace.
/// </summary>
public static class CommandLine
{
    // Response files are disabled, because 'var set' uses '@' to read a value from a file.
    private static readonly ParserConfiguration _parser = new() { ResponseFileTokenReplacer = null };

    /// <summary>
    /// Runs a command in this process. The first SIGINT or SIGTERM cancels the command; the second terminates the process.
    /// </summary>
    public static async Task<int> Run(string[] args, DaemonEntryPoints? entryPoints)
    {
        using var stop = new CancellationTokenSource();
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, signal => Stop(signal, stop));
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal => Stop(signal, stop));
        return await Run(args, Terminal.ForCurrentProcess(), entryPoints, stop.Token);
    }

    /// <summary>Runs a command with the given streams.</summary>
    /// <param name="entryPoints">
    /// The functions that run the daemon and the guard process (which supervises the instances). Null in the client-only build,
    /// which is for platforms that cannot run a daemon.
    /// </param>
    public static async Task<int> Run(
        IReadOnlyList<string> args,
        Terminal terminal,
        DaemonEntryPoints? entryPoints,
        CancellationToken stop
    )
    {
        try
        {
            var line = Synonyms.MarkShortForm(args, Synonyms.Translate(args));
            var parsed = CommandTree
                .Create(terminal with { OpenBackups = BackupCatalog.Open }, entryPoints, line.FirstOrDefault())
                .Parse(line, _parser);
            if (UsageError.In(parsed, line) is { } error)
            {
                return Report.Failure(terminal, error);
            }

            var streams = new InvocationConfiguration
            {
                Output = terminal.Out,
                Error = terminal.Error,
                EnableDefaultExceptionHandler = false,
                ProcessTerminationTimeout = null,
            };
            return await parsed.InvokeAsync(streams, stop);
        }
        catch (Exception e)
        {
            return Report.Failure(terminal, Failure.FromException(e));
        }
    }

    private static void Stop(PosixSignalContext signal, CancellationTokenSource stop)
    {
        signal.Cancel = !stop.IsCancellationRequested;
        stop.Cancel();
    }
}
