using Pryv.Internal.V1;

namespace Pryvd.Health;

/// <summary>The part of a guard that requests promises when a lease is about to expire. All times are on CLOCK_BOOTTIME.</summary>
/// <param name="nonce">Random for each guard process.</param>
public sealed class PromiseCollector(ulong nonce)
{
    /// <summary>Requests are repeated this many times within the duration of a promise, until enough have been answered.</summary>
    private const int RetriesPerTtl = 16;

    private readonly SortedDictionary<string, Promiser> _promisers = new(StringComparer.Ordinal);

    /// <summary>When the latest promise of each promiser expires.</summary>
    private readonly Dictionary<string, long> _expiryMs = [];
    private string _holder = "";
    private PromiserList _list = new();
    private long _requestedMs;

    /// <summary>Until this time enough promises are valid, so that no other node can take over. 0 if there are too few.</summary>
    public long CoveredUntilMs => _expiryMs.Values.OrderDescending().Skip(_list.Needed - 1).FirstOrDefault();

    /// <summary>Keeps the known promisers of the same group, because a new leader lists only the nodes that have reported.</summary>
    public void Configure(PromiseSettings settings)
    {
        if (settings.Promisers is not { } list)
        {
            return;
        }

        if (list.Group != _list.Group || settings.Node != _holder)
        {
            _promisers.Clear();
            _expiryMs.Clear();
        }

        (_holder, _list) = (settings.Node, list);
        foreach (var promiser in list.Promisers)
        {
            _promisers[promiser.Node] = promiser;
        }
    }

    /// <summary>Returns when to send the next requests, or null if none are needed. Leases that the leader renews need none.</summary>
    /// <param name="stopMs">When the first process is stopped unless its lease is extended, or null if there is none.</param>
    public long? NextRequestMs(long? stopMs) =>
        stopMs is { } stop && _promisers.Count > 0
            ? Math.Max(stop - (_list.TtlMs * 3 / 4), _requestedMs + 1 + (_list.TtlMs / RetriesPerTtl))
            : null;

    public IReadOnlyList<(Promiser To, byte[] Datagram)> CreateRequests(long nowMs)
    {
        _requestedMs = nowMs;
        return [.. _promisers.Values.Select(promiser => (promiser, Encode(promiser)))];

        byte[] Encode(Promiser promiser) =>
            PromiseDatagram.Encode(
                new PromiseMessage
                {
                    Holder = _holder,
                    Group = _list.Group,
                    Promiser = promiser.Node,
                    Nonce = nonce,
                    SentBootMs = nowMs,
                },
                promiser.Key.Span
            );
    }

    /// <summary>Records a promise, which counts from when it was requested. Returns false if it is not a valid promise.</summary>
    public bool Accept(PromiseDatagram promise)
    {
        var message = promise.Message;
        var isAnswer = message.IsPromise && message.Nonce == nonce && message.Holder == _holder && message.Group == _list.Group;
        if (!isAnswer || !_promisers.TryGetValue(message.Promiser, out var promiser) || !promise.HasKey(promiser.Key.Span))
        {
            return false;
        }

        _expiryMs[promiser.Node] = Math.Max(_expiryMs.GetValueOrDefault(promiser.Node), message.SentBootMs + _list.TtlMs);
        return true;
    }
}
