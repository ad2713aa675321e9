using Google.Protobuf;
using Pryv.Internal.V1;

namespace Pryvd.Health;

/// <summary>The part of a guard that gives promises to the holders that its daemon has listed. All times are on CLOCK_BOOTTIME.</summary>
/// <param name="secret">Random bytes, new for each guard process.</param>
/// <param name="startedMs">When this guard started. The previous guard may have given promises until then.</param>
public sealed class PromiseIssuer(ByteString secret, long startedMs)
{
    /// <summary>When each listed holder last got a promise.</summary>
    private readonly Dictionary<string, long> _promisedMs = [];
    private PromiseSettings _settings = new();
    private long _withdrawnMs = startedMs;

    /// <summary>Replaces the list of holders, unless a restarted daemon has read it from an older state.</summary>
    public PromiserState Configure(PromiseSettings settings)
    {
        var isOutdated =
            settings.Node == _settings.Node && settings.Epoch == _settings.Epoch && settings.Applied < _settings.Applied;
        if (!isOutdated)
        {
            foreach (var (holder, promisedMs) in _promisedMs.ToList())
            {
                if (!settings.Holders.TryGetValue(holder, out var group) || group != _settings.Holders[holder])
                {
                    _withdrawnMs = Math.Max(_withdrawnMs, promisedMs);
                    _promisedMs.Remove(holder);
                }
            }

            _settings = settings;
        }

        return new PromiserState
        {
            Secret = secret,
            Epoch = _settings.Epoch,
            Applied = _settings.Applied,
            WithdrawnBootMs = _withdrawnMs,
        };
    }

    /// <summary>Returns the promise, or null if the request is refused.</summary>
    public byte[]? Answer(PromiseDatagram request, long nowMs)
    {
        var message = request.Message;
        if (message.IsPromise || !_settings.Holders.TryGetValue(message.Holder, out var group) || group != message.Group)
        {
            return null;
        }

        var key = PromiseDatagram.KeyOf(secret, message.Holder);
        if (!request.HasKey(key))
        {
            return null;
        }

        _promisedMs[message.Holder] = nowMs;
        return PromiseDatagram.Encode(new PromiseMessage(message) { IsPromise = true }, key);
    }
}
