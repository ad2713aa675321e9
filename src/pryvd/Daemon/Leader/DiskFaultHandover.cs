using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>
/// Transfers leadership to a healthy voter when the leader's disk is full or slow, because every write waits for that disk.
/// </summary>
internal sealed class DiskFaultHandover(NodeHost host, MemberSession session)
{
    private const int MaxUnresponsiveTicks = 100;
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    private long _triedAt;

    public async Task CheckAsync()
    {
        if (
            host.Condition is not { PreventsLeading: true } condition
            || (_triedAt != 0 && Stopwatch.GetElapsedTime(_triedAt) < RetryInterval)
            || FindSuccessor() is not { } successor
        )
        {
            return;
        }

        _triedAt = Stopwatch.GetTimestamp();
        host.Logger.LogWarning("This node asked {Heir} to take over leadership: {Trouble}", successor.Name, condition.Text);
        await session.Runner.TransferAsync(successor.Member);
    }

    /// <summary>Returns the healthy voter with the most up-to-date log.</summary>
    private Node? FindSuccessor()
    {
        var (state, status) = (session.Store.Read().State, session.Runner.Status);
        return status
            .Members.Where(member =>
                member.Id != status.Self
                && status.Configuration.Find(member.Id) is { Role: MemberRole.Voter }
                && member is { EverHeard: true, State: ReplicationState.Replicate, SilentTicks: < MaxUnresponsiveTicks }
            )
            .OrderByDescending(member => member.Match)
            .Select(member => state.Nodes.FindMember(member.Id))
            .FirstOrDefault(node => node is { IsUnresponsive: false, Condition: null or { PreventsLeading: false } });
    }
}
