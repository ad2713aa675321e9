using Pryvd.Model.Components;

namespace Pryvd.Model.Fields;

/// <summary>The file and storage format of what an instance finds on its node: its artifact or image, and its files.</summary>
internal static class Contents
{
    /// <summary>Until 0.6: as many as nodes of 0.3 take.</summary>
    private const int FormerDataPaths = 16;

    private static readonly Key Sha256 = new(
        "sha256", new TextShape("64 hexadecimal digits"), "Hash of the content, as written by 'pryvd component export'. If a component in the cluster has the same content, that copy is used.");

    private static readonly Shape Path = new TextShape("a path relative to the component file");

    private static readonly Shape ImageName = new TextShape("an image, such as redis:7 or ./core.tar");

    private static readonly Shape Text = new EitherShape(new TextShape("a text"), new ObjectShape(new Key("file", Path, "Path of the file, relative to the component file.", IsRequired: true)));

    private static readonly Shape OnChange = new EitherShape(
        new WordShape(["nothing", "restart"]),
        new ObjectShape(
            [new Key("signal", Forms.Word.Shape, "Signal to send to the instance, such as SIGHUP."), new Key("command", Forms.Arguments.Shape, "Program and arguments, run in the same way as a command check.")],
            OneOf: ["signal", "command"],
            AtMostOneOf: []));

    public static readonly Shape ArtifactShape = new EitherShape(Path, new ObjectShape(
        new Key("file", Path, "Path of the artifact, relative to the component file.", IsRequired: true),
        new Key("format", new WordShape(["file", "tar.gz", "zip"]), "Archive format. By default it follows from the extension: .tar.gz and .tgz, .zip, otherwise a plain file."),
        Sha256));

    public static readonly Shape ImageShape = new EitherShape(ImageName, new ObjectShape(new Key("name", ImageName, "The image.", IsRequired: true), Sha256));

    public static readonly Shape DataShape = new EitherShape(
        Forms.Words("a list of words").Shape, new MapShape(new TextShape("a path in the container"), "names of folders with paths in the container"));

    public static readonly RecordForm<ArtifactRef> Artifact = new RecordForm<ArtifactRef>(new ArtifactRef("", 0, ArtifactFormat.File, ""))
        .AddStored("sha256", Forms.Word, a => a.Sha256, (a, sha256) => a with { Sha256 = sha256 }, always: 1)
        .AddStored("size", Forms.Size, a => a.Size, (a, size) => a with { Size = size }, always: 1)
        .AddStored("format", Forms.Choice<ArtifactFormat>("file tar_gz zip", "image"), a => a.Format, (a, format) => a with { Format = format }, always: 1)
        .AddStored("name", Forms.Word, a => a.Name, (a, name) => a with { Name = name }, always: 1);

    public static readonly RecordForm<ImageSpec> Image = new RecordForm<ImageSpec>(new ImageSpec("", "", []))
        .AddStored("name", Forms.Word, i => i.Name, (i, name) => i with { Name = name }, always: 2)
        .AddStored("id", Forms.Word, i => i.Id, (i, id) => i with { Id = id }, always: 2)
        .AddStored("data", new WidenedForm<IReadOnlyList<string>>(Forms.Arguments, paths => paths.GetArrayLength() <= FormerDataPaths), i => i.Data, (i, data) => i with { Data = data }, always: 2)
        .AddStored("group", Forms.TextOrNone(), i => i.Group, (i, group) => i with { Group = group }, since: 3);

    public static readonly RecordForm<FileSpec> File = new RecordForm<FileSpec>(new FileSpec("", "", FileSpec.DefaultMode, null, FileChange.Nothing, "", [])) { OneOf = ["template", "text"] }
        .Add("path", Forms.Text("a path in the instance's folder of files"), f => f.Path, (f, path) => f with { Path = path }, "path within the instance's files folder, `PRYVD_FILES`", Field<FileSpec>.Required, always: 2)
        .AddKey(
            "template",
            Text,
            (file, map) => file with { Template = map.Text("template") },
            (file, _) => file.IsText ? null : Nodes.Of(file.Template),
            "a Liquid template: inline text, or a file")
        .AddKey(
            "text",
            Text,
            (file, map) => map.Find("text") is YamlText text ? file with { Template = text.Value, IsText = true } : file,
            (file, _) => file.IsText ? Nodes.Of(file.Template) : null,
            "literal content: inline text, or a file")
        .AddStored("template", Forms.Word, f => f.Template, (f, template) => f with { Template = template }, always: 2)
        .Add("mode", Forms.Mode, f => f.Mode, (f, mode) => f with { Mode = mode }, "file permissions", always: 2)
        .Add("owner", Forms.TextOrNone(), f => f.Owner, (f, owner) => f with { Owner = owner }, "user that owns the file", "the user that the instance runs as", since: 2)
        .AddKey("on_change", OnChange, WithChange, (file, _) => Change(file), "what happens when the file changes while the instance is running", "nothing")
        .AddStored("on_change", Forms.Choice<FileChange>("", "nothing signal command restart"), f => f.OnChange, (f, change) => f with { OnChange = change }, always: 2)
        .AddStored("signal", Forms.Word, f => f.Signal, (f, signal) => f with { Signal = signal }, since: 2)
        .AddStored("command", Forms.Arguments, f => f.Command, (f, command) => f with { Command = command }, since: 2)
        .AddStored("text", Forms.Flag, f => f.IsText, (f, isText) => f with { IsText = isText }, since: 3)
        .Add("mount", Forms.Text("a path in the container"), f => f.Mount, (f, mount) => f with { Mount = mount }, "containers only: path at which the file is also mounted, such as /etc/nginx/nginx.conf", since: 3)
        .Add("written", Forms.Flag, f => f.IsWritten, (f, isWritten) => f with { IsWritten = isWritten }, "container [parts](#parts) only: the container writes to the file. It is created once, as the entry of `data` with the same name as `path`, and then moves with the data", since: 4);

