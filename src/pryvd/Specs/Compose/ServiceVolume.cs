using Pryvd.Model.Fields;

namespace Pryvd.Specs.Compose;

/// <summary>A folder or file that is mounted into a container.</summary>
/// <param name="Source">A volume name or a host path; empty for an anonymous volume.</param>
/// <param name="Target">The path in the container, without a trailing slash.</param>
/// <param name="IsPath">Whether the source is a host path.</param>
internal sealed record ServiceVolume(string Source, string Target, bool IsPath, bool IsReadOnly, Place At)
{
    private const string Temporary = "tmpfs";

    /// <summary>No operating system supports longer paths.</summary>
    private const int LongestPaths = 4_096;

    private static readonly string[] Propagations = ["rshared", "shared", "rslave", "slave"];

    /// <summary>
    /// Whether the volume is a single file. If the path does not exist on this machine, this is guessed from its name.
    /// </summary>
    public bool IsFile { get; private init; }

    /// <summary>Whether the volume is an in-memory file system.</summary>
    public bool IsTemporary { get; private init; }

    /// <summary>The tmpfs options, such as size=64m; empty for none.</summary>
    public string Options { get; private init; } = "";

    /// <summary>The mount propagation mode, such as rslave; empty for none.</summary>
    public string Propagation { get; private init; } = "";

    /// <summary>The subfolder of the volume that is mounted; empty for the whole volume.</summary>
    public string Subpath { get; private init; } = "";

    /// <summary>The network share that the engine mounts, in fstab syntax; empty for none.</summary>
    public string Share { get; init; } = "";

    /// <summary>Whether the volume and its data exist independently of the project.</summary>
    public bool IsExternal { get; init; }

    /// <summary>
    /// Whether this is a single host file or a read-only host folder, which counts as configuration rather than data.
    /// </summary>
    public bool IsConfiguration => IsPath && (IsReadOnly || IsFile);

    /// <summary>Returns all volumes of a service. For the same container path, the last one wins.</summary>
    public static IReadOnlyList<ServiceVolume> Of(Section service, Texts texts, ComposeSurroundings around, NamedVolumes named) =>
    [
        .. service.Items("volumes").Select(item => item is YamlMap map ? Described(service.Of(map), map, texts) : Short(texts.Of(item), item.At, texts)).OfType<ServiceVolume>()
            .Where(volume => volume.Source.Length + volume.Target.Length <= LongestPaths)
            .Select(named.Found)
            .Select(volume => volume.IsPath ? volume with { Source = around.Beside(volume.Source.StartsWith("~/", StringComparison.Ordinal) && around.Variable("HOME") is { } home ? home + volume.Source[1..] : volume.Source) } : volume)
            .Select(volume => volume with { IsFile = volume.IsPath && (around.IsFile(volume.Source) ?? (HasEnding(volume.Target) || volume.Source.EndsWith(".sock", StringComparison.Ordinal))) })
            .GroupBy(volume => volume.Target, StringComparer.Ordinal).Select(same => same.Last()),
    ];

    /// <summary>Whether the name has a file extension. The ".d" of folders such as conf.d does not count.</summary>
    private static bool HasEnding(string path) => path[(path.LastIndexOf('/') + 1)..].TrimStart('.') is var name && name.Contains('.', StringComparison.Ordinal) && !name.EndsWith(".d", StringComparison.Ordinal);

    private static ServiceVolume? Described(Section volume, YamlMap map, Texts texts)
    {
        var (type, target) = (volume.Text("type"), volume.Text("target") ?? "/");
        if (type is not (null or "volume" or "bind" or Temporary))
        {
            volume.Note(map.At, "volumes", $"volumes of type {Model.Clip.To(type, 32)} are not mounted; put their content into the image");
            return null;
        }

        var (source, memory) = (volume.Text("source") ?? "", volume.Sub(Temporary));
        var isPath = type == "bind" && source.Length > 0;
        string?[] options = [memory.Amount("size", text => Amounts.Bytes(text) is { } bytes ? $"size={bytes}" : null, "a size"), memory.Take("mode") is YamlText mode ? $"mode={Amounts.Mode(mode, texts.Of(mode))}" : null];
        return new ServiceVolume(isPath ? texts.PathOf(source, map.At) : source, ProjectPath.Clean(target), isPath, volume.IsTrue("read_only"), map.At)
        {
            IsTemporary = type == Temporary,
            Options = string.Join(',', options.OfType<string>()),
            Propagation = volume.Sub("bind").Text("propagation") is { } wish && Propagations.Contains(wish, StringComparer.Ordinal) ? wish : "",
            Subpath = volume.Sub("volume").Text("subpath")?.Trim('/') ?? "",
        };
    }

    /// <summary>
    /// Parses [SOURCE:]TARGET[:OPTIONS]. The source may be a Windows path with a colon, or empty if its variable is not set.
    /// </summary>
    private static ServiceVolume Short(string text, Place at, Texts texts)
    {
        var isWindows = text is [>= 'A' and <= 'Z' or >= 'a' and <= 'z', ':', '\\' or '/', ..];
        var parts = (isWindows ? text[2..] : text).Split(':');
        var source = "";
        if (parts.Length > 1)
        {
            source = isWindows ? text[..2] + parts[0] : parts[0];
        }

        var isPath = parts.Length > 1 && (source is ['.' or '/' or '~', ..] || isWindows);
        var options = parts.Length > 2 ? parts[2].Split(',') : [];
        return new ServiceVolume(isPath ? texts.PathOf(source, at) : source, ProjectPath.Clean((parts.Length == 1 ? parts[0] : parts[1]) is { Length: > 0 } target ? target : "/"), isPath, options.Contains("ro"), at)
        {
            Propagation = options.LastOrDefault(option => Propagations.Contains(option, StringComparer.Ordinal)) ?? "",
        };
    }
}
