using System.Diagnostics;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Discovery;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>
/// Polls the discovery sources when they are due (O1), records changes, and commissions the machines that match a rule. A slow
/// source does not delay anything else.
/// </summary>
internal sealed class Discovering(MemberSession session, RunCommand run)
{
    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly Sources _sources = new(run);
    private readonly Dictionary<string, Task> _asked = new(StringComparer.Ordinal);
    private Schedule _schedule = new();
    private Term _term;

    /// <summary>Starts the polls that are due, without waiting for them.</summary>
    public void Look(ClusterState state)
    {
        if (session.Term != _term)
        {
            (_schedule, _term) = (new Schedule(), session.Term);
        }

        foreach (var source in _schedule.Take(state.Settings.Sources.Where(source => IsFree(source.Name)), Stopwatch.GetElapsedTime(_started)))
        {
            _asked[source.Name] = TryAsync(source.Name, () => AskAsync(source));
        }

        foreach (var name in state.Sources.Keys.Where(name => IsFree(name) && state.Settings.Sources.All(source => source.Name != name)))
        {
            _asked[name] = TryAsync(name, () => ProposeAsync("it is no longer a source", envelope => envelope.RecordSource = new RecordSource { Name = name, Removed = true }));
        }
    }

    private bool IsFree(string source) => _asked.GetValueOrDefault(source) is null or { IsCompleted: true };

    private async Task TryAsync(string source, Func<Task> action)
    {
        try
        {
            await action();
        }
        catch (NotLeaderException)
        {
            // The next leader polls the source as soon as it is elected.
        }
        catch (RpcException refusal)
        {
            session.Parts.Logger.LogWarning("The machines of source {Source} could not be recorded: {Reason}", source, refusal.Status.Detail);
        }
    }

    private async Task AskAsync(SourceSetting source)
    {
        var listing = await _sources.AskAsync(source, CancellationToken.None);
        var state = session.Store.Read().State;
        if (state.Settings.Sources.All(now => now.Name != source.Name || now.Version != source.Version))
        {
            return;
        }

        var known = state.Sources.GetValueOrDefault(source.Name) ?? MachineSource.Empty(source.Name);
        var found = Inventory.After(known, listing, name => state.Nodes.FindLiving(name) is not null, session.Time.NowMs);
        if (!found.SaysAs(known))
        {
            Say(known, found);
            await ProposeAsync("discovery", envelope => envelope.RecordSource = Message(found));
        }

        foreach (var (machine, rule) in Fitting(source, found))
        {
            var command = new CommissionNode { Name = machine.Name, Group = rule.Group, Tags = { rule.Tags.Items.ToDictionary() } };
            await ProposeAsync($"a rule of source {source.Name}", envelope => envelope.CommissionNode = command);
        }
    }

    /// <summary>Returns the machines that a rule commissions. Names that are already commissioned are left unchanged.</summary>
    private IEnumerable<(Machine Machine, CommissionRule Rule)> Fitting(SourceSetting source, MachineSource found) =>
        from machine in found.Machines.Values
        where !machine.IsMissing && !session.Store.Read().State.Commissioned.ContainsKey(machine.Name)
        let rule = source.Rules.FirstOrDefault(rule => rule.Fits(machine))
        where rule is not null
        select (machine, rule);

    private void Say(MachineSource known, MachineSource found)
    {
        if (found.Problem.Length > 0 && known.Problem.Length == 0)
        {
            session.Parts.Logger.LogWarning("Discovery source {Source} has a problem: {Problem}. Its previous list is kept", found.Name, found.Problem);
        }
        else if (found.Problem.Length == 0 && known.Problem.Length > 0)
        {
            session.Parts.Logger.LogInformation("Discovery source {Source} can be read again", found.Name);
        }
    }

    private static RecordSource Message(MachineSource source) => new()
    {
        Name = source.Name,
        Problem = source.Problem,
        Machines = { source.Machines.Values.Select(machine => new MachineRecord { Name = machine.Name, Address = machine.Address, Tags = { machine.Tags.Items.ToDictionary() }, MissingMs = machine.MissingMs }) },
    };

    private Task ProposeAsync(string cause, Action<CommandEnvelope> fill)
    {
        var envelope = RequestIds.Envelope("", new Model.Actor(session.NodeName, -1, 0), cause);
        fill(envelope);
        return LeaderCalls.ProposeAsync(session, envelope);
    }
}
