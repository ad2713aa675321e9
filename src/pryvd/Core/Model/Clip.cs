namespace Pryvd.Model;

/// <summary>Truncates free text to a maximum length, identically on every node.</summary>
public static class Clip
{
    /// <summary>Shortens a message for people. The message ends with a whole word and an ellipsis.</summary>
    public static string AtWord(string text, int characters)
    {
        if (text.Length <= characters)
        {
            return text;
        }

        // A very long word, such as a line of JSON, is cut instead of dropped.
        var space = text.AsSpan(0, characters - 1).LastIndexOfAny(' ', '\n');
        return space >= characters / 2 ? $"{text[..space]} …" : $"{To(text, characters - 1)}…";
    }

    public static string To(string text, int characters)
    {
        if (text.Length <= characters)
        {
            return text;
        }

        // Do not split a surrogate pair: a lone surrogate changes when it is written to disk and read back.
        return char.IsHighSurrogate(text[characters - 1]) ? text[..(characters - 1)] : text[..characters];
    }
}
