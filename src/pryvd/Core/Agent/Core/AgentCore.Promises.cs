using System.Collections.Immutable;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Tells the guard whom it may give promises and whom it may ask for them, and reports the guard's confirmation to the leader.
/// The guard then extends leases without the daemon.
/// </summary>
public sealed partial class AgentCore
{
    private const int PromiseGroupPollMs = 100;

    private PromiserList? _promisers;
    private PromiserState? _promiserState;

    /// <summary>The inputs of the settings last sent to the guard. Null if the guard may have restarted.</summary>
    private PromiseInputs? _sentPromiseInputs;
    private bool _isSettingPromises;
    private long _promiseRetryAtMs;

    /// <summary>Whether this daemon has seen a state in which its node had no promise group.</summary>
    private bool _hasSeenNoPromiseGroup;

    /// <summary>After this node has lost its data, its previous guard may keep instances running until their group has ended.</summary>
    private bool AwaitsEndOfPromises =>
        !_hasSeenNoPromiseGroup && _instances.Values.Any(runtime => runtime.Leases.Inherited is not null);

    private string PromiseHost => _self.HasPrivateNetwork ? _self.Address : _self.Bind;

    private void AwaitEndOfPromises()
    {
        if (ReferenceEquals(_assignments, NodeAssignments.None))
        {
            return;
        }

        _hasSeenNoPromiseGroup |= !_assignments.PromiseGroups.ContainsKey(_self.Node);
        if (AwaitsEndOfPromises)
        {
            foreach (
                var runtime in _instances
                    .Values.Where(item => item.Leases.Inherited?.EndBootMs < _nowMs + PromiseGroupPollMs)
                    .ToList()
            )
            {
                var extended = runtime.Leases.Inherited! with { EndBootMs = _nowMs + PromiseGroupPollMs };
                _instances[runtime.Instance] = runtime with { Leases = runtime.Leases.Inherit(extended) };
            }
        }
    }

    /// <summary>
    /// Uses the latest state even if its assignments are not accepted yet, because a failover may be waiting. The guard itself
    /// ignores an outdated state.
    /// </summary>
    private void SyncPromises()
    {
        var inputs = new PromiseInputs(_pending.Epoch, _pending.PromiseGroups, PromiseHost, _promisers);
        if (_isSettingPromises || inputs == _sentPromiseInputs || !(_pending.UsesPromises || _promiserState is not null))
        {
            return;
        }

        if (_nowMs < _promiseRetryAtMs)
        {
            Wake(_promiseRetryAtMs);
            return;
        }

        var settings = new PromiseSettings
        {
            Node = _self.Node.Value,
            Epoch = inputs.Epoch.Value,
            Applied = _pending.Applied.Value,
            Host = inputs.Host,
            Promisers = inputs.Promisers,
        };
        foreach (var group in inputs.Groups.Values.Where(group => group.IsOpen && group.Epoch == inputs.Epoch.Value))
        {
            if (group.Promisers.Contains(_self.Node))
            {
                settings.Holders[group.Holder.Value] = group.Index;
            }
        }

        (_isSettingPromises, _sentPromiseInputs) = (true, inputs);
        _effects.Add(new AgentEffect.SetPromises(settings));
    }

    private void OnPromisesSet(AgentEvent.PromisesSet set)
    {
        _isSettingPromises = false;
        if (set.Error is { } error)
        {
            // The leader forms new groups without this guard, so that no later failover waits for it.
            _promiserState = new PromiserState(_promiserState ?? new PromiserState()) { Port = 0 };
            _promiseRetryAtMs = _nowMs + ListRetryMs;
            OnDriverFailed(error);
            return;
        }

        // A failover may be waiting for this confirmation.
        var isAwaited = _pending.PromiseGroups.Values.Any(group => !group.IsOpen && group.Promisers.Contains(_self.Node));
        _reporting = _reporting with { IsUrgent = _reporting.IsUrgent || isAwaited };
        _promiserState = set.State;
    }

    private void AddPromises(AgentReport report)
    {
        report.EndsPromises = AwaitsEndOfPromises;
        if (_promiserState is { } state)
        {
            report.Promiser = new PromiserReport
            {
                Secret = state.Secret,
                Host = PromiseHost,
                Port = state.Port,
                Epoch = state.Epoch,
                Applied = state.Applied,
                WithdrawnAgoMs = Math.Max(0, _nowMs - state.WithdrawnBootMs),
            };
        }
    }

    private sealed record PromiseInputs(
        Epoch Epoch,
        ImmutableDictionary<NodeId, PromiseGroup> Groups,
        string Host,
        PromiserList? Promisers
    );
}
