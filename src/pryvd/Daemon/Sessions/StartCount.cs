using System.Globalization;
using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Sessions;

/// <summary>
/// Stores the node's start count and total uptime in hours. If the stored counters are lower than the counters last reported to
/// the cluster, the disk was restored from an older image.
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
