using System.Threading.Channels;
using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Mirroring;

namespace Pryvd.Tests.Mirror;

public sealed class GatedOutputTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly Channel<TaskCompletionSource> _waits = Channel.CreateUnbounded<TaskCompletionSource>();
    private readonly Client _client = new();

    [Fact]
    public async Task Output_and_the_exit_code_leave_only_after_a_wait_that_began_later()
    {
        var (output, buffer) = (new GatedOutput(_client, PassAsync), "first"u8.ToArray());
        await output.WriteAsync(new ProgramOutput { Data = UnsafeByteOperations.UnsafeWrap(buffer) });
        var first = await NextWaitAsync();
        buffer.AsSpan().Clear();
        await output.WriteAsync(new ProgramOutput { Data = ByteString.CopyFromUtf8("second") });
        await output.WriteAsync(new ProgramOutput { End = new ProgramEnd() });
        var ending = output.DisposeAsync().AsTask();
        Assert.Empty(_client.Messages);

        first.SetResult();
        var second = await NextWaitAsync();
        Assert.Equal(["first"], _client.Messages);

        second.SetResult();
        await ending.WaitAsync(Timeout);
        Assert.Equal(["first", "second", "end"], _client.Messages);
    }

    [Fact]
    public async Task The_exit_code_is_withheld_if_the_project_has_left_the_node()
    {
        var output = new GatedOutput(_client, PassAsync);
        await output.WriteAsync(new ProgramOutput { End = new ProgramEnd() });

        (await NextWaitAsync()).SetException(new IOException("gone"));

        await Assert.ThrowsAsync<IOException>(() => output.DisposeAsync().AsTask().WaitAsync(Timeout));
        Assert.Empty(_client.Messages);
    }

    private Task PassAsync()
    {
        var wait = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _waits.Writer.TryWrite(wait);
        return wait.Task;
    }

    private Task<TaskCompletionSource> NextWaitAsync() => _waits.Reader.ReadAsync().AsTask().WaitAsync(Timeout);

    private sealed class Client : IServerStreamWriter<ProgramOutput>
    {
        public List<string> Messages { get; } = [];

        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(ProgramOutput message)
        {
            Messages.Add(message.End is null ? message.Data.ToStringUtf8() : "end");
            return Task.CompletedTask;
        }
    }
}
