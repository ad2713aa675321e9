using Pryvd.Agent.Images;
using Pryvd.Agent.Runner;
using Pryvd.Sessions;
using Pryvd.Store;

namespace Pryvd.Operations.Work;

/// <summary>Runs this node's background work for operations.</summary>
internal static class NodeOperations
{
    /// <summary>Runs until cancelled.</summary>
    /// <param name="local">This node's local, unreplicated store.</param>
    /// <param name="cancel">Cancelled when the session ends.</param>
    public static Task RunAsync(AgentParts parts, LocalStore local, CancellationToken cancel)
    {
        var processes = new JobProcess(parts.Driver, parts.Work, parts.Self.Paths, parts.Self.Name);
        var programs = new BackupPrograms(parts, processes);
        var backups = new BackupWork(parts, programs);
        IReadOnlyList<WorkKind> kinds =
        [
            new PeoplesCommand(processes).Kind,
            new Reboot(parts.Driver, parts.IsService).Kind,
            new HomeMove(parts).Kind,
            new StandbyTaking(parts).Kind,
            new InstanceHook(parts).Kind,
            .. backups.Kinds,
            .. new RestoreWork(parts, programs).Kinds,
            .. new UserWork(parts).Kinds,
            .. new UserBackups(parts, programs).Kinds,
            .. new UserErasing(parts, programs).Kinds,
        ];
        var work = new WorkLoop(parts, kinds, backups);
        var standbys = new StandbyRounds(parts);

        // No failure here may stop the daemon, which has instances to supervise.
        var (faults, ended) = (parts.Session.Faults, parts.Session.Ended);
        return Task.WhenAll(
            faults.KeepAsync("the work of jobs", () => work.RunAsync(cancel), ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.KeepAsync("standby rounds", () => standbys.RunAsync(cancel), ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.KeepAsync(new UserReplicas(parts, local).Periodic, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.KeepAsync(backups.Cleanup, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.KeepAsync(OwnedImages.Cleanup(parts), ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.KeepAsync(new SettledHomes(parts).Periodic, ended, cancel, FailurePolicy.LogAndRetryAll),
            faults.KeepAsync(new RegisteredUsers(parts).Periodic, ended, cancel, FailurePolicy.LogAndRetryAll));
    }
}
