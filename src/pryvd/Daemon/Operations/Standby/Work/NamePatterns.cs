namespace Pryvd.Operations.Work;

/// <summary>
/// Converts file names to rsync patterns that match only those files. Names are treated as bytes, because they may not be valid
/// text.
/// </summary>
internal static class NamePatterns
{
    private static ReadOnlySpan<byte> Wildcards => "*?["u8;

    private static ReadOnlySpan<byte> Escaped => "*?[\\"u8;

    /// <param name="names">Each name starts with <c>./</c> and ends with a null byte.</param>
    /// <returns>Patterns for the names and their parent folders, each with a leading slash.</returns>
    public static byte[] Build(ReadOnlySpan<byte> names)
    {
        var (patterns, parents) = (new MemoryStream(), new HashSet<string>(StringComparer.Ordinal));
        while (names.IndexOf((byte)0) is > 0 and var end)
        {
            var name = names[1..end];
            for (var at = 1; name[at..].IndexOf((byte)'/') is >= 0 and var slash; at += slash + 1)
            {
                // The trailing slash makes this pattern match only a folder. If the folder was replaced by a file, that file gets
                // its own pattern.
                var folder = name[..(at + slash + 1)];
                if (parents.Add(Convert.ToHexString(folder)))
                {
                    Write(patterns, folder);
                }
            }

            Write(patterns, name);
            names = names[(end + 1)..];
        }

        return patterns.ToArray();
    }

    /// <summary>Rsync treats a backslash as an escape character only in a pattern with wildcards.</summary>
    private static void Write(MemoryStream to, ReadOnlySpan<byte> name)
    {
        var hasWildcards = name.IndexOfAny(Wildcards) >= 0;
        foreach (var character in name)
        {
            if (hasWildcards && Escaped.Contains(character))
            {
                to.WriteByte((byte)'\\');
            }

            to.WriteByte(character);
        }

        to.WriteByte(0);
    }
}
