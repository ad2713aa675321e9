using System.Globalization;
using System.Text;

namespace Pryvd.Model.Users;

/// <summary>
/// Converts names to lower case and Unicode form NFC, so that different ways of typing a name compare equal. .NET's own NFC
/// support is not used because it requires the ICU library, which nodes do not otherwise need.
/// </summary>
internal static class NameNormalizer
{
    private const int FullWidthOffset = '\uff01' - '!';

    private static readonly Dictionary<char, (char Letter, char Mark)> Decompositions = Triples(
            UnicodeTables.Composed + UnicodeTables.Split
        )
        .ToDictionary(item => item.Composed, item => (item.Letter, item.Mark));

    private static readonly Dictionary<(char, char), char> Compositions = Triples(UnicodeTables.Composed)
        .ToDictionary(item => (item.Letter, item.Mark), item => item.Composed);

    /// <summary>Character ranges with their combining class.</summary>
    private static readonly (char First, char Last, char Class)[] Classes = [.. Triples(UnicodeTables.Classes)];

    private static readonly (char First, char Last)[] Refused =
    [
        .. UnicodeTables.Refused.Chunk(2).Select(run => (run[0], run[1])),
    ];

    /// <summary>Returns the text in normal form. Characters that are not allowed in names are left in place.</summary>
    public static string Normalize(string text)
    {
        if (Ascii.IsValid(text))
        {
            return text.ToLowerInvariant();
        }

        var decomposed = new List<char>(text.Length);
        foreach (var character in text.ToLowerInvariant())
        {
            Decompose(
                character switch
                {
                    >= '\uff01' and <= '\uff5e' => char.ToLowerInvariant((char)(character - FullWidthOffset)),
                    'İ' => 'i',
                    _ => character,
                },
                decomposed
            );
        }

        SortMarks(decomposed);
        return Compose(decomposed);
    }

    /// <summary>
    /// Returns true if the character is allowed in a name. It must be a visible letter, combining mark or digit in normalized
    /// form, and must not be upper case.
    /// </summary>
    public static bool IsAllowed(Rune rune)
    {
        if (rune.IsAscii)
        {
            return Rune.IsDigit(rune) || rune.Value is >= 'a' and <= 'z';
        }

        // Outside the Basic Multilingual Plane, only CJK ideographs are allowed. The compatibility ideographs at the end of plane
        // 2 are excluded.
        return rune.IsBmp
            ? Rune.GetUnicodeCategory(rune)
                is UnicodeCategory.LowercaseLetter
                    or UnicodeCategory.OtherLetter
                    or UnicodeCategory.ModifierLetter
                    or UnicodeCategory.NonSpacingMark
                    or UnicodeCategory.SpacingCombiningMark
                    or UnicodeCategory.DecimalDigitNumber
                && !Refused.Any(run => rune.Value >= run.First && rune.Value <= run.Last)
            : rune.Value is >= 0x20000 and < 0x2f800 or >= 0x30000 and < 0x33480;
    }

    public static bool IsMark(Rune rune) =>
        Rune.GetUnicodeCategory(rune) is UnicodeCategory.NonSpacingMark or UnicodeCategory.SpacingCombiningMark;

    private static void Decompose(char character, List<char> into)
    {
        if (Decompositions.TryGetValue(character, out var decomposed))
        {
            Decompose(decomposed.Letter, into);
            into.Add(decomposed.Mark);
        }
        else
        {
            into.Add(character);
        }
    }

    /// <summary>
    /// Sorts Unicode combining marks by combining class, because marks on different sides of a letter may be typed in any order.
    /// </summary>
    private static void SortMarks(List<char> decomposed)
    {
        for (var i = 1; i < decomposed.Count; i++)
        {
            for (var at = i; at > 0 && ClassOf(decomposed[at]) is > 0 and var mark && ClassOf(decomposed[at - 1]) > mark; at--)
            {
                (decomposed[at - 1], decomposed[at]) = (decomposed[at], decomposed[at - 1]);
            }
        }
    }

    private static string Compose(List<char> decomposed)
    {
        var text = new StringBuilder(decomposed.Count);
        var (letter, previousClass) = (-1, -1);
        foreach (var character in decomposed)
        {
            var mark = ClassOf(character);
            if (letter >= 0 && previousClass < mark && Compositions.TryGetValue((text[letter], character), out var composed))
            {
                text[letter] = composed;
                continue;
            }

            (letter, previousClass) = mark == 0 ? (text.Length, -1) : (letter, mark);
            text.Append(character);
        }

        return text.ToString();
    }

    private static int ClassOf(char character) =>
        character < Classes[0].First ? 0 : Classes.FirstOrDefault(run => character >= run.First && character <= run.Last).Class;

    private static IEnumerable<(char Composed, char Letter, char Mark)> Triples(string text) =>
        text.Chunk(3).Select(three => (three[0], three[1], three[2]));
}
