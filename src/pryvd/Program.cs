using Pryvd;
using Pryvd.Agent.Exec;
using Pryvd.Agent.Storage;
using Pryvd.Cli;
using Pryvd.Guard;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Mirror;
using Pryvd.Operations.Work;

if (!OperatingSystem.IsLinux())
{
    return await CommandLine.Run(args, entryPoints: null);
}

// Bypass the CLI parser for the snapshot subprocess. That process must start quickly, because it runs each time a standby copy is
// refreshed.
if (args is [SnapshotProcess.Verb, .. var arguments])
{
    return await SnapshotProcess.RunAsync(arguments);
}

if (args is [CopyProcess.Verb, .. var copyArguments])
{
    return CopyProcess.Run(copyArguments);
}

if (args is [DataSession.Verb, .. var dataArguments])
{
    return await DataProcess.RunAsync(dataArguments);
}

if (args is [MirrorProgram.Verb, .. var mirrorArguments])
{
    BundledAssemblies.LoadReferencesOf(typeof(MirrorProgram).Assembly);
    return MirrorProgram.Run(mirrorArguments);
}

if (args is [StorageProcess.Verb, .. var storageArguments])
{
    return StorageProcess.Run(storageArguments, Console.Error);
}

// Bypass the CLI parser for the guard process, which supervises the instances. Loading no other code keeps that process small.
return GuardOptions.Read(args) is { } guard
    ? GuardProcess.Run(guard)
    : await CommandLine.Run(args, new DaemonEntryPoints(Daemon.Run, GuardProcess.Run, new OfflineSnapshots(TimeProvider.System)));
