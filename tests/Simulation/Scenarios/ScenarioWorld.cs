using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Replication;
using Pryv.Consensus.Wire;

namespace Simulation.Scenarios;

/// <summary>The members of a scenario, the messages in flight in the order they were sent, and the scenario's output.</summary>
internal sealed class ScenarioWorld
{
    private const int MaxMessages = 2000;

    private readonly SortedDictionary<int, ScenarioNode> _nodes = [];
    private readonly List<Message> _inFlight = [];
    private readonly List<string> _output = [];
    private readonly Dictionary<int, string> _roles = [];
    private readonly Links _links = new();

    public ReplicaOptions Options { get; set; } =
        new()
        {
            Raft = new RaftOptions { HeartbeatTicks = 1, ElectionTicks = 10 },
            CheckpointEntries = 1000,
            KeepEntries = 0,
            ChunkBytes = 64,
            AutopilotTicks = int.MaxValue,
        };

    public AutopilotPolicy Policy { get; set; } =
        new()
        {
            StableTicks = 3,
            DeadTicks = 20,
            CaughtUpEntries = 5,
        };

    public Links Links => _links;

    public IEnumerable<ScenarioNode> Nodes => _nodes.Values;

    public ScenarioNode this[int number] => _nodes[number];

    public void Add(int number, ReadOnlyMemory<byte> configuration, IReadOnlyList<long> terms, long term) =>
        _nodes[number] = new ScenarioNode(number, this, configuration, terms, term);

    public void Print(string what) => _output.Add(what);

    /// <summary>Returns and clears the output since the last call.</summary>
    public IReadOnlyList<string> TakeOutput()
    {
        var output = _output.ToList();
        _output.Clear();
        return output;
    }

    public void Post(Message message) => _inFlight.Add(MessageCodec.Decode(MessageCodec.Encode(message)));

    /// <summary>Prints a member's role and term if they have changed.</summary>
    public void PrintRoleChange(ScenarioNode node)
    {
        if (node.Replica is not { } replica)
        {
            return;
        }

        var role = $"{node.Number} is {replica.Core.Role} in term {replica.Core.Term}";
        if (_roles.GetValueOrDefault(node.Number) != role)
        {
            _roles[node.Number] = role;
            Print(role);
        }
    }

    /// <summary>Delivers messages until none are in flight.</summary>
    public void Stabilize()
    {
        for (var i = 0; _inFlight.Count > 0; i++)
        {
            SimulationException.Require(i < MaxMessages, "the members do not come to rest");
            Deliver(0);
        }
    }

    /// <summary>Delivers or drops the messages in flight from one member to another. 0 matches any member.</summary>
    public void Deliver(int from, int to, bool drop)
    {
        var count = _inFlight.Count;
        for (var i = 0; count > 0; count--)
        {
            if (!Is(_inFlight[i].From, from) || !Is(_inFlight[i].To, to))
            {
                i++;
            }
            else if (drop)
            {
                Print($"lost: {Describe.Format(_inFlight[i])}");
                _inFlight.RemoveAt(i);
            }
            else
            {
                Deliver(i);
            }
        }

        static bool Is(Pryv.Consensus.MemberId id, int number) => number == 0 || id.Value == (ulong)number;
    }

    private void Deliver(int position)
    {
        var message = _inFlight[position];
        _inFlight.RemoveAt(position);
        var reaches = _links.Reaches((int)message.From.Value, (int)message.To.Value);
        if (!reaches || !_nodes.TryGetValue((int)message.To.Value, out var node) || node.Replica is null)
        {
            Print($"lost: {Describe.Format(message)}");
            return;
        }

        Print(Describe.Format(message));
        node.Step(new ReplicaEvent.Received(message));
    }
}
