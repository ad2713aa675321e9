using Pryv.Internal.V1;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Leader;

/// <summary>The part of the leader's main loop that starts the moves of rebalances, and spreads standbys and followers.</summary>
public sealed partial class LeaderLoop
{
    /// <summary>While no copy can move, the time between checks grows by one interval for this many instances.</summary>
    private const int InstancesPerSpreadInterval = 500;

    private static readonly TimeSpan SpreadInterval = TimeSpan.FromSeconds(5);

    private NodeStability _stability = new();
    private TimeSpan _nextSpreadAt;

    private void KeepBalance()
    {
        TryDo("starting the moves of a rebalance", () =>
        {
            foreach (var (job, cause) in BalanceJobs.Due(_state).ToList())
            {
                StartJob(job, cause);
            }
        });
        if (_now >= _nextSpreadAt)
        {
            _nextSpreadAt = _now + SpreadInterval;
            TryDo("spreading standbys and followers", SpreadCopies);
        }
    }

    private void SpreadCopies()
    {
        var afterMs = SettingRule.SpreadAfter.Read(_state.Vars);
        var stable = _stability.Observe(_state, TimeMs, afterMs);
        if (afterMs == 0 || stable.Count == 0 || CopySpreading.MustWait(_state, stable))
        {
            return;
        }

        var move = CopySpreading.Choose(Input!, stable);
        if (move is null)
        {
            _nextSpreadAt += SpreadInterval * (_state.Running.Assignments.Count / InstancesPerSpreadInterval);
        }
        else if (move.Assignment.Role == InstanceRole.Follower)
        {
            StartJob(MoveJob.Create(move.Assignment.Instance, move.To.Name).With(BalanceJobs.Spreads, true), move.Reason);
        }
        else
        {
            var decide = new Decide { Decisions = { DecisionMessages.ToProto(_state, move) } };
            _steps.Add(Propose("balance", envelope => envelope.Decide = decide), 0);
        }
    }
}
