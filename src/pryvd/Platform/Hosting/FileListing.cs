using System.Security.Cryptography;
using System.Text;
using Pryvd.Model.Components;

namespace Pryvd.Hosting;

/// <summary>A file, link or folder, as one side of a pull or a push describes it to the other.</summary>
/// <param name="Fingerprint">As in <see cref="MountedFile"/>. Empty if the other side knows it.</param>
internal sealed record ListedFile(string Fingerprint)
{
    public long Length { get; init; }

    public UnixFileMode Mode { get; init; }

    public uint User { get; init; }

    public uint Group { get; init; }

    public long WrittenSeconds { get; init; }
}

/// <summary>Transfers and compares the paths of a folder. Each has a leading slash, and the folder's own path is empty.</summary>
internal static class FileListing
{
    /// <summary>The entry in the archive of a pull that lists the files which were left out, because the client has them.</summary>
    public const string UnchangedEntry = "unchanged";

    private const byte TextKind = 0;
    private const byte FileKind = 1;
    private const byte ProgramKind = 2;

    public static byte[] Format(IReadOnlyDictionary<string, ListedFile> files)
    {
        using var content = new MemoryStream();
        using var writer = new BinaryWriter(content);
        writer.Write7BitEncodedInt(files.Count);
        foreach (var (path, file) in files)
        {
            writer.Write(path);
            if (MountedFile.IsFile(file.Fingerprint))
            {
                writer.Write(MountedFile.IsProgram(file.Fingerprint) ? ProgramKind : FileKind);
                writer.Write(Convert.FromHexString(MountedFile.HashOf(file.Fingerprint)));
            }
            else
            {
                writer.Write(TextKind);
                writer.Write(file.Fingerprint);
            }

            writer.Write7BitEncodedInt64(file.Length);
            writer.Write7BitEncodedInt((int)file.Mode);
            writer.Write7BitEncodedInt((int)file.User);
            writer.Write7BitEncodedInt((int)file.Group);
            writer.Write7BitEncodedInt64(file.WrittenSeconds);
        }

        return content.ToArray();
    }

    /// <summary>Reads no byte beyond the listing.</summary>
    /// <exception cref="IOException">The listing is incomplete.</exception>
    /// <exception cref="InvalidDataException">The listing is invalid.</exception>
    public static Dictionary<string, ListedFile> Read(Stream input)
    {
        using var reader = new BinaryReader(input, Encoding.UTF8, leaveOpen: true);
        var files = new Dictionary<string, ListedFile>(StringComparer.Ordinal);
        try
        {
            for (var count = reader.Read7BitEncodedInt(); count > 0; count--)
            {
                var (path, kind) = (reader.ReadString(), reader.ReadByte());
                var fingerprint =
                    kind == TextKind
                        ? reader.ReadString()
                        : MountedFile.FingerprintOfFile(reader.ReadBytes(SHA256.HashSizeInBytes), kind == ProgramKind);
                files[path] = new ListedFile(fingerprint)
                {
                    Length = reader.Read7BitEncodedInt64(),
                    Mode = (UnixFileMode)(reader.Read7BitEncodedInt() & 0xfff),
                    User = (uint)reader.Read7BitEncodedInt(),
                    Group = (uint)reader.Read7BitEncodedInt(),
                    WrittenSeconds = reader.Read7BitEncodedInt64(),
                };
            }
        }
        catch (FormatException)
        {
            throw new InvalidDataException("the list of files is invalid");
        }

        return files;
    }

    /// <summary>Returns the deepest path that contains every difference in content, or null if there is none.</summary>
    public static string? FindChangedTree(
        IReadOnlyDictionary<string, ListedFile> one,
        IReadOnlyDictionary<string, ListedFile> other
    )
    {
        string? top = null;
        foreach (var path in one.Keys.Union(other.Keys))
        {
            if (one.GetValueOrDefault(path)?.Fingerprint == other.GetValueOrDefault(path)?.Fingerprint)
            {
                continue;
            }

            // A name that is not UTF-8 cannot be found by its text.
            top ??= path;
            while (!IsWithin(path, top) || top.Contains('\ufffd', StringComparison.Ordinal))
            {
                top = ParentOf(top);
            }
        }

        return top;
    }

    /// <summary>Whether a path is the tree or lies below it.</summary>
    public static bool IsWithin(string path, string tree) =>
        path.StartsWith(tree, StringComparison.Ordinal) && (path.Length == tree.Length || path[tree.Length] == '/');

    public static string ParentOf(string path) => path[..Math.Max(0, path.LastIndexOf('/'))];
}
