namespace Pryvd.Hosting;

/// <summary>Reads user-supplied files with a size limit, because a path may point to a huge file or an endless device.</summary>
internal static class BoundedFile
{
    /// <returns>Null if the file is larger than the limit.</returns>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static byte[]? Read(string path, int maxBytes)
    {
        using var stream = File.OpenRead(path);
        var bytes = new byte[maxBytes + 1];
        var length = stream.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        return length > maxBytes ? null : bytes[..length];
    }

    /// <summary>Reads the file as text, without a byte order mark.</summary>
    /// <returns>Null if the file is larger than the limit.</returns>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static string? ReadText(string path, int maxBytes)
    {
        if (Read(path, maxBytes) is not { } bytes)
        {
            return null;
        }

        using var reader = new StreamReader(new MemoryStream(bytes));
        return reader.ReadToEnd();
    }
}
