using System.Text;

namespace Pryvd.Model.Users;

/// <summary>
/// The name of a user: an e-mail address, or letters and digits of any language. Names are normalized. Names that look alike
/// count as the same name, so that one user cannot impersonate another.
/// </summary>
/// <param name="Text">The name as shown to operators and passed to hooks.</param>
/// <param name="Key">The normalized form of the name, used for lookups.</param>
public sealed record UserName(string Text, string Key)
{
    /// <summary>Maximum length of a user name in UTF-8 bytes, which equals the maximum length of an e-mail address.</summary>
    public const int MaxBytes = 254;

    /// <summary>The punctuation allowed in a user name. None of these characters enables path traversal.</summary>
    private const string Punctuation = "._-+@'";

    /// <summary>Pairs of a confusable character and the character that it looks like.</summary>
    private const string ConfusablePairs =
        "аa еe оo рp сc уy хx іi јj ѕs һh ԁd ԛq ԝw ӏl кk ёë їï αa γy ιi κk νv οo ρp υu χx ςσ օo սu հh ցg զq ıi ɑa ɡg یي کك ھه ۰٠ ۱١ ۲٢ ۳٣ ۷٧ ۸٨ ۹٩";

    private static readonly Dictionary<char, char> Confusables = ConfusablePairs
        .Split(' ')
        .ToDictionary(pair => pair[0], pair => pair[1]);

    /// <summary>Returns null if the text is not a valid name, with the reason in <paramref name="error"/>.</summary>
    public static UserName? Parse(string text, out string error)
    {
        var normalized = NameNormalizer.Normalize(text.Trim());
        error = Validate(text, normalized);
        return error.Length == 0 ? new UserName(normalized, Skeleton(normalized)) : null;
    }

    /// <summary>Normalizes a name for lookups. Prefixes are preserved, so the result can be used for prefix searches.</summary>
    public static string KeyOf(string text) => Skeleton(NameNormalizer.Normalize(text));

    /// <summary>
    /// Returns true if a replicated command may store this user name. This rule must never change, whereas <see cref="Parse"/>
    /// may become stricter.
    /// </summary>
    public static bool IsStorable(string text) =>
        text.Length > 0
        && Encoding.UTF8.GetByteCount(text) <= MaxBytes
        && !text.Any(character => character <= ' ' || character is '/' or '"' or '\\' or '\x7f');

    private static string Validate(string text, string normalized)
    {
        var shown = Clip.To(text, 64);
        if (normalized.Length == 0 || Encoding.UTF8.GetByteCount(normalized) > MaxBytes)
        {
            return normalized.Length == 0
                ? "the user name is empty"
                : $"the name '{shown}...' is longer than {MaxBytes} bytes, the maximum length of an e-mail address";
        }

        foreach (var rune in normalized.EnumerateRunes())
        {
            if (!NameNormalizer.IsAllowed(rune) && !(rune.IsAscii && Punctuation.Contains((char)rune.Value)))
            {
                return $"'{shown}' is not a valid user name: it may contain letters and digits of any language and "
                    + $"{Punctuation}, but not '{rune}' (U+{rune.Value:X4})";
            }
        }

        var first = normalized.EnumerateRunes().First();
        return NameNormalizer.IsAllowed(first) && !NameNormalizer.IsMark(first)
            ? ""
            : $"'{shown}' is not a valid user name: it must begin with a letter or a digit";
    }

    private static string Skeleton(string normalized) =>
        Ascii.IsValid(normalized)
            ? normalized
            : string.Concat(normalized.Select(character => Confusables.GetValueOrDefault(character, character)));
}
