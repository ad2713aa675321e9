using System.Text;

namespace Benchmarks.Load.Wire;

/// <summary>
/// Encodes the headers of a call as an HPACK block (RFC 7541). Like .NET's client, it uses names from the static table where
/// possible and sends everything else as literals without indexing.
/// </summary>
internal static class RequestHead
{
    private const byte MethodPost = 0x83;
    private const byte SchemeHttp = 0x86;
    private const byte Path = 4;
    private const byte Authority = 1;

    /// <param name="method">For example, <c>/package.Service/Method</c>.</param>
    /// <param name="seconds">The deadline that is sent to the server.</param>
    public static byte[] Encode(string method, int seconds)
    {
        var block = new List<byte> { MethodPost, SchemeHttp };
        block.Add(Path);
        Text(block, method);
        block.Add(Authority);
        Text(block, "localhost");
        Field(block, "content-type", "application/grpc");
        Field(block, "te", "trailers");
        Field(block, "grpc-timeout", $"{seconds}S");
        return [.. block];
    }

    private static void Field(List<byte> block, string name, string value)
    {
        block.Add(0);
        Text(block, name);
        Text(block, value);
    }

    /// <summary>
    /// Writes a string without Huffman coding. Lengths of 127 or more would need a second length byte and are not supported.
    /// </summary>
    private static void Text(List<byte> block, string text)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(text.Length, 127);
        block.Add((byte)text.Length);
        block.AddRange(Encoding.ASCII.GetBytes(text));
    }
}
