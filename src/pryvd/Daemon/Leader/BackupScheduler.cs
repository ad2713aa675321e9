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

/// <summary>Starts the backups and the restore tests that are due.</summary>
internal sealed class BackupScheduler(MemberSession session)
{
    public async Task RunAsync(ClusterState state)
    {
        if (
            BackupSchedule.IsDue(state, session.Time.NowMs)
            && BackupJob.Next(state, Limits.JobSubjects) is { Count: > 0 } subjects
        )
        {
            var backup = new JobChange(BackupJob.CreateScheduled(state, subjects), []) { Saved = [BackupSettings.Scheduled] };
            await StartAsync(backup, BackupSettings.ScheduleKey, "the scheduled backups");
        }
        else if (AutomaticBackups.FindDue(state, session.Time.NowMs) is { } automatic)
        {
            await StartAsync(new JobChange(automatic, []), BackupSettings.ToKey, "the data that has no usable backup");
        }
        else if (DeployBackups.IsDue(state, session.Time.NowMs))
        {
            var backup = new JobChange(DeployBackups.CreateJob(state), []);
            await StartAsync(backup, BackupSettings.ToKey, "a backup of the cluster state after a change");
        }
        else if (TestedRestores.FindDue(state, session.Time.NowMs) is { } component)
        {
            var test = RestoreTestJob.Create(state, component.Spec, isRoot: Environment.IsPrivilegedProcess);
            await StartAsync(test, SettingRule.RestoreTest.Key, $"a restore test of {component.Name}");
        }
    }

    private async Task StartAsync(JobChange job, string setting, string purpose)
    {
        var envelope = RequestIds.Envelope("", new Actor(session.NodeName, -1, 0), $"the schedule in {setting}");
        envelope.PutJob = JobRecords.ToProto(job);
        var reply = await LeaderCalls.ProposeAsync(session, envelope);
        session.Context.Logger.LogInformation("Started job {Job} for {Purpose}", reply.Versions.FirstOrDefault(), purpose);
    }
}
