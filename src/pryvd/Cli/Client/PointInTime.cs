using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Copies;

namespace Pryvd.Cli.Client;

/// <summary>The source from which an instance will be restored: either a copy of its data on a node, or a backup.</summary>
internal sealed record ChosenCopy(string Instance, long TimeMs, CopyInfo? OnNode, StoredBackup? Backup)
{
    /// <summary>The time after which the copy certainly contains no write.</summary>
    public long LatestTimeMs => Math.Max(TimeMs, OnNode?.LatestTimeMs ?? 0);
}

/// <summary>
/// Finds the newest data of each instance that is not later than a given time. Both the copies on the nodes and the backups are
/// searched.
/// </summary>
internal sealed class PointInTime(Call call)
{
    public const string MovedUsersWarning =
        "Users who have moved to another instance since then will have no data at all in the restored instances. "
        + "Save each of them first with 'pryvd backup create --user NAME'.";

    /// <summary>
    /// The kinds of data copy that never change. Standby copies are not among them: a periodic sync could change one before the
    /// restore starts.
    /// </summary>
    private static readonly string[] FixedRoles =
    [
        .. new[] { CopyRole.History, CopyRole.PreUpdate, CopyRole.Retired }.Select(CopyCodes.Format),
    ];

    private readonly CopyListing _listing = new(call);

    /// <summary>
    /// Whether users can move between the instances of the component. Set by <see cref="ChooseAsync"/>. An old copy of the
    /// instance that a user moved to lacks that user, and the instance that the user left deletes the user again.
    /// </summary>
    public bool MayLackMovedUsers { get; private set; }

    /// <param name="target">A component or one instance.</param>
    /// <param name="at">The time as the user wrote it.</param>
    /// <returns>One copy of the data for each instance, ordered by instance number.</returns>
    /// <exception cref="CliException">An instance has no copy or backup from the requested time or earlier.</exception>
    public async Task<IReadOnlyList<ChosenCopy>> ChooseAsync(string target, string at)
    {
        var timeMs = PastTime.Parse(at, call.Terminal.Clock.GetUtcNow(), call.Terminal.Zone).ToUnixTimeMilliseconds();
        var component = await ComponentChange.Get(call, target.Split('/')[0]);
        var instances = component
            .Instances.Select(instance => Model.Components.InstanceId.TryParse(instance.Id, out var id) ? id.First : default)
            .Where(instance => instance.Component == component.Name)
            .Distinct()
            .Order()
            .Select(instance => $"{instance}")
            .Where(instance => target == component.Name || target == instance)
            .ToList();
        if (instances.Count == 0)
        {
            throw new CliException(ExitCode.NotFound, $"There is no such instance of {component.Name}.");
        }

        MayLackMovedUsers = JsonNode.Parse(component.SpecJson)?["hooks"]?[Model.Components.HookNames.Import] is not null;
        var reply = await _listing.OnNodesAsync(component.Name, measure: false);
        _listing.NoteUnlisted(reply);
        var candidates = Candidates(reply.Copies, await BackupsAsync(reply));
        return
        [
            .. instances.Select(instance =>
                Choose(candidates, instance, timeMs, reply.ReplacedMs.GetValueOrDefault(instance))
                ?? throw NotFound(reply, candidates, instance, timeMs)
            ),
        ];
    }

    public string Describe(ChosenCopy copy) =>
        copy.OnNode is { } onNode ? _listing.Describe(onNode) : _listing.Describe(copy.Backup!);

    public static IReadOnlyList<ChosenCopy> Candidates(IEnumerable<CopyInfo> copies, IEnumerable<StoredBackup> backups) =>
        [
            .. copies
                .Where(copy => copy is { Complete: true, HasMarker: true, TimeMs: > 0 } && FixedRoles.Contains(copy.Role))
                .Select(copy => new ChosenCopy(copy.Instance, copy.TimeMs, copy, null)),
            .. backups
                .Where(backup => backup is { IsIncomplete: false, IsPointInTime: not false })
                .Select(backup => new ChosenCopy(backup.Subject, backup.Time.ToUnixTimeMilliseconds(), null, backup)),
        ];

    /// <summary>
    /// Returns the newest copy of the instance's data that contains no write from after the requested time. If an operator
    /// replaced the data before that time, copies from before the replacement are skipped.
    /// </summary>
    /// <param name="replacedMs">When the instance's data was last replaced, or 0.</param>
    public static ChosenCopy? Choose(IReadOnlyList<ChosenCopy> candidates, string instance, long timeMs, long replacedMs)
    {
        var earlier = candidates.Where(copy => copy.Instance == instance && copy.LatestTimeMs <= timeMs).ToList();
        var lastReplacedMs = LastReplacement(earlier, timeMs, replacedMs);
        return earlier.Where(copy => copy.TimeMs > lastReplacedMs).MaxBy(copy => copy.TimeMs);
    }

    /// <summary>
    /// Returns the last time up to <paramref name="timeMs"/> at which an instance's data was replaced, or 0. The cluster records
    /// only the latest replacement. Earlier ones are known from the copies of the data that they replaced.
    /// </summary>
    private static long LastReplacement(IEnumerable<ChosenCopy> copies, long timeMs, long replacedMs) =>
        copies
            .Where(copy => copy.OnNode?.Reason == CopyCodes.Format(CopyReason.Replaced))
            .Select(copy => copy.TimeMs)
            .Append(replacedMs)
            .Where(ms => ms <= timeMs)
            .DefaultIfEmpty()
            .Max();

    /// <summary>
    /// Lists the backups. Returns an empty list if the backup repository is unreachable, so that a restore from the copies on the
    /// nodes is still possible.
    /// </summary>
    private async Task<IReadOnlyList<StoredBackup>> BackupsAsync(ListCopiesReply reply)
    {
        try
        {
            return await _listing.BackupsAsync(reply);
        }
        catch (Exception failure)
            when (failure is ResticException or CliException or RpcException { StatusCode: not StatusCode.Cancelled })
        {
            var reason = failure is RpcException rpc ? rpc.Status.Detail : failure.Message;
            Report.Note(call.Terminal, $"backups are not considered: {reason}");
            return [];
        }
    }

    private CliException NotFound(ListCopiesReply reply, IEnumerable<ChosenCopy> candidates, string instance, long timeMs)
    {
        var copies = candidates.Where(copy => copy.Instance == instance).ToList();
        var oldest = copies.MinBy(copy => copy.TimeMs);
        var replacedMs = LastReplacement(copies, timeMs, reply.ReplacedMs.GetValueOrDefault(instance));
        var reason = oldest switch
        {
            null => "The instance has no history and no consistent backup.",
            _ when oldest.LatestTimeMs > timeMs => $"The oldest copy is from {call.Output.Time(oldest.LatestTimeMs)}.",
            _ => $"The instance's data was replaced at {call.Output.Time(replacedMs)}, after the last copy " + "was made.",
        };
        return new CliException(
            ExitCode.NotFound,
            $"There is no copy of {instance} from {call.Output.Time(timeMs)} or before. {reason}",
            $"'pryvd data list {instance}' shows all copies and the standby; 'pryvd data restore COPY' restores any of them"
        );
    }
}
