using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;
using Pryvd.Specs.Crontabs;
using Pryvd.Specs.Yaml;

namespace Pryvd.Specs;

/// <summary>Parses component files into specs, or reports all of their errors.</summary>
public static class SpecFiles
{
    public const int MaxFiles = 64;

    private const int MaxFaults = 100;

    /// <summary>Internal file name under which a container image is stored. Users see only the image name.</summary>
    private const string ImageFile = "image.tar";

    /// <summary>
    /// Parses all files. Each YAML document is one component, and each component may appear only once. If there is any error, no
    /// specs are returned.
    /// </summary>
    public static (IReadOnlyList<ComponentSpec> Specs, IReadOnlyList<SpecFault> Faults) Read(IReadOnlyList<SpecFile> files)
    {
        if (files.Count is 0 or > MaxFiles)
        {
            return (
                [],
                [new SpecFault("", 1, 1, $"{files.Count} files were given; the number must be between 1 and {MaxFiles}")]
            );
        }

        var specs = new List<ComponentSpec>();
        var faults = new List<SpecFault>();
        foreach (var file in files)
        {
            Read(file, specs, faults);
        }

        if (specs.Count == 0 && faults.Count == 0)
        {
            faults.Add(new SpecFault(files[0].Name, 1, 1, "no component found; start the file with 'component: NAME'"));
        }

        return faults.Count == 0 ? (specs, []) : ([], [.. faults.Take(MaxFaults)]);
    }

    /// <summary>
    /// Checks an imported document as the cluster would, with placeholders for its images and bundles. The spec is null if a
    /// value has the wrong form, and is returned despite other faults.
    /// </summary>
    internal static (ComponentSpec? Spec, IReadOnlyList<SpecFault> Faults) Draft(
        string name,
        YamlMap document,
        IReadOnlyDictionary<string, string>? templates = null
    )
    {
        var placeholder = new ArtifactInfo(new string('0', 64), 0, $"sha256:{new string('0', 64)}");
        var artifacts = Contents([document]).DistinctBy(item => item.Name).ToDictionary(item => item.Name, _ => placeholder);
        var faults = new List<SpecFault>();
        var spec = Read(new SpecFile(name, "", artifacts) { Templates = templates ?? NoTemplates }, document, faults);
        return (spec, [.. faults.Take(MaxFaults)]);
    }

    /// <summary>Returns the documents of a file, or none if it has a syntax error, which a deploy then reports.</summary>
    internal static IReadOnlyList<YamlMap> Parse(string yaml) => [.. YamlTreeReader.Read("", yaml).Documents.OfType<YamlMap>()];

    /// <summary>Lists the artifacts and images that documents reference. They need not be valid.</summary>
    internal static IReadOnlyList<ContentReference> Contents(IEnumerable<YamlMap> documents) =>
        [.. ProgramsOf(documents).SelectMany(ContentsOf).Distinct()];

    public static IReadOnlyList<ContentReference> Contents(string yaml) => Contents(Parse(yaml));

    private static IEnumerable<SpecBuilder> ProgramsOf(IEnumerable<YamlMap> documents) =>
        documents.Select(item => new SpecBuilder(item, NoTemplates)).SelectMany(builder => builder.Parts().Prepend(builder));

    private static IEnumerable<ContentReference> ContentsOf(SpecBuilder builder)
    {
        if (builder.Artifact() is var (path, format))
        {
            var isImage = format == ArtifactFormat.Image;
            yield return new ContentReference(path, isImage, !isImage || SpecBuilder.IsImageFile(path), builder.Sha256);
        }

        foreach (var source in builder.BundleSources())
        {
            yield return new ContentReference(ContentReference.BundlePrefix + source, IsImage: false, IsFile: true);
        }
    }

    /// <summary>Lists the files of a bundle that no container sees, as paths such as /tls/site.key.</summary>
    internal static IReadOnlyList<string> HiddenFiles(IEnumerable<YamlMap> documents, string source)
    {
        var mounts = ProgramsOf(documents).SelectMany(builder => builder.HiddenFiles(source));
        return [.. mounts.DefaultIfEmpty([]).Aggregate((common, next) => common.Intersect(next))];
    }

