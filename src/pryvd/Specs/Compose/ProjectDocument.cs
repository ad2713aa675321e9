using Pryvd.Model.Fields;
using Pryvd.Specs.Yaml;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Loads a compose project as one document: the main file, its overrides, their includes, and the services that they extend. Each
/// value remembers its source file, which determines the variables it can use and the base of its relative paths.
/// </summary>
internal sealed class ProjectDocument(Texts texts, ComposeSurroundings around)
{
    private const string Include = "include";
    private const string Extends = "extends";
    private const string Services = "services";
    private const int Deepest = 32;
    private const int MostIncluded = 256;

    private static readonly string[] Usual = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
    private static readonly string[] UsualOverrides = ["compose.override.yml", "compose.override.yaml", "docker-compose.override.yml", "docker-compose.override.yaml"];

    /// <summary>The sections that an included file contributes to the including file.</summary>
    private static readonly string[] Resources = [Services, "volumes", "networks", "secrets", "configs"];

    private readonly Dictionary<string, IReadOnlyList<YamlMap>> _read = new(StringComparer.Ordinal);
    private readonly List<string> _texts = [];
    private SpecFault? _fault;
    private int _included;

    /// <summary>The text of all files that were read, for searching.</summary>
    public string Text => string.Join('\n', _texts);

    /// <summary>Loads the project. Returns a null document and the error if that fails.</summary>
    /// <param name="file">Name of the main file.</param>
    /// <param name="yaml">Text of the main file.</param>
    public (YamlMap? Document, SpecFault? Fault) Read(string file, string yaml)
    {
        var first = Documents(file, yaml, null);
        var all = Together([first, .. OthersOf(file).Select(other => DocumentsAt(other, default, texts.Main))], texts.Main, []);
        return _fault is null ? ((YamlMap)MergedFiles.Settled(all), null) : (null, _fault);
    }

    /// <summary>Returns the override files: those that the user specified, or else those that compose uses by default.</summary>
    private IEnumerable<string> OthersOf(string file)
    {
        var name = file[(file.LastIndexOfAny(['/', '\\']) + 1)..];
        if (around.Others is { } given)
        {
            return given;
        }

        if (!Usual.Contains(name, StringComparer.Ordinal))
        {
            return [];
        }

        var wished = (texts.ValueOf("COMPOSE_FILE") ?? "").Split(texts.ValueOf("COMPOSE_PATH_SEPARATOR") is { Length: > 0 } separator ? separator : ":", StringSplitOptions.RemoveEmptyEntries)
            .Select(path => path.StartsWith("./", StringComparison.Ordinal) ? path[2..] : path).ToList();
        return wished.IndexOf(name) is >= 0 and var at ? wished.Skip(at + 1) : UsualOverrides.Where(other => around.IsFile(other) == true).Take(1);
    }

    /// <summary>Merges a set of files, after resolving the includes and extends of each.</summary>
    /// <param name="seen">The chain of files that include them, to detect cycles.</param>
    private YamlMap Together(IEnumerable<IReadOnlyList<YamlMap>> files, TextSource source, IReadOnlyList<string> seen)
    {
        var all = new YamlMap(new Place(1, 1), []);
        foreach (var document in files.SelectMany(documents => documents))
        {
            var whole = WithIncluded(document, source, seen);
            all = MergedFiles.Documents(all, WithExtended(whole, source));
        }

        return all;
    }

    private YamlMap WithIncluded(YamlMap document, TextSource source, IReadOnlyList<string> seen)
    {
        var wished = document.Find(Include) is YamlList list ? list.Items : [];
        document = document with { Entries = [.. document.Entries.Where(entry => entry.Key.Value != Include)] };
        foreach (var item in wished)
        {
            var map = item as YamlMap;
            var paths = TextsOf(map is null ? item : map.Find("path")).Select(path => Plain(source.Resolve(path))).ToList();
            if (paths.Count == 0)
            {
                continue;
            }

            if (seen.Contains(paths[0], StringComparer.Ordinal) || ++_included > MostIncluded)
            {
                Fail(item.At, seen.Contains(paths[0], StringComparer.Ordinal) ? $"{Model.Clip.To(paths[0], 128)} includes itself, directly or indirectly; remove it here" : $"more than {MostIncluded} files are included; combine some of them");
                return document;
            }

            var folder = map?.Find("project_directory") is { } given ? source.Resolve(texts.Of(given)) : FolderOf(paths[0]);
            var inner = texts.Within(source, folder, map?.Find("env_file") is { } files ? [.. TextsOf(files).Select(path => source.Resolve(path))] : [TextSource.Join(folder, Texts.DefaultFile)]);
            var included = Together([.. paths.Select(path => DocumentsAt(path, item.At, inner))], inner, [.. seen, paths[0]]);
            document = MergedFiles.Documents(included with { Entries = [.. included.Entries.Where(entry => Resources.Contains(entry.Key.Value, StringComparer.Ordinal))] }, document);
        }

        return document;
    }

