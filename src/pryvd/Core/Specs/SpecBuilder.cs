using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs;

/// <summary>Builds a spec from a document that passed schema validation, and fills in all defaults.</summary>
/// <param name="document">The YAML document of a component, or of one service (part) within a component.</param>
/// <param name="templates">The template files next to the component file, by path.</param>
internal sealed class SpecBuilder(YamlMap document, IReadOnlyDictionary<string, string> templates)
{
    /// <summary>The keys that give a file's content, either as a template or as literal text.</summary>
    private static readonly string[] FileContentKeys = ["template", "text"];

    /// <summary>The name of the single service that the document describes. Empty if it describes a whole component.</summary>
    public string Part { get; private init; } = "";

    /// <summary>The component's ports that belong to this one service.</summary>
    private IReadOnlyList<PortSpec> PortsOfPart { get; init; } = [];

    public YamlMap Document => document;

    public IReadOnlyList<SpecBuilder> Parts() =>
        [
            .. Entries("parts")
                .Select(entry => new SpecBuilder(entry.Value as YamlMap ?? YamlNodes.EmptyMap, templates)
                {
                    Part = entry.Key.Value,
                    PortsOfPart = [.. Ports().Where(port => port.Part == entry.Key.Value)],
                }),
        ];

    /// <param name="artifact">
    /// The artifact (uploaded program or image) that the document references, or null if there is none.
    /// </param>
    /// <param name="image">Id of the image in the artifact, or null if the artifact is not an image.</param>
    /// <param name="stopSignal">The image's stop signal; empty for the default.</param>
    /// <param name="parts">The specs of the component's services, built from <see cref="Parts"/>.</param>
    public ComponentSpec Build(
        ArtifactRef? artifact,
        string? image = null,
        string stopSignal = "",
        params IReadOnlyList<ComponentSpec> parts
    )
    {
        List<PartSpec> services = [.. parts.Select(part => new PartSpec(part))];
        var isPart = Part.Length > 0;
        var defaults = SpecFields.Defaults(image is not null, document.Find("schedule") is not null) with
        {
            Name = Part,
            Artifact = artifact,
            Image = image is null ? null : new ImageSpec(ImageName ?? "", image, isPart ? [] : [ImageSpec.DefaultData]),
            Stop = StopPolicy.Default with
            {
                Signal = SpecRules.IsStopSignal(stopSignal) ? stopSignal : StopPolicy.Default.Signal,
            },
            Resources = Resources.Sum(services),
            Hooks = HooksOf(parts),
            Parts = services,
        };
        var spec = SpecFields.Table.Read(WithTemplates(), defaults);
        return WithDefaultPort(
            (isPart ? PortsOfPart : spec.Ports) is [var only] ? only.Name : "",
            isPart || spec.Image is not null ? spec : spec with { Folders = defaults.Folders }
        );
    }

    /// <summary>
    /// Sets the default port in health checks and routes that name no port. If a spec has only one port, its checks and routes
    /// need not name it.
    /// </summary>
    private static ComponentSpec WithDefaultPort(string port, ComponentSpec spec) =>
        spec with
        {
            Checks = [.. spec.Checks.Select(check => CheckCodecs.WithPort(check, port))],
            Update = spec.Update is { Verify: { } verify } update
                ? update with
                {
                    Verify = CheckCodecs.WithPort(verify, port),
                }
                : spec.Update,
            Routes = [.. spec.Routes.Select(route => route is { Port: "", Redirect: "" } ? route with { Port = port } : route)],
        };

    /// <summary>
    /// Merges the hooks of all services (parts) of a component, and records which service defines each hook. If several services
    /// define the same hook, the first definition is used.
    /// </summary>
    private static SortedDictionary<string, HookSpec> HooksOf(IReadOnlyList<ComponentSpec> parts) =>
        new(
            parts
                .SelectMany(part =>
                    part.Hooks.Select(hook => KeyValuePair.Create(hook.Key, hook.Value with { Part = part.Name }))
                )
                .DistinctBy(hook => hook.Key)
                .ToDictionary(),
            StringComparer.Ordinal
        );

    private IReadOnlyList<PortSpec> Ports() => document.Find("ports") is { } ports ? PlacementCodecs.Ports.Read(ports) : [];

