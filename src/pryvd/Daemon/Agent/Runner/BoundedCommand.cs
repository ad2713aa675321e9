using System.Diagnostics;
using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Logs;
using Pryvd.Guard;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <param name="ExitCode">Null if the command was killed at its timeout.</param>
/// <param name="Output">Standard output, truncated at the limit.</param>
internal sealed record CommandOutcome(int? ExitCode, string Output)
{
    /// <summary>The last non-empty line of output, which usually explains a failure. Empty if there was no output.</summary>
    public string LastLine =>
        new string([
            .. (Output.Split('\n', '\r').LastOrDefault(line => !string.IsNullOrWhiteSpace(line)) ?? "").Where(letter =>
                !char.IsControl(letter)
            ),
        ]).Trim();
}

/// <summary>
/// Runs a short command of a component or plugin, with limits on its time and output. At the timeout, the command and all its
/// child processes are killed. The command runs through the process driver, or as a child of this daemon if no driver can run it.
/// </summary>
internal sealed record BoundedCommand(
    IReadOnlyList<string> Command,
    IReadOnlyDictionary<string, string> Environment,
    string Folder
)
{
    private static long _commands;

    private readonly string _marker = string.Create(
        CultureInfo.InvariantCulture,
        $"{System.Environment.ProcessId}.{Interlocked.Increment(ref _commands)}"
    );

    /// <summary>Time for reading the pipes after the command has ended.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The driver that runs the command. If null, the daemon runs the command directly.</summary>
    public IDriver? Driver { get; init; }

    /// <summary>The container to run the command in, or null to run it on the host.</summary>
    public (InstanceId Instance, long Run)? Inside { get; init; }

    /// <inheritdoc cref="CommandRequest.PrefersShell"/>
    public bool PrefersShell { get; init; }

    /// <summary>The Unix user to run as, or null for the daemon's own user.</summary>
    public string? User { get; init; }

    /// <summary>
    /// For a command with streamed input or output: releases its resources afterwards. If the command succeeded, the callback's
    /// exit code becomes the result.
    /// </summary>
    public Func<Task<(int ExitCode, string LastWords)>>? Release { get; init; }

    public required TimeSpan Timeout { get; init; }

    /// <summary>Maximum bytes of output to capture. 0 discards the output.</summary>
    public int MaxOutput { get; init; }

    /// <summary>Whether the returned output includes standard error.</summary>
    public bool IncludesStderr { get; init; }

    /// <summary>
    /// File that receives both output streams, truncated at <see cref="MaxOutput"/>. If null, standard output is returned.
    /// </summary>
    public string? OutputFile { get; init; }

    /// <summary>Redacts variable values in messages that quote the command or its output.</summary>
    public Redactor Redactor { get; init; } = Redactor.None;

    /// <summary>Set if messages must not quote the output.</summary>
    public WithheldOutput? Withheld { get; init; }

    private bool CapturesBothStreams => IncludesStderr || OutputFile is not null;

    /// <exception cref="System.ComponentModel.Win32Exception">The command cannot be started.</exception>
    /// <exception cref="DriverException">
    /// The command cannot be started, or the driver failed while the command was running.
    /// </exception>
    public async Task<CommandOutcome> RunAsync(CancellationToken cancel) =>
        (Driver is null ? null : await RunAsync(Driver, cancel)) ?? await RunAsChildAsync(cancel);

    /// <summary>Returns redacted output in the form in which it may be part of a message.</summary>
    public string Quote(string output) => output.Length > 0 && Withheld is not null ? Withheld.Store(output) : output;

    private async Task<CommandOutcome?> RunAsync(IDriver driver, CancellationToken cancel)
    {
        await using var captured = OpenCapture();
        using var output = MaxOutput > 0 ? new CommandOutput(captured, MaxOutput) : null;
        var path = output?.Path ?? NullDevice.Path;
        var request = new CommandRequest(
            [Inside is null ? Path.GetFullPath(Command[0]) : Command[0], .. Command.Skip(1)],
            Environment,
            Folder,
            User,
            (int)Timeout.TotalMilliseconds,
            path,
            CapturesBothStreams ? path : NullDevice.Path
        )
        {
            Inside = Inside,
            PrefersShell = PrefersShell,
        };
        CommandExit? end;
        try
        {
            end = await driver.RunAsync(request, cancel);
        }
        finally
        {
            await (output?.FinishAsync() ?? Task.CompletedTask);
        }

        return end is null ? null : new CommandOutcome(end.ExitCode, Text(captured));
    }

    private async Task<CommandOutcome> RunAsChildAsync(CancellationToken cancel)
    {
        using var process = Start();
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(Timeout);
        process.StandardInput.Close();
        await using var captured = OpenCapture();
        using var gate = new SemaphoreSlim(1);
        var reading = Task.WhenAll(
            DrainAsync(process.StandardOutput.BaseStream, captured, gate, timeout.Token),
            DrainAsync(process.StandardError.BaseStream, CapturesBothStreams ? captured : Stream.Null, gate, timeout.Token)
        );
        try
        {
            await process.WaitForExitAsync(timeout.Token);
            await AwaitDrainAsync(reading);
            await timeout.CancelAsync();
            return new CommandOutcome(process.ExitCode, Text(captured));
        }
        catch (OperationCanceledException)
        {
            await KillAsync(process, reading);
            cancel.ThrowIfCancellationRequested();
            return new CommandOutcome(null, Text(captured));
        }
    }

    /// <summary>
    /// Runs the command as a child of this daemon. Each given stream is closed when the process closes its own.
    /// </summary>
    /// <returns>The exit code, or null if the command was killed at its timeout.</returns>
    public async Task<int?> RunAsChildAsync(Stream input, Stream output, Stream errors, CancellationToken cancel)
    {
        using var process = Start();
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(Timeout);
        _ = PumpAsync(input, process.StandardInput.BaseStream, timeout.Token);
        var reading = Task.WhenAll(
            PumpAsync(process.StandardOutput.BaseStream, output, timeout.Token),
            PumpAsync(process.StandardError.BaseStream, errors, timeout.Token)
        );
        try
        {
            await process.WaitForExitAsync(timeout.Token);
            await reading.WaitAsync(timeout.Token);
            return process.ExitCode;
        }
        catch (OperationCanceledException)
        {
            await KillAsync(process, reading);
            cancel.ThrowIfCancellationRequested();
            return null;
        }
        finally
        {
            await timeout.CancelAsync();
        }
    }

    private static async Task PumpAsync(Stream from, Stream to, CancellationToken cancel)
    {
        await using (from)
        await using (to)
        {
            try
            {
                await from.CopyToAsync(to, cancel);
            }
            catch (Exception end) when (end is IOException or OperationCanceledException)
            {
                // One of the two streams was closed, or the copy was cancelled. Both streams are disposed, so that the other side
                // also sees the end of the stream.
            }
        }
    }

    private Process Start() =>
        new ChildProcess(Command)
        {
            Folder = Folder,
            User = User,
            InheritsVariable = _ => false,
            Variables = [.. Environment, new(MarkedCommands.Variable, _marker)],
        }.Start(Pipes.All);

    private async Task KillAsync(Process process, Task reading)
    {
        process.Kill(entireProcessTree: true);
        await process.WaitForExitAsync(CancellationToken.None);
        _ = MarkedCommands.Kill(line => line == $"{MarkedCommands.Variable}={_marker}");
        await AwaitDrainAsync(reading);
    }

    /// <summary>
    /// Waits briefly for the remaining output. The wait is limited because a leftover child process may keep the pipes open
    /// forever.
    /// </summary>
    private static async Task AwaitDrainAsync(Task reading)
    {
        await Task.WhenAny(reading, Task.Delay(DrainTimeout, TimeProvider.System));
        _ = reading.ContinueWith(static t => t.Exception, TaskScheduler.Default);
    }

    private Stream OpenCapture() => OutputFile is null ? new MemoryStream() : File.Create(OutputFile);

    /// <summary>Reads to the end so that the writer never blocks on a full pipe, and keeps the output up to the limit.</summary>
    private async Task DrainAsync(Stream from, Stream captured, SemaphoreSlim gate, CancellationToken cancel)
    {
        var buffer = new byte[8_192];
        for (int read; (read = await from.ReadAsync(buffer, cancel)) > 0; )
        {
            if (captured == Stream.Null)
            {
                continue;
            }

            await gate.WaitAsync(cancel);
            var fitting = (int)Math.Min(read, Math.Max(0, MaxOutput - captured.Length));
            await captured.WriteAsync(buffer.AsMemory(0, fitting), cancel);
            gate.Release();
        }
    }

    private static string Text(Stream captured) =>
        captured is MemoryStream memory ? System.Text.Encoding.UTF8.GetString(memory.ToArray()) : "";
}
