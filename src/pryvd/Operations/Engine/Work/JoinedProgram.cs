using System.Globalization;
using System.IO.Pipes;
using System.Text;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;

namespace Pryvd.Operations.Work;

/// <summary>The result of a piped process.</summary>
/// <param name="ExitCode">Null if the process was killed.</param>
/// <param name="LastWords">The end of its standard error, on one line.</param>
internal sealed record JoinedEnd(int? ExitCode, string LastWords);

/// <summary>
/// A process that is run like an instance, but with its standard streams piped to this daemon. It is killed if the other end of
/// the pipes fails.
/// </summary>
/// <param name="driver">Null to run it as a child of this process.</param>
internal sealed class JoinedProgram(BoundedCommand program, IDriver? driver)
{
    private const int MostLastWords = 300;

    /// <summary>Large enough to recognize the whole value of a variable, so that redaction leaves no part of it.</summary>
    private const int MostKept = 8_192;

    private string _lastWords = "";

    /// <param name="feed">Writes the standard input. The input is closed when the function returns.</param>
    /// <param name="drain">Reads the standard output to the end.</param>
    /// <param name="cancel">Kills the process and all its children.</param>
    /// <exception cref="DriverException">The process could not be started, or was lost.</exception>
    public async Task<JoinedEnd> RunAsync(Func<Stream, CancellationToken, Task> feed, Func<Stream, CancellationToken, Task> drain, CancellationToken cancel)
    {
        if (program.Release is not { } release)
        {
            return await JoinAsync(feed, drain, cancel);
        }

        JoinedEnd? end = null;
        try
        {
            end = await JoinAsync(feed, drain, cancel);
        }
        finally
        {
            var (code, words) = await release();
            end = end is { ExitCode: 0 } ? new JoinedEnd(code, words) : end;
        }

        return end!;
    }

    private async Task<JoinedEnd> JoinAsync(Func<Stream, CancellationToken, Task> feed, Func<Stream, CancellationToken, Task> drain, CancellationToken cancel)
    {
        await using var input = new AnonymousPipeServerStream(PipeDirection.Out);
        await using var output = new AnonymousPipeServerStream(PipeDirection.In);
        await using var errors = new AnonymousPipeServerStream(PipeDirection.In);

        // Get the handles first, so that the process's end of a pipe stays open even if our end is closed early.
        var order = OrderOf(input, output, errors);
        using var life = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var feeding = EndWithAsync(FeedAsync(input, feed, life.Token), life);
        var reading = Task.WhenAll(EndWithAsync(drain(output, life.Token), life), ReadLastWordsAsync(errors, life.Token));
        try
        {
            var end = (driver is null ? null : await driver.RunAsync(order, life.Token))
                ?? new CommandEnd(await program.RunHereAsync(Of(input), Of(output), Of(errors), life.Token));

            // The process has closed its handles by exiting. Closing our copies of them lets the readers reach the end of the
            // output.
            Release(input, output, errors);
            await reading;
            return new JoinedEnd(end.ExitCode, _lastWords);
        }
        finally
        {
            Release(input, output, errors);
            await life.CancelAsync();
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

    /// <summary>Opens the process's end of a pipe, for a process that is a child of this daemon.</summary>
    private static AnonymousPipeClientStream Of(AnonymousPipeServerStream pipe) =>
        new(pipe.CanWrite ? PipeDirection.In : PipeDirection.Out, pipe.ClientSafePipeHandle);

    private CommandOrder OrderOf(AnonymousPipeServerStream input, AnonymousPipeServerStream output, AnonymousPipeServerStream errors) => new(
        program.Command, program.Environment, program.Folder, program.User, (int)program.Timeout.TotalMilliseconds, PathOf(output), PathOf(errors))
    {
        Inside = program.Inside,
        Input = PathOf(input),
    };

    /// <summary>Returns the path through which another process opens its end of a pipe.</summary>
    public static string PathOf(AnonymousPipeServerStream pipe) =>
        string.Create(CultureInfo.InvariantCulture, $"/proc/{Environment.ProcessId}/fd/{pipe.ClientSafePipeHandle.DangerousGetHandle()}");

    private static async Task FeedAsync(AnonymousPipeServerStream input, Func<Stream, CancellationToken, Task> feed, CancellationToken cancel)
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
    private static async Task EndWithAsync(Task speaking, CancellationTokenSource life)
    {
        try
        {
            await speaking;
        }
        catch
        {
            await life.CancelAsync();
            throw;
        }
    }

    private async Task ReadLastWordsAsync(Stream errors, CancellationToken cancel)
    {
        using var lines = new StreamReader(errors, Encoding.UTF8);
        var kept = "";
        var buffer = new char[1_024];
        for (int read; (read = await lines.ReadAsync(buffer, cancel)) > 0;)
        {
            kept = string.Concat(kept, buffer.AsSpan(0, read));
            kept = kept[Math.Max(0, kept.Length - MostKept)..];
        }

        var text = program.Wording.Of(kept).Trim().ReplaceLineEndings(" ");
        _lastWords = text[Math.Max(0, text.Length - MostLastWords)..];
    }
}
