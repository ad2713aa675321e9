namespace Pryvd.Agent.Runner;

/// <summary>Reads the locale settings that a login on this machine gets.</summary>
internal static class LoginLocale
{
    private const string Language = "LANG";

    /// <summary>The locale files of Debian and of systemd. The first file that exists is used.</summary>
    private static readonly string[] _files = ["/etc/default/locale", "/etc/locale.conf"];

    /// <summary>LANG and the related variables; C.UTF-8 when the machine has no setting.</summary>
    public static IReadOnlyDictionary<string, string> Read() => Read(_files);

    internal static IReadOnlyDictionary<string, string> Read(IEnumerable<string> files)
    {
        var lines = files.Select(TryReadLines).FirstOrDefault(lines => lines is not null) ?? [];
        var all = new Dictionary<string, string>(StringComparer.Ordinal) { [Language] = "C.UTF-8" };
        foreach (var (name, value) in lines.Select(Setting).OfType<(string Name, string Value)>())
        {
            all[name] = value;
        }

        return all;
    }

    /// <summary>
    /// Reads a locale file, or returns null if the file is missing or unreadable. On a minimal Debian 13 system, the file is a
    /// dangling link.
    /// </summary>
    private static string[]? TryReadLines(string file)
    {
        try
        {
            return File.ReadAllLines(file);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static (string Name, string Value)? Setting(string line)
    {
        var fields = line.Trim().Split('=', 2);
        return
            fields.Length == 2
            && (fields[0] is Language or "LANGUAGE" || fields[0].StartsWith("LC_", StringComparison.Ordinal))
            && fields[1].Trim('"', '\'') is { Length: > 0 } value
            ? (fields[0], value)
            : null;
    }
}
