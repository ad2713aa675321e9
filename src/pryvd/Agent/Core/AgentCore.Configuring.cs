using System.Collections.Immutable;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Tracks the configuration of instances, and notifies running instances when it changes.</summary>
public sealed partial class AgentCore
{
    private Configuration? Configure(InstanceFacts facts, Assignment order)
    {
        var isNeeded = Configuration.IsNeededBy(order.Spec);
        if (isNeeded || (facts.LastConfiguration ?? Configuration.None) != Configuration.None)
        {
            _effects.Add(new AgentEffect.Configure(order));
        }

        if (!isNeeded)
        {
            return Configuration.None;
        }

        return facts.LastConfiguration == Configuration.None ? null : facts.LastConfiguration;
    }

    private void OnConfigured(AgentEvent.Configured configured)
    {
        if (_instances.TryGetValue(configured.Instance, out var facts) && facts.Order is { } order && configured.Configuration.IsFor(order))
        {
            _instances[configured.Instance] = facts with { LastConfiguration = configured.Configuration };
        }
    }

    /// <summary>Redacts the driver's messages about a run, because they may quote its command line.</summary>
    private DriverInstance Worded(DriverInstance run) => run.Trouble.Length == 0 && run.End is not { Reason.Length: > 0 } ? run : run with
    {
        Trouble = Worded(run.Instance, run.Trouble),
        End = run.End is { } end ? end with { Reason = Worded(run.Instance, end.Reason) } : null,
    };

    private string Worded(InstanceId instance, string reason) => Facts(instance) switch
    {
        _ when reason.Length == 0 => reason,
        { Order: { } order, LastConfiguration: { } configuration } => StartOrders.WordingOf(order, _self, _orders.Epoch, configuration).Of(reason),
        { Order: { } order } when !Configuration.IsNeededBy(order.Spec) => reason,
        _ => "the reason will be shown once its variables have been read",
    };

    /// <summary>
    /// Notifies a run of files that changed since its start or the last notification. After a daemon crash the notification may
    /// be repeated. A run that is still starting is skipped, because it may not handle signals yet.
    /// </summary>
    private void Tell(InstanceFacts facts)
    {
        if (facts is not { Order: { } order, Configuration: { Marks.Count: > 0 } configuration, Current: { } run, Telling: null, Status.State: InstanceState.Healthy or InstanceState.Unhealthy }
            || !facts.Obeys(run) || facts.Asked.Contains(run.Run) || _stopsAtMs is not null)
        {
            return;
        }

        var changed = order.Spec.Files.Where(file => configuration.Marks.GetValueOrDefault(file.Path) != facts.Known.GetValueOrDefault(file.Path)).ToList();
        if (changed.Count > 0)
        {
            _instances[facts.Instance] = facts with { Telling = run.Run };
            _effects.Add(new AgentEffect.Tell(run, order, configuration, changed));
        }
    }

    private void OnTold(AgentEvent.Told told)
    {
        var facts = Facts(told.Instance);
        if (facts.Telling != told.Run)
        {
            return;
        }

        var isRunning = facts.Current?.Run == told.Run;
        _instances[told.Instance] = facts with { Telling = null, TellProblem = isRunning ? Clip(told.Problem) : "" };
        if (isRunning)
        {
            Know(told.Instance, facts.Known.SetItems(told.Marks));
        }
    }

    /// <summary>Records the configuration hashes that the current run has received.</summary>
    private void Know(InstanceId instance, ImmutableSortedDictionary<string, string> marks)
    {
        Change(instance, facts => facts with { Known = marks });
        if (_memory.Obeyed.GetValueOrDefault(instance) is { } obeyed && !ReferenceEquals(obeyed.Known, marks))
        {
            _memory = _memory with { Obeyed = _memory.Obeyed.SetItem(instance, obeyed with { Known = marks }) };
        }
    }
}
