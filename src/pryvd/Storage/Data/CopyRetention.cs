using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Data;

/// <summary>Applies the result of <see cref="CopyPolicy.PlanRetention"/> to this node's data folders.</summary>
internal sealed class CopyRetention(CopyCatalog catalog)
{
    /// <summary>Folders whose cleanup failure was already logged, so that each failure is logged only once.</summary>
    private HashSet<string> _failed = new(StringComparer.Ordinal);

    /// <summary>When this node last started or the cluster's clock last jumped, whichever is later.</summary>
    public DateTimeOffset RunningSince { get; set; } = DateTimeOffset.UnixEpoch;

    /// <summary>If set, only these instances give up their history when the disk is short of space.</summary>
    public IReadOnlyCollection<InstanceId>? Grown { get; set; }

    /// <summary>Returns warnings for data folders that are no longer in use but may contain an instance's last writes.</summary>
    public static IReadOnlyList<NodeWarning> LeftBehind(IEnumerable<DataCopy> copies) =>
        [
            .. copies
                .Where(copy => copy is { Role: CopyRole.Retired, Reason: CopyReason.LeftBehind })
                .Select(copy => new NodeWarning(NodeWarningKind.DataLeftBehind, copy.Folder, copy.ExpiresMs ?? 0)),
        ];

    /// <summary>Returns warnings for mounted file systems that block the cleanup of data folders.</summary>
    public static IEnumerable<NodeWarning> BlockingMounts(IEnumerable<RetentionDecision> decisions) =>
        decisions
            .Where(decision => decision.Action == RetentionAction.Blocked)
            .Select(decision => new NodeWarning(NodeWarningKind.MountBlocksCleanup, decision.Copy.MountPoint));

    public IReadOnlyList<RetentionDecision> Plan(IReadOnlyList<DataCopy> copies, ClusterState state, DateTimeOffset now) =>
        CopyPolicy.PlanRetention(
            copies,
            state,
            now.ToUnixTimeMilliseconds(),
            RunningSince.ToUnixTimeMilliseconds(),
            copies.Any(copy => copy.Role == CopyRole.History || CopyPolicy.IsSafetyCopy(copy))
                && IsShortForHistory(catalog.Paths),
            Grown
        );

    public static bool IsShortForHistory(AgentPaths paths)
    {
        var disk = new DataDisk(paths.Homes);
        return CopyPolicy.IsShortForHistory(disk.AvailableFreeSpace, disk.TotalSize) || disk.IsShortOfInodes;
    }

    /// <summary>Scans the data folders and applies the retention policy. The cluster state must be current.</summary>
    /// <returns>Messages for the log.</returns>
    public IReadOnlyList<string> Run(ClusterState state, DateTimeOffset now) => Apply(Plan(catalog.Scan(), state, now));

    /// <summary>Applies all decisions. A failure affects only its own folder.</summary>
    /// <returns>Messages for the log.</returns>
    public IReadOnlyList<string> Apply(IEnumerable<RetentionDecision> decisions)
    {
        var messages = new List<string>();
        var failed = new HashSet<string>(StringComparer.Ordinal);

        // Deletions run after all other actions, because they can take a long time.
        foreach (var decision in decisions.OrderBy(decision => decision.Action == RetentionAction.Delete))
        {
            try
            {
                if (ApplyOne(decision) is { } message)
                {
                    messages.Add(message);
                }
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                failed.Add(decision.Copy.Folder);
                if (!_failed.Contains(decision.Copy.Folder))
                {
                    messages.Add($"Cannot clean up {PathOf(decision.Copy)}: {failure.Message}");
                }
            }
        }

        _failed = failed;
        return messages;
    }

    /// <summary>Deletes a copy of instance data, unless its folder has changed since the scan.</summary>
    /// <returns>Whether the copy was deleted.</returns>
    /// <exception cref="IOException">The deletion failed.</exception>
    public bool Delete(DataCopy copy)
    {
        string? trash;
        lock (CopyStore.RenameLock)
        {
            if (!catalog.IsUnchanged(copy))
            {
                return false;
            }

            trash = CopyStore.Discard(catalog.Paths, copy);
        }

        if (trash is not null)
        {
            CopyStore.Delete(trash);
        }

        return true;
    }

    private string? ApplyOne(RetentionDecision decision)
    {
        var (copy, action, next) = decision;
        if (action == RetentionAction.Blocked)
        {
            throw new IOException($"a file system is mounted at {copy.MountPoint}. The folder stays until you unmount it.");
        }

        if (action == RetentionAction.Delete)
        {
            // Deletions of old standby snapshots are not logged. A snapshot expires after every standby sync, so the messages
            // would fill the log.
            return Delete(copy) && copy.Role != CopyRole.History ? $"Deleted {PathOf(copy)}, which is no longer needed" : null;
        }

        lock (CopyStore.RenameLock)
        {
            if (!catalog.IsUnchanged(copy))
            {
                return null;
            }

            Store(decision);
        }

        if (next.Reason == copy.Reason || next.Reason == CopyReason.None)
        {
            return null;
        }

        var cause = next.Reason switch
        {
            CopyReason.Moved => $"{next.Instance} has moved to another node",
            CopyReason.Replaced => $"The volumes of {next.Instance} were removed",
            CopyReason.FormerStandby => $"This node no longer stores the standby of {next.Instance}",
            _ => $"{next.Instance} now runs on another node and no longer uses the data on this node",
        };
        var end = next.ExpiresMs is { } ms ? $"{Format(ms, "yyyy-MM-dd HH:mm")} UTC" : "you delete it";
        return $"{cause}. The data stays in {PathOf(next)} until {end}";
    }

    private void Store(RetentionDecision decision)
    {
        var (copy, action, next) = decision;
        if (action == RetentionAction.Retire)
        {
            CopyStore.Retire(PathOf(copy), PathOf(next), RetentionTerms.From(next));
        }
        else if (copy.Role == CopyRole.Standby)
        {
            new StandbyFolder(PathOf(copy)).SetExpiry(
                next.ExpiresMs is { } ms ? DateTimeOffset.FromUnixTimeMilliseconds(ms) : null
            );
        }
        else
        {
            CopyStore.SetTerms(PathOf(copy), RetentionTerms.From(next));
        }
    }

    private string PathOf(DataCopy copy) => $"{catalog.Paths.Homes}/{copy.Folder}";

    private static string Format(long ms, string format) =>
        DateTimeOffset.FromUnixTimeMilliseconds(ms).ToString(format, CultureInfo.InvariantCulture);
}
