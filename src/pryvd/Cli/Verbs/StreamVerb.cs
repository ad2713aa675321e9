using System.CommandLine;
using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

/// <summary>
/// A replacement for ssh in programs such as restic: connects standard input and output to a process on another node.
/// </summary>
internal static class StreamVerb
{
    private const int ChunkBytes = 256 << 10;

    public static Verb Create(GlobalOptions globals)
    {
        var node = new Argument<string>("NODE") { Description = "Node that runs the program" };
        var what = new Argument<string>("WHAT") { Description = "Kind of stream to open" };
        var job = new Argument<long>("JOB") { Description = "Job that the stream belongs to" };
        var rest = new Argument<string[]>("IGNORED")
        {
            Description = "Extra arguments from callers that use this command in place of ssh",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var verb = new Verb(
            "stream",
            "Connect standard input and output to a program that another node starts for a job",
            "pryvd stream n2 home 17"
        )
        {
            node,
            what,
            job,
            rest,
        };
        verb.Hidden = true;
        return verb.WithAction(globals, async call =>
        {
            using var stream = call.Daemon.Streams.Join(call.StreamOptions(call.ExplicitTimeout));
            await stream.RequestStream.WriteAsync(
                new StreamPiece
                {
                    Opening = new StreamOpening
                    {
                        Node = call.Value(node),
                        What = call.Value(what),
                        Job = call.Value(job),
                    },
                },
                call.Stop
            );

            // Not awaited, because the remote process may exit while its input is still open.
            _ = SendAsync(JoinedPipe.Input(call.Terminal.In), stream.RequestStream, call.Stop);
            return await ReceiveAsync(stream.ResponseStream, call.Terminal, call.Stop);
        });
    }

    private static async Task SendAsync(Stream from, IClientStreamWriter<StreamPiece> to, CancellationToken cancel)
    {
        var buffer = new byte[ChunkBytes];
        for (int read; (read = await from.ReadAsync(buffer, cancel)) > 0; )
        {
            await to.WriteAsync(new StreamPiece { Data = UnsafeByteOperations.UnsafeWrap(buffer.AsMemory(0, read)) }, cancel);
        }

        await to.CompleteAsync();
    }

    private static async Task<int> ReceiveAsync(IAsyncStreamReader<StreamPiece> from, Terminal terminal, CancellationToken cancel)
    {
        var output = JoinedPipe.Output(
            terminal.Pipe ?? throw CliException.Usage("This command is for internal use and cannot write to a terminal.")
        );
        while (await from.MoveNext(cancel))
        {
            if (from.Current.End is { } end)
            {
                return end.ExitCode == 0
                    ? ExitCode.Done
                    : throw CliException.Failed($"The remote program exited with code {end.ExitCode}: {end.LastWords}");
            }

            await output.WriteAsync(from.Current.Data.Memory, cancel);
        }

        throw CliException.Failed("The stream closed before the remote program exited.");
    }
}
