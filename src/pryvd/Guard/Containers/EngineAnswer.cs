using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Pryvd.Guard.Containers;

/// <summary>An HTTP response from a container engine.</summary>
internal sealed class EngineAnswer : IDisposable
{
    private const int MostHeadBytes = 64 << 10;
    public const int MostJsonBytes = 16 << 20;
    private const int Accepted = 400;

    private readonly Stream _body;
    private readonly string _engine;

    private EngineAnswer(Stream body, string engine, int status) => (_body, _engine, Status) = (body, engine, status);

    /// <summary>The HTTP status code.</summary>
    public int Status { get; }

    /// <exception cref="IOException">The connection closed before the response headers arrived.</exception>
    public static EngineAnswer Read(Stream stream, string engine)
    {
        // Read byte by byte, so that no part of the body is consumed.
        var head = new StringBuilder();
        while (!EndsWithEmptyLine(head))
        {
            head.Append(stream.ReadByte() is var next and >= 0 && head.Length < MostHeadBytes ? (char)next : throw new IOException("it closed the connection"));
        }

        var words = head.ToString().Split(' ', 3);
        return words.Length == 3 && int.TryParse(words[1], NumberStyles.None, CultureInfo.InvariantCulture, out var status)
            ? new EngineAnswer(stream, engine, status)
            : throw new IOException("its response is not HTTP");
    }

    public Stream Body => _body;

    /// <summary>Parses the whole body. The result is undefined if the body is empty.</summary>
    /// <exception cref="EngineException">The engine rejected the request.</exception>
    public JsonElement Json()
    {
        Require();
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
    public void Require()
    {
        if (Status >= Accepted)
        {
            throw new EngineException($"The container engine refused: {Refusal(Text())}");
        }
    }

    /// <summary>Reads the whole body as text.</summary>
    /// <exception cref="EngineSilenceException">The response was cut off.</exception>
    public string Text()
    {
        using var whole = new MemoryStream();
        var piece = new byte[16 << 10];
        while (whole.Length < MostJsonBytes && Read(piece) is var length and > 0)
        {
            whole.Write(piece, 0, length);
        }

        return Encoding.UTF8.GetString(whole.GetBuffer(), 0, (int)whole.Length);
    }

    /// <summary>Reads the next chunk of the body. Returns 0 at the end.</summary>
    /// <exception cref="EngineSilenceException">The response was cut off.</exception>
    public int Read(Span<byte> piece)
    {
        try
        {
            return _body.Read(piece);
        }
        catch (IOException broken)
        {
            throw new EngineSilenceException($"The response of the container engine at {_engine} was cut off: {broken.Message}");
        }
    }

    public void Dispose() => _body.Dispose();

    private static bool EndsWithEmptyLine(StringBuilder head) => head.Length >= 4 && head[^1] == '\n' && head[^2] == '\r' && head[^3] == '\n';

    private static string Refusal(string text)
    {
        try
        {
            return JsonElement.Parse(text) is { ValueKind: JsonValueKind.Object } error && error.TryGetProperty("message", out var message)
                ? message.GetString() ?? text
                : text;
        }
        catch (JsonException)
        {
            return text;
        }
    }
}