    /// <summary>Lists the external templates that documents reference.</summary>
    internal static IReadOnlyList<string> TemplatePaths(IEnumerable<YamlMap> documents) =>
        [
            .. documents
                .SelectMany(document => new SpecBuilder(document, NoTemplates).Templates())
                .Select(template => template.Path)
                .Distinct(StringComparer.Ordinal),
        ];

    private static readonly Dictionary<string, string> NoTemplates = [];

    private static IReadOnlyList<YamlNode> DocumentsOf(SpecFile file, List<SpecFault> faults)
    {
        if (file.Document is not null)
        {
            return [file.Document];
        }

        string? other = null;
        if (UnitSyntax.IsUnit(file.Yaml))
        {
            other = "a systemd unit";
        }
        else if (CrontabParser.IsCrontab(file.Yaml))
        {
            other = "a crontab";
        }

        if (other is not null)
        {
            faults.Add(
                new SpecFault(
                    file.Name,
                    1,
                    1,
                    $"this is {other}; 'pryvd component import {file.Name}' converts it to component files"
                )
            );
            return [];
        }

        var (documents, syntaxFault) = YamlTreeReader.Read(file.Name, file.Yaml);
        if (syntaxFault is not null)
        {
            faults.Add(syntaxFault);
        }

        return documents;
    }

    private static void Read(SpecFile file, List<ComponentSpec> specs, List<SpecFault> faults)
    {
        foreach (var document in DocumentsOf(file, faults))
        {
            if (Read(file, document, faults) is not { } spec)
            {
                continue;
            }

            if (specs.Any(other => other.Name == spec.Name))
            {
                faults.Add(
                    Fault(
                        file,
                        new PositionIndex(document).Find("component"),
                        $"component '{spec.Name}' is defined twice; give each component a unique name"
                    )
                );
            }

            specs.Add(spec);
        }
    }

    private static ComponentSpec? Read(SpecFile file, YamlNode document, List<SpecFault> faults)
    {
        if (document is YamlMap other && other.Find("component") is null && other.Find("services") is YamlMap services)
        {
            faults.Add(
                Fault(
                    file,
                    services.At,
                    $"this is a compose file; 'pryvd component import {file.Name}' converts it to component files"
                )
            );
            return null;
        }

        var schemaFaults = SpecFields.Document.Validate("the document", document).ToList();
        if (schemaFaults.Count > 0)
        {
            faults.AddRange(schemaFaults.Select(fault => Fault(file, fault.At, fault.Message)));
            return null;
        }

        var builder = new SpecBuilder((YamlMap)document, file.Templates);
        var positions = new PositionIndex(document);
        if (FindMisplacedKey((YamlMap)document) is { } key)
        {
            faults.Add(
                Fault(file, key.At, $"'{key.Value}' applies to a single program; move it into the part that it belongs to")
            );
            return null;
        }

        var parts = builder.Parts().Select(part => Build(file, part, positions, $"parts.{part.Part}.", faults)).ToList();
        var spec = Build(file, builder, positions, "", faults, parts);
        List<SpecError> errors =
        [
            .. FindDuplicateHooks(parts),
            .. builder.Templates().Where(template => !file.Templates.ContainsKey(template.Path)).Select(MissingTemplateError),
            .. SpecRules.Validate(spec),
            .. ReplicationCheck.Validate(spec),
            .. ValidateSchedule(spec),
            .. ValidateTemplates(spec),
        ];
        faults.AddRange(errors.Select(error => Fault(file, positions.Find(error.Path), error.Message)));
        return spec;
    }

