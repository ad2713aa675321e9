using System.Globalization;

namespace Pryvd.Model.Components;

/// <summary>
/// The ports on which an instance serves requests. Normally empty, because a healthy instance serves on all its ports and an
/// unhealthy one on none. The list is needed in two cases: an unhealthy instance still has a healthy service, or a temporary
/// process serves on spare ports during an update.
/// </summary>
/// <param name="Text">The serialized form: NAME=NUMBER pairs, sorted by name and separated by commas.</param>
public sealed record ServedPorts(string Text)
{
    public static readonly ServedPorts None = new("");

    /// <summary>Maximum text length, enough for the maximum number of ports with the longest allowed names.</summary>
    private const int MaxLength = SpecLimits.Ports * (SpecLimits.PortNameCharacters + 8);

    /// <summary>Parses the port list from a node report. Invalid text is treated as an empty list.</summary>
    public static ServedPorts Parse(string text) => text.Length is 0 or > MaxLength ? None : new ServedPorts(text);

    public static ServedPorts From(IEnumerable<KeyValuePair<string, int>> ports) =>
        Parse(
            string.Join(
                ',',
                ports
                    .OrderBy(port => port.Key, StringComparer.Ordinal)
                    .Select(port => string.Create(CultureInfo.InvariantCulture, $"{port.Key}={port.Value}"))
            )
        );

    /// <summary>Returns the number of a port, or null if the port is not listed.</summary>
    public int? Find(string name)
    {
        foreach (var pair in Text.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            var fields = pair.Split('=');
            if (fields[0] == name && ushort.TryParse(fields[^1], NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            {
                return number;
            }
        }

        return null;
    }
}
