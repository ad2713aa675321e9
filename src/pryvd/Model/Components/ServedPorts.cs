using System.Globalization;

namespace Pryvd.Model.Components;

/// <summary>
/// The ports at which an instance serves requests, as far as they do not follow from its state. A healthy instance serves at all
/// its regular ports, and any other instance at none. The exceptions are the ports of a healthy part in an instance that is not
/// healthy as a whole, and the spare ports of a stand-in.
/// </summary>
/// <param name="Text">The form in reports and rows: NAME=NUMBER pairs, sorted by name and separated by commas.</param>
public sealed record ServedPorts(string Text)
{
    public static readonly ServedPorts None = new("");

    /// <summary>Enough for the maximum number of ports with the longest names.</summary>
    private const int MaxLength = SpecLimits.Ports * (SpecLimits.PortNameCharacters + 8);

    /// <summary>Reads the text of a report. Text that no valid report contains counts as no port.</summary>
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
