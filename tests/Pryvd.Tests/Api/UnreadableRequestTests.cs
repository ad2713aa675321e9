using Grpc.Core;

namespace Pryvd.Tests.Api;

public sealed class UnreadableRequestTests
{
    [Fact]
    public async Task A_local_caller_is_told_why_its_request_cannot_be_read()
    {
        await using var node = await TestNode.StartAsync("n1");
        var bytes = Marshallers.Create<byte[]>(item => item, item => item);
        var method = new Method<byte[], byte[]>(MethodType.Unary, "pryv.v1.Users", "AddUsers", bytes, bytes);
        byte[] truncated = [0x0a, 0x7f];

        using var call = node.Channel.CreateCallInvoker().AsyncUnaryCall(method, null, TestCalls.WithDeadline, truncated);

        var failure = await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync);
        Assert.Contains("InvalidProtocolBufferException", failure.Status.Detail, StringComparison.Ordinal);
    }
}
