using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using Pryvd.Guard.Output;

namespace Pryvd.Agent.Logs;

/// <summary>A position between two lines of an instance's output.</summary>
/// <param name="File">The log file's number. For the current file, the number that it will get when it is rotated.</param>
/// <param name="Offset">The offset in the log file, in bytes.</param>
/// <param name="Head">
/// The timestamp at the start of the log file. It tells apart files with the same number, because numbers are reused after all
/// older files are deleted.
/// </param>
internal sealed record OutputPosition(long File, long Offset, string Head)
{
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
