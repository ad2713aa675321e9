using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Recovery;
using Pryvd.Cli.Setup;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

internal static class ClusterRestore
{
    public static Verb Create(GlobalOptions globals)
    {
        var name = new Argument<string>("NAME") { Description = "Name of the lost cluster's context on this computer" };
        var (machines, source, mayLeave) = (new SetupOptions(), new RestoreOptions(), NodeOperation.MayLeave());
        return new Verb(
            "restore",
            "Rebuild a lost cluster from its backups on new machines, over ssh; can be run again after a failure",
            "pryvd cluster restore prod root@a root@b root@c",
            "pryvd cluster restore prod root@spare --drill",
            "pryvd cluster restore prod root@a --recovery-file prod.recovery.key --place a:/srv/backups"
        )
        {
            name,
            machines.Machines,
            source.Drill,
            source.File,
            source.At,
            source.Location,
            source.KeyFile,
            source.Credentials,
            source.WithoutMovedUsers,
            mayLeave,
            machines.Packages,
            machines.Advertise,
            machines.DataDisk,
            machines.NoEngine,
            machines.SudoPasswordFile,
            machines.Yes,
        }.WithAction(globals, async call =>
        {
            var start = call.Terminal.Clock.GetTimestamp();
            var cluster = RequireName(call.Value(name));
            var file = await source.ReadFileAsync(call, cluster);
            var request = await source.CreateRequestAsync(call, file);
            var context = request.Drill ? Restoration.DrillName(cluster) : cluster;
            using var setup = new MachineSetup(call, machines);
            setup.UsePackagesOf(cluster);
            if (request.Drill)
            {
                // A package that the drill installs must not become the one for new production nodes.
                setup.UsePackagesOf(context);
            }

            var (address, wasBegun) = await new ClusterRebuild(call, setup, request, context).RunAsync();
            using var node = call.On(address);
            if (!request.Drill)
            {
                await RecoveryFileUpdate.RefreshAsync(node, (await RecoveryFileUpdate.FindAsync(node))?.WithKeysOf(file) ?? file);
            }

            var (restore, problems) = await new InstanceRestores(node, call.Value(mayLeave), setup.Report).RunAsync();
            if (problems.Count > 0)
            {
                // Without the option, the commands in the messages would go to the production cluster.
                var target = request.Drill ? $"add '--context {context}' to commands for the drill; " : "";
                throw CliException.Failed(string.Join('\n', problems), $"{target}fix the problem and run the same command again");
            }

            long? durationMs = wasBegun ? null : (long)call.Terminal.Clock.GetElapsedTime(start).TotalMilliseconds;
            call.Output.Print(
                ToJson(context, setup, restore, durationMs),
                [.. Summary(call, context, setup, restore, durationMs)]
            );
        });
    }

    private static string RequireName(string cluster) =>
        Names.IsName(cluster) && cluster != ContextFile.Default
            ? cluster
            : throw CliException.Usage(
                $"'{Visible.Sanitize(cluster)}' cannot be the name of a cluster.",
                "the cluster name comes first: 'pryvd cluster restore prod root@a root@b root@c'"
            );

    private static JsonObject ToJson(string context, MachineSetup setup, GetRestoreReply restore, long? durationMs) =>
        new()
        {
            ["context"] = context,
            ["drill"] = restore.Drill,
            ["nodes"] = setup.NodesJson(),
            ["duration_ms"] = durationMs,
            ["state_time"] = Times.Rfc3339(restore.StateMs),
            ["instances"] = JsonText.Array(restore.Instances, instance => new JsonObject
            {
                ["instance"] = instance.Instance,
                ["backup"] = instance.Backup,
                ["time"] = Times.Rfc3339(instance.BackupMs),
                ["version"] = instance.Version > 0 ? instance.Version : null,
                ["behind_database_ms"] = RestoreFindings.BehindDatabaseMs(restore, instance),
            }),
            ["not_started"] = JsonText.Map(restore.NotStarted),
            ["clones"] = JsonText.Map(restore.Clones),
        };

    private static IEnumerable<string> Summary(
        Call call,
        string context,
        MachineSetup setup,
        GetRestoreReply restore,
        long? durationMs
    )
    {
        string Dated(long timeMs) =>
            $"{call.Output.Time(timeMs)} ({Age.Format(call.Terminal.Clock.GetUtcNow().ToUnixTimeMilliseconds() - timeMs)} old)";

        yield return $"The cluster {context} is running on {Lines.Names([.. setup.Nodes.Select(node => node.Name)])}.";
        yield return durationMs is { } duration
            ? $"The recovery took {Age.Format(duration)}."
            : "An earlier command began this recovery, so its duration is not known.";
        yield return $"The components and settings are from {Dated(restore.StateMs)}.";
        if (restore.Instances.MinBy(instance => instance.BackupMs) is { } oldest)
        {
            yield return $"The oldest data, that of {oldest.Instance}, is from {Dated(oldest.BackupMs)}.";
        }

        foreach (var line in RestoreFindings.DescribeOlderFiles(restore))
        {
            yield return line;
        }

        foreach (var (project, clone) in restore.Clones)
        {
            yield return $"The drill runs {project} together with its databases as {clone}.";
        }

        foreach (var (component, reason) in restore.NotStarted)
        {
            yield return $"The drill does not start {component}: {reason}.";
        }

        yield return restore.Drill
            ? $"Inspect the drill with 'pryvd --context {context} status'. Then erase its machines, which hold your data and secrets."
            : "Commands on this computer now go to these machines. Point your host names at them, and keep the old ones off.";
    }
}
