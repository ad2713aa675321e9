using System.Text;
using Pryvd.Cli;

namespace Pryvd.Tests.Cli;

/// <summary>Runs CLI commands in the test process.</summary>
internal sealed class CliRun(FakeDaemon? daemon)
{
    public Screen Out { get; } = new();

    public Screen Error { get; } = new();

    public byte[] Input { get; set; } = [];

    public bool CanPrompt { get; set; }

    public bool OutIsTerminal { get; set; }

    /// <summary>Receives output that is written as raw bytes.</summary>
    public MemoryStream? Pipe { get; set; }

    public int Width { get; set; } = 120;

    public TimeProvider Clock { get; set; } = TimeProvider.System;

    public Dictionary<string, string> Environment { get; } = [];

    public FakeSnapshots Snapshots { get; } = new();

    /// <summary>Whether to run as the client-only build, on a machine that cannot run a daemon.</summary>
    public bool IsClient { get; init; }

    public RunProbe Probe { get; } = new();

    public static async Task<CliRun> RunAsync(FakeDaemon? daemon, params string[] args)
    {
        var run = new CliRun(daemon);
        await run.ExecuteAsync(args);
        return run;
    }

    public int ExitCode { get; private set; }

    public async Task<int> ExecuteAsync(string[] args, CancellationToken stop = default)
    {
        if (daemon is not null)
        {
            Environment.TryAdd("PRYVD_SOCKET", daemon.Socket);
        }

        var terminal = new Terminal
        {
            Out = Out,
            Pipe = Pipe,
            Error = Error,
            In = new MemoryStream(Input),
            CanPrompt = CanPrompt,
            OutIsTerminal = OutIsTerminal,
            Width = Width,
            Clock = Clock,
            Environment = Environment.GetValueOrDefault,
        };
        return ExitCode = await CommandLine.Run(
            args,
            terminal,
            IsClient ? null : new DaemonEntryPoints(Probe.Run, _ => 0, Snapshots),
            stop
        );
    }

    public CliRun WithInput(string text)
    {
        Input = Encoding.UTF8.GetBytes(text);
        return this;
    }
}
