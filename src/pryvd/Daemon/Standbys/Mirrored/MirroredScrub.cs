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
    private readonly StandbyFolder _folder = new(context.Paths.Standby(instance));

    private DivergedPoint? Diverged => reply.Status!.Error is null ? reply.Diverged : null;

    public bool IsDue(ClusterState state)
    {
        var scrub = ScrubRecord.Read(_folder);
        return Diverged is not null || HasEnded(scrub) || StandbyScrubber.IsOverdue(state, scrub, context.NowMs);
    }

    public async Task AdvanceAsync(ClusterState state, CancellationToken cancel)
    {
        var scrub = ScrubRecord.Read(_folder);
        if (HasEnded(scrub))
        {
            RecordResult();
        }
        else if (StandbyScrubber.IsOverdue(state, scrub, context.NowMs))
        {
            var request = new ScrubRequest(scrub.VerifiedMs, StandbyScrubber.BytesPerSecond(state));
            await context.Receiver.OpenAsync(instance, cancel, scrub: request);
        }

        if (Diverged is { } diverged)
        {
            await KeepDivergedAsync(diverged, cancel);
        }
    }

    /// <summary>A scrub's id is the time of the previous one. A first copy counts as a scrub.</summary>
    private bool HasEnded(ScrubRecord scrub) => scrub.VerifiedMs == 0 || reply.Scrub?.Id == scrub.VerifiedMs;

    private void RecordResult()
    {
        if (reply.Scrub is { Unreadable: > 0 })
        {
            RecordDamage("the live data has unreadable blocks. Check its disk, and restore from the standby");
        }
        else if (reply.Scrub is { Differences: > 0 })
        {
            RecordDamage("the standby differed from the live data, and was overwritten with it. Check both disks");
        }

        new ScrubRecord(VerifiedMs: context.NowMs).Write(_folder);
    }

    /// <summary>Turns the receiver's pinned point into a copy of its own, which outlasts the history and the standby.</summary>
    private async Task KeepDivergedAsync(DivergedPoint diverged, CancellationToken cancel)
    {
        const string finding =
            "the live data differed from the standby, and no write explains that. Check both disks and the data";
        var unfinished = $"{_folder.Work}/diverged";
        using var hold = await context.Receiver.HoldAsync(instance, cancel);
        try
        {
            await MirroredHistory.ExportAsync(hold, diverged.Point, unfinished, cancel);
            var expiresMs = context.NowMs + CopyPolicy.DivergedRetentionMs;
            _folder.Retire(unfinished, new RetentionTerms(CopyReason.Diverged, expiresMs, diverged.TimeMs));
            RecordDamage(
                $"{finding}. The standby from before is kept for a week: 'pryvd data list {instance}' shows it as 'diverged'"
            );
        }
        catch (IOException failure)
        {
            // If the hold has ended, the point stays pinned for the next attempt.
            await hold.CheckAsync(cancel);
            await Task.Run(() => CopyStore.Delete(unfinished), cancel);
            RecordDamage($"{finding}. The standby from before could not be kept: {failure.Message}");
        }

        await hold.UnpinAsync(cancel);
    }

    private void RecordDamage(string finding) => new DamageRecord(finding, context.NowMs).Write(_folder);
}
