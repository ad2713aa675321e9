using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Backup.Snapshots;

/// <summary>This node's record of an instance's last backup, used to detect the files that changed since then.</summary>
/// <param name="Ended">A time at which the backup process had finished touching files.</param>
/// <param name="Files">A hash of the path and inode of each backed-up file; see <see cref="TreeCopy.Identities"/>.</param>
internal sealed record LastBackupRecord(string Copy, DateTimeOffset Ended, IReadOnlySet<ulong> Files)
{
    private const int MaxBytes = 1 << 30;

    /// <summary>Returns null if there is no valid record. All files are then read again.</summary>
    public static LastBackupRecord? Read(string file)
    {
        var content = RegularFile.Read(file, MaxBytes).AsSpan();
        var headerLength = content.IndexOf((byte)'\n');
        if (
            headerLength < 0
            || Encoding.ASCII.GetString(content[..headerLength]).Split(' ') is not [var copy, var ended]
            || !long.TryParse(ended, NumberStyles.None, CultureInfo.InvariantCulture, out var endedMs)
        )
        {
            return null;
        }

        HashSet<ulong> files = [.. MemoryMarshal.Cast<byte, ulong>(content[(headerLength + 1)..])];
        return new LastBackupRecord(copy, DateTimeOffset.FromUnixTimeMilliseconds(endedMs), files);
    }

    public void Write(string file)
    {
        DurableFile.CreateFolder(Path.GetDirectoryName(file)!);
        var header = Encoding.ASCII.GetBytes(
            string.Create(CultureInfo.InvariantCulture, $"{Copy} {Ended.ToUnixTimeMilliseconds()}\n")
        );
        byte[] content = [.. header, .. MemoryMarshal.AsBytes(Files.ToArray().AsSpan())];
        DurableFile.Write(file, content, UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }
}
