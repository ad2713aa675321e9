using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Client;

/// <summary>
/// Waits until all movable instances have left a node and are healthy on their new nodes, and shows the progress of each.
/// </summary>
/// <param name="node">Name or id of the node.</param>
/// <param name="before">The node's instances when the drain was requested.</param>
/// <param name="job">Id of the job that drains the node, or 0 if there is none.</param>
/// <param name="jobEnded">Completes when the drain job ends. Only that job knows which instances must leave the node.</param>
internal sealed class DrainWait(Call call, string node, IReadOnlyList<Instance> before, long job, Task jobEnded)
{
    /// <summary>With 'home: wait' in the component file, instances stay on their node when it is drained.</summary>
    private const string Stays = "wait";

    /// <summary>Interval at which the command explains why instances are still on the node.</summary>
    private static readonly TimeSpan ExplainInterval = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long to keep waiting after the drain job ends. Instance updates arrive on a different stream than job updates, so they
    /// may arrive later.
    /// </summary>
    private static readonly TimeSpan SettleDelay = TimeSpan.FromSeconds(1);

    private readonly InstanceLines _lines = new(call);
    private readonly WaitExplainer _explainer = new(call);

    /// <summary>Ids of all instances that were seen on the node during the wait.</summary>
    private readonly HashSet<string> _everOnNode = [.. before.Select(instance => instance.Id)];
    private readonly HashSet<string> _everMoved = new(StringComparer.Ordinal);
    private List<Instance> _onNode = [];
    private List<Instance> _moved = [];
    private Deadline? _settleDeadline;

    /// <summary>One line for each instance that has moved but is not healthy yet.</summary>
    public IEnumerable<string> Unhealthy => _moved.Where(IsUnhealthy).Select(instance => ComponentFormatter.Line(call, instance));

    /// <summary>An instance that served before the drain and has failed on its new node, or null.</summary>
    public Instance? Failed =>
        _moved.Find(moved =>
            ComponentFormatter.NeedsOperator(moved) && before.Any(old => old.Id == moved.Id && !IsUnhealthy(old))
        );

    /// <returns>The instances that stay on the node.</returns>
    /// <exception cref="CliException">The wait timed out; the message names the remaining instances.</exception>
    public async Task<IReadOnlyList<string>> Run()
    {
        var name = (
            await call.Read(options =>
                call.Daemon.Nodes.GetNodeAsync(new GetNodeRequest { Node = node, Mode = new ReadMode() }, options)
            )
        )
            .Node
            .Name;
        var (deadline, nextExplanation) = (Deadline.In(call.LongTimeout), Deadline.In(ExplainInterval));
        await new ComponentFollow(call).Until(async now =>
        {
            Update(name, now.Values.SelectMany(component => component.Instances).ToLookup(instance => instance.Node == name));
            _settleDeadline = job > 0 && jobEnded.IsCompletedSuccessfully ? _settleDeadline ?? Deadline.In(SettleDelay) : null;
            var leaving = _onNode
                .Where(instance => instance.Home != Stays && _settleDeadline is not { IsExpired: true })
                .Select(instance => instance.Id)
                .ToList();
            if (
                deadline.IsExpired
                || (
                    leaving.Count == 0
                    && _moved.TrueForAll(instance =>
                        !IsUnhealthy(instance) || instance.Node == "" || ComponentFormatter.NeedsOperator(instance)
                    )
                )
            )
            {
                return leaving.Count == 0 ? true : throw TimedOut(leaving);
            }

            if (nextExplanation.IsExpired)
            {
                await _explainer.Print(leaving, $"is still on {name}", _lines.Leave);
                nextExplanation = Deadline.In(ExplainInterval);
            }

            return false;
        });
        return [.. _onNode.Select(instance => instance.Id)];
    }

    private void Update(string name, ILookup<bool, Instance> isOnNode)
    {
        _onNode = [.. isOnNode[true]];
        _everOnNode.UnionWith(_onNode.Select(instance => instance.Id));
        _moved = [.. isOnNode[false].Where(instance => _everOnNode.Contains(instance.Id))];
        _everMoved.UnionWith(_moved.Select(instance => instance.Id));
        _lines.Show([.. _moved, .. _onNode.Where(instance => _everMoved.Contains(instance.Id))]);
    }

    private static bool IsUnhealthy(Instance instance) => instance.Wanted && instance.Missing != "";

    private CliException TimedOut(List<string> leaving)
    {
        var howToWait =
            job > 0
                ? $"'pryvd job watch {job}' keeps waiting, 'pryvd job cancel {job}' cancels it"
                : "use --timeout to wait longer, or --detach to skip waiting";
        return CliException.Failed(
            $"The node is being drained, but after {DurationText.Format(call.LongTimeout)} it still has {string.Join(", ", leaving.Take(10))}.",
            $"the drain continues. '{Suggestion.Explain.For(leaving[0])}' shows what the project is waiting for; "
                + $"{howToWait}"
        );
    }
}
