using Pryvd.Specs.Yaml;

namespace Pryvd.Cli.Parsing;

/// <summary>Reads text from files and standard input, with a size limit.</summary>
internal static class BoundedText
{
    public const int MaxSecret = 16 * 1024;

    public static Task<string> FromFile(string path, int maxBytes, CancellationToken stop) =>
        ReadFile(path, maxBytes, stream => FromStream(stream, path, maxBytes, stop));

    /// <summary>Passes a file to a function, unless the file is too large.</summary>
    public static async Task<T> ReadFile<T>(string path, int maxBytes, Func<Stream, Task<T>> read)
    {
        RequireFile(path);
        try
        {
            await using var stream = new FileStream(path, FileMode.Open, FileAccess.Read);
            RequireSize(path, maxBytes, stream.CanSeek ? stream.Length : 0);
            return await read(stream);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            throw CliException.Failed($"There is no file {path}.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw CliException.Failed($"{path} cannot be read: {e.Message}");
        }
    }

    /// <summary>Returns null if the file does not exist or is not readable.</summary>
    /// <exception cref="CliException">The file is too large or is not text.</exception>
    public static string? IfReadable(string path, int maxBytes)
    {
        try
        {
            using var stream = File.OpenRead(path);
            var bytes = new byte[maxBytes + 1];
            return Text(path, maxBytes, bytes.AsSpan(0, stream.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false)));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Rejects a directory explicitly, because the system would only report that access is denied.</summary>
    /// <exception cref="CliException">The path is a directory.</exception>
    public static void RequireFile(string path)
    {
        if (Directory.Exists(path))
        {
            throw CliException.Failed($"{path} is a directory; name a file.");
        }
    }

    /// <summary>Reads a stream to its end.</summary>
    /// <param name="name">The stream's name in error messages.</param>
    /// <param name="maxBytes">Larger input is rejected.</param>
    public static async Task<string> FromStream(Stream stream, string name, int maxBytes, CancellationToken stop)
    {
        using var read = new MemoryStream();
        var buffer = new byte[Math.Min(maxBytes + 1, 1 << 20)];
        for (int length; read.Length <= maxBytes && (length = await stream.ReadAsync(buffer, stop)) > 0; )
        {
            read.Write(buffer, 0, length);
        }

        return Text(name, maxBytes, read.GetBuffer().AsSpan(0, (int)read.Length));
    }

    public static string Text(string name, int maxBytes, ReadOnlySpan<byte> bytes)
    {
        RequireSize(name, maxBytes, bytes.Length);
        var (text, error) = FileText.Decode(bytes);
        return text ?? throw CliException.Failed($"{name} {error}");
    }

    private static void RequireSize(string name, int maxBytes, long length)
    {
        if (length > maxBytes)
        {
            throw CliException.Failed($"{name} is larger than the limit of {maxBytes} bytes.");
        }
    }

    /// <summary>Reads a token or key and trims white space.</summary>
    public static async Task<string> Secret(string path, string what, Terminal terminal, CancellationToken stop)
    {
        var text =
            path == "-"
                ? await FromStream(terminal.In, "standard input", MaxSecret, stop)
                : await FromFile(path, MaxSecret, stop);
        return text.Trim() is { Length: > 0 } secret
            ? secret
            : throw CliException.Failed($"There is no {what} in {(path == "-" ? "standard input" : path)}: it is empty.");
    }
}
