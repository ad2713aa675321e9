using Pryv.Consensus.Core;
using Pryv.Consensus.Replication;

namespace Simulation;

/// <summary>
/// Runs one operation at a time. A write is retried with the same request number until it is answered. An abandoned write stays
/// open in the history, and the client continues under a new id, like a restarted process.
/// </summary>
public sealed class Client(Cluster cluster)
{
    private const int MaxAttempts = 25;

    private long _name = cluster.NextName();
    private long _number;
    private long _attempt;
    private Machine? _leader;

    private SeededRandom Random => cluster.Random;

    private long Timeout => 3L * cluster.Options.Replica.Raft.ElectionTicks * SimOptions.Tick;

    public void Write(int key, Action done)
    {
        var command = new Command(_name, ++_number, key, cluster.NextValue());
        var bytes = command.Encode(Random.Next(cluster.Options.PaddingBytes + 1));
        var start = cluster.Scheduler.Now;
        TryWrite(MaxAttempts);

        void TryWrite(int attemptsLeft)
        {
            if (attemptsLeft == 0)
            {
                cluster.History.Add(new Operation(key, true, command.Value, null, start, long.MaxValue));
                (_name, _number) = (cluster.NextName(), 0);
                done();
                return;
            }

            Attempt(
                (process, answer) =>
                    process.Propose(bytes, reply => answer(reply.Status == ProposalStatus.Applied, reply.Result)),
                before =>
                {
                    cluster.History.Add(new Operation(key, true, command.Value, (long)before!, start, cluster.Scheduler.Now));
                    done();
                },
                () => TryWrite(attemptsLeft - 1)
            );
        }
    }

    public void Read(int key, Action done)
    {
        var start = cluster.Scheduler.Now;
        TryRead(MaxAttempts);

        void TryRead(int attemptsLeft)
        {
            if (attemptsLeft == 0)
            {
                done();
                return;
            }

            Attempt(
                (process, answer) => process.Read(reply => answer(reply.Index is not null, process.Get(key))),
                value =>
                {
                    cluster.History.Add(new Operation(key, false, (long)value!, null, start, cluster.Scheduler.Now));
                    done();
                },
                () => TryRead(attemptsLeft - 1)
            );
        }
    }

    /// <summary>Sends one request to one machine. An answer after the timeout is ignored.</summary>
    private void Attempt(Action<SimProcess, Action<bool, object?>> request, Action<object?> succeeded, Action failed)
    {
        var attempt = ++_attempt;
        var machine = Pick();
        void End(bool success, object? result)
        {
            if (attempt != _attempt)
            {
                return;
            }

            _attempt++;
            _leader = success ? machine : null;
            if (success)
            {
                succeeded(result);
            }
            else
            {
                cluster.Scheduler.After(Random.Next((int)(2 * SimOptions.Tick)), failed);
            }
        }

        cluster.Scheduler.After(Delay(), () =>
            machine.Request(request, (success, result) => cluster.Scheduler.After(Delay(), () => End(success, result)))
        );
        cluster.Scheduler.After(Timeout, () => End(false, null));
    }

    /// <summary>
    /// Prefers a deposed leader that does not know it yet, because its answers are the ones that could be stale.
    /// </summary>
    private Machine Pick()
    {
        if (cluster.StaleLeader() is { } stale && Random.Next(2) == 0)
        {
            return stale;
        }

        if (_leader is not null && Random.Next(5) > 0)
        {
            return _leader;
        }

        return Random.Next(2) == 0 && cluster.Leader() is { } leader
            ? leader
            : cluster.Machines[Random.Next(cluster.Machines.Count)];
    }

    private long Delay() => 1 + Random.Next((int)SimOptions.Tick / 4);
}
