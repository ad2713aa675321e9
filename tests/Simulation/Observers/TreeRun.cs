using Pryv.Consensus.Core;
using Pryv.Consensus.Observers;

namespace Simulation.Observers;

/// <summary>
/// Simulates members and observers in logical time. Raft is reduced to the leader's messages, because the main simulator covers
/// it. The production code decides which upstream each observer uses and which observers are refused.
/// </summary>
internal sealed class TreeRun
{
    private readonly TreeOptions _options;
    private readonly EventScheduler _scheduler = new();
    private readonly SeededRandom _random;
    private readonly Dictionary<string, TreeNodeState> _nodes = new(StringComparer.Ordinal);
    private readonly List<TreeNode> _known;
    private long _commit = 1;

    public TreeRun(TreeOptions options)
    {
        (_options, _random) = (options, new SeededRandom(options.Seed));
        _known = [.. Enumerable.Range(0, options.Members + options.Observers).Select(NewNode)];
        foreach (var node in _known)
        {
            _nodes[node.Node] = new TreeNodeState(node) { Applied = node.IsMember ? 1 : 0 };
        }

        Leader = _known[0].Node;
        Start();
    }

    public string Leader { get; set; }

    public TreeNodeState LeaderState => _nodes[Leader];

    public IEnumerable<TreeNodeState> Members => _nodes.Values.Where(n => n.Node.IsMember);

    public IEnumerable<TreeNodeState> Observers => _nodes.Values.Where(n => !n.Node.IsMember);

    public long Now => _scheduler.Now;

    /// <summary>Whether all running observers have the recently committed entries, through upstreams that are up.</summary>
    public bool IsCaughtUp =>
        Observers.Where(n => n.IsUp).All(n => DepthOf(n) is not null && n.Applied >= _commit - (TreeOptions.WritesEach * 2));

    public void RunFor(int milliseconds)
    {
        for (var end = Now + milliseconds; Now < end && _scheduler.RunNext(); ) { }
    }

    /// <summary>Runs until the condition holds, checking it ten times a second, and returns the elapsed time.</summary>
    public long RunUntil(Func<bool> condition, int timeoutMs)
    {
        var began = Now;
        while (!condition())
        {
            SimulationException.Require(Now - began < timeoutMs, $"after {Now - began} ms it is still not so");
            RunFor(100);
        }

        return Now - began;
    }

    public void Stop(TreeNodeState node)
    {
        node.IsUp = false;
        if (node.Upstream is { } upstream)
        {
            _nodes[upstream].Children.Remove(node.Node.Node);
        }

        node.Children.Clear();
        node.Upstream = null;
    }

    /// <summary>Returns the number of hops to a member, or null if the path has a cycle or is broken.</summary>
    public int? DepthOf(TreeNodeState node)
    {
        var depth = 0;
        for (var at = node; !at.Node.IsMember; at = _nodes[at.Upstream])
        {
            if (at.Upstream is null || !_nodes[at.Upstream].IsUp || ++depth > _nodes.Count)
            {
                return null;
            }
        }

        return depth;
    }

    private void Start()
    {
        Every(TreeOptions.RaftHeartbeat, 0, Replicate);
        foreach (var node in _nodes.Values)
        {
            Every(TreeOptions.Heartbeat, _random.Next(TreeOptions.Heartbeat), () => Feed(node, isHeartbeat: true));
        }

        foreach (var node in Observers)
        {
            Every(250, _random.Next(250), () => CheckUpstream(node));
        }
    }

    /// <summary>Replicates a write to the other members as Raft does, with one message and one reply each.</summary>
    private void Replicate()
    {
        _commit++;
        LeaderState.Applied = _commit;
        foreach (var member in Members.Where(m => m.IsUp && m.Node.Node != Leader))
        {
            LeaderState.Count(Costs.RaftMessage + Costs.Entry);
            LeaderState.Count(Costs.RaftMessage);
            _scheduler.After(TreeOptions.Latency, () => Apply(member, _commit));
        }

        Feed(LeaderState, isHeartbeat: false);
    }

    private void Apply(TreeNodeState node, long upTo)
    {
        if (node.IsUp && upTo > node.Applied)
        {
            node.Applied = upTo;
            Feed(node, isHeartbeat: false);
        }
    }

    /// <summary>Sends a node's new entries to its children, or a heartbeat if there are none.</summary>
    private void Feed(TreeNodeState node, bool isHeartbeat)
    {
        if (!node.IsUp)
        {
            return;
        }

        foreach (var child in node.Children.Select(c => _nodes[c]).ToList())
        {
            var (stream, upTo) = (child.Stream, node.Applied);
            node.Count(Costs.UpstreamStatus + (isHeartbeat ? 0 : Costs.Entry));
            _scheduler.After(TreeOptions.Latency, () => Receive(node, child, stream, upTo));
        }
    }

    private void Receive(TreeNodeState from, TreeNodeState child, int stream, long upTo)
    {
        if (child.IsUp && child.Stream == stream && child.Upstream == from.Node.Node)
        {
            child.LastFrameAt = Now;
            Apply(child, upTo);
        }
    }

    /// <summary>An observer leaves an unresponsive upstream. An observer without an upstream tries the next candidate.</summary>
    private void CheckUpstream(TreeNodeState node)
    {
        if (!node.IsUp)
        {
            return;
        }

        if (node.Upstream is { } upstream && Now - node.LastFrameAt > TreeOptions.UpstreamTimeout)
        {
            Leave(node, upstream);
        }

        if (node.Upstream is null && node.Choice.Next(Candidates(node), Clock).Upstream is { } next)
        {
            Attach(node, _nodes[next.Node]);
        }
    }

    private IReadOnlyList<TreeNode> Candidates(TreeNodeState node) =>
        UpstreamPlan.Candidates(node.Node.Node, node.Node.Zone, _known, Leader);

    private void Leave(TreeNodeState node, string upstream)
    {
        _nodes[upstream].Children.Remove(node.Node.Node);
        node.Upstream = null;
        node.Choice.Failed(upstream, Clock, _random.NextDouble());
    }

    private void Attach(TreeNodeState node, TreeNodeState upstream)
    {
        upstream.Count(Costs.PullRequest);
        var capacity = TreeShape.Capacity(upstream.Node.Node == Leader, Members.Count());
        var serves =
            upstream.IsUp && (upstream.Node.IsMember || upstream.Upstream is not null) && upstream.Children.Count < capacity;
        if (!serves)
        {
            node.Choice.Failed(upstream.Node.Node, Clock, _random.NextDouble());
            return;
        }

        upstream.Children.Add(node.Node.Node);
        upstream.MaxChildren = Math.Max(upstream.MaxChildren, upstream.Children.Count);
        (node.Upstream, node.LastFrameAt, node.Stream) = (upstream.Node.Node, Now, node.Stream + 1);
        node.Choice.Served(upstream.Node.Node);
        Receive(upstream, node, node.Stream, upstream.Applied);
    }

    private void Every(int interval, int first, Action action)
    {
        void Again()
        {
            action();
            _scheduler.After(interval, Again);
        }

        _scheduler.After(first, Again);
    }

    private TimeSpan Clock => TimeSpan.FromMilliseconds(Now);

    private TreeNode NewNode(int number) =>
        new(
            $"{(uint)_random.Next(int.MaxValue):x8}{number:x8}",
            $"10.0.0.{number}:7411",
            $"dc{number % _options.Zones}",
            number < _options.Members
        );
}
