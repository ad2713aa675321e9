namespace Pryvd.Model;

/// <summary>Helps to embed reasons in messages. Some reasons are already complete sentences.</summary>
internal static class Sentence
{
    /// <summary>Appends a period unless the text already ends with one.</summary>
    public static string WithPeriod(string text) => text.EndsWith('.') ? text : text + ".";
}
