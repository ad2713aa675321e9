using Pryvd.Model.Schema;
using Pryvd.Specs.Yaml;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Loads a compose project as one document, resolving override files, 'include' and 'extends'. Each value records its source
/// file. The source file determines the available variables and the base folder for relative paths.
/// </summary>
internal sealed class ProjectDocument(ComposeInterpolator interpolator, ComposeEnvironment environment)
{
    private const string Include = "include";
    private const string Extends = "extends";
    private const string Services = "services";
    private const int MaxExtendsDepth = 32;
    private const int MaxIncludes = 256;

    public static readonly string[] DefaultFileNames =
    [
        "compose.yaml",
        "compose.yml",
        "docker-compose.yml",
        "docker-compose.yaml",
    ];
    public static readonly string[] DefaultOverrideNames =
    [
        "compose.override.yml",
        "compose.override.yaml",
        "docker-compose.override.yml",
        "docker-compose.override.yaml",
    ];

    /// <summary>The sections that an included file contributes to the including file.</summary>
    private static readonly string[] Resources = [Services, "volumes", "networks", "secrets", "configs"];

    private readonly Dictionary<string, IReadOnlyList<YamlMap>> _read = new(StringComparer.Ordinal);
    private readonly List<string> _contents = [];
    private SpecFault? _fault;
    private int _included;

    /// <summary>The text of all files that were read, for searching.</summary>
    public string Text => string.Join('\n', _contents);

    /// <summary>Loads the project. Returns a null document and the error if that fails.</summary>
    /// <param name="file">Name of the main file.</param>
    /// <param name="yaml">Text of the main file.</param>
    public (YamlMap? Document, SpecFault? Fault) Read(string file, string yaml)
    {
        var first = Documents(file, yaml, null);
        var all = Combine(
            [first, .. OverrideFilesOf(file).Select(other => DocumentsAt(other, default, interpolator.Main))],
            interpolator.Main,
            []
        );
        return _fault is null ? ((YamlMap)ComposeMerger.RemoveMergeTags(all), null) : (null, _fault);
    }

    /// <summary>
    /// Returns the override files that the user specified, or compose's default override files if none were specified.
    /// </summary>
    private IEnumerable<string> OverrideFilesOf(string file)
    {
        var name = file[(file.LastIndexOfAny(['/', '\\']) + 1)..];
        if (environment.OverrideFiles is { } specified)
        {
            return specified;
        }

        if (!DefaultFileNames.Contains(name, StringComparer.Ordinal))
        {
            return [];
        }

        var requested = (interpolator.ValueOf("COMPOSE_FILE") ?? "")
            .Split(
                interpolator.ValueOf("COMPOSE_PATH_SEPARATOR") is { Length: > 0 } separator ? separator : ":",
                StringSplitOptions.RemoveEmptyEntries
            )
            .Select(path => path.StartsWith("./", StringComparison.Ordinal) ? path[2..] : path)
            .ToList();
        return requested.IndexOf(name) is >= 0 and var at
            ? requested.Skip(at + 1)
            : DefaultOverrideNames.Where(other => environment.IsFile(other) == true).Take(1);
    }

    /// <summary>Resolves 'include' and 'extends' in each file, and merges the files.</summary>
    /// <param name="chain">The including files, used to detect cycles.</param>
    private YamlMap Combine(IEnumerable<IReadOnlyList<YamlMap>> files, FileContext source, IReadOnlyList<string> chain)
    {
        var all = new YamlMap(new SourcePosition(1, 1), []);
        foreach (var document in files.SelectMany(documents => documents))
        {
            var expanded = WithIncluded(document, source, chain);
            all = ComposeMerger.MergeDocuments(all, WithExtended(expanded, source));
        }

        return all;
    }

    private YamlMap WithIncluded(YamlMap document, FileContext source, IReadOnlyList<string> chain)
    {
        var requested = document.Find(Include) is YamlList list ? list.Items : [];
        document = document with { Entries = [.. document.Entries.Where(entry => entry.Key.Value != Include)] };
        foreach (var item in requested)
        {
            var map = item as YamlMap;
            var paths = StringsOf(map is null ? item : map.Find("path"))
                .Select(path => TrimDotSlash(source.Resolve(path)))
                .ToList();
            if (paths.Count == 0)
            {
                continue;
            }

            if (chain.Contains(paths[0], StringComparer.Ordinal) || ++_included > MaxIncludes)
            {
                Fail(
                    item.At,
                    chain.Contains(paths[0], StringComparer.Ordinal)
                        ? $"{Model.Clip.To(paths[0], 128)} includes itself, directly or indirectly; remove it here"
                        : $"more than {MaxIncludes} files are included; combine some of them"
                );
                return document;
            }

            var folder = map?.Find("project_directory") is { } specified
                ? source.Resolve(interpolator.Interpolate(specified))
                : FolderOf(paths[0]);
            var inner = interpolator.CreateContext(
                source,
                folder,
                map?.Find("env_file") is { } files
                    ? [.. StringsOf(files).Select(path => source.Resolve(path))]
                    : [FileContext.Join(folder, ComposeInterpolator.DefaultFile)]
            );
            var included = Combine([.. paths.Select(path => DocumentsAt(path, item.At, inner))], inner, [.. chain, paths[0]]);
            document = ComposeMerger.MergeDocuments(
                included with
                {
                    Entries = [.. included.Entries.Where(entry => Resources.Contains(entry.Key.Value, StringComparer.Ordinal))],
                },
                document
            );
        }

        return document;
    }

