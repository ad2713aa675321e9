using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Simulation.Components;

/// <summary>Simulates one work item of a user move, as the daemon and the hooks of the example core perform it.</summary>
/// <param name="isWanted">Whether the work is still in progress.</param>
/// <param name="end">Called with the result.</param>
internal sealed class SimUserWork(
    ComponentRun run,
    SimNode node,
    Action<int, Action> later,
    Func<bool> isWanted,
    Action<WorkState, string> end
)
{
    private const int MaxAttempts = 10;
    private const int RetryDelayMs = 1_000;

    public void Do(Job job, JobWork work)
    {
        var move = UserMoveJob.Read(job)!;
        if (work.Action == JobWork.UserCopy)
        {
            Export(job, move, tries: 1);
            return;
        }

        Later(() => Run(work.Arguments.Hook, work.Arguments.Instances[0]));
    }

    private void Run(string hook, InstanceId side)
    {
        if (hook == HookNames.Delete)
        {
            node.Disk.Users.Remove(side);
        }
        else if (node.Disk.Users.TryGetValue(side, out var data))
        {
            node.Disk.Users[side] = data with { IsFrozen = false };
        }

        end(WorkState.Done, "");
    }

    /// <summary>For the final copy, the source freezes the user first. A source that does not answer is retried.</summary>
    private void Export(Job job, UserMove move, int tries) =>
        Later(() =>
        {
            var source = run.Nodes.Single(other => other.Id == run.State.Newest.Running.Assignments.Find(move.From)!.Node);
            if (
                source is not { IsUp: true, IsFrozen: false }
                || run.State.At(source.Applied).Jobs.GetValueOrDefault(job.Id) is not { } known
                || UserMoveJob.Read(known)?.IsFinalPass != move.IsFinalPass
            )
            {
                if (tries == MaxAttempts)
                {
                    end(WorkState.Failed, "the other machine does not answer");
                    return;
                }

                later(RetryDelayMs, () => Export(job, move, tries + 1));
                return;
            }

            var data = source.Disk.Users[move.From];
            source.Disk.Users[move.From] = data with { IsFrozen = data.IsFrozen || move.IsFinalPass };
            Later(() => Import(move, data.Events));
        });

    /// <summary>Imports the events after the cursor.</summary>
    private void Import(UserMove move, IReadOnlyList<int> events)
    {
        var cursor = move.Cursor.Length == 0 ? 0 : int.Parse(move.Cursor, CultureInfo.InvariantCulture);
        var there = node.Disk.Users.GetValueOrDefault(move.To)?.Events ?? [];
        node.Disk.Users[move.To] = new SimUser([.. there.Take(cursor), .. events.Skip(cursor)], IsFrozen: true);
        end(WorkState.Done, $"{events.Count}");
    }

    private void Later(Action action) => later(run.Delay(300), () =>
        {
            if (isWanted())
            {
                action();
            }
        });
}
