namespace Pryvd.Tests.Outside.Proxy;

internal enum Protocol
{
    Http1,
    Http2,
    Grpc,
}

/// <summary>The moment at which the application closes the connection.</summary>
internal enum Death
{
    Never,
    BeforeContent,
    BeforeResponse,
    DuringResponse,
}

/// <summary>A request, and what the application does with it.</summary>
internal sealed record Visit(string Host, string Method = "GET", string Target = "/")
{
    public Protocol Protocol { get; init; }

    public (string Name, string Value)[] Headers { get; init; } = [];

    /// <summary>Null for a request without content.</summary>
    public int? ContentBytes { get; init; }

    public bool AnnouncesLength { get; init; } = true;

    /// <summary>Each side sends its second half only after the other has seen the beginning, which fails if the proxy buffers.</summary>
    public bool Pauses { get; init; }

    /// <summary>
    /// Whether the proxy may wait for all of the content. It does so for short content of methods that nginx would repeat, if that
    /// reaches it over HTTP/1.1, as it does from the filter for pages.
    /// </summary>
    public bool MayBeBuffered =>
        this is { Method: not ("POST" or "PATCH" or "LOCK"), AnnouncesLength: true, ContentBytes: < 100_000 }
        && (Protocol == Protocol.Http1 || Headers.Any(header => header.Value.StartsWith("text/html", StringComparison.Ordinal)));

    public Death Death { get; init; }

    /// <summary>The number of times that the application sends Early Hints before its response.</summary>
    public int Hints { get; init; }

    public int Status { get; init; } = 200;

    public (string Name, string Value)[] ResponseHeaders { get; init; } = [];

    public int ResponseBytes { get; init; }

    public int TrailerBytes { get; init; }

    public static byte[] Bytes(int count)
    {
        var bytes = new byte[count];
        new Random(count).NextBytes(bytes);
        return bytes;
    }
}
