using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Mirror.Control;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Operations.Work;

/// <summary>Orders the scrubs of a mirrored standby, and acts on the differences that the receiver has found.</summary>
/// <param name="reply">The receiver's latest reply.</param>
internal sealed class MirroredScrub(StandbyContext context, InstanceId instance, ReceiverReply reply)
{
    /// <summary>Leaves the disks to the restored instance and to the standby's catch-up.</summary>
    private const long RestoreDelayMs = 20_000;

    private readonly StandbyFolder _folder = new(context.Paths.Standby(instance));
    private readonly MirrorDamage _damage = new(context, instance);

    private DivergedPoint? Diverged => reply.Status!.Error is null ? reply.Diverged : null;

    public bool IsDue(ClusterState state)
    {
        var scrub = ScrubRecord.Read(_folder);
        return Diverged is not null || HasEnded(scrub) || IsOverdue(state, scrub);
    }

    public async Task AdvanceAsync(ClusterState state, CancellationToken cancel)
    {
        var scrub = ScrubRecord.Read(_folder);
        if (HasEnded(scrub))
        {
            RecordResult(scrub);
        }
        else if (IsOverdue(state, scrub))
        {
            var request = new ScrubRequest(
                scrub.VerifiedMs,
                StandbyScrubber.BytesPerSecond(state),
                Repairs: scrub.AfterRestore > 1
            );
            await context.Receiver.OpenAsync(instance, cancel, scrub: request);
        }

        if (Diverged is { } diverged)
        {
            await KeepDivergedAsync(diverged, cancel);
        }
    }

    /// <summary>A scrub's id is the time of the previous one. A first copy counts as a scrub.</summary>
    private bool HasEnded(ScrubRecord scrub) => scrub.VerifiedMs == 0 || reply.Scrub?.Id == scrub.VerifiedMs;

    private bool IsOverdue(ClusterState state, ScrubRecord scrub) =>
        scrub.AfterRestore > 0
            ? !state.Jobs.Values.Any(job =>
                job.Kind == RestoreJob.Kind.Name
                && job.Subjects.Contains(JobRules.SubjectOf(instance))
                && (job.IsOpen || context.NowMs - state.PastMs(job.ChangedMs) < RestoreDelayMs)
            )
            : StandbyScrubber.IsOverdue(state, scrub, context.NowMs);

    /// <summary>The next scrub tells whether a repair has worked.</summary>
    private void RecordResult(ScrubRecord scrub)
    {
        if (reply.Scrub is { } findings)
        {
            _damage.Record(findings);
        }

        var remaining = reply.Scrub?.RepairedPath is null ? 0 : Math.Max(1, scrub.AfterRestore - 1);
        new ScrubRecord(VerifiedMs: context.NowMs, AfterRestore: remaining).Write(_folder);
    }

    /// <summary>Gives the receiver's pinned point a placeholder, which the retention policy keeps for a week.</summary>
    private async Task KeepDivergedAsync(DivergedPoint diverged, CancellationToken cancel)
    {
        var folder = context.Paths.History(instance, diverged.TimeMs, Math.Max(diverged.TimeMs, diverged.Point));
        using var hold = await context.Receiver.HoldAsync(instance, cancel);
        if (reply.Points!.Contains(diverged.Point) && !Directory.Exists(folder))
        {
            var unfinished = $"{_folder.Work}/history";
            MirroredHistory.WritePlaceholder(hold.Tree, diverged.Point, unfinished);
            CopyStore.Retire(unfinished, folder, new RetentionTerms(CopyReason.Diverged, ExpiresMs: null));
        }

        var copies = CopyCatalog.Create(context.Session).Scan();
        _damage.Record(diverged, copies.FirstOrDefault(copy => $"{context.Paths.Homes}/{copy.Folder}" == folder)?.Id);
        await hold.UnpinAsync(cancel);
    }
}
