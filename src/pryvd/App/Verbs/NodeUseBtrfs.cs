using System.CommandLine;
using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using Pryvd.Agent.Core;
using Pryvd.Agent.Storage;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Guard;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

[SupportedOSPlatform("linux")]
internal static class NodeUseBtrfs
{
    private const string Name = "use-btrfs";

    public static Verb Create(GlobalOptions globals)
    {
        var device = new Option<string>("--device") { Description = "An empty disk or partition to format", HelpName = "PATH" };
        var size = new Option<string>("--size")
        {
            Description = "Instead of a disk, create an image file of this size in the data folder",
            HelpName = "SIZE",
        };
        var dataDir = new Option<string>("--data-dir")
        {
            Description = $"The node's data folder [default: {GuardOptions.DefaultDataDir}]",
            HelpName = "DIR",
        };
        var fstab = new Option<string>("--fstab")
        {
            Description = $"The fstab file to which the mount is added [default: {BtrfsMigration.SystemFstab}]",
            HelpName = "FILE",
        };
        var yes = Flags.Yes();
        return new Verb(
            Name,
            "Move this machine's instance data to Btrfs, which makes snapshots instant. The daemon and the instances "
                + "must be stopped",
            "pryvd node use-btrfs --device /dev/sdb",
            "pryvd node use-btrfs --size 100GiB"
        )
        {
            device,
            size,
            dataDir,
            fstab,
            yes,
        }.WithAction(globals, async call =>
        {
            var imageBytes = ReadSize(call.Value(device), call.Value(size));
            var data = Path.GetFullPath(call.Value(dataDir) ?? GuardOptions.DefaultDataDir);
            try
            {
                var paths = new AgentPaths(MountTable.RealPath(data));
                using var dataLock = Lock(paths.Data);
                var migration = new BtrfsMigration(
                    paths,
                    call.Value(device) is { } disk ? MountTable.RealPath(disk) : null,
                    imageBytes
                )
                {
                    Fstab = Path.GetFullPath(call.Value(fstab) ?? BtrfsMigration.SystemFstab),
                    ReportProgress = call.Terminal.Error.WriteLine,
                };
                migration.Check();
                await Question.Confirm(
                    call,
                    call.Value(yes),
                    $"{migration.Storage} will be formatted with Btrfs, get the content of {paths.Homes}, and be mounted there "
                        + $"through {migration.Fstab}. Btrfs can halve the throughput of a database that writes at full speed."
                );
                await Task.Run(() => migration.Run(call.Stop), call.Stop);
                call.Output.Print(
                    new JsonObject { ["homes"] = paths.Homes, ["storage"] = migration.Storage },
                    $"{paths.Homes} is on Btrfs now. Start the daemon: systemctl start pryvd"
                );
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                throw CliException.Failed(failure.Message);
            }
        });
    }

    /// <returns>The size of the Btrfs image file to create, or 0 if a disk device is used instead.</returns>
    private static long ReadSize(string? device, string? size)
    {
        if (string.IsNullOrEmpty(device) == (size is null))
        {
            throw CliException.Usage("Give either --device or --size.");
        }

        var bytes = 0L;
        return size is null || Quantities.TryBytes(size, out bytes)
            ? bytes
            : throw CliException.Usage($"'{size}' is not a valid size for --size; write a number with a unit, such as 100GiB.");
    }

    private static DataFolderLock Lock(string data)
    {
        try
        {
            return Directory.Exists(data)
                ? DataFolderLock.Acquire(data)
                : throw CliException.Failed($"The data folder {data} does not exist.", "Name the node's folder with --data-dir.");
        }
        catch (StartupException failure)
        {
            throw CliException.Failed(
                failure.Message,
                "Move or stop the instances of this node, run 'systemctl stop pryvd', and try again as root."
            );
        }
    }
}