    /// <summary>Includes the hash: the cluster already has the content, so the file itself need not exist.</summary>
    public static YamlMap Write(ArtifactRef artifact) => Nodes.Map(
        ("file", Nodes.Of(artifact.Name)),
        ("format", artifact.Format == FormatOfName(artifact.Name) ? null : Nodes.Of(WordOf(artifact.Format))),
        ("sha256", Nodes.Of(artifact.Sha256)));

    /// <summary>
    /// Reads the data key, which holds folder names with container paths, only the paths, or the name of a plain process's
    /// folder.
    /// </summary>
    public static ComponentSpec WithData(ComponentSpec spec, YamlMap file) => file.Find("data") switch
    {
        null => spec,
        YamlMap named => WithFolders(spec, [.. named.Entries.Select(entry => KeyValuePair.Create(((YamlText)entry.Value).Value, entry.Key.Value))]),
        YamlText name when spec.Image is null => spec with { Folders = new SortedDictionary<string, string>(StringComparer.Ordinal) { [""] = name.Value } },
        var paths => spec with { Image = spec.Image is { } image ? image with { Data = Nodes.Texts(paths) } : null },
    };

    public static YamlNode? Data(ComponentSpec spec, ComponentSpec standard) => spec switch
    {
        { Folders.Count: > 0, Image: null } => Nodes.Of(spec.Folders.Values.First()),
        { Folders.Count: > 0, Image.Data: var paths } => Nodes.Map(paths.Select(path => (spec.Folders[path], (YamlNode?)Nodes.Of(path)))),
        _ => spec.Image is null || spec.Image.Data.SequenceEqual(standard.Image?.Data ?? []) ? null : Nodes.Of(spec.Image.Data),
    };

    private static ComponentSpec WithFolders(ComponentSpec spec, IReadOnlyList<KeyValuePair<string, string>> folders) => spec with
    {
        Image = spec.Image is { } image ? image with { Data = [.. folders.Select(folder => folder.Key)] } : null,
        Folders = new SortedDictionary<string, string>(folders.DistinctBy(folder => folder.Key).ToDictionary(), StringComparer.Ordinal),
    };

    private static FileSpec WithChange(FileSpec file, YamlMap map) => map.Find("on_change") switch
    {
        YamlMap told when told.Find("signal") is not null => file with { OnChange = FileChange.Signal, Signal = told.Text("signal") },
        YamlMap told => file with { OnChange = FileChange.Command, Command = Nodes.Command(told.Find("command")!) },
        YamlText { Value: "restart" } => file with { OnChange = FileChange.Restart },
        _ => file,
    };

    private static YamlNode? Change(FileSpec file) => file.OnChange switch
    {
        FileChange.Signal => Nodes.Map(("signal", Nodes.Of(file.Signal))),
        FileChange.Command => Nodes.Map(("command", Nodes.Of(file.Command))),
        FileChange.Restart => Nodes.Of(FileChange.Restart.Word()),
        _ => null,
    };

    public static ArtifactFormat FormatOf(string word) => word switch
    {
        "tar.gz" => ArtifactFormat.TarGz,
        "zip" => ArtifactFormat.Zip,
        _ => ArtifactFormat.File,
    };

    /// <summary>Returns the name of the format as written in component files.</summary>
    public static string WordOf(ArtifactFormat format) => format == ArtifactFormat.TarGz ? "tar.gz" : format.Word();

    public static ArtifactFormat FormatOfName(string path)
    {
        if (path.EndsWith(".tar.gz", StringComparison.Ordinal) || path.EndsWith(".tgz", StringComparison.Ordinal))
        {
            return ArtifactFormat.TarGz;
        }

        return path.EndsWith(".zip", StringComparison.Ordinal) ? ArtifactFormat.Zip : ArtifactFormat.File;
    }
}
