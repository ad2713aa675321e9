using System.Collections.Concurrent;
using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using Pryvd.Model;

namespace Pryvd.Agent.Files;

/// <summary>
/// Caches the decrypted secrets that this node's instances use, in memory only. Each version is decrypted once, so a node without
/// a leader continues with the cached values.
/// </summary>
internal sealed class OpenedSecrets(Func<IReadOnlyList<ExtraVar>, CancellationToken, Task<IReadOnlyList<string>>> open)
{
    /// <summary>Returns masked values, for callers who may not see secrets.</summary>
    public static readonly OpenedSecrets Masked = new((items, _) => Task.FromResult<IReadOnlyList<string>>([.. items.Select(_ => ExtraVar.Mask)]));

    /// <summary>After a failure no request is sent for this long, because without a leader each request takes seconds.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<VarName, (ByteString Sealed, string Json, string? Former)> _opened = new();
    private (RpcException Failure, long At)? _silence;

    /// <summary>Returns the decrypted value as JSON.</summary>
    /// <exception cref="RpcException">The secret cannot be decrypted at the moment.</exception>
    public async ValueTask<string> OpenAsync(ExtraVar item, CancellationToken cancel)
    {
        if (_opened.TryGetValue(item.Name, out var known) && known.Sealed.Equals(item.Sealed))
        {
            return known.Json;
        }

        if (_silence is var (failure, at) && Stopwatch.GetElapsedTime(at) < Pause)
        {
            throw failure;
        }

        try
        {
            var json = (await open([item], cancel))[0];
            _opened[item.Name] = (item.Sealed, json, known.Json);
            return json;
        }
        catch (RpcException silent) when (silent.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded)
        {
            _silence = (silent, Stopwatch.GetTimestamp());
            throw;
        }
    }

    /// <summary>Returns the cached value and the previous one, which a running program may still have.</summary>
    public IEnumerable<string> Known(ExtraVar item) => _opened.TryGetValue(item.Name, out var known) ? new[] { known.Former, known.Json }.OfType<string>() : [];

    /// <summary>Evicts secrets that are no longer used.</summary>
    public void KeepOnly(IReadOnlySet<VarName> used)
    {
        foreach (var name in _opened.Keys.Where(name => !used.Contains(name)))
        {
            _opened.TryRemove(name, out _);
        }
    }
}
