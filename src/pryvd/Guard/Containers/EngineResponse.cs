using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Pryvd.Guard.Containers;

/// <summary>An HTTP response from a container engine.</summary>
internal sealed class EngineResponse : IDisposable
{
    private const int MaxHeaderBytes = 64 << 10;
    public const int MaxJsonBytes = 16 << 20;
    private const int FirstErrorStatus = 400;

    private readonly Stream _body;
    private readonly string _engine;

    private EngineResponse(Stream body, string engine, int status) => (_body, _engine, Status) = (body, engine, status);

    /// <summary>The HTTP status code.</summary>
    public int Status { get; }

    /// <exception cref="IOException">The connection closed before the response headers arrived.</exception>
    public static EngineResponse Read(Stream stream, string engine)
    {
        // Read byte by byte, so that no part of the body is consumed.
        var head = new StringBuilder();
        while (!EndsWithEmptyLine(head))
        {
            head.Append(
                stream.ReadByte() is var next and >= 0 && head.Length < MaxHeaderBytes
                    ? (char)next
                    : throw new IOException("the container engine closed the connection")
            );
        }

        var statusLine = head.ToString().Split(' ', 3);
        return
            statusLine.Length == 3 && int.TryParse(statusLine[1], NumberStyles.None, CultureInfo.InvariantCulture, out var status)
            ? new EngineResponse(stream, engine, status)
            : throw new IOException("the container engine's response is not HTTP");
    }

    public Stream Body => _body;

    /// <summary>Parses the whole body. The result is undefined if the body is empty.</summary>
    /// <exception cref="EngineException">The engine rejected the request.</exception>
    public JsonElement Json()
    {
        EnsureSuccess();
        var text = Text();
        try
        {
            return text.Length == 0 ? default : JsonElement.Parse(text);
        }
        catch (JsonException damage)
        {
            throw new EngineException($"The container engine at {_engine} sent a response that is not JSON: {damage.Message}");
        }
    }

    /// <exception cref="EngineException">The engine rejected the request.</exception>
    public void EnsureSuccess()
    {
        if (Status >= FirstErrorStatus)
        {
            throw new EngineException($"The container engine refused: {ErrorMessage(Text())}");
        }
    }

    /// <summary>Reads the whole body as text.</summary>
    /// <exception cref="EngineUnresponsiveException">The response was cut off.</exception>
    public string Text()
    {
        using var content = new MemoryStream();
        var chunk = new byte[16 << 10];
        while (content.Length < MaxJsonBytes && Read(chunk) is var length and > 0)
        {
            content.Write(chunk, 0, length);
        }

        return Encoding.UTF8.GetString(content.GetBuffer(), 0, (int)content.Length);
    }

    /// <summary>Reads the next chunk of the body. Returns 0 at the end.</summary>
    /// <exception cref="EngineUnresponsiveException">The response was cut off.</exception>
    public int Read(Span<byte> chunk)
    {
        try
        {
            return _body.Read(chunk);
        }
        catch (IOException broken)
        {
            throw new EngineUnresponsiveException(
                $"The response of the container engine at {_engine} was cut off: {broken.Message}"
            );
        }
    }

    public void Dispose() => _body.Dispose();

    private static bool EndsWithEmptyLine(StringBuilder head) =>
        head.Length >= 4 && head[^1] == '\n' && head[^2] == '\r' && head[^3] == '\n';

    private static string ErrorMessage(string text)
    {
        try
        {
            return
                JsonElement.Parse(text) is { ValueKind: JsonValueKind.Object } error
                && error.TryGetProperty("message", out var message)
                ? message.GetString() ?? text
                : text;
        }
        catch (JsonException)
        {
            return text;
        }
    }
}
