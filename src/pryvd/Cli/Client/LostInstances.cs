using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Verbs;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Client;

/// <summary>
/// Restores all instances that lost their data, in parallel on all nodes. A failure of one instance does not affect the others.
/// </summary>
internal sealed class LostInstances(Call call)
{
    private const string Lost = "data_lost";

    private readonly List<string> _failures = [];

    /// <param name="choose">Selects the backup for an instance.</param>
    /// <param name="to">Name of the target node, or empty to let the cluster choose.</param>
    /// <param name="yes">Skips the confirmation.</param>
    /// <param name="cause">The reason recorded in the jobs.</param>
    /// <param name="detach">Whether to return without waiting.</param>
    /// <returns>The exit code.</returns>
    public async Task<int> RestoreAsync(Func<string, StoredBackup> choose, string to, bool yes, string cause, bool detach)
    {
        var components = await Pages.All(call, new ListComponentsRequest());

        var all = components
            .Components.SelectMany(component => component.Instances)
            .Where(IsLost)
            .ToLookup(instance => DescribeNewerData(call, instance) is not null);
        var lost = all[false].Select(SubjectOf).ToList();
        _failures.AddRange(
            all[true]
                .Select(instance =>
                    $"{instance.Id} is not restored from a backup, because newer data exists: {DescribeNewerData(call, instance)}."
                )
        );
        var copies = new List<StoredBackup>();
        foreach (var instance in lost)
        {
            await TryAsync(instance, () =>
            {
                copies.Add(choose(instance));
                return Task.CompletedTask;
            });
        }

        if (copies.Count > 0)
        {
            await Question.Confirm(
                call,
                yes,
                "The lost data is replaced by backups: "
                    + $"{Lines.Names([.. copies.Select(copy => $"{copy.Subject} of {call.Output.Time(copy.Time.ToUnixTimeMilliseconds())}")])}."
            );
        }

        var jobs = new List<long>();
        foreach (var copy in copies)
        {
            await TryAsync(copy.Subject, async () =>
                jobs.Add((await BackupRestore.RequestAsync(call, copy, onlyVerify: false, cause, to)).Versions[0])
            );
        }

        try
        {
            foreach (var job in detach ? [] : jobs)
            {
                await TryAsync("", () => new JobFollow(call, job).RunToEnd());
            }
        }
        catch (Exception) when (call.Stop.IsCancellationRequested && jobs.Count > 1)
        {
            Report.Note(call.Terminal, "the restore jobs of the other instances also continue; 'pryvd job list' shows them.");
            throw;
        }

        if (lost.Count + _failures.Count == 0 || detach)
        {
            call.Output.Print(
                new JsonObject { ["jobs"] = JsonText.Array(jobs, job => JsonValue.Create(job)) },
                lost.Count + _failures.Count == 0
                    ? "No instance has lost its data."
                    : $"Jobs {string.Join(", ", jobs)} are restoring the instances; 'pryvd job list' shows the progress."
            );
        }

        return _failures.Count == 0
            ? ExitCode.Done
            : throw CliException.Failed(
                string.Join(" ", _failures),
                "'pryvd component explain INSTANCE' shows other ways to recover an instance"
            );
    }

    /// <summary>
    /// Whether the restore target is a node name rather than a folder. It is a node name only if the instance has lost its data
    /// and a node with that name exists.
    /// </summary>
    public static async Task<bool> IsTargetNode(Call call, string subject, string node)
    {
        if (!InstanceId.TryParse(subject, out var id) || node.Contains('/'))
        {
            return false;
        }

        var nodes = await call.Read(options => call.Daemon.Nodes.ListNodesAsync(new ListNodesRequest(), options));
        if (!nodes.Nodes.Any(item => item.Name == node))
        {
            return false;
        }

        if (
            (await Pages.All(call, new ListComponentsRequest()))
                .Components.SelectMany(component => component.Instances)
                .Any(instance => IsLost(instance) && SubjectOf(instance) == $"{id.First}")
        )
        {
            return true;
        }

        Report.Note(
            call.Terminal,
            $"{node} is treated as a folder, not a node, because {subject} still has its data. To move the instance to "
                + $"that node, run 'pryvd component move {subject} --to {node}'."
        );
        return false;
    }

