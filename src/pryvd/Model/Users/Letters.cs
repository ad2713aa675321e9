using System.Globalization;
using System.Text;

namespace Pryvd.Model.Users;

/// <summary>
/// Normalizes names that can be typed in several ways to lower case and Unicode form NFC. The framework provides NFC only with
/// ICU, which nodes do not otherwise need.
/// </summary>
internal static class Letters
{
    private const int FullWidth = '\uff01' - '!';

    private static readonly Dictionary<char, (char Letter, char Mark)> Parts = Triples(LetterTables.Composed + LetterTables.Split).ToDictionary(item => item.Whole, item => (item.Letter, item.Mark));

    private static readonly Dictionary<(char, char), char> Wholes = Triples(LetterTables.Composed).ToDictionary(item => (item.Letter, item.Mark), item => item.Whole);

    /// <summary>Character ranges with their combining class.</summary>
    private static readonly (char First, char Last, char Class)[] Classes = [.. Triples(LetterTables.Classes)];

    private static readonly (char First, char Last)[] Refused = [.. LetterTables.Refused.Chunk(2).Select(run => (run[0], run[1]))];

    /// <summary>Returns the text in normal form. Characters that are not allowed in names are left in place.</summary>
    public static string Form(string text)
    {
        if (Ascii.IsValid(text))
        {
            return text.ToLowerInvariant();
        }

        var parts = new List<char>(text.Length);
        foreach (var character in text.ToLowerInvariant())
        {
            Split(character switch
            {
                >= '\uff01' and <= '\uff5e' => char.ToLowerInvariant((char)(character - FullWidth)),
                'İ' => 'i',
                _ => character,
            }, parts);
        }

        Order(parts);
        return Join(parts);
    }

    /// <summary>Returns true for a visible lower-case or caseless letter, mark or digit in its normal form.</summary>
    public static bool IsOne(Rune rune)
    {
        if (rune.IsAscii)
        {
            return Rune.IsDigit(rune) || rune.Value is >= 'a' and <= 'z';
        }

        // Outside the basic plane only CJK ideographs are allowed, except the compatibility forms at the end of plane 2.
        return rune.IsBmp
            ? Rune.GetUnicodeCategory(rune) is UnicodeCategory.LowercaseLetter or UnicodeCategory.OtherLetter or UnicodeCategory.ModifierLetter
                or UnicodeCategory.NonSpacingMark or UnicodeCategory.SpacingCombiningMark or UnicodeCategory.DecimalDigitNumber
                && !Refused.Any(run => rune.Value >= run.First && rune.Value <= run.Last)
            : rune.Value is >= 0x20000 and < 0x2f800 or >= 0x30000 and < 0x33480;
    }

    public static bool IsMark(Rune rune) => Rune.GetUnicodeCategory(rune) is UnicodeCategory.NonSpacingMark or UnicodeCategory.SpacingCombiningMark;

    private static void Split(char character, List<char> into)
    {
        if (Parts.TryGetValue(character, out var parts))
        {
            Split(parts.Letter, into);
            into.Add(parts.Mark);
        }
        else
        {
            into.Add(character);
        }
    }

    /// <summary>Sorts marks by combining class, because marks on different sides of a letter may be typed in any order.</summary>
    private static void Order(List<char> parts)
    {
        for (var i = 1; i < parts.Count; i++)
        {
            for (var at = i; at > 0 && ClassOf(parts[at]) is > 0 and var mark && ClassOf(parts[at - 1]) > mark; at--)
            {
                (parts[at - 1], parts[at]) = (parts[at], parts[at - 1]);
            }
        }
    }

    private static string Join(List<char> parts)
    {
        var text = new StringBuilder(parts.Count);
        var (letter, before) = (-1, -1);
        foreach (var part in parts)
        {
            var mark = ClassOf(part);
            if (letter >= 0 && before < mark && Wholes.TryGetValue((text[letter], part), out var whole))
            {
                text[letter] = whole;
                continue;
            }

            (letter, before) = mark == 0 ? (text.Length, -1) : (letter, mark);
            text.Append(part);
        }

        return text.ToString();
    }

    private static int ClassOf(char character) => character < Classes[0].First ? 0 : Classes.FirstOrDefault(run => character >= run.First && character <= run.Last).Class;

    private static IEnumerable<(char Whole, char Letter, char Mark)> Triples(string text) => text.Chunk(3).Select(three => (three[0], three[1], three[2]));
}
