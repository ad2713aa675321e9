namespace Benchmarks.Products;

/// <summary>One client's connection to one member. Failures are <see cref="Grpc.Core.RpcException"/>, as the client library throws them.</summary>
internal interface IStore : IDisposable
{
    /// <summary>Returns once the write is committed.</summary>
    Task PutAsync(string key, TimeSpan timeout);

    /// <summary>Performs a linearizable read. Returns the size of the value, or 0 if there is no value.</summary>
    Task<int> GetAsync(string key, TimeSpan timeout);

    /// <summary>Writes many keys in one call. By default etcd accepts up to 128.</summary>
    Task PutManyAsync(IEnumerable<string> keys, TimeSpan timeout);

    /// <summary>Returns the member's status, or null if the member does not answer.</summary>
    Task<MemberView?> TryViewAsync();
}
