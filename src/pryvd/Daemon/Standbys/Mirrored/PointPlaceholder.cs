using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Agent.Mirroring;

/// <summary>The file that makes a history folder stand for a point of the receiver's history.</summary>
internal static class PointPlaceholder
{
    private const string FileName = ".pryvd-point";
    private const int MaxBytes = 32;

    /// <summary>Returns null if the folder is a full copy.</summary>
    public static long? Read(string folder) =>
        File.Exists($"{folder}/{FileName}") && long.TryParse(RegularFile.Read($"{folder}/{FileName}", MaxBytes), out var point)
            ? point
            : null;

    public static void Write(string folder, long point) =>
        DurableFile.Write(
            $"{folder}/{FileName}",
            Encoding.ASCII.GetBytes($"{point}"),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );
}