    private static ComponentSpec Build(
        SpecFile file,
        SpecBuilder builder,
        PositionIndex positions,
        string path,
        List<SpecFault> faults,
        params IReadOnlyList<ComponentSpec> parts
    )
    {
        if (!TryArtifact(file, builder, out var artifact, out var image, out var content, out var missing))
        {
            faults.Add(
                Fault(file, positions.Find(path + (artifact!.Format == ArtifactFormat.Image ? "image" : "artifact")), missing)
            );
        }

        var spec = builder.Build(artifact, image, content?.StopSignal ?? "", parts);
        spec = ImageChecks.Inherit(spec, builder.Document, content?.HealthCheck ?? "", file.InheritsImageChecks);
        var bundles = new List<BundleSpec>();
        foreach (var bundle in spec.Bundles)
        {
            var info = FindBundle(file, bundle);
            if (info is null)
            {
                var error =
                    bundle.Sha256.Length == 0
                        ? $"'{Clip.To(bundle.Source, 128)}' was not provided; put it next to the component file"
                        : $"the cluster does not have '{Clip.To(bundle.Source, 128)}' with this sha256; remove 'sha256' "
                            + "to use the files next to the component file";
                faults.Add(Fault(file, positions.Find($"{path}bundles[{bundles.Count}]"), error));
            }

            // Store only the last path segment, so that the spec does not depend on the component file's location.
            var name = bundle.Source.TrimEnd('/').Split('/')[^1];
            bundles.Add(
                new BundleSpec(name, bundle.Mount, info?.Sha256 ?? new string('0', 64), info?.Size ?? 0)
                {
                    BaseSha256 = info?.BaseSha256 ?? "",
                    BaseSize = info?.BaseSize ?? 0,
                }
            );
        }

        return spec with
        {
            Bundles = bundles,
        };
    }

    private static ArtifactInfo? FindBundle(SpecFile file, BundleSpec bundle)
    {
        if (file.ClusterArtifacts.TryGetValue(bundle.Sha256, out var stored))
        {
            return stored;
        }

        var local = file.Artifacts.GetValueOrDefault(ContentReference.BundlePrefix + bundle.Source);
        if (local is null || (bundle.Sha256.Length > 0 && bundle.Sha256 != local.Sha256))
        {
            return null;
        }

        // A file can name a deployed layer without its base.
        return file.ClusterArtifacts.GetValueOrDefault(local.Sha256) is { BaseSha256.Length: > 0 } layer ? layer : local;
    }

    /// <summary>
    /// Returns the first top-level key that belongs under an entry of 'parts' instead. Returns null if there is none, or the
    /// document has no 'parts'.
    /// </summary>
    private static YamlText? FindMisplacedKey(YamlMap document) =>
        document.Find("parts") is null
            ? null
            : document
                .Entries.Select(entry => entry.Key)
                .FirstOrDefault(key => SpecFields.ProcessKeys.Contains(key.Value) || key.Value == "traffic");

    private static IEnumerable<SpecError> FindDuplicateHooks(IReadOnlyList<ComponentSpec> parts) =>
        parts
            .SelectMany(part => part.Hooks.Keys.Select(hook => (part.Name, Hook: hook)))
            .GroupBy(item => item.Hook, StringComparer.Ordinal)
            .Where(hook => hook.Count() > 1)
            .Select(hook => new SpecError(
                $"parts.{hook.Last().Name}.hooks.{hook.Key}",
                $"{string.Join(" and ", hook.Select(item => item.Name))} both define this hook; a component can define each hook only once"
            ));

    private static SpecError MissingTemplateError((string Path, string At) template) =>
        new(template.At, $"the template '{Clip.To(template.Path, 128)}' was not provided; put it next to the component file");

    private static IEnumerable<SpecError> ValidateSchedule(ComponentSpec spec) =>
        from item in spec
            .Parts.Select(part => (Path: $"parts.{part.Name}.schedule", part.Schedule))
            .Prepend((Path: "schedule", spec.Schedule))
        let error = item.Schedule is null ? null : CronSchedule.Validate(item.Schedule)
        where error is not null
        select new SpecError(item.Path, error);

    private static IEnumerable<SpecError> ValidateTemplates(ComponentSpec spec) =>
        spec
            .Files.Select(
                (file, position) =>
                    new SpecError($"files[{position}].template", file.IsText ? "" : Template.FindError(file.Template))
            )
            .Concat(
                spec.Parts.SelectMany(part =>
                    ValidateTemplates(new ComponentSpec(part))
                        .Select(error => error with { Path = $"parts.{part.Name}.{error.Path}" })
                )
            )
            .Where(error => error.Message.Length > 0);

