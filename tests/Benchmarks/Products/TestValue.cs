namespace Benchmarks.Products;

/// <summary>The value of every write: 256 bytes, including the JSON quotes.</summary>
internal static class TestValue
{
    public const int Bytes = 256;

    public static readonly string Json = $"\"{new string('v', Bytes - 2)}\"";
}
