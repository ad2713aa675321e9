using System.Collections.Concurrent;
using System.Text.Json.Serialization;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Mirror.Files;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Data;

/// <summary>
/// Keeps a copy of each home's marker beside the home, where no service can reach it, and puts it back if the marker was deleted
/// or replaced. The copy applies only to the very same folder, and never to an empty one. A missing marker therefore still reveals
/// a disk that is not mounted, and a folder that was exchanged or emptied.
/// </summary>
internal sealed partial class MarkerKeeper(AgentPaths paths, string clusterId, TimeProvider clock)
{
    public const string Kind = "marker";

    /// <summary>A folder that is being deleted should not get a new marker halfway through.</summary>
    private static readonly TimeSpan RepairDelay = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<InstanceId, (HomeMarker? Marker, DateTimeOffset Since)> _seen = new();

    /// <summary>Removes a marker that a service has put into a copy of its data, so that nothing trusts its content.</summary>
    public static void RemoveForeign(string folder, string clusterId, InstanceId instance)
    {
        if (ReadOwn(folder, clusterId, instance) is null)
        {
            HomeMarker.ClearNames(folder);
            File.Delete($"{folder}/{HomeMarker.FileName}");
        }
    }

    /// <summary>Checks the given homes, which must be all on this node that no job is changing.</summary>
    /// <returns>Messages for the log.</returns>
    public List<string> Poll(IReadOnlyList<Assignment> homes)
    {
        _seen.Keys.Except(homes.Select(home => home.Instance)).ToList().ForEach(gone => _seen.TryRemove(gone, out _));
        var messages = new List<string?>();
        foreach (var assignment in homes)
        {
            var marker = ReadOwn(paths.Home(assignment.Instance), clusterId, assignment.Instance);
            var isNew = !_seen.TryGetValue(assignment.Instance, out var seen) || seen.Marker != marker;
            var isIntact = marker?.IsHomeOf(assignment) == true;
            if (isIntact ? isNew : !isNew && clock.GetUtcNow() - seen.Since >= RepairDelay)
            {
                messages.Add(Check(assignment));
            }

            _seen[assignment.Instance] = isNew ? (marker, clock.GetUtcNow()) : seen;
        }

        return [.. messages.OfType<string>()];
    }

    /// <summary>Repairs the marker of a home that its instance has left, so that the folder is retired like any other.</summary>
    public void RepairLeft(InstanceId instance)
    {
        var home = paths.Home(instance);
        if (
            ReadCopy(home) is { Marker: { } marker, Folder.Length: > 0 } kept
            && marker.ClusterId == clusterId
            && Directory.Exists(home)
            && kept.Folder == IdentityOf(home)
            && ReadOwn(home, clusterId, instance) is null
            && HasData(home)
        )
        {
            marker.Write(home);
        }
    }

    /// <summary>A start that finds the home emptied ends all repairs. A half-finished recovery by hand would look like the data.</summary>
    public string? CheckForStart(Assignment assignment)
    {
        var home = paths.Home(assignment.Instance);
        if (Directory.Exists(home) && !Directory.EnumerateFileSystemEntries(home).Any() && ReadCopy(home) is { } kept)
        {
            // A disk that is not mounted may return.
            if (kept.Folder == IdentityOf(home) || MountTable.Read().IsMirror(home))
            {
                File.Delete(RecordFile.Beside(home, Kind));
            }
        }

        return Check(assignment);
    }

    /// <summary>Copies the marker if it is intact, and otherwise repairs it if that is safe.</summary>
    /// <returns>A message if the marker was repaired.</returns>
    public string? Check(Assignment assignment)
    {
        var home = paths.Home(assignment.Instance);
        if (!Directory.Exists(home))
        {
            return null;
        }

        var (found, mounts) = (ReadOwn(home, clusterId, assignment.Instance), MountTable.Read());
        var kept = ReadCopy(home);

        // A mirror hides the folder, and keeps it from being exchanged.
        var folder = mounts.IsMirror(home) ? kept?.Folder ?? "" : IdentityOf(home);
        if (found is not null && (found.IsHomeOf(assignment) || found.FilledBy is not null))
        {
            if (new MarkerCopy(folder, found) is var copy && copy != kept)
            {
                Store(home, copy);
            }

            return null;
        }

        // An older marker on a disk of its own can mean that this disk was reset to an older image.
        var isOwnDisk = mounts.FindForeignIn(home) is not null || FileStat.FromPath(home) is not { IsFolder: true };
        if (
            kept?.Marker?.IsHomeOf(assignment) != true
            || (kept.Marker.ClusterId, kept.Folder) != (clusterId, folder)
            || (folder.Length == 0 && !mounts.IsMirror(home))
            || (found is not null && isOwnDisk)
            || !HasData(home)
        )
        {
            return null;
        }

        // An older marker has come with older data, which may include users who were removed since.
        (found is null ? kept.Marker : kept.Marker with { Left = found.Left, Given = found.Given, IsReturned = true }).Write(
            home
        );
        return $"{assignment.Instance}: the marker {HomeMarker.FileName} in its data folder was deleted or replaced, and has been restored.";
    }

    private static bool HasData(string home) =>
        Directory.EnumerateFileSystemEntries(home).Any(entry => Path.GetFileName(entry) != HomeMarker.FileName);

    private static MarkerCopy? ReadCopy(string home) =>
        RecordFile.Read(RecordFile.Beside(home, Kind), CopyFormat.Default.MarkerCopy);

    private static void Store(string home, MarkerCopy copy)
    {
        try
        {
            RecordFile.Write(RecordFile.Beside(home, Kind), copy, CopyFormat.Default.MarkerCopy);
        }
        catch (IOException)
        {
            // A full disk must not keep the instance from starting. The next start tries again.
        }
    }

    private static HomeMarker? ReadOwn(string folder, string clusterId, InstanceId instance) =>
        HomeMarker.TryRead(folder) is { } marker && marker.ClusterId == clusterId && marker.Instance == $"{instance}"
            ? marker
            : null;

    /// <summary>Inode numbers are reused at once, so a folder without a time of birth has no identity.</summary>
    private static string IdentityOf(string home)
    {
        using var folder = Descriptor.OpenPath(home, Posix.Folder);
        return folder.Stat().Created == default ? "" : Mirror.Receiver.History.IdentityOf(folder);
    }

    private sealed record MarkerCopy(string Folder, HomeMarker? Marker);

    [JsonSerializable(typeof(MarkerCopy))]
    private sealed partial class CopyFormat : JsonSerializerContext;
}