    private static bool TryArtifact(
        SpecFile file,
        SpecBuilder builder,
        out ArtifactRef? artifact,
        out string? image,
        out ArtifactInfo? info,
        out string missing
    )
    {
        (artifact, image) = (null, null);
        (info, missing) = (null, "");
        if (builder.Artifact() is not var (path, format))
        {
            return true;
        }

        // If the artifact is missing, report that once and continue with a placeholder, so that the other rules are still
        // checked.
        var pinned = builder.Sha256;
        var isProvided =
            file.ClusterArtifacts.TryGetValue(pinned, out info)
            || (file.Artifacts.TryGetValue(path, out info) && (pinned.Length == 0 || pinned == info.Sha256));
        var isImage = format == ArtifactFormat.Image;
        image = isImage ? info?.ImageId ?? $"sha256:{new string('0', 64)}" : null;
        artifact = new ArtifactRef(
            info?.Sha256 ?? new string('0', 64),
            info?.Size ?? 0,
            format,
            isImage ? ImageFile : path[(path.LastIndexOf('/') + 1)..]
        );
        missing =
            pinned.Length == 0
                ? $"the {(isImage ? "image" : "artifact")} '{Clip.To(path, 128)}' was not provided; put it next to the component file"
                : $"the cluster does not have '{Clip.To(path, 128)}' with this sha256; remove 'sha256' to use "
                    + $"{(isImage ? "the current image" : "the file next to the component file")}";
        return isProvided;
    }

    private static SpecFault Fault(SpecFile file, SourcePosition at, string message) =>
        new(at.File ?? file.Name, at.Line, at.Column, message);
}

/// <summary>A component file as the client sent it.</summary>
/// <param name="Name">The file name, used in messages.</param>
/// <param name="Artifacts">Information about each artifact that the file references, by path.</param>
public sealed record SpecFile(string Name, string Yaml, IReadOnlyDictionary<string, ArtifactInfo> Artifacts)
{
    /// <summary>Whether a container without checks gets the HEALTHCHECK of its image, as under compose.</summary>
    public bool InheritsImageChecks { get; init; }

    /// <summary>The component of an imported project, which is read instead of <see cref="Yaml"/>.</summary>
    internal YamlMap? Document { get; init; }

    /// <summary>The text of each template, by path.</summary>
    public IReadOnlyDictionary<string, string> Templates { get; init; } = new Dictionary<string, string>();

    /// <summary>The artifacts that the cluster's components already use, by SHA-256 hash.</summary>
    public IReadOnlyDictionary<string, ArtifactInfo> ClusterArtifacts { get; init; } = new Dictionary<string, ArtifactInfo>();
}

/// <summary>Describes the content of an artifact.</summary>
/// <param name="Sha256">64 lowercase hexadecimal digits.</param>
/// <param name="Size">Size in bytes.</param>
/// <param name="ImageId">For an image, its id in container engines.</param>
/// <param name="StopSignal">For an image, the signal that stops its program; empty for the default.</param>
public sealed record ArtifactInfo(string Sha256, long Size, string ImageId = "", string StopSignal = "")
{
    /// <summary>For an image, its HEALTHCHECK as JSON; empty for none.</summary>
    public string HealthCheck { get; init; } = "";

    /// <inheritdoc cref="BundleSpec.BaseSha256"/>
    public string BaseSha256 { get; init; } = "";

    public long BaseSize { get; init; }
}

/// <summary>An artifact or image that a component file references.</summary>
/// <param name="IsFile">
/// True if the name is a path relative to the component file; false if it names an image in a container engine.
/// </param>
/// <param name="Sha256">The pinned content hash; empty to use the current content.</param>
public sealed record ContentReference(string Name, bool IsImage, bool IsFile, string Sha256 = "")
{
    /// <summary>
    /// A name prefix that marks an uploaded folder, to distinguish it from an artifact or image with the same path.
    /// </summary>
    public const string BundlePrefix = "bundle:";

    /// <summary>The path of the folder to upload to the cluster, or null if this reference is not such a folder.</summary>
    public string? BundlePath => Name.StartsWith(BundlePrefix, StringComparison.Ordinal) ? Name[BundlePrefix.Length..] : null;
}

/// <summary>An error in a component file: what is wrong, where, and what to do. Line and column are 1-based.</summary>
public sealed record SpecFault(string File, int Line, int Column, string Message)
{
    public override string ToString() =>
        string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{File}:{Line}:{Column}: {Message}");
}
