using System.Security.Cryptography;
using System.Text;
using Pryvd.Hosting;

namespace Pryvd.Agent.Monitoring;

/// <summary>
/// Stores this node's metric history on disk, with a checksum. A file that is damaged, uses another format or belongs to another
/// cluster is ignored, because the history is used only for charts.
/// </summary>
internal static class MetricFile
{
    private const long FormatVersion = 1;

    /// <summary>Writes the history to the file.</summary>
    /// <param name="cluster">Id of this node's cluster.</param>
    /// <exception cref="IOException">The write failed.</exception>
    public static void Save(string path, string cluster, MetricHistory history)
    {
        using var content = new MemoryStream();
        using var writer = new BinaryWriter(content, Encoding.UTF8);
        writer.Write(FormatVersion);
        writer.Write(cluster);
        history.Write(writer);
        writer.Write(SHA256.HashData(content.GetBuffer().AsSpan(0, (int)content.Length)));
        DurableFile.Write(
            path,
            content.GetBuffer().AsSpan(0, (int)content.Length),
            UnixFileMode.UserRead | UnixFileMode.UserWrite
        );
    }

    /// <summary>Loads the history from the file.</summary>
    /// <returns>False if the file is damaged, uses another format or belongs to another cluster.</returns>
    /// <exception cref="IOException">The read failed.</exception>
    public static bool Load(string path, string cluster, MetricHistory history)
    {
        var bytes = File.ReadAllBytes(path);
        var length = bytes.Length - SHA256.HashSizeInBytes;
        if (
            length < sizeof(long)
            || !SHA256.HashData(bytes.AsSpan(0, length)).AsSpan().SequenceEqual(bytes.AsSpan(length))
            || BitConverter.ToInt64(bytes) != FormatVersion
        )
        {
            return false;
        }

        using var reader = new BinaryReader(new MemoryStream(bytes, sizeof(long), length - sizeof(long)), Encoding.UTF8);
        if (reader.ReadString() != cluster)
        {
            return false;
        }

        history.Read(reader);
        return true;
    }
}
