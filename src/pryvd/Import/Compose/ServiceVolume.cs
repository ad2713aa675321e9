using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>A folder or file that is mounted into a container.</summary>
/// <param name="Source">A volume name or a host path; empty for an anonymous volume.</param>
/// <param name="Target">The path in the container, without a trailing slash.</param>
/// <param name="IsPath">Whether the source is a host path.</param>
internal sealed record ServiceVolume(string Source, string Target, bool IsPath, bool IsReadOnly, SourcePosition At)
{
    private const string Tmpfs = "tmpfs";

    /// <summary>Maximum path length. No operating system supports longer paths.</summary>
    private const int MaxPathLength = 4_096;

    private static readonly string[] FileExtensions = (
        "cfg cnf conf config crt csv dat db env gz hcl html ini jar js json key lock log pem php pid properties py rb sh sock sql "
        + "sqlite sqlite3 state template tmpl toml txt xml yaml yml"
    ).Split(' ');

    private static readonly string[] Propagations = ["rshared", "shared", "rslave", "slave"];

    /// <summary>
    /// Whether the volume is a single file. If the path does not exist on this machine, this is guessed from its name.
    /// </summary>
    public bool IsFile { get; private init; }

    /// <summary>Whether the volume is an in-memory file system.</summary>
    public bool IsTmpfs { get; private init; }

    /// <summary>The tmpfs options, such as size=64m; empty for none.</summary>
    public string Options { get; private init; } = "";

    /// <summary>The mount propagation mode, such as rslave; empty for none.</summary>
    public string Propagation { get; private init; } = "";

    /// <summary>Whether a new volume does not get the files that the image has at its path.</summary>
    public bool StartsEmpty { get; private init; }

    /// <summary>The subfolder of the volume that is mounted; empty for the whole volume.</summary>
    public string Subpath { get; init; } = "";

    /// <summary>The network share that the container engine mounts, in fstab syntax; empty for none.</summary>
    public string Share { get; init; } = "";

    /// <summary>Whether the volume stays out of the standby and the backups.</summary>
    public bool IsCache { get; init; }

    /// <summary>Whether the volume and its data exist independently of the project.</summary>
    public bool IsExternal { get; init; }

    /// <summary>
    /// Whether this is a single host file or a read-only host folder, which counts as configuration rather than data.
    /// </summary>
    public bool IsConfiguration => IsPath && (IsReadOnly || IsFile);

    /// <summary>Returns all volumes of a service. For the same container path, the last one wins.</summary>
    public static IReadOnlyList<ServiceVolume> ReadAll(
        ComposeSection service,
        ComposeInterpolator interpolator,
        ComposeEnvironment environment,
        NamedVolumes named
    ) =>
        [
            .. service
                .Items("volumes")
                .Select(item =>
                    item is YamlMap map
                        ? ParseLongSyntax(service.Wrap(map), map, interpolator)
                        : ParseShortSyntax(interpolator.Interpolate(item), item.At, interpolator)
                )
                .OfType<ServiceVolume>()
                .Where(volume => volume.Source.Length + volume.Target.Length <= MaxPathLength)
                .Select(named.Resolve)
                .Select(volume =>
                    volume.IsPath
                        ? volume with
                        {
                            Source = environment.NormalizePath(
                                volume.Source.StartsWith("~/", StringComparison.Ordinal)
                                && environment.Variable("HOME") is { } home
                                    ? home + volume.Source[1..]
                                    : volume.Source
                            ),
                        }
                        : volume
                )
                .Select(volume =>
                    volume with
                    {
                        IsFile = volume.IsPath && (environment.IsFile(volume.Source) ?? volume.IsMeantAsFile(environment)),
                    }
                )
                .GroupBy(volume => volume.Target, StringComparer.Ordinal)
                .Select(same => same.Last()),
        ];

