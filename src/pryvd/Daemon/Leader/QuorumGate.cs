using System.Diagnostics;
using Grpc.Core;
using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryvd.Health;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>
/// Runs the commands that take a node away from the quorum, on the leader. A command is committed only if
/// <see cref="QuorumBudget"/> allows it. The leader's duties then pass the vote on, and the command waits for that.
/// </summary>
internal sealed class QuorumGate
{
    private const int TickMs = 10;

    /// <summary>A member counts as alive for at least this long after its last answer.</summary>
    private const int MinSilenceMs = 1_000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Held from the check to the commit, so that the next command counts this one.</summary>
    private readonly AsyncLock _lock = new();

    /// <summary>Returns null while the voters are being changed.</summary>
    public static Configuration? SettledConfiguration(MemberSession session) =>
        session.Runner.Status is { Configuration.IsJoint: false } status && status.ConfigurationIndex <= status.Commit
            ? status.Configuration
            : null;

    /// <summary>Returns the verdict without waiting, or null while the voters are being changed.</summary>
    public static QuorumVerdict? Evaluate(MemberSession session, Node node, Departure departure, bool mayHandOver)
    {
        var state = session.Store.Read().State;
        bool IsAlive(Node other) =>
            other.Member.IsNone
                ? !other.IsUnresponsive
                : SilenceMsOf(session, other.Member) is (var silenceMs, true) && silenceMs < MaxSilenceMs(state);

        return SettledConfiguration(session) is { } configuration
            ? QuorumBudget.Create(state, configuration, IsAlive).Evaluate(node.Name, departure, mayHandOver)
            : null;
    }

    /// <summary>Commits a command, unless the cluster cannot spare the node.</summary>
    /// <exception cref="RpcException">The cluster needs the node, and the command is not forced.</exception>
    public async Task<T> CommitAsync<T>(
        MemberSession session,
        Node node,
        Departure departure,
        bool isForced,
        Func<Task<T>> commit
    )
    {
        using var held = await _lock.AcquireAsync();
        var startedAt = Stopwatch.GetTimestamp();
        var verdict = await PollAsync(session, _ =>
            HaveAllAnswered(session, startedAt) ? Evaluate(session, node, departure, mayHandOver: true) : null
        );
        return verdict.Outcome == QuorumOutcome.Needed && !isForced
            ? throw Errors.Conflict($"{verdict.Message} Nothing was changed; --force proceeds anyway.")
            : await commit();
    }

    /// <summary>Waits until the node has passed its vote on, or until that is not possible. The verdict is then final.</summary>
    public static Task<QuorumVerdict> AwaitHandoverAsync(MemberSession session, Node node, Departure departure) =>
        PollAsync(session, waited =>
            Evaluate(session, node, departure, mayHandOver: waited < QuorumBudget.HandoverTimeout)
                is { Outcome: not QuorumOutcome.AfterHandover } verdict
                ? verdict
                : null
        );

    /// <summary>Ends within the handover timeout and one change of the voters, which a leader with a quorum completes.</summary>
    /// <exception cref="NotLeaderException">This node no longer leads, for example because it has passed its own vote on.</exception>
    private static async Task<QuorumVerdict> PollAsync(MemberSession session, Func<TimeSpan, QuorumVerdict?> evaluate)
    {
        var startedAt = Stopwatch.GetTimestamp();
        while (session.Leads)
        {
            if (evaluate(Stopwatch.GetElapsedTime(startedAt)) is { } verdict && session.Leads)
            {
                return verdict;
            }

            await Task.Delay(PollInterval, session.Clock);
        }

        throw new NotLeaderException();
    }

    /// <summary>Whether each member has answered since this time, or counts as dead. A voter may have failed a moment ago.</summary>
    private static bool HaveAllAnswered(MemberSession session, long since)
    {
        var (waitedMs, maxMs) = (Stopwatch.GetElapsedTime(since).TotalMilliseconds, MaxSilenceMs(session.Store.Read().State));
        return session
            .Configuration.All.Select(member => SilenceMsOf(session, member.Id))
            .All(member => member.Ms >= maxMs || (member.WasHeard && member.Ms + TickMs < waitedMs));
    }

    private static int MaxSilenceMs(ClusterState state) => Math.Max(MinSilenceMs, state.Settings.ElectionMs);

    private static (int Ms, bool WasHeard) SilenceMsOf(MemberSession session, MemberId member)
    {
        if (member == session.LogIdentity.Member)
        {
            return (0, true);
        }

        return session.Runner.Status.Members.FirstOrDefault(other => other.Id == member) is { } progress
            ? (progress.SilentTicks * TickMs, progress.EverHeard)
            : (int.MaxValue, false);
    }
}
