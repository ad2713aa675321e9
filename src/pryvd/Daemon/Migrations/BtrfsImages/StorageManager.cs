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

    /// <summary>After a reboot, the guard lists a container as running until the engine has removed it.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan IdlePollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<string, string?> _loggedErrors = new(StringComparer.Ordinal);

    /// <summary>Repeats a failed mount, and deletes the history in a former image as it expires.</summary>
    public PeriodicTask Periodic => new("maintaining snapshot storage", CheckInterval, async cancel =>
        {
            var all = SnapshotStorage.All(paths.Homes);
            foreach (var storage in all.Where(StorageProcess.NeedsMaintenance))
            {
                await RunAsync(storage, StorageAction.Maintain, cancel);
            }

            session.Problems.RemoveWhere(warning =>
                warning.Kind == NodeWarningKind.SnapshotStorageFailed && !all.Any(storage => storage.Component == warning.Subject)
            );
        });

    /// <summary>
    /// Until this has ended, nothing may use the data, and the node must not report. A long silence would cost running instances
    /// their leases and routes, so a node that has any only mounts its images.
    /// </summary>
    public async Task ConvertAllAsync(CancellationToken cancel)
    {
        var all = SnapshotStorage.All(paths.Homes);
        var converts = all.Any(storage => storage.Exists) && await IsIdleAsync(cancel);
        if (converts)
        {
            session.Context.Logger.LogInformation("Moving data from Btrfs images to the plain disk. Instances start afterwards.");
        }

        foreach (var storage in all)
        {
            await RunAsync(storage, converts ? StorageAction.Convert : StorageAction.Maintain, cancel);
        }
    }

    private async Task<bool> IsIdleAsync(CancellationToken cancel)
    {
        for (var deadline = Deadline.In(IdleTimeout); !deadline.IsExpired; )
        {
            try
            {
                if ((await driver.ListAsync(cancel)).All(run => run.End is not null))
                {
                    return true;
                }
            }
            catch (DriverException)
            {
                // The guard may still be starting.
            }

            await Task.Delay(IdlePollInterval, TimeProvider.System, cancel);
        }

        return false;
    }

    private async Task RunAsync(SnapshotStorage storage, StorageAction action, CancellationToken cancel)
    {
        var error = await TryRunAsync(storage, action, cancel);
        if (storage.Exists && !storage.NeedsMount)
        {
            var reason = error is null ? "" : $" ({error})";
            error = $"the data stays in an image that cannot grow{reason}. It moves out when the node reboots";
        }

        if (error is not null && error != _loggedErrors.GetValueOrDefault(storage.Component))
        {
            session.Context.Logger.LogWarning("Snapshot storage of {Component}: {Reason}", storage.Component, error);
        }

        _loggedErrors[storage.Component] = error;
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
