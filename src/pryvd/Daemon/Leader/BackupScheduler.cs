using Microsoft.Extensions.Logging;
using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>Starts a backup of the whole cluster when the backup schedule says that one is due.</summary>
internal sealed class BackupScheduler(MemberSession session)
{
    public async Task RunAsync(ClusterState state)
    {
        if (
            !BackupSchedule.IsDue(state, session.Time.NowMs)
            || BackupJob.Next(state, Limits.JobSubjects) is not { Count: > 0 } subjects
        )
        {
            return;
        }

        var envelope = RequestIds.Envelope(
            "",
            new Actor(session.NodeName, -1, 0),
            $"the schedule in {BackupSettings.ScheduleKey}"
        );
        envelope.PutJob = JobRecords.ToProto(
            new JobChange(BackupJob.Create(state, subjects), []) { Saved = [BackupSettings.Scheduled] }
        );
        var reply = await LeaderCalls.ProposeAsync(session, envelope);
        session.Context.Logger.LogInformation("Started job {Job} for the scheduled backups", reply.Versions.FirstOrDefault());
    }
}
