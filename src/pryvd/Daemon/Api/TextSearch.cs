namespace Pryvd.Api;

/// <summary>The words of a search in a list. Match only text that the caller may see, or the search reveals the rest.</summary>
internal sealed class TextSearch(string words)
{
    private readonly string[] _words = words.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);

    public bool IsEmpty => _words.Length == 0;

    public bool Matches(string text) => _words.All(word => text.Contains(word, StringComparison.OrdinalIgnoreCase));
}
