namespace Pryvd.Model;

/// <summary>Punctuation helpers for inserting text into messages when the text may already be a complete sentence.</summary>
internal static class Sentence
{
    /// <summary>Appends a period unless the text already ends with one.</summary>
    public static string WithPeriod(string text) => text.EndsWith('.') ? text : text + ".";
}