    /// <summary>Returns the document with the external template files inlined.</summary>
    private YamlMap WithTemplates() =>
        With(document, "files", files => files is YamlList list ? list with { Items = [.. list.Items.Select(WithText)] } : files);

    private YamlNode WithText(YamlNode file) =>
        file is not YamlMap map
            ? file
            : FileContentKeys.Aggregate(map, (text, key) =>
                With(text, key, node =>
                    node is YamlMap outside ? YamlNodes.From(templates.GetValueOrDefault(outside.Text("file"), "")) : node
                )
            );

    private static YamlMap With(YamlMap map, string key, Func<YamlNode, YamlNode> change) =>
        map with
        {
            Entries =
            [
                .. map.Entries.Select(entry =>
                    entry.Key.Value == key ? KeyValuePair.Create(entry.Key, change(entry.Value)) : entry
                ),
            ],
        };

    /// <summary>
    /// Returns the paths of the external text and template files, each with the document key that references it.
    /// </summary>
    public IEnumerable<(string Path, string At)> Templates() =>
        ((document.Find("files") as YamlList)?.Items ?? [])
            .SelectMany(
                (item, position) =>
                    FileContentKeys.Select(key =>
                        (Outside: (item as YamlMap)?.Find(key) as YamlMap, At: $"files[{position}].{key}")
                    )
            )
            .Where(item => item.Outside?.Find("file") is YamlText)
            .Select(item => (item.Outside!.Text("file"), item.At))
            .Concat(Parts().SelectMany(part => part.Templates().Select(item => (item.Path, $"parts.{part.Part}.{item.At}"))));

    /// <summary>
    /// The SHA-256 hash of an image or artifact that is already stored in the cluster; empty if the document specifies no hash.
    /// </summary>
    public string Sha256 =>
        (document.Find("image") ?? document.Find("artifact")) is YamlMap described ? described.Text("sha256") : "";

    private string? ImageName =>
        document.Find("image") switch
        {
            YamlText text => text.Value,
            YamlMap map => (map.Find("name") as YamlText)?.Value,
            _ => null,
        };

    /// <summary>Returns the path and format of the document's artifact, or null if there is none.</summary>
    public (string Path, ArtifactFormat Format)? Artifact()
    {
        if (ImageName is { } image)
        {
            return (image, ArtifactFormat.Image);
        }

        var node = document.Find("artifact");
        var path = node switch
        {
            YamlText text => text.Value,
            YamlMap map => map.Text("file"),
            _ => null,
        };
        return path is null
            ? null
            : (
                path,
                node is YamlMap described && described.Find("format") is YamlText format
                    ? ContentCodecs.FormatOf(format.Value)
                    : ContentCodecs.FormatOfName(path)
            );
    }

    public IEnumerable<string> BundleSources() =>
        ((document.Find("bundles") as YamlList)?.Items ?? [])
            .OfType<YamlMap>()
            .Select(bundle => bundle.Text("source"))
            .Where(source => source.Length > 0);

    /// <summary>For each mount of a bundle, returns the paths in it at which one of 'files' is mounted.</summary>
    public IEnumerable<IEnumerable<string>> HiddenFiles(string source)
    {
        IEnumerable<YamlMap> Items(string key) => ((document.Find(key) as YamlList)?.Items ?? []).OfType<YamlMap>();

        var files = Items("files").Select(file => file.Text("mount")).ToList();
        return from bundle in Items("bundles")
            where bundle.Text("source") == source
            let mount = bundle.Text("mount").TrimEnd('/')
            select files
                .Where(file => file.StartsWith($"{mount}/", StringComparison.Ordinal))
                .Select(file => file[mount.Length..]);
    }

    /// <summary>Whether the image is given as a file next to the component file, rather than as an image name.</summary>
    public static bool IsImageFile(string image) =>
        image.StartsWith('.')
        || image.StartsWith('/')
        || image.EndsWith(".tar", StringComparison.Ordinal)
        || ContentCodecs.FormatOfName(image) == ArtifactFormat.TarGz;

    private IReadOnlyList<KeyValuePair<YamlText, YamlNode>> Entries(string key) => (document.Find(key) as YamlMap)?.Entries ?? [];
}
