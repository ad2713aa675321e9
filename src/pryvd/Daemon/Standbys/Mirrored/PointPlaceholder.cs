using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Agent.Mirroring;

/// <summary>The file that makes a history folder stand for a point of the receiver's history.</summary>
internal static class PointPlaceholder
{
    private const string FileName = ".pryvd-point";
    private const int MaxBytes = 32;

    /// <summary>This file and the marker.</summary>
    private const int Entries = 2;

    /// <summary>Returns null if the folder is a full copy, in which the service may have a file of this name.</summary>
    public static long? Read(string folder) =>
        File.Exists($"{folder}/{FileName}")
        && !Directory.EnumerateFileSystemEntries(folder).Skip(Entries).Any()
        && long.TryParse(RegularFile.Read($"{folder}/{FileName}", MaxBytes), out var point)
            ? point
            : null;

    public static void Write(string folder, long point) =>
        DurableFile.Write(
            $"{folder}/{FileName}",
            Encoding.ASCII.GetBytes($"{point}"),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );
}
