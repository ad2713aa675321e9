using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>
/// Edits the text of a hosts file. Programs may read the file during a write, so unchanged lines keep their position. Outdated
/// lines are blanked, and new lines replace blank ones or are appended.
/// </summary>
public static class HostsText
{
    private const string Tag = " # pryvd";

    /// <summary>
    /// Returns the hosts file text with pryvd's entries set to exactly these names. Other lines are left unchanged.
    /// </summary>
    /// <param name="owner">
    /// For a container's hosts file, the private network; otherwise null. Lines that the container engine wrote lack pryvd's
    /// marker comment, so the network is used to recognize them.
    /// </param>
    public static string Update(string text, IEnumerable<NetworkName> names, PrivateNetwork? owner = null)
    {
        var wanted = names.Select(name => $"{name.Address} {name.Name}").ToList();
        var missing = wanted.ToHashSet(StringComparer.Ordinal);
        var lines = text.Split('\n').ToList();
        if (lines[^1].Length == 0)
        {
            lines.RemoveAt(lines.Count - 1);
        }

        var blanks = new List<int>();
        var hasOwnLines = false;
        for (var i = 0; i < lines.Count; i++)
        {
            if (EntryOf(lines[i], owner) is not { } entry)
            {
                continue;
            }

            hasOwnLines = true;
            if (!missing.Remove(entry))
            {
                lines[i] = Tag.PadLeft(lines[i].Length);
                blanks.Add(i);
            }
        }

        if (wanted.Count == 0)
        {
            return hasOwnLines ? Join(lines.Where(line => !IsBlank(line))) : text;
        }

        foreach (var entry in wanted.Where(missing.Contains))
        {
            Place(lines, blanks, entry);
        }

        return Join(lines.Take(lines.FindLastIndex(line => !IsBlank(line)) + 1));
    }

    private static void Place(List<string> lines, List<int> blanks, string entry)
    {
        var fitting = blanks.FindIndex(line => lines[line].Length >= entry.Length + Tag.Length);
        if (fitting < 0)
        {
            lines.Add(entry + Tag);
            return;
        }

        var line = blanks[fitting];
        blanks.RemoveAt(fitting);
        lines[line] = entry.PadRight(lines[line].Length - Tag.Length) + Tag;
    }

    /// <summary>
    /// Parses a line of a hosts file. Returns "ADDRESS NAME" if pryvd manages the line, an empty string if the line was blanked
    /// out, and otherwise null.
    /// </summary>
    private static string? EntryOf(string line, PrivateNetwork? owner)
    {
        if (line.EndsWith(Tag, StringComparison.Ordinal))
        {
            return line[..^Tag.Length].Trim();
        }

        return
            owner is not null
            && line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries) is [var first, var name]
            && Ipv4.Parse(first) is { } address
            && owner.Contains(address)
            ? $"{first} {name}"
            : null;
    }

    private static bool IsBlank(string line) => EntryOf(line, null) is "";

    private static string Join(IEnumerable<string> lines) => string.Concat(lines.Select(line => line + "\n"));
}
