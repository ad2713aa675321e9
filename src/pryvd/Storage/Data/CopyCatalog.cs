using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Data;

/// <summary>
/// Lists and classifies the data folders in this node's <c>homes</c> directory. A folder that cannot be classified is listed as
/// orphaned.
/// </summary>
internal sealed partial class CopyCatalog(AgentPaths paths, string clusterId, NodeId node)
{
    private const int IdBytes = 4;

    public AgentPaths Paths => paths;

    /// <summary>
    /// Determines the purpose of a data folder (live data, standby copy, staging and so on) from its name alone.
    /// </summary>
    /// <param name="folder">The folder's path, relative to the <c>homes</c> directory.</param>
    public static DataCopy Classify(NodeId node, string folder)
    {
        var orphan = new DataCopy
        {
            Node = node,
            Folder = folder,
            Role = CopyRole.Orphaned,
            Reason = CopyReason.UnknownName,
        };
        var name = FolderName().Match(folder);
        if (InstanceId.TryParse(name.Groups["instance"].Value, out var instance))
        {
            orphan = orphan with { Instance = instance };
        }

        if (TrashName().IsMatch(folder))
        {
            return orphan with { Role = CopyRole.Trash, Reason = CopyReason.None, IsComplete = false };
        }

        if (orphan.Instance is null)
        {
            return orphan;
        }

        var copy = orphan with { Reason = CopyReason.None };
        var hasNumber = TryParseNumber(name.Groups["number"].Value, out var number);
        return (name.Groups["suffix"].Value, hasNumber) switch
        {
            ("", false) => copy with { Role = CopyRole.Home },
            (AgentPaths.StandbySuffix, false) => copy with { Role = CopyRole.Standby },
            (AgentPaths.StagingSuffix or AgentPaths.CopyingSuffix, true) => copy with { Role = CopyRole.Staging, Job = number },
            (AgentPaths.MovedSuffix, true) => copy with { Role = CopyRole.Retired, Reason = CopyReason.Moved, Job = number },
            (AgentPaths.RetiredSuffix, true) => copy with { Role = CopyRole.Retired, Reason = CopyReason.Replaced },
            (var suffix, true) when TryParseHistorySuffix(suffix, out var earliestMs) => copy with
            {
                Role = CopyRole.History,
                TimeMs = earliestMs,
                LatestTimeMs = number,
            },
            _ => orphan,
        };
    }

    public static IEnumerable<string> ComponentFolders(AgentPaths paths) =>
        Subfolders(paths.Homes)
            .Where(folder =>
                Path.GetFileName(folder) is not ("lost+found" or AgentPaths.SnapshotReferencesName or SnapshotStorage.FilesName)
            );

    /// <summary>Lists all copies of instance data on this node, without their sizes.</summary>
    /// <exception cref="IOException">The <c>homes</c> folder cannot be read.</exception>
    public IReadOnlyList<DataCopy> Scan()
    {
        var folders = ComponentFolders(paths)
            .SelectMany(Subfolders)
            .Where(folder => Path.GetFileName(folder) is not (AgentPaths.SnapshotReferencesName or FormerMirror.ParentName))
            .Select(folder => Path.GetRelativePath(paths.Homes, folder))
            .Order(StringComparer.Ordinal)
            .ToList();
        if (folders.Count == 0)
        {
            return [];
        }

        var mounts = MountTable.Read();
        return [.. folders.SelectMany(folder => Read(folder, mounts))];
    }

    /// <summary>Whether the folder on disk still matches the given record from an earlier scan.</summary>
    public bool IsUnchanged(DataCopy copy) => Read(copy.Folder, MountTable.Read()).Contains(copy);

    /// <summary>
    /// Returns the copy with its size filled in. If it has no timestamp, also fills in the time of the last write.
    /// </summary>
    /// <param name="cancel">Cancels the measurement. The record is then returned unchanged.</param>
    public async Task<DataCopy> MeasureAsync(DataCopy copy, long nowMs, CancellationToken cancel)
    {
        // Snapshots in a standby's history are not measured. They share disk blocks with each other, so the size of one snapshot
        // would be misleading.
        if (copy.Role == CopyRole.History)
        {
            return copy;
        }

        var folder = copy.Role == CopyRole.PreUpdate ? copy.DataFolder : copy.Folder;
        if (await FolderUsage.MeasureAsync($"{paths.Homes}/{folder}", HomeMarker.FileName, cancel) is not { } usage)
        {
            return copy;
        }

        var timeMs = copy.TimeMs == 0 && copy.IsComplete ? Math.Min(usage.LastWriteMs, nowMs) : copy.TimeMs;
        return copy with { Bytes = usage.Bytes, TimeMs = timeMs };
    }

