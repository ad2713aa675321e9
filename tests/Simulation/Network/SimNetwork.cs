using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Wire;

namespace Simulation;

/// <summary>Carries messages as bytes through the real codec, and drops, duplicates, delays and reorders them.</summary>
/// <param name="deliver">Delivers a message to a machine.</param>
public sealed class SimNetwork(EventScheduler scheduler, SeededRandom random, Trace trace, Action<int, Message> deliver)
{
    private readonly Dictionary<MemberId, int> _machineOf = [];

    /// <summary>When each connection has transmitted its queue. As in the daemon, two machines have two in each direction.</summary>
    private readonly Dictionary<(int From, int To, bool IsBulk), long> _idleAt = [];

    public NetworkOptions Options { get; set; } = NetworkOptions.Healthy;

    public Links Links { get; } = new();

    /// <summary>
    /// Routes messages for <paramref name="member"/> to <paramref name="machine"/>, even after another member has taken over that
    /// machine.
    /// </summary>
    public void Register(MemberId member, int machine) => _machineOf[member] = machine;

    public void Send(int from, Message message)
    {
        if (!_machineOf.TryGetValue(message.To, out var to))
        {
            return;
        }

        var copies = 0;
        if (random.NextDouble() >= Options.Loss)
        {
            copies = random.NextDouble() < Options.Duplication ? 2 : 1;
        }

        if (copies == 0)
        {
            Log(from, message, "lost");
        }

        if (copies > 0)
        {
            // The bytes are copied because the sender may reuse its buffers after sending.
            var bytes = MessageCodec.Encode(message).ToArray();
            for (var i = 0; i < copies; i++)
            {
                var delay = Options.BytesPerTick > 0 ? Enqueue((from, to, message.IsBulk()), bytes.Length) : Delay();
                scheduler.After(delay, () => Arrive(from, to, bytes));
            }
        }
    }

    /// <summary>Returns the time until the message arrives.</summary>
    private long Enqueue((int From, int To, bool IsBulk) connection, int bytes)
    {
        var startAt = Math.Max(scheduler.Now, _idleAt.GetValueOrDefault(connection));
        _idleAt[connection] = startAt + (bytes * SimOptions.Tick / Options.BytesPerTick);
        return _idleAt[connection] - scheduler.Now + Options.Delay;
    }

    private long Delay() =>
        random.NextDouble() < Options.Straggling ? random.Next((int)Options.StragglerDelay) : 1 + random.Next((int)Options.Delay);

    private void Arrive(int from, int to, byte[] bytes)
    {
        var message = MessageCodec.Decode(bytes);
        if (Links.Reaches(from, to))
        {
            deliver(to, message);
        }
        else
        {
            Log(from, message, "cut off");
        }
    }

    private void Log(int from, Message message, string what)
    {
        if (trace.IsOn)
        {
            trace.Add($"n{from}", $"{what}: {Describe.Format(message)}");
        }
    }
}
