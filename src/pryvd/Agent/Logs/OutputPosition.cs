using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using Pryvd.Guard.Output;

namespace Pryvd.Agent.Logs;

/// <summary>A position between two lines of an instance's output.</summary>
/// <param name="File">
/// The rotation number of the log file. For the current log file, this is the number that the file will get when it is rotated.
/// </param>
/// <param name="Offset">The offset in the log file, in bytes.</param>
/// <param name="Head">
/// The timestamp at the start of the log file. The file number alone does not identify a file, because a number can be reused
/// after all older files are deleted.
/// </param>
internal sealed record OutputPosition(long File, long Offset, string Head)
{
    /// <summary>Length of <see cref="Head"/>.</summary>
    public static readonly int HeadBytes = InstanceLog.TimeFormat.Length;

    public static bool TryParse(string text, [NotNullWhen(true)] out OutputPosition? position)
    {
        var fields = text.Split('@', 3);
        position =
            fields.Length == 3
            && long.TryParse(fields[0], NumberStyles.None, CultureInfo.InvariantCulture, out var file)
            && file > 0
            && long.TryParse(fields[1], NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
                ? new OutputPosition(file, offset, fields[2])
                : null;
        return position is not null;
    }

    /// <summary>Reads the timestamp at the start of an open file.</summary>
    public static string HeadOf(FileStream file)
    {
        Span<byte> head = stackalloc byte[HeadBytes];
        return Encoding.ASCII.GetString(head[..RandomAccess.Read(file.SafeFileHandle, head, 0)]);
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{File}@{Offset}@{Head}");
}
