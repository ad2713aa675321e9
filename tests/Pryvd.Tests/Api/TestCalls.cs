using Grpc.Core;
using Pryv.V1;

namespace Pryvd.Tests.Api;

/// <summary>Builds requests that many tests send, and checks their replies.</summary>
internal static class TestCalls
{
    public static SetVarsRequest Set(string scope, string key, string json, bool secret = false, long? ifVersion = null)
    {
        var assignment = new VarAssignment
        {
            Key = key,
            Json = json,
            Secret = secret,
        };
        if (ifVersion is { } version)
        {
            assignment.IfVersion = version;
        }

        return new SetVarsRequest { Scope = scope, Vars = { assignment } };
    }

    public static CallOptions WithDeadline => new(deadline: DateTime.UtcNow + Within.DefaultTimeout);

    public static async Task<RpcException> AssertRejectedAsync(StatusCode expected, Func<Task> call)
    {
        var rejection = await Assert.ThrowsAsync<RpcException>(call);
        Assert.True(rejection.StatusCode == expected, $"{rejection.StatusCode}: {rejection.Status.Detail}");
        Assert.NotEmpty(rejection.Status.Detail);
        return rejection;
    }

    /// <summary>Reads the next messages of a stream.</summary>
    public static async Task<List<T>> NextAsync<T>(this AsyncServerStreamingCall<T> call, int count)
    {
        var items = new List<T>();
        using var deadline = new CancellationTokenSource(Within.DefaultTimeout);
        while (items.Count < count)
        {
            Assert.True(
                await call.ResponseStream.MoveNext(deadline.Token),
                $"the stream ended after {items.Count} of {count} messages"
            );
            items.Add(call.ResponseStream.Current);
        }

        return items;
    }
}
