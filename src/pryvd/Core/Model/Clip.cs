namespace Pryvd.Model;

/// <summary>Truncates free text to a maximum length, identically on every node.</summary>
public static class Clip
{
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
