namespace Pryvd.Model;

/// <summary>Validates names and keys. Only ASCII is allowed, so that they sort and compare identically everywhere.</summary>
public static class Names
{
    public const int MaxName = 128;

    public const int MaxKey = 256;

    /// <summary>A name has up to 128 letters, digits, <c>.</c>, <c>_</c> and <c>-</c>.</summary>
    public static bool IsName(string text) =>
        text.Length is > 0 and <= MaxName && text.AsSpan().IndexOfAnyExcept(Characters.Name) < 0;

    /// <summary>A key has up to 256 characters: those allowed in a name, and <c>/</c>.</summary>
    public static bool IsKey(string text) =>
        text.Length is > 0 and <= MaxKey && text.AsSpan().IndexOfAnyExcept(Characters.Key) < 0;

    /// <summary>Checks for hexadecimal digits, as used in serial numbers and request ids.</summary>
    public static bool IsHex(string text, int minimum, int maximum) =>
        text.Length >= minimum && text.Length <= maximum && text.AsSpan().IndexOfAnyExcept(Characters.Hex) < 0;

    private static class Characters
    {
        private const string Alphanumerics = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

        public static readonly System.Buffers.SearchValues<char> Name = System.Buffers.SearchValues.Create(Alphanumerics + "._-");

        public static readonly System.Buffers.SearchValues<char> Key = System.Buffers.SearchValues.Create(Alphanumerics + "._-/");

        public static readonly System.Buffers.SearchValues<char> Hex = System.Buffers.SearchValues.Create(
            "0123456789abcdefABCDEF"
        );
    }
}
