using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Replication;

namespace Simulation;

/// <summary>
/// Changes the cluster's membership, one goal at a time, by repeating the request to the current leader until the goal is
/// reached.
/// </summary>
public sealed class Operator(Cluster cluster)
{
    private const int RetryIntervalTicks = 4;

    private SeededRandom Random => cluster.Random;

    /// <summary>The membership change in progress, or null if there is none.</summary>
    public string? Goal { get; private set; }

    public bool IsBusy => Goal is not null;

    /// <summary>Adds a spare machine as a learner.</summary>
    public void Join(Machine machine, WantedRole wanted)
    {
        machine.Format(ReadOnlyMemory<byte>.Empty);
        machine.Start();
        var member = Newcomer(machine, wanted);
        RetryUntilDone($"join {member.Id}", 200, c => c.Find(member.Id) is not null, _ => Put(member));
    }

    public void Remove(MemberId member) =>
        RetryUntilDone(
            $"remove {member}",
            50,
            c => c.Find(member) is null,
            _ => token => new ReplicaEvent.RemovalAsked(token, member)
        );

    /// <summary>Wipes the disk and adds the machine as a new member, in the same change that removes the old member.</summary>
    public void Rejoin(Machine machine, Member lost)
    {
        var newcomer = Wiped(machine, lost);
        cluster.Checks.Voters.MayBeTwo = true;
        RetryUntilDone(
            $"rejoin of {lost.Id} as {newcomer.Id}",
            int.MaxValue,
            c => c.Find(lost.Id) is null && c.Find(newcomer.Id) is not null,
            _ => token => new ReplicaEvent.ChangeAsked(token, [new MemberChange.Remove(lost.Id), new MemberChange.Put(newcomer)])
        );
    }

    /// <summary>
    /// Rejoins in three steps: join as a learner, wait until autopilot has promoted the new member or demoted the dead one, then
    /// remove the dead one.
    /// </summary>
    public void RejoinInSteps(Machine machine, Member lost)
    {
        var newcomer = Wiped(machine, lost);
        RetryUntilDone(
            $"rejoin of {lost.Id} as {newcomer.Id} in steps",
            int.MaxValue,
            c => c.Find(lost.Id) is null && c.Find(newcomer.Id) is not null,
            c =>
            {
                if (c.Find(newcomer.Id) is null)
                {
                    return Put(newcomer);
                }

                if (c.IsVoter(lost.Id) && !c.IsVoter(newcomer.Id))
                {
                    return null;
                }

                return token => new ReplicaEvent.RemovalAsked(token, lost.Id);
            }
        );
    }

    private static Member Newcomer(Machine machine, WantedRole wanted) =>
        new(machine.Member, machine.Name, $"{machine.Name}:7411", MemberRole.Learner, wanted);

    private static Func<long, ReplicaEvent> Put(Member member) =>
        token => new ReplicaEvent.ChangeAsked(token, [new MemberChange.Put(member)]);

    private Member Wiped(Machine machine, Member lost)
    {
        machine.Format(ReadOnlyMemory<byte>.Empty);
        machine.Start();
        return Newcomer(machine, lost.Wanted);
    }

    private void RetryUntilDone(
        string what,
        int attempts,
        Func<Configuration, bool> isDone,
        Func<Configuration, Func<long, ReplicaEvent>?> step
    )
    {
        Goal = what;
        cluster.Trace.Add("op", $"wants: {what}");
        Poll(attempts);

        void Poll(int attemptsLeft)
        {
            var machine = cluster.Leader();
            var leader = machine?.Process;
            var isSettled =
                leader is not null && !leader.Core.Configuration.IsJoint && leader.Core.ConfigurationIndex <= leader.Core.Commit;
            if (attemptsLeft == 0 || (isSettled && isDone(leader!.Core.Configuration)))
            {
                Goal = null;
                cluster.Trace.Add("op", $"{(attemptsLeft == 0 ? "gives up" : "done")}: {what}");
                return;
            }

            if (isSettled && step(leader!.Core.Configuration) is { } request)
            {
                machine!.Now(() => leader.Submit(request, _ => { }));
            }

            cluster.Scheduler.After((RetryIntervalTicks * SimOptions.Tick) + Random.Next((int)SimOptions.Tick), () =>
                Poll(attemptsLeft - 1)
            );
        }
    }
}