    private IEnumerable<string> TextsOf(YamlNode? node)
    {
        IReadOnlyList<YamlNode> items = node switch
        {
            YamlList list => list.Items,
            null => [],
            _ => [node],
        };
        return items.Select(texts.Of).Where(text => text.Length > 0);
    }

    private YamlMap WithExtended(YamlMap document, TextSource source) => document.Find(Services) is not YamlMap services ? document : document with
    {
        Entries =
        [
            .. document.Entries.Select(entry => entry.Key.Value != Services ? entry : KeyValuePair.Create(entry.Key, (YamlNode)(services with
            {
                Entries = [.. services.Entries.Select(service => service.Value is YamlMap map ? KeyValuePair.Create(service.Key, (YamlNode)Extended(map, services, source, [map])) : service)],
            }))),
        ],
    };

    /// <summary>
    /// Resolves a service's 'extends'. An 'extends' that cannot be resolved stays in the map and gets a note later.
    /// </summary>
    /// <param name="service">One of the services in <paramref name="beside"/>.</param>
    /// <param name="source">The base for the relative paths of that file.</param>
    /// <param name="seen">The chain of services resolved so far, to detect cycles.</param>
    private YamlMap Extended(YamlMap service, YamlMap beside, TextSource source, IReadOnlyList<YamlMap> seen)
    {
        var wish = service.Find(Extends);
        var (path, name) = wish is YamlMap map ? (texts.Of(map.Find("file")), texts.Of(map.Find("service"))) : ("", texts.Of(wish));
        if (name.Length == 0 || seen.Count > Deepest)
        {
            return service;
        }

        var file = path.Length == 0 ? "" : Plain(source.Resolve(path));
        var (others, inner) = (beside, source);
        if (file.Length > 0)
        {
            inner = texts.Within(source, FolderOf(file), []);
            others = around.File(file) is null ? null : DocumentsAt(file, wish!.At, inner).Aggregate(new YamlMap(default, []), MergedFiles.Documents).Find(Services) as YamlMap;
        }

        if (others?.Find(name) is not YamlMap other || seen.Contains(other))
        {
            return service;
        }

        var own = service with { Entries = [.. service.Entries.Where(entry => entry.Key.Value != Extends)] };
        return MergedFiles.OfServices((YamlMap)MergedFiles.Settled(Extended(other, others, inner, [.. seen, other])), own);
    }

    private IReadOnlyList<YamlMap> DocumentsAt(string path, Place named, TextSource source)
    {
        if (_read.TryGetValue(path, out var known))
        {
            return known;
        }

        if (around.File(path) is not { } text)
        {
            Fail(named, $"{Model.Clip.To(path, 128)} is part of this project but cannot be read; put it at that path, or remove the reference");
            return [];
        }

        texts.Add(path, source);
        return _read[path] = Documents(path, text, path);
    }

    private IReadOnlyList<YamlMap> Documents(string file, string text, string? source)
    {
        _texts.Add(text);
        var (documents, unreadable) = YamlTreeReader.Read(file, text, hasAliases: true, source);
        _fault ??= unreadable;
        return [.. documents.OfType<YamlMap>()];
    }

    private void Fail(Place at, string reason) => _fault ??= new SpecFault(at.File ?? texts.File, Math.Max(1, at.Line), Math.Max(1, at.Column), reason);

    private static string Plain(string path) => path.StartsWith("./", StringComparison.Ordinal) ? path[2..] : path;

    private static string FolderOf(string path) => path.LastIndexOf('/') is > 0 and var end ? path[..end] : "";
}
