namespace Pryvd.Model;

/// <summary>
/// A rule that automatically assigns a group and tags to matching machines from a discovery source. It has the same effect as the
/// command <c>node commission</c>.
/// </summary>
/// <param name="Name">Pattern for the machine name, in which <c>*</c> matches any text. Empty matches all names.</param>
/// <param name="Tag">A tag that the machine must have, as KEY or KEY=VALUE, or empty.</param>
/// <param name="Group">The group that matching machines are put in, or empty.</param>
/// <param name="Tags">Tags to assign in addition to those from the discovery source.</param>
public sealed record CommissionRule(string Name, string Tag, string Group, TagSet Tags)
{
    public bool Matches(Machine machine) =>
        (Name.Length == 0 || MatchesGlob(machine.Name, Name)) && (Tag.Length == 0 || HasTag(machine.Tags));

    private bool HasTag(TagSet tags)
    {
        var equals = Tag.IndexOf('=');
        return equals < 0 ? tags.Has(Tag) : tags.Items.TryGetValue(Tag[..equals], out var value) && value == Tag[(equals + 1)..];
    }

    /// <summary>Matches a name against a pattern in which '*' stands for any text.</summary>
    private static bool MatchesGlob(string name, string pattern)
    {
        var segments = pattern.Split('*');
        if (segments.Length == 1)
        {
            return name == pattern;
        }

        var at = segments[0].Length;
        var end = name.Length - segments[^1].Length;
        if (
            at > end
            || !name.StartsWith(segments[0], StringComparison.Ordinal)
            || !name.EndsWith(segments[^1], StringComparison.Ordinal)
        )
        {
            return false;
        }

        foreach (var segment in segments[1..^1])
        {
            var found = name.IndexOf(segment, at, end - at, StringComparison.Ordinal);
            if (found < 0)
            {
                return false;
            }

            at = found + segment.Length;
        }

        return true;
    }
}