    private static bool TryParseNumber(ReadOnlySpan<char> text, out long number) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);

    /// <summary>Parses a suffix such as <c>.history-1000-</c>, which comes before the last number of a folder name.</summary>
    private static bool TryParseHistorySuffix(string suffix, out long earliestMs)
    {
        earliestMs = 0;
        return suffix.StartsWith(CopyPolicy.HistorySuffix, StringComparison.Ordinal)
            && suffix.AsSpan(CopyPolicy.HistorySuffix.Length) is [.. var number, '-']
            && TryParseNumber(number, out earliestMs);
    }

    private static string[] Subfolders(string folder) => Directory.Exists(folder) ? Directory.GetDirectories(folder) : [];

    private List<DataCopy> Read(string folder, MountTable mounts)
    {
        var path = $"{paths.Homes}/{folder}";
        var copy = Classify(node, folder) with { Id = IdOf(folder, 0) };
        try
        {
            // Skip the symbolic link to a move's temporary folder. That folder is listed separately.
            if (FileStat.FromPath(path) is not { } stat || (!stat.IsFolder && CopyLinkName().IsMatch(folder)))
            {
                return [];
            }

            copy = copy with { Id = IdOf(folder, stat.Inode), MountPoint = mounts.FindForeignIn(path) ?? "" };
            return copy.Role switch
            {
                CopyRole.Home => [ReadHome(copy, path)],
                CopyRole.History => [WithChecksum(ReadHistory(copy, path, stat.Inode), CopyChecksum.Read(path))],
                CopyRole.Retired => [WithChecksum(ReadRetired(copy, path, stat.Inode), CopyChecksum.Read(path))],
                CopyRole.Standby => ReadStandby(copy, new StandbyFolder(path)),
                _ => [copy],
            };
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or JsonException or FormatException)
        {
            return [copy with { Role = CopyRole.Orphaned, Reason = CopyReason.Unreadable }];
        }
    }

    private DataCopy ReadHome(DataCopy copy, string path) =>
        HomeMarker.Read(path) is { } marker
            ? WithMarker(copy, marker) with
            {
                IsComplete = marker.FilledBy is null,
            }
            : copy with
            {
                Role = CopyRole.Orphaned,
                Reason = CopyReason.NoMarker,
            };

    private DataCopy ReadHistory(DataCopy copy, string path, ulong inode) =>
        WithMarker(copy with { Reason = RetentionRecord.Read(path, inode)?.Reason ?? copy.Reason }, HomeMarker.TryRead(path));

    private DataCopy ReadRetired(DataCopy copy, string path, ulong inode)
    {
        var marker = HomeMarker.TryRead(path);
        var record = RetentionRecord.Read(path, inode);
        var retired = copy with
        {
            Reason = marker is { IsLeft: true } ? CopyReason.LeftBehind : record?.Reason ?? copy.Reason,
            ExpiresMs = marker is null ? record?.ExpiresMs : marker.KeptUntil?.ToUnixTimeMilliseconds(),
            TimeMs = record?.TimeMs ?? 0,
            AwaitsHealth = record?.AwaitsHealth ?? false,
        };
        return WithMarker(retired, marker);
    }

    private List<DataCopy> ReadStandby(DataCopy copy, StandbyFolder folder)
    {
        var complete = folder.Complete;
        var expiresMs = folder.ExpiresAt?.ToUnixTimeMilliseconds();
        var standby = WithChecksum(copy, complete is null ? null : folder.ChecksumOf(complete.Tree, complete.Content)) with
        {
            Tree = complete?.Tree ?? "",
            IsComplete = complete is not null,
            TimeMs = complete?.MomentMs ?? 0,
            Job = complete?.Job ?? 0,
            ExpiresMs = expiresMs,
            Reason = expiresMs is null ? CopyReason.None : CopyReason.FormerStandby,
        };
        var trees = complete is null ? Subfolders(folder.Path) : [folder.TreeOf(complete.Tree)];
        List<DataCopy> copies =
        [
            WithMarker(standby, trees.Select(HomeMarker.TryRead).FirstOrDefault(marker => marker is not null)),
        ];
        if (folder.Kept is { } kept)
        {
            var preUpdate = WithChecksum(copy, folder.ChecksumOf(kept.Tree, kept.Content)) with
            {
                Id = IdOf(copy.Id, (ulong)kept.MomentMs),
                Role = CopyRole.PreUpdate,
                Tree = kept.Tree,
                TimeMs = kept.MomentMs,
                ExpiresMs = kept.MomentMs + CopyPolicy.DefaultRetentionMs,
            };
            copies.Add(WithMarker(preUpdate, HomeMarker.TryRead(folder.TreeOf(kept.Tree))));
        }

        return copies;
    }

    private static DataCopy WithChecksum(DataCopy copy, CopyChecksum? checksum) =>
        checksum is null
            ? copy
            : copy with
            {
                Digest = checksum.Digest,
                VerifiedMs = checksum.VerifiedMs,
                IsDamaged = checksum.IsDamaged,
            };

    private DataCopy WithMarker(DataCopy copy, HomeMarker? marker)
    {
        if (marker is null)
        {
            return copy;
        }

        if (
            marker.ClusterId != clusterId
            || !InstanceId.TryParse(marker.Instance, out var owner)
            || owner.First != copy.Instance?.First
        )
        {
            return copy with { Role = CopyRole.Orphaned, Reason = CopyReason.Foreign, ExpiresMs = null };
        }

        return copy with
        {
            HasMarker = true,
            HomeJob = marker.Job,
            Generation = marker.Generation,
            Lineage = marker.Lineage.ToUnixTimeMilliseconds(),
        };
    }

    private string IdOf(string name, ulong identity)
    {
        var text = string.Create(CultureInfo.InvariantCulture, $"{node.Value} {name} {identity}");
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)).AsSpan(0, IdBytes));
    }

    [GeneratedRegex(@"^(?<instance>[^/]+/[0-9]+(\.[0-9]+)?)(?<suffix>[^0-9].*?)?(?<number>[0-9]+)?\z")]
    private static partial Regex FolderName();

    [GeneratedRegex(@"/.+\.purged-[0-9]+\z")]
    private static partial Regex TrashName();

    [GeneratedRegex(@"\.copy-[0-9]+\z")]
    private static partial Regex CopyLinkName();
}
