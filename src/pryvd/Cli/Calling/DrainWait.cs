using Pryv.V1;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Printing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Calling;

/// <summary>
/// Waits until all movable instances have left a node and are healthy on their new nodes, and shows the progress of each.
/// </summary>
/// <param name="node">Name or id of the node.</param>
/// <param name="before">The node's instances when the drain was requested.</param>
/// <param name="job">Id of the drain job, or 0 for none.</param>
/// <param name="end">Completes when that job ends. Only the job knows which instances must leave.</param>
internal sealed class DrainWait(Call call, string node, IReadOnlyList<Instance> before, long job, Task end)
{
    /// <summary>The home policy of instances that stay on their node.</summary>
    private const string Stays = "wait";

    /// <summary>Instances that remain after this time may be blocked, so the reason is shown.</summary>
    private static readonly TimeSpan Calm = TimeSpan.FromSeconds(3);

    /// <summary>Extra wait after the job ends, because instance updates arrive on a different stream than job updates.</summary>
    private static readonly TimeSpan Late = TimeSpan.FromSeconds(1);

    private readonly InstanceLines _lines = new(call);
    private readonly WaitNotes _notes = new(call);

    /// <summary>Ids of all instances that were seen on the node during the wait.</summary>
    private readonly HashSet<string> _were = [.. before.Select(instance => instance.Id)];
    private readonly HashSet<string> _left = new(StringComparer.Ordinal);
    private List<Instance> _there = [];
    private List<Instance> _gone = [];
    private Deadline? _told;

    /// <summary>One line for each instance that has moved but is not healthy yet.</summary>
    public IEnumerable<string> Unwell => _gone.Where(IsUnwell).Select(ComponentText.Line);

    /// <returns>The instances that stay on the node.</returns>
    /// <exception cref="CliException">The wait timed out; the message names the remaining instances.</exception>
    public async Task<IReadOnlyList<string>> Run()
    {
        var name = (await call.Read(options => call.Daemon.Nodes.GetNodeAsync(new GetNodeRequest { Node = node, Mode = new ReadMode() }, options))).Node.Name;
        var (over, nextNotes) = (Deadline.In(call.LongTimeout), Deadline.In(Calm));
        await new ComponentFollow(call).Until(async now =>
        {
            Look(name, now.Values.SelectMany(component => component.Instances).ToLookup(instance => instance.Node == name));
            _told = job > 0 && end.IsCompletedSuccessfully ? _told ?? Deadline.In(Late) : null;
            var leaving = _there.Where(instance => instance.Home != Stays && _told is not { IsOver: true }).Select(instance => instance.Id).ToList();
            if (over.IsOver || (leaving.Count == 0 && _gone.TrueForAll(instance => !IsUnwell(instance) || instance.Node == "" || ComponentText.NeedsPerson(instance))))
            {
                return leaving.Count == 0 ? true : throw TimeIsOver(leaving);
            }

            if (nextNotes.IsOver)
            {
                await _notes.Tell(leaving, $"is still on {name}", _lines.Leave);
                nextNotes = Deadline.In(Calm);
            }

            return false;
        });
        return [.. _there.Select(instance => instance.Id)];
    }

    private void Look(string name, ILookup<bool, Instance> isThere)
    {
        _there = [.. isThere[true]];
        _were.UnionWith(_there.Select(instance => instance.Id));
        _gone = [.. isThere[false].Where(instance => _were.Contains(instance.Id))];
        _left.UnionWith(_gone.Select(instance => instance.Id));
        _lines.Show([.. _gone, .. _there.Where(instance => _left.Contains(instance.Id))]);
    }

    private static bool IsUnwell(Instance instance) => instance.Wanted && instance.Missing != "";

    private CliException TimeIsOver(List<string> leaving) => CliException.Failed(
        $"The node is being drained, but after {DurationText.Of(call.LongTimeout)} it still has {string.Join(", ", leaving.Take(10))}.",
        $"the drain continues; 'pryvd component explain {leaving[0]}' says what it waits for, {(job > 0 ? $"'pryvd job watch {job}' keeps waiting, 'pryvd job cancel {job}' cancels it" : "--timeout waits longer, --detach does not wait")}");
}