    private IEnumerable<string> StringsOf(YamlNode? node)
    {
        IReadOnlyList<YamlNode> items = node switch
        {
            YamlList list => list.Items,
            null => [],
            _ => [node],
        };
        return items.Select(interpolator.Interpolate).Where(text => text.Length > 0);
    }

    private YamlMap WithExtended(YamlMap document, FileContext source) =>
        document.Find(Services) is not YamlMap services
            ? document
            : document with
            {
                Entries =
                [
                    .. document.Entries.Select(entry =>
                        entry.Key.Value != Services
                            ? entry
                            : KeyValuePair.Create(
                                entry.Key,
                                (YamlNode)(
                                    services with
                                    {
                                        Entries =
                                        [
                                            .. services.Entries.Select(service =>
                                                service.Value is YamlMap map
                                                    ? KeyValuePair.Create(
                                                        service.Key,
                                                        (YamlNode)Extended(map, services, source, [map])
                                                    )
                                                    : service
                                            ),
                                        ],
                                    }
                                )
                            )
                    ),
                ],
            };

    /// <summary>
    /// Resolves a service's 'extends' key. If the key cannot be resolved, it is left in place and reported later.
    /// </summary>
    /// <param name="service">The service to resolve. It is defined in <paramref name="beside"/>.</param>
    /// <param name="source">The variables and base folder of the compose file that defines the service.</param>
    /// <param name="chain">The services resolved so far, used to detect cycles.</param>
    private YamlMap Extended(YamlMap service, YamlMap beside, FileContext source, IReadOnlyList<YamlMap> chain)
    {
        var extendsNode = service.Find(Extends);
        var (path, name) = extendsNode is YamlMap map
            ? (interpolator.Interpolate(map.Find("file")), interpolator.Interpolate(map.Find("service")))
            : ("", interpolator.Interpolate(extendsNode));
        if (name.Length == 0 || chain.Count > MaxExtendsDepth)
        {
            return service;
        }

        var file = path.Length == 0 ? "" : TrimDotSlash(source.Resolve(path));
        var (others, inner) = (beside, source);
        if (file.Length > 0)
        {
            inner = interpolator.CreateContext(source, FolderOf(file), []);
            others = environment.File(file) is null
                ? null
                : DocumentsAt(file, extendsNode!.At, inner)
                    .Aggregate(new YamlMap(default, []), ComposeMerger.MergeDocuments)
                    .Find(Services) as YamlMap;
        }

        if (others?.Find(name) is not YamlMap other || chain.Contains(other))
        {
            return service;
        }

        var own = service with { Entries = [.. service.Entries.Where(entry => entry.Key.Value != Extends)] };
        return ComposeMerger.MergeServices(
            (YamlMap)ComposeMerger.RemoveMergeTags(Extended(other, others, inner, [.. chain, other])),
            own
        );
    }

    private IReadOnlyList<YamlMap> DocumentsAt(string path, SourcePosition named, FileContext source)
    {
        if (_read.TryGetValue(path, out var known))
        {
            return known;
        }

        if (environment.File(path) is not { } text)
        {
            Fail(
                named,
                $"{Model.Clip.To(path, 128)} is part of this project but cannot be read; put it at that path, or remove the reference"
            );
            return [];
        }

        interpolator.Add(path, source);
        return _read[path] = Documents(path, text, path);
    }

    private IReadOnlyList<YamlMap> Documents(string file, string text, string? source)
    {
        _contents.Add(text);
        var (documents, readFault) = YamlTreeReader.Read(file, text, hasAliases: true, source);
        _fault ??= readFault;
        return [.. documents.OfType<YamlMap>()];
    }

    private void Fail(SourcePosition at, string reason) =>
        _fault ??= new SpecFault(at.File ?? interpolator.File, Math.Max(1, at.Line), Math.Max(1, at.Column), reason);

    private static string TrimDotSlash(string path) => path.StartsWith("./", StringComparison.Ordinal) ? path[2..] : path;

    private static string FolderOf(string path) => path.LastIndexOf('/') is > 0 and var end ? path[..end] : "";
}