    /// <summary>
    /// Describes what happens to the data written since the backup was created. Used in the confirmation prompt of a restore.
    /// </summary>
    public static async Task<string> WrittenSince(Call call, string subject) =>
        await Find(call, subject) is not { } lost
            ? "Data written since the backup is kept in a separate copy for a day."
            : $"Data written since the backup is lost{(DescribeNewerData(call, lost) is { } newer ? $", although newer data exists: {newer}" : "")}.";

    /// <summary>
    /// Describes how to recover an instance's lost data, as an alternative to starting with empty data. Returns null if no option
    /// is known.
    /// </summary>
    public static async Task<string?> RecoveryOption(Call call, string subject) =>
        await Find(call, subject) is not { } lost
            ? null
            : DescribeNewerData(call, lost)
                ?? (
                    lost.SavedMs > 0
                        ? $"'pryvd backup restore {subject}' restores its backup of {call.Output.Time(lost.SavedMs)}"
                        : null
                );

    private static async Task<Instance?> Find(Call call, string subject) =>
        (await Pages.All(call, new ListComponentsRequest()))
            .Components.SelectMany(component => component.Instances)
            .FirstOrDefault(instance => IsLost(instance) && SubjectOf(instance) == subject);

    /// <summary>
    /// Whether the instance has lost its data and needs a restore. False for follower replicas, which copy their data from the
    /// primary instead. Restoring a follower from a backup would also reset the primary to that backup.
    /// </summary>
    private static bool IsLost(Instance instance) => instance is { State: Lost, Role: not "follower" };

    /// <summary>
    /// Whether the instance's node was removed, and another node may have data that is newer than the last backup.
    /// </summary>
    public static bool HasNewerData(Instance instance) =>
        instance.HasNewerData ? instance.NewerData : LegacyPhrases.SaysNewerData(instance.Detail);

    /// <summary>
    /// If the instance has data that is newer than its last backup, describes that data; otherwise returns null. The user must be
    /// warned, because a standby copy with that data is deleted soon after the restore.
    /// </summary>
    private static string? DescribeNewerData(Call call, Instance instance)
    {
        if (HasNewerData(instance))
        {
            return instance.Detail;
        }

        if (instance.Standby is { } standby && standby.MomentMs > instance.SavedMs)
        {
            return $"'pryvd component failover {instance.Id}' fails over to its standby on node {standby.Node}, from {call.Output.Time(standby.MomentMs)}";
        }

        if (instance.DiskMs > instance.SavedMs)
        {
            return $"node {instance.Node} was restored from a disk image of {call.Output.Time(instance.DiskMs)}, and the last "
                + $"backup is {(instance.SavedMs > 0 ? $"from {call.Output.Time(instance.SavedMs)}" : "not known")}; 'pryvd "
                + $"component explain {instance.Id}' shows how to continue with the data on that disk";
        }

        return null;
    }

    /// <summary>Returns the name under which the instance's backups are stored. All replicas share this name.</summary>
    private static string SubjectOf(Instance instance) =>
        InstanceId.TryParse(instance.Id, out var id) ? $"{id.First}" : instance.Id;

    private async Task TryAsync(string instance, Func<Task> action)
    {
        try
        {
            await action();
        }
        catch (Exception failure)
            when (failure
                    is CliException
                        or RpcException
                        {
                            StatusCode: StatusCode.NotFound or StatusCode.FailedPrecondition or StatusCode.InvalidArgument
                        }
            )
        {
            _failures.Add(
                $"{(instance.Length > 0 ? $"{instance}: " : "")}{(failure as RpcException)?.Status.Detail ?? failure.Message}"
            );
        }
    }
}
