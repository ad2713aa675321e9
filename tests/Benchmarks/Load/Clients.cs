using Benchmarks.Products;

namespace Benchmarks.Load;

/// <summary>Clients spread evenly over the members, each with its own keys.</summary>
internal sealed class Clients
{
    private const int KeysEach = 50;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private readonly ILoadStore[] _stores;
    private readonly string[][] _keys;
    private readonly Member _first;

    public Clients(int count, IReadOnlyList<Member> members)
    {
        _first = members[0];
        _stores = [.. Enumerable.Range(0, count).Select(c => members[c % members.Count].Load())];
        _keys =
        [
            .. Enumerable.Range(0, count).Select(c => Enumerable.Range(0, KeysEach).Select(k => $"client{c}_{k}").ToArray()),
        ];
    }

    public IReadOnlyList<ClientWork> Writes =>
        [.. _stores.Zip(_keys, (store, keys) => new ClientWork(store.Address, [.. keys.Select(store.Put)], _ => { }))];

    /// <summary>Requires a previous call to <see cref="FillAsync"/>.</summary>
    public IReadOnlyList<ClientWork> Reads =>
        [
            .. _stores.Zip(_keys, (store, keys) =>
                new ClientWork(store.Address, [.. keys.Select(store.Get)], answer => Check(store.ValueBytes(answer)))
            ),
        ];

    /// <summary>Writes every key once.</summary>
    public async Task FillAsync()
    {
        using var store = _first.Connect();
        foreach (var keys in _keys)
        {
            await store.PutManyAsync(keys, Timeout);
        }
    }

    private static void Check(int bytes)
    {
        if (bytes != TestValue.Bytes)
        {
            throw new BenchException($"a value was read with {bytes} bytes, {TestValue.Bytes} were written");
        }
    }
}