    /// <summary>
    /// Docker creates a folder for a path that does not exist. The exceptions here are a path that the cluster already stores as a
    /// file, and a name such as nginx.conf, for which a folder never works.
    /// </summary>
    private bool IsMeantAsFile(ComposeEnvironment environment)
    {
        var path = environment.Absolute(Source);
        var recorded = environment.Record.Sources.FirstOrDefault(known => environment.Absolute(known.Key) == path).Value;
        return recorded?.IsFile ?? (HasFileExtension(Target) || Source.EndsWith(".sock", StringComparison.Ordinal));
    }

    private static bool HasFileExtension(string path) =>
        path.Split('/')[^1].TrimStart('.').Split('.') is [_, .., var extension]
        && FileExtensions.Contains(extension, StringComparer.OrdinalIgnoreCase);

    private static ServiceVolume? ParseLongSyntax(ComposeSection volume, YamlMap map, ComposeInterpolator interpolator)
    {
        var (type, target) = (volume.Text("type"), volume.Text("target") ?? "/");
        if (type is not (null or "volume" or "bind" or Tmpfs))
        {
            volume.AddNote(
                map.At,
                "volumes",
                $"volumes of type {Model.Clip.To(type, 32)} are not mounted; put their content into the image"
            );
            return null;
        }

        var (source, memory) = (volume.Text("source") ?? "", volume.Child(Tmpfs));
        var isPath = type == "bind" && source.Length > 0;
        if (volume.Peek("x-pryvd") is { } extension)
        {
            volume.Refuse(
                extension.At,
                "a mount has no 'x-pryvd'. For a cache, use a named volume, and put the key under the top-level 'volumes'"
            );
        }

        string?[] options =
        [
            memory.Amount("size", text => ComposeUnits.Bytes(text) is { } bytes ? $"size={bytes}" : null, "a size"),
            memory.Take("mode") is YamlText mode ? $"mode={ComposeUnits.Mode(mode, interpolator.Interpolate(mode))}" : null,
        ];
        return new ServiceVolume(
            isPath ? interpolator.PathOf(source, map.At) : source,
            ProjectPath.Clean(target),
            isPath,
            volume.IsTrue("read_only"),
            map.At
        )
        {
            IsTmpfs = type == Tmpfs,
            Options = string.Join(',', options.OfType<string>()),
            Propagation =
                volume.Child("bind").Text("propagation") is { } propagation
                && Propagations.Contains(propagation, StringComparer.Ordinal)
                    ? propagation
                    : "",
            StartsEmpty = volume.Child("volume").IsTrue("nocopy"),
            Subpath = volume.Child("volume").Text("subpath")?.Trim('/') ?? "",
        };
    }

    /// <summary>
    /// Parses [SOURCE:]TARGET[:OPTIONS]. The source may be a Windows path with a colon, or empty if its variable is not set.
    /// </summary>
    private static ServiceVolume ParseShortSyntax(string text, SourcePosition at, ComposeInterpolator interpolator)
    {
        var isWindows = text is [>= 'A' and <= 'Z' or >= 'a' and <= 'z', ':', '\\' or '/', ..];
        var fields = (isWindows ? text[2..] : text).Split(':');
        var source = "";
        if (fields.Length > 1)
        {
            source = isWindows ? text[..2] + fields[0] : fields[0];
        }

        var isPath = fields.Length > 1 && (source is ['.' or '/' or '~', ..] || isWindows);
        var options = fields.Length > 2 ? fields[2].Split(',') : [];
        return new ServiceVolume(
            isPath ? interpolator.PathOf(source, at) : source,
            ProjectPath.Clean((fields.Length == 1 ? fields[0] : fields[1]) is { Length: > 0 } target ? target : "/"),
            isPath,
            options.Contains("ro"),
            at
        )
        {
            StartsEmpty = options.Contains("nocopy"),
            Propagation = options.LastOrDefault(option => Propagations.Contains(option, StringComparer.Ordinal)) ?? "",
        };
    }
}
