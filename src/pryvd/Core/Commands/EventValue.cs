using System.Globalization;
using System.Security.Cryptography;
using Pryv.Consensus;
using Pryvd.Model;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Formats a value for an event. A long value is replaced by its size and hash.</summary>
internal static class EventValue
{
    public static Utf8Text From(Utf8Text json) =>
        json.Bytes.Length <= Limits.EventValueCharacters || json.CharCount <= Limits.EventValueCharacters
            ? json
            : Summary(json.Bytes);

    /// <summary>
    /// Reads the old and new value for a variable change event from the variable's history. If a value was pruned from the
    /// history, only its version number is returned.
    /// </summary>
    /// <param name="key">The key under which the event's version of the variable is stored in the history table.</param>
    /// <param name="at">The event's log index.</param>
    /// <param name="find">Looks up a version of a variable by its key in the variable history table.</param>
    public static (Utf8Text Old, Utf8Text New) OfVersion(string key, LogIndex at, Func<string, ExtraVar?> find)
    {
        var colon = key.IndexOf(':');
        if (colon <= 0 || !long.TryParse(key.AsSpan(0, colon), NumberStyles.None, CultureInfo.InvariantCulture, out var version))
        {
            throw new FormatException($"'{key}' is not a valid history key");
        }

        return (version == 1 ? default : Shown(version - 1), Shown(version));

        // Ignore versions written after the event. They may belong to a newer variable of the same name, because version numbers
        // restart at 1 when a variable is pruned and recreated.
        Utf8Text Shown(long number) =>
            find($"{number}{key[colon..]}") is { } found && found.Index <= at
                ? From(found.DisplayValue)
                : new(new CanonicalJson().Number("version", number).End());
    }

    private static Utf8Text Summary(ReadOnlySpan<byte> value) =>
        new(
            new CanonicalJson()
                .Number("bytes", value.Length)
                .Text("sha256", Convert.ToHexStringLower(SHA256.HashData(value)))
                .End()
        );
}
