using System.Globalization;
using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Guard;

/// <summary>Identifies a single launch of an instance's process.</summary>
/// <param name="Ordinal">The instance's <see cref="InstanceId.Number"/>.</param>
/// <param name="Part">The name of one of the instance's programs; see <see cref="InstanceId.Part"/>.</param>
internal sealed record RunKey(string Component, int Ordinal, long Run, string Part = "")
{
    private const int MaxNameLength = 64;

    // Separates the service name from the rest of a file name. It cannot occur in component or service names.
    private const char PartSeparator = '@';

    /// <summary>
    /// The base name of the files kept for this process, such as core.0.17. It also appears in an environment variable that
    /// identifies the process and its children.
    /// </summary>
    public string FileName =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Component}.{Ordinal}.{Run}{(Part.Length > 0 ? $"{PartSeparator}{Part}" : "")}"
        );

    public InstanceId Instance => InstanceId.FromNumber(Component, Ordinal) with { Part = Part };

    public static RunKey From(GuardRun run) => new(run.Component, run.Ordinal, run.Run, run.Part);

    /// <summary>Parses the name of a process record file. Returns null if the name has another format.</summary>
    public static RunKey? Parse(string fileName)
    {
        var part = fileName.IndexOf(PartSeparator, StringComparison.Ordinal) is >= 0 and var at ? fileName[(at + 1)..] : "";
        var segments = (part.Length > 0 ? fileName[..^(part.Length + 1)] : fileName).Split('.');
        return
            segments.Length >= 3
            && int.TryParse(segments[^2], NumberStyles.None, CultureInfo.InvariantCulture, out var ordinal)
            && long.TryParse(segments[^1], NumberStyles.None, CultureInfo.InvariantCulture, out var run)
            ? new RunKey(string.Join('.', segments[..^2]), ordinal, run, part)
            : null;
    }

    /// <summary>
    /// Whether the key is safe to use as a file name. The check prevents path injection by clients of the guard process.
    /// </summary>
    public bool IsValid => IsName(Component) && Ordinal >= 0 && Run >= 0 && (Part.Length == 0 || IsName(Part));

    public bool IsSameInstance(RunKey other) => Component == other.Component && Ordinal == other.Ordinal && Part == other.Part;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Instance} (run {Run})");

    private static bool IsName(string text) =>
        text.Length is > 0 and <= MaxNameLength
        && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.')
        && text[0] != '.';
}
