using Pryvd.Model.Components;

namespace Pryvd.Model.Schema;

/// <summary>The file and storage format of a component's artifact, container image and rendered files.</summary>
internal static class ContentCodecs
{
    private static readonly SchemaKey Sha256 = new(
        "sha256",
        new StringSchema("64 hexadecimal digits"),
        "Hash of the content, as written by 'pryvd component export'. If the cluster already stores content with this hash, the stored content is used."
    );

    private static readonly ValueSchema Path = new StringSchema("a path relative to the component file");

    private static readonly ValueSchema ImageName = new StringSchema("an image, such as redis:7 or ./core.tar");

    private static readonly ValueSchema Text = new EitherSchema(
        new StringSchema("a text"),
        new ObjectSchema(new SchemaKey("file", Path, "Path of the file, relative to the component file.", IsRequired: true))
    );

    private static readonly ValueSchema OnChange = new EitherSchema(
        new KeywordSchema(["nothing", "restart"]),
        new ObjectSchema(
            [
                new SchemaKey("signal", Codecs.Word.Schema, "Signal to send to the instance, such as SIGHUP."),
                new SchemaKey(
                    "command",
                    Codecs.Arguments.Schema,
                    "Program and arguments, run in the same way as a command check."
                ),
            ],
            OneOf: ["signal", "command"],
            AtMostOneOf: []
        )
    );

    public static readonly ValueSchema ArtifactSchema = new EitherSchema(
        Path,
        new ObjectSchema(
            new SchemaKey("file", Path, "Path of the artifact, relative to the component file.", IsRequired: true),
            new SchemaKey(
                "format",
                new KeywordSchema(["file", "tar.gz", "zip"]),
                "Archive format. By default the extension decides: .tar.gz, .tgz and .zip are archives, and anything "
                    + "else is a plain file."
            ),
            Sha256
        )
    );

    public static readonly ValueSchema ImageSchema = new EitherSchema(
        ImageName,
        new ObjectSchema(new SchemaKey("name", ImageName, "The image.", IsRequired: true), Sha256)
    );

    public static readonly ValueSchema DataSchema = new EitherSchema(
        Codecs.WordList("a list of words").Schema,
        new MapSchema(
            new EitherSchema(new StringSchema("a path in the container"), new ListSchema(Codecs.Word.Schema, "a list of paths")),
            "a map of folder names to paths in the container"
        )
    );

    public static readonly RecordCodec<ArtifactRef> Artifact = new RecordCodec<ArtifactRef>(
        new ArtifactRef("", 0, ArtifactFormat.File, "")
    )
        .AddStored("sha256", Codecs.Word, a => a.Sha256, (a, sha256) => a with { Sha256 = sha256 }, isAlwaysStored: true)
        .AddStored("size", Codecs.Size, a => a.Size, (a, size) => a with { Size = size }, isAlwaysStored: true)
        .AddStored(
            "format",
            Codecs.Choice<ArtifactFormat>("file tar_gz zip image"),
            a => a.Format,
            (a, format) => a with { Format = format },
            isAlwaysStored: true
        )
        .AddStored("name", Codecs.Word, a => a.Name, (a, name) => a with { Name = name }, isAlwaysStored: true);

    public static readonly RecordCodec<ImageSpec> Image = new RecordCodec<ImageSpec>(new ImageSpec("", "", []))
        .AddStored("name", Codecs.Word, i => i.Name, (i, name) => i with { Name = name }, isAlwaysStored: true)
        .AddStored("id", Codecs.Word, i => i.Id, (i, id) => i with { Id = id }, isAlwaysStored: true)
        .AddStored("data", Codecs.Arguments, i => i.Data, (i, data) => i with { Data = data }, isAlwaysStored: true)
        .AddStored("group", Codecs.TextOrNone(), i => i.Group, (i, group) => i with { Group = group }, isReleased: true);

    public static readonly RecordCodec<FileSpec> File = new RecordCodec<FileSpec>(
        new FileSpec("", "", FileSpec.DefaultMode, null, FileChange.Nothing, "", [])
    )
    {
        OneOf = ["template", "text"],
    }
        .Add(
            "path",
            Codecs.Text("a path in the instance's folder of files"),
            f => f.Path,
            (f, path) => f with { Path = path },
            "path within the instance's files folder, `PRYVD_FILES`",
            Field<FileSpec>.Required,
            isAlwaysStored: true
        )
        .AddKey(
            "template",
            Text,
            (file, map) => file with { Template = map.Text("template") },
            (file, _) => file.IsText ? null : YamlNodes.From(file.Template),
            "a Liquid template: inline text, or a file"
        )
        .AddKey(
            "text",
            Text,
            (file, map) => map.Find("text") is YamlText text ? file with { Template = text.Value, IsText = true } : file,
            (file, _) => file.IsText ? YamlNodes.From(file.Template) : null,
            "literal content: inline text, or a file"
        )
        .AddStored(
            "template",
            Codecs.Word,
            f => f.Template,
            (f, template) => f with { Template = template },
            isAlwaysStored: true
        )
        .Add("mode", Codecs.Mode, f => f.Mode, (f, mode) => f with { Mode = mode }, "file permissions", isAlwaysStored: true)
        .Add(
            "owner",
            Codecs.TextOrNone(),
            f => f.Owner,
            (f, owner) => f with { Owner = owner },
            "user that owns the file",
            "the user that the instance runs as",
            isReleased: true
        )
        .Add(
            "uid",
            Codecs.NumberOrNone(0, int.MaxValue),
            f => f.Uid,
            (f, uid) => f with { Uid = uid },
            "containers only: id of the user that owns the file",
            "the container's user"
        )
        .Add(
            "gid",
            Codecs.NumberOrNone(0, int.MaxValue),
            f => f.Gid,
            (f, gid) => f with { Gid = gid },
            "containers only: id of the file's group",
            "the container's group"
        )
        .AddKey(
            "on_change",
            OnChange,
            WithChange,
            (file, _) => Change(file),
            "what happens when the file changes while the instance is running",
            "nothing"
        )
        .AddStored(
            "on_change",
            Codecs.Choice<FileChange>("nothing signal command restart"),
            f => f.OnChange,
            (f, change) => f with { OnChange = change },
            isAlwaysStored: true
        )
        .AddStored("signal", Codecs.Word, f => f.Signal, (f, signal) => f with { Signal = signal }, isReleased: true)
        .AddStored("command", Codecs.Arguments, f => f.Command, (f, command) => f with { Command = command }, isReleased: true)
        .AddStored("text", Codecs.Flag, f => f.IsText, (f, isText) => f with { IsText = isText }, isReleased: true)
        .Add(
            "mount",
            Codecs.Text("a path in the container"),
            f => f.Mount,
            (f, mount) => f with { Mount = mount },
            "containers only: path at which the file is also mounted, such as /etc/nginx/nginx.conf",
            isReleased: true
        )
        .Add(
            "written",
            Codecs.Flag,
            f => f.IsWritten,
            (f, isWritten) => f with { IsWritten = isWritten },
            "container [parts](parts.md) only: whether the container writes to the file. A writable file is created once "
                + "and is then part of the instance's data. `path` must name an entry of `data`",
            isReleased: true
        );

