using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>Connects this command's standard streams to a process in an instance.</summary>
internal sealed class ExecClient(Call call) : IDisposable
{
    private const int ChunkBytes = 64 << 10;
    private readonly SemaphoreSlim _writeLock = new(1);

    /// <summary>Replaces the standard input of this command.</summary>
    public Stream? Input { get; init; }

    /// <summary>Replaces the standard output of this command.</summary>
    public Stream? Output { get; init; }

    /// <param name="hasTerminal">Whether the process gets a terminal instead of pipes.</param>
    /// <returns>The process's exit code.</returns>
    public async Task<int> RunAsync(ProgramOrder request, bool hasTerminal)
    {
        // Connect before the terminal enters raw mode, because ssh may prompt the user.
        var client = call.Daemon.Exec;
        if (hasTerminal)
        {
            (request.Terminal, request.TerminalType) = (SizeNow(), RawTerminal.TypeOf(call.Terminal.Environment("TERM")));
        }

        using var stream = client.RunProgram(call.StreamOptions(call.ExplicitTimeout));
        await SendAsync(stream.RequestStream, new ProgramInput { Order = request });
        ProgramEnd end;
        using (
            var raw = hasTerminal
                ? new RawTerminal(() => _ = SendAsync(stream.RequestStream, new ProgramInput { Size = SizeNow() }))
                : null
        )
        {
            // Not awaited, because the process may exit while its input is still open.
            _ = FeedAsync(raw?.Keys ?? Input ?? JoinedPipe.Input(call.Terminal.In), stream.RequestStream);
            end = await ReceiveAsync(stream.ResponseStream, escapesErrors: request.Files is not null || request.Data is not null);
        }

        if (end.Reason.Length > 0)
        {
            Report.Errors(call.Terminal, [end.Reason]);
        }

        return end.ExitCode;
    }

    public void Dispose() => _writeLock.Dispose();

    private static TerminalSize SizeNow() =>
        RawTerminal.Size() is var (columns, rows) ? new TerminalSize { Columns = columns, Rows = rows } : new TerminalSize();

    private async Task SendAsync(IClientStreamWriter<ProgramInput> to, ProgramInput input)
    {
        await _writeLock.WaitAsync(call.Stop);
        try
        {
            await to.WriteAsync(input, call.Stop);
        }
        finally
        {
            _writeLock.Release();
        }
    }

    private async Task FeedAsync(Stream from, IClientStreamWriter<ProgramInput> to)
    {
        var buffer = new byte[ChunkBytes];
        for (int read; (read = await from.ReadAsync(buffer, call.Stop)) > 0; )
        {
            await SendAsync(to, new ProgramInput { Data = UnsafeByteOperations.UnsafeWrap(buffer.AsMemory(0, read)) });
        }

        await SendAsync(to, new ProgramInput { End = new InputEnd() });
    }

    /// <param name="escapesErrors">True for the messages of a copy, which quote file names that anybody may have chosen.</param>
    private async Task<ProgramEnd> ReceiveAsync(IAsyncStreamReader<ProgramOutput> from, bool escapesErrors)
    {
        var (output, errors) = (Output ?? JoinedPipe.Output(call.Terminal.OutBytes), call.Terminal.ErrorBytes);
        while (await from.MoveNext(call.Stop))
        {
            if (from.Current.End is { } end)
            {
                return end;
            }

            if (escapesErrors && from.Current.WhatCase == ProgramOutput.WhatOneofCase.Errors)
            {
                await call.Terminal.Error.WriteAsync(Visible.Lines(from.Current.Errors.ToStringUtf8()));
                continue;
            }

            var (to, data) =
                from.Current.WhatCase == ProgramOutput.WhatOneofCase.Errors
                    ? (errors, from.Current.Errors)
                    : (output, from.Current.Data);
            await to.WriteAsync(data.Memory, call.Stop);
        }

        throw CliException.Failed("The connection closed before the command finished, so the command is terminated.");
    }
}
