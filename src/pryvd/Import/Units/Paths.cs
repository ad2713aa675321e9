namespace Pryvd.Specs.Units;

/// <summary>Path operations on strings.</summary>
internal static class Paths
{
    public static string FileName(string path) => path[(path.LastIndexOf('/') + 1)..];

    /// <summary>Returns the path of another file in the same folder.</summary>
    public static string Sibling(string path, string name) => path[..(path.LastIndexOf('/') + 1)] + name;

    /// <summary>Returns a unit name without its type suffix.</summary>
    public static string Stem(string unit) => unit.LastIndexOf('.') is > 0 and var dot ? unit[..dot] : unit;
}
