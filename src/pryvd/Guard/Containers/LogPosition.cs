using System.Globalization;
using System.Text;

namespace Pryvd.Guard.Containers;

/// <summary>
/// Records how much of a container's output was copied to the instance's log. The position is the last copied timestamp and the
/// number of entries copied with that timestamp. (Timestamps have nanoseconds, except in podman's API.) It is saved in a file,
/// so that copying can resume after a restart.
/// </summary>
internal sealed class LogPosition(string path, TimeProvider clock)
{
    private const int SecondCharacters = 19;
    private const int TimeCharacters = 29;

    // The timestamp of the last copied entry, in UTC, such as 2026-01-31T12:00:00.123456789. Strings of equal length sort
    // chronologically.
    private string _time = "";
    private int _copiedAtTime;

    // Number of log entries to skip in the current read, because an earlier read has already copied them.
    private int _toSkip;

    /// <summary>The value of the 'since' parameter for the container engine's log request, in seconds since 1970.</summary>
    public long Since => _time.Length == 0 ? 0 : SecondOf(_time).ToUnixTimeSeconds();

    /// <summary>Loads the log position that a previous guard process saved.</summary>
    public LogPosition Load()
    {
        if (
            File.Exists(path)
            && File.ReadAllText(path).Split(' ') is [{ Length: SecondCharacters or TimeCharacters } time, var taken]
            && DateTime.TryParse(time, CultureInfo.InvariantCulture, out _)
            && int.TryParse(taken, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
        )
        {
            (_time, _copiedAtTime) = (time, count);
        }

        return this;
    }

    /// <summary>
    /// Must be called before each read of the container's log. A read starts at the saved timestamp, so the entries already
    /// copied with that timestamp must be skipped.
    /// </summary>
    public void BeginRead() => _toSkip = _copiedAtTime;

    /// <summary>Advances the position past a log entry. Returns false if the entry has already been copied.</summary>
    /// <param name="time">In RFC 3339 format, in any time zone.</param>
    public bool IsNew(ReadOnlySpan<byte> time)
    {
        var now = InUtc(Encoding.ASCII.GetString(time));
        var comparison = string.CompareOrdinal(now, 0, _time, 0, _time.Length);
        if (_toSkip > 0 && comparison <= 0)
        {
            _toSkip -= comparison == 0 ? 1 : 0;
            return false;
        }

        // Docker repeats entries when it rotates its log file. An entry with an older timestamp is therefore treated as a
        // duplicate, unless the system clock was set back.
        if (
            comparison < 0
            && time.Length > SecondCharacters + 1
            && time[SecondCharacters] == '.'
            && SecondOf(_time) <= clock.GetUtcNow()
        )
        {
            return false;
        }

        _toSkip = 0;
        (_time, _copiedAtTime) = (now, comparison == 0 && _time.Length == now.Length ? _copiedAtTime + 1 : 1);
        return true;
    }

    /// <summary>
    /// Saves the log position, so that copying can resume after the guard process restarts. A failed save only causes duplicate
    /// log lines. The position has a fixed length and is stored in a single write, so the file stays valid even if the process is
    /// killed.
    /// </summary>
    public void Save()
    {
        try
        {
            using var file = new FileStream(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.Read, bufferSize: 0);
            file.Write(Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{_time} {_copiedAtTime:D10}")));
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // Ignore the error, such as a full disk. The save is retried with the next chunk of output.
        }
    }

    /// <summary>Goes back to the beginning, for a new container.</summary>
    public void Reset() => (_time, _copiedAtTime) = ("", 0);

    public void Delete() => File.Delete(path);

    private static string InUtc(string time)
    {
        var end = time.AsSpan(Math.Min(time.Length, SecondCharacters)).IndexOfAny('Z', '+', '-') is >= 0 and var zone
            ? SecondCharacters + zone
            : time.Length;
        var second =
            time.EndsWith('Z') || !DateTimeOffset.TryParse(time, CultureInfo.InvariantCulture, out var known)
                ? time[..Math.Min(end, SecondCharacters)]
                : Text(known.ToUniversalTime());
        var fraction = end > SecondCharacters ? time[SecondCharacters..end] : ".";
        return (second + fraction).PadRight(TimeCharacters, '0');
    }

    private static DateTimeOffset SecondOf(string time) =>
        DateTimeOffset.Parse(time.AsSpan(0, SecondCharacters), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal);

    private static string Text(DateTimeOffset time) => time.ToString("yyyy-MM-ddTHH:mm:ss", CultureInfo.InvariantCulture);
}