    /// <summary>
    /// Writes an artifact reference including its hash. The cluster already stores the content, so the file does not need to
    /// exist locally.
    /// </summary>
    public static YamlMap Write(ArtifactRef artifact) =>
        YamlNodes.Map(
            ("file", YamlNodes.From(artifact.Name)),
            ("format", artifact.Format == FormatOfName(artifact.Name) ? null : YamlNodes.From(FormatName(artifact.Format))),
            ("sha256", YamlNodes.From(artifact.Sha256))
        );

    /// <summary>
    /// Reads the 'data' key of a component file. Its value is a map of folder names to container paths, a list of container
    /// paths, or a single folder name if the program is not a container.
    /// </summary>
    public static ComponentSpec WithData(ComponentSpec spec, YamlMap file) =>
        file.Find("data") switch
        {
            null => spec,
            YamlMap named => WithFolders(
                spec,
                [
                    .. named.Entries.SelectMany(entry =>
                        YamlNodes.Strings(entry.Value).Select(path => KeyValuePair.Create(path, entry.Key.Value))
                    ),
                ]
            ),
            YamlText name when spec.Image is null => spec with
            {
                Folders = new SortedDictionary<string, string>(StringComparer.Ordinal) { [""] = name.Value },
            },
            var paths => spec with { Image = spec.Image is { } image ? image with { Data = YamlNodes.Strings(paths) } : null },
        };

    public static YamlNode? Data(ComponentSpec spec, ComponentSpec defaults) =>
        spec switch
        {
            { Folders.Count: > 0, Image: null } => YamlNodes.From(spec.Folders.Values.First()),
            { Folders.Count: > 0, Image.Data: var paths } => YamlNodes.Map(
                paths.GroupBy(path => spec.Folders[path]).Select(same => (same.Key, (YamlNode?)Codecs.Strings.Write([.. same])))
            ),
            _ => spec.Image is null || spec.Image.Data.SequenceEqual(defaults.Image?.Data ?? [])
                ? null
                : YamlNodes.From(spec.Image.Data),
        };

    private static ComponentSpec WithFolders(ComponentSpec spec, IReadOnlyList<KeyValuePair<string, string>> folders) =>
        spec with
        {
            Image = spec.Image is { } image ? image with { Data = [.. folders.Select(folder => folder.Key)] } : null,
            Folders = new SortedDictionary<string, string>(
                folders.DistinctBy(folder => folder.Key).ToDictionary(),
                StringComparer.Ordinal
            ),
        };

    private static FileSpec WithChange(FileSpec file, YamlMap map) =>
        map.Find("on_change") switch
        {
            YamlMap action when action.Find("signal") is not null => file with
            {
                OnChange = FileChange.Signal,
                Signal = action.Text("signal"),
            },
            YamlMap action => file with { OnChange = FileChange.Command, Command = YamlNodes.Command(action.Find("command")!) },
            YamlText { Value: "restart" } => file with { OnChange = FileChange.Restart },
            _ => file,
        };

    private static YamlNode? Change(FileSpec file) =>
        file.OnChange switch
        {
            FileChange.Signal => YamlNodes.Map(("signal", YamlNodes.From(file.Signal))),
            FileChange.Command => YamlNodes.Map(("command", YamlNodes.From(file.Command))),
            FileChange.Restart => YamlNodes.From(FileChange.Restart.Word()),
            _ => null,
        };

    public static ArtifactFormat FormatOf(string word) =>
        word switch
        {
            "tar.gz" => ArtifactFormat.TarGz,
            "zip" => ArtifactFormat.Zip,
            _ => ArtifactFormat.File,
        };

    /// <summary>Returns the name of the format as written in component files.</summary>
    public static string FormatName(ArtifactFormat format) => format == ArtifactFormat.TarGz ? "tar.gz" : format.Word();

    public static ArtifactFormat FormatOfName(string path)
    {
        if (path.EndsWith(".tar.gz", StringComparison.Ordinal) || path.EndsWith(".tgz", StringComparison.Ordinal))
        {
            return ArtifactFormat.TarGz;
        }

        return path.EndsWith(".zip", StringComparison.Ordinal) ? ArtifactFormat.Zip : ArtifactFormat.File;
    }
}
