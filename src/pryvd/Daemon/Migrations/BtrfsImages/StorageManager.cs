using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Agent.Storage;

/// <summary>Moves the data of each <see cref="SnapshotStorage"/> of release 0.7 to the plain disk, before the agent starts.</summary>
internal sealed class StorageManager(ClusterSession session, AgentPaths paths, IDriver driver)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromDays(1);

    /// <summary>Repeats a failed mount, and deletes the history in a former image as it expires.</summary>
    public PeriodicTask Periodic => new("maintaining snapshot storage", CheckInterval, async cancel =>
        {
            foreach (var storage in SnapshotStorage.All(paths.Homes).Where(StorageProcess.NeedsMaintenance))
            {
                await RunAsync(storage, StorageAction.Maintain, cancel);
            }
        });

    /// <summary>Until this has ended, nothing may use the data, and the node would report that it does not have it.</summary>
    public async Task ConvertAllAsync(CancellationToken cancel)
    {
        foreach (var storage in SnapshotStorage.All(paths.Homes))
        {
            if (storage.Exists)
            {
                session.Context.Logger.LogInformation(
                    "Moving the data of {Component} from its image to the plain disk. Instances start afterwards.",
                    storage.Component
                );
            }

            await RunAsync(storage, StorageAction.Convert, cancel);
        }
    }

    private async Task RunAsync(SnapshotStorage storage, StorageAction action, CancellationToken cancel)
    {
        var error = await TryRunAsync(storage, action, cancel);
        if (storage.Exists && !storage.NeedsMount)
        {
            var reason = error is null ? "" : $" ({error})";
            error =
                $"the data stays in an image that cannot grow{reason}. It moves out when the daemon starts and the project is stopped";
        }

        if (error is not null)
        {
            session.Context.Logger.LogWarning("Snapshot storage of {Component}: {Reason}", storage.Component, error);
        }

        var warning = new NodeWarning(NodeWarningKind.SnapshotStorageFailed, storage.Component) { Detail = error ?? "" };
        session.Problems.Set($"storage of {storage.Component}", error is null ? null : warning);
    }

    /// <returns>The reason for a failure, or null.</returns>
    private async Task<string?> TryRunAsync(SnapshotStorage storage, StorageAction action, CancellationToken cancel)
    {
        if (Libc.EffectiveUser() != 0)
        {
            return "the daemon does not run as root";
        }

        var environment = new Dictionary<string, string>(OwnProgram.Variables, StringComparer.Ordinal)
        {
            ["PATH"] = HostCommand.SearchPath,
            ["LC_ALL"] = "C",
        };
        string[] command = [.. OwnProgram.Command, StorageProcess.Verb, $"{action}", paths.Data, storage.Component];
        try
        {
            var end = await new BoundedCommand(command, environment, "/")
            {
                Driver = driver,
                Timeout = CommandTimeout,
                MaxOutput = 2_000,
                IncludesStderr = true,
            }.RunAsync(cancel);
            return end switch
            {
                { ExitCode: 0 } => null,
                { LastLine: "" } => "its process was killed",
                _ => end.LastLine.TrimEnd('.'),
            };
        }
        catch (DriverException failure)
        {
            return failure.Message;
        }
    }
}
