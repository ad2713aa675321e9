using Microsoft.Win32.SafeHandles;
using Pryvd.Backup;
using Pryvd.Cli.Formatting;
using Pryvd.Hosting;
using Serilog.Events;

namespace Pryvd.Cli;

/// <summary>The streams, environment variables and clock of one command.</summary>
public sealed record Terminal
{
    private const int StandardError = 2;

    /// <summary>Standard output. On a terminal, control characters are escaped.</summary>
    public required TextWriter Out
    {
        get => OutIsTerminal ? new SafeWriter(Screen) : Screen;
        init => Screen = value;
    }

    /// <summary>
    /// Unescaped standard output, for the CLI's own colours and cursor movements. Untrusted text must pass through
    /// <see cref="Visible"/> first.
    /// </summary>
    internal TextWriter Screen { get; private init; } = TextWriter.Null;

    /// <summary>Standard output for binary data, or null if the output is a terminal.</summary>
    public Stream? Pipe { get; init; }

    public required TextWriter Error { get; init; }

    /// <summary>
    /// The priority prefix by which journald recognises error lines, or empty if standard error does not go to journald.
    /// </summary>
    public string ErrorPriority { get; init; } = "";

    public required Stream In { get; init; }

    /// <summary>Whether standard input is a terminal.</summary>
    public bool InIsTerminal { get; init; }

    /// <summary>Raw standard output for relaying a remote process's output, even to a terminal.</summary>
    public Stream OutBytes { get; init; } = Stream.Null;

    /// <summary>Raw standard error for relaying a remote process's output.</summary>
    public Stream ErrorBytes { get; init; } = Stream.Null;

    /// <summary>Whether standard output is a terminal. Only terminals get colours.</summary>
    public bool OutIsTerminal { get; init; }

    /// <summary>Whether the user can be prompted for an answer.</summary>
    public bool CanPrompt { get; init; }

    /// <summary>Columns of the terminal.</summary>
    public int Width { get; init; } = 80;

    /// <summary>Lines of the terminal.</summary>
    public int Height { get; init; } = 24;

    public Func<string, string?> Environment { get; init; } = _ => null;

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Opens a backup repository with the restic of this machine. Unlike the daemon, this works on every platform.</summary>
    public OpenBackupCatalog OpenBackups { get; init; } =
        (_, _) => throw new NotSupportedException("This command line has no access to backup repositories.");

    public TimeZoneInfo Zone { get; init; } = TimeZoneInfo.Utc;

    /// <summary>Whether colours are wanted: on a terminal, unless NO_COLOR is set.</summary>
    public bool Colours => OutIsTerminal && string.IsNullOrEmpty(Environment("NO_COLOR")) && Environment("TERM") != "dumb";

    public static Terminal ForCurrentProcess()
    {
        var pipe = Console.IsOutputRedirected ? Piped() : null;
        if (OperatingSystem.IsWindows())
        {
            WindowsConsole.Prepare();
        }

        return new()
        {
            Out = pipe is null ? new BestEffortWriter(Console.Out) : new StreamWriter(pipe) { AutoFlush = true },
            Pipe = pipe,
            Error = Console.IsErrorRedirected ? Console.Error : new BestEffortWriter(Console.Error),
            ErrorPriority = JournalFormatter.IsJournal(StandardError) ? JournalFormatter.PriorityOf(LogEventLevel.Error) : "",
            In = Console.OpenStandardInput(),
            InIsTerminal = !Console.IsInputRedirected,
            OutBytes = pipe ?? Console.OpenStandardOutput(),
            ErrorBytes = Console.OpenStandardError(),
            OutIsTerminal = pipe is null,
            CanPrompt = !Console.IsInputRedirected && !Console.IsErrorRedirected,
            Width = pipe is null ? Math.Max(40, Console.WindowWidth) : 80,
            Height = pipe is null ? Math.Max(10, Console.WindowHeight) : 24,
            Environment = System.Environment.GetEnvironmentVariable,
            Zone = TimeZoneInfo.Local,
        };
    }

    // Opens redirected standard output. A pipe is opened as a FileStream, because the console stream ignores a broken pipe and a
    // watch piped into `head` would never end. A regular file uses the console stream, because a FileStream would overwrite data
    // that other processes append.
    private static Stream Piped()
    {
        if (OperatingSystem.IsWindows())
        {
            return Console.OpenStandardOutput();
        }

        const int standardOutput = 1;
        var stream = new FileStream(new SafeFileHandle(standardOutput, ownsHandle: false), FileAccess.Write, bufferSize: 0);
        return stream.CanSeek ? Console.OpenStandardOutput() : stream;
    }
}
