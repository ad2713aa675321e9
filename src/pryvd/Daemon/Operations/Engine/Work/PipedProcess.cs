using System.Globalization;
using System.IO.Pipes;
using System.Text;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;

namespace Pryvd.Operations.Work;

/// <summary>The result of a piped process.</summary>
/// <param name="ExitCode">Null if the process was killed.</param>
/// <param name="StderrTail">The last part of the process's standard error, joined into one line.</param>
internal sealed record PipedProcessExit(int? ExitCode, string StderrTail);

/// <summary>
/// A process that is started like an instance, but with its standard streams piped to this daemon. The process is killed if the
/// code that reads or writes the pipes fails.
/// </summary>
/// <param name="driver">Starts the process. If null, the process runs as a direct child of this daemon.</param>
internal sealed class PipedProcess(BoundedCommand command, IDriver? driver)
{
    private const int MaxStderrTailLength = 300;

    /// <summary>
    /// Maximum length of buffered standard error. The buffer must be large enough for the whole value of a secret variable.
    /// Otherwise a secret in the output could not be redacted completely.
    /// </summary>
    private const int MaxBufferedLength = 8_192;

    private string _stderrTail = "";

    /// <param name="feed">Writes the standard input. The input is closed when the function returns.</param>
    /// <param name="drain">Reads the standard output to the end.</param>
    /// <param name="cancel">Kills the process and all its children.</param>
    /// <exception cref="DriverException">The process could not be started, or its exit status is unknown.</exception>
    public async Task<PipedProcessExit> RunAsync(
        Func<Stream, CancellationToken, Task> feed,
        Func<Stream, CancellationToken, Task> drain,
        CancellationToken cancel
    )
    {
        if (command.Release is not { } release)
        {
            return await RunPipedAsync(feed, drain, cancel);
        }

        PipedProcessExit? end = null;
        try
        {
            end = await RunPipedAsync(feed, drain, cancel);
        }
        finally
        {
            var (code, stderrTail) = await release();
            end = end is { ExitCode: 0 } ? new PipedProcessExit(code, stderrTail) : end;
        }

        return end!;
    }

    private async Task<PipedProcessExit> RunPipedAsync(
        Func<Stream, CancellationToken, Task> feed,
        Func<Stream, CancellationToken, Task> drain,
        CancellationToken cancel
    )
    {
        await using var input = new AnonymousPipeServerStream(PipeDirection.Out);
        await using var output = new AnonymousPipeServerStream(PipeDirection.In);
        await using var errors = new AnonymousPipeServerStream(PipeDirection.In);

        // Create the request first, because it takes the child's pipe handles. The child's end of each pipe then stays open even
        // if this daemon closes its own end early.
        var request = CreateRequest(input, output, errors);
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var feeding = CancelOnFailureAsync(FeedAsync(input, feed, lifetime.Token), lifetime);
        var reading = Task.WhenAll(
            CancelOnFailureAsync(drain(output, lifetime.Token), lifetime),
            ReadStderrTailAsync(errors, lifetime.Token)
        );
        try
        {
            var end = (driver is null ? null : await driver.RunAsync(request, lifetime.Token))
                ?? new CommandExit(
                    await command.RunAsChildAsync(ClientEnd(input), ClientEnd(output), ClientEnd(errors), lifetime.Token)
                );

            // The process has exited. Close this daemon's copies of the process's pipe handles, so that the readers see end of
            // file.
            Release(input, output, errors);
            await reading;
            var isHidden = end.ExitCode == 0 && command.Withheld is not null;
            return new PipedProcessExit(end.ExitCode, isHidden ? "" : command.Quote(_stderrTail));
        }
        finally
        {
            Release(input, output, errors);
            await lifetime.CancelAsync();
            await Task.WhenAll(feeding, reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static void Release(params ReadOnlySpan<AnonymousPipeServerStream> pipes)
    {
        foreach (var pipe in pipes)
        {
            pipe.DisposeLocalCopyOfClientHandle();
        }
    }

    /// <summary>Opens the child's end of a pipe. Used when the process runs as a direct child of this daemon.</summary>
    private static AnonymousPipeClientStream ClientEnd(AnonymousPipeServerStream pipe) =>
        new(pipe.CanWrite ? PipeDirection.In : PipeDirection.Out, pipe.ClientSafePipeHandle);

    private CommandRequest CreateRequest(
        AnonymousPipeServerStream input,
        AnonymousPipeServerStream output,
        AnonymousPipeServerStream errors
    ) =>
        new(
            command.Command,
            command.Environment,
            command.Folder,
            command.User,
            (int)command.Timeout.TotalMilliseconds,
            PathOf(output),
            PathOf(errors)
        )
        {
            Inside = command.Inside,
            Input = PathOf(input),
        };

    /// <summary>Returns the path through which another process opens its end of a pipe.</summary>
    public static string PathOf(AnonymousPipeServerStream pipe) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"/proc/{Environment.ProcessId}/fd/{pipe.ClientSafePipeHandle.DangerousGetHandle()}"
        );

    private static async Task FeedAsync(
        AnonymousPipeServerStream input,
        Func<Stream, CancellationToken, Task> feed,
        CancellationToken cancel
    )
    {
        try
        {
            await feed(input, cancel);
        }
        catch (IOException)
        {
            // The process has stopped reading. Its exit status gives the reason.
        }

        await input.DisposeAsync();
    }

    /// <summary>Kills the process if transferring its input or output fails.</summary>
    private static async Task CancelOnFailureAsync(Task transfer, CancellationTokenSource lifetime)
    {
        try
        {
            await transfer;
        }
        catch
        {
            await lifetime.CancelAsync();
            throw;
        }
    }

    private async Task ReadStderrTailAsync(Stream errors, CancellationToken cancel)
    {
        using var lines = new StreamReader(errors, Encoding.UTF8);
        var buffered = "";
        var buffer = new char[1_024];
        for (int read; (read = await lines.ReadAsync(buffer, cancel)) > 0; )
        {
            buffered = string.Concat(buffered, buffer.AsSpan(0, read));
            buffered = buffered[Math.Max(0, buffered.Length - MaxBufferedLength)..];
        }

        var text = command.Redactor.Redact(buffered).Trim().ReplaceLineEndings(" ");
        _stderrTail = text[Math.Max(0, text.Length - MaxStderrTailLength)..];
    }
}
