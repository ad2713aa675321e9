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
/// Polls the discovery sources for machines and records changes. Machines that match a configured rule are approved to join
/// automatically. A slow source does not delay other tasks.
/// </summary>
internal sealed class DiscoveryPoller(MemberSession session, RunCommand run)
{
    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly Sources _sources = new(run);
    private readonly Dictionary<string, Task> _polls = new(StringComparer.Ordinal);
    private PollSchedule _schedule = new();
    private Term _term;

    /// <summary>Starts the polls that are due, without waiting for them.</summary>
    public void StartDuePolls(ClusterState state)
    {
        if (session.Term != _term)
        {
            (_schedule, _term) = (new PollSchedule(), session.Term);
        }

        foreach (
            var source in _schedule.TakeDue(
                state.Settings.Sources.Where(source => IsIdle(source.Name)),
                Stopwatch.GetElapsedTime(_started)
            )
        )
        {
            _polls[source.Name] = TryAsync(source.Name, () => PollAsync(source));
        }

        foreach (
            var name in state.Sources.Keys.Where(name =>
                IsIdle(name) && state.Settings.Sources.All(source => source.Name != name)
            )
        )
        {
            _polls[name] = TryAsync(name, () =>
                ProposeAsync("the discovery source was removed", envelope =>
                    envelope.RecordSource = new RecordSource { Name = name, Removed = true }
                )
            );
        }
    }

    private bool IsIdle(string source) => _polls.GetValueOrDefault(source) is null or { IsCompleted: true };

    private async Task TryAsync(string source, Func<Task> action)
    {
        try
        {
            await action();
        }
        catch (NotLeaderException)
        {
            // The result of this poll is dropped. The next leader polls the discovery source again as soon as it is elected.
        }
        catch (RpcException rejection)
        {
            session.Context.Logger.LogWarning(
                "The machines of source {Source} could not be recorded: {Reason}",
                source,
                rejection.Status.Detail
            );
        }
    }

    private async Task PollAsync(SourceSetting source)
    {
        var listing = await _sources.QueryAsync(source, CancellationToken.None);
        var state = session.Store.Read().State;
        if (state.Settings.Sources.All(now => now.Name != source.Name || now.Version != source.Version))
        {
            return;
        }

        var known = state.Sources.GetValueOrDefault(source.Name) ?? MachineSource.Empty(source.Name);
        var found = Inventory.Merge(known, listing, name => state.Nodes.FindActive(name) is not null, session.Time.NowMs);
        if (!found.HasSameContent(known))
        {
            LogErrorChange(known, found);
            await ProposeAsync("discovery", envelope => envelope.RecordSource = ToProto(found));
        }

        foreach (var (machine, rule) in MatchingRules(source, found))
        {
            var command = new CommissionNode
            {
                Name = machine.Name,
                Group = rule.Group,
                Tags = { rule.Tags.Items.ToDictionary() },
            };
            await ProposeAsync($"a rule of the discovery source {source.Name}", envelope => envelope.CommissionNode = command);
        }
    }

    /// <summary>
    /// Returns the discovered machines that are not yet approved for the cluster (commissioned) but match a rule for automatic
    /// approval.
    /// </summary>
    private IEnumerable<(Machine Machine, CommissionRule Rule)> MatchingRules(SourceSetting source, MachineSource found) =>
        from machine in found.Machines.Values
        where !machine.IsMissing && !session.Store.Read().State.Commissioned.ContainsKey(machine.Name)
        let rule = source.Rules.FirstOrDefault(rule => rule.Matches(machine))
        where rule is not null
        select (machine, rule);

    private void LogErrorChange(MachineSource known, MachineSource found)
    {
        if (found.Error.Length > 0 && known.Error.Length == 0)
        {
            session.Context.Logger.LogWarning(
                "Discovery source {Source} has a problem: {Problem}. Its previous list is kept",
                found.Name,
                found.Error
            );
        }
        else if (found.Error.Length == 0 && known.Error.Length > 0)
        {
            session.Context.Logger.LogInformation("Discovery source {Source} can be read again", found.Name);
        }
    }

    private static RecordSource ToProto(MachineSource source) =>
        new()
        {
            Name = source.Name,
            Problem = source.Error,
            Machines =
            {
                source.Machines.Values.Select(machine => new MachineRecord
                {
                    Name = machine.Name,
                    Address = machine.Address,
                    Tags = { machine.Tags.Items.ToDictionary() },
                    MissingMs = machine.MissingMs,
                }),
            },
        };

    private Task ProposeAsync(string cause, Action<CommandEnvelope> fill)
    {
        var envelope = RequestIds.Envelope("", new Model.Actor(session.NodeName, -1, 0), cause);
        fill(envelope);
        return LeaderCalls.ProposeAsync(session, envelope);
    }
}
