using System.Globalization;
using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Sessions;

/// <summary>
/// Stores how many times this node has started from this disk, and its total running hours. A disk with lower numbers than those
/// reported to the cluster is an older copy.
/// </summary>
internal static class StartCount
{
    /// <summary>Returns zeros if the counters were never written.</summary>
    public static (long Starts, long Hours) Read(DataFolder folder) =>
        File.Exists(folder.StartsPath)
        && File.ReadAllText(folder.StartsPath).Split(' ') is [var starts, var hours]
        && long.TryParse(starts, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
        && long.TryParse(hours, NumberStyles.None, CultureInfo.InvariantCulture, out var totalHours)
            ? (count, totalHours)
            : default;

    /// <summary>Writes the counters durably. Must happen before they are reported to other nodes.</summary>
    public static void Write(DataFolder folder, long starts, long hours) =>
        DurableFile.Write(
            folder.StartsPath,
            Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{starts} {hours}")),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );
}
