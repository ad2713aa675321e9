using System.Threading.Channels;
using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;

namespace Pryvd.Agent.Mirroring;

/// <summary>
/// The output of a session in a project, which waits at the gate like the project's packets. What arrives during one wait shares
/// the next, so a distant standby delays a large output without slowing it.
/// </summary>
internal sealed class GatedOutput : IServerStreamWriter<ProgramOutput>, IAsyncDisposable
{
    private const int MaxWaitingMessages = 64;

    private readonly Channel<byte[]> _waiting = Channel.CreateBounded<byte[]>(MaxWaitingMessages);
    private readonly Task _delivery;

    /// <param name="pass">Completes when all output so far may leave.</param>
    public GatedOutput(IServerStreamWriter<ProgramOutput> to, Func<Task> pass) => _delivery = DeliverAsync(to, pass);

    public WriteOptions? WriteOptions { get; set; }

    public Task WriteAsync(ProgramOutput message) => WriteAsync(message, CancellationToken.None);

    /// <summary>The message is copied, because callers reuse its buffer.</summary>
    public Task WriteAsync(ProgramOutput message, CancellationToken cancellationToken) =>
        _waiting.Writer.WriteAsync(message.ToByteArray(), cancellationToken).AsTask();

    /// <summary>Returns when all output has left, and throws if some has not.</summary>
    public async ValueTask DisposeAsync()
    {
        _waiting.Writer.TryComplete();
        await _delivery;
    }

    private async Task DeliverAsync(IServerStreamWriter<ProgramOutput> to, Func<Task> pass)
    {
        try
        {
            while (await _waiting.Reader.WaitToReadAsync())
            {
                var batch = new List<byte[]>();
                while (batch.Count < MaxWaitingMessages && _waiting.Reader.TryRead(out var message))
                {
                    batch.Add(message);
                }

                await pass();
                foreach (var message in batch)
                {
                    await to.WriteAsync(ProgramOutput.Parser.ParseFrom(message));
                }
            }
        }
        finally
        {
            // After a failure, the session's next write fails as if the client had gone.
            _waiting.Writer.TryComplete();
        }
    }
}
