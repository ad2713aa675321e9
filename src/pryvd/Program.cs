using Pryvd;
using Pryvd.Cli;
using Pryvd.Guard;
using Pryvd.Membership;
using Pryvd.Operations.Work;

if (!OperatingSystem.IsLinux())
{
    return await CommandLine.Run(args, entryPoints: null);
}

// Skips the CLI parser for speed, because the snapshot process is started for every standby sync.
if (args is [SnapshotProcess.Verb, .. var arguments])
{
    return await SnapshotProcess.RunAsync(arguments);
}

// To keep the guard process small, nothing else is loaded into it, not even the CLI parser.
return GuardOptions.Read(args) is { } guard
    ? GuardProcess.Run(guard)
    : await CommandLine.Run(args, new DaemonEntryPoints(Daemon.Run, GuardProcess.Run, new OfflineSnapshots(TimeProvider.System)));
