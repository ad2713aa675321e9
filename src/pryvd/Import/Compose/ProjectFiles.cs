using System.Text.Json;
using System.Text.RegularExpressions;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Imports the configuration files that a compose project mounts into containers, and embeds them in the component. Their content
/// may be inline in the compose file or in files next to it.
/// </summary>
/// <param name="document">The compose file, with its 'configs' and 'secrets'.</param>
/// <param name="environment">Provides the files.</param>
internal sealed partial class ProjectFiles(ComposeSection document, ComposeEnvironment environment)
{
    /// <summary>
    /// Maximum total size of the embedded files. The limit leaves room for the other settings within the component's size limit.
    /// </summary>
    private const int MaxBytes = 128 << 10;

    private readonly ComposeSection _configs = document.Child("configs");
    private readonly ComposeSection _secrets = document.Child("secrets");
    private readonly Dictionary<string, string> _secretValues = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _externalFiles = new(StringComparer.Ordinal);
    private readonly HashSet<string> _skipped = new(StringComparer.Ordinal);
    private int _bytes;

    /// <summary>The secrets that the cluster must store, by variable name.</summary>
    public IReadOnlyDictionary<string, string> Secrets => _secretValues;

    /// <summary>The text of each external file, keyed by the path that the component uses to reference it.</summary>
    public IReadOnlyDictionary<string, string> ExternalFiles => _externalFiles;

    /// <summary>Whether a file that the service writes to exists locally but could not be embedded in the component.</summary>
    public bool IsLeftBehind(ServiceVolume volume) =>
        environment.IsFile(volume.Source) == true
        && (environment.ReadConfigFile(volume.Source) is null || _skipped.Contains(volume.Source));

    /// <summary>
    /// Returns the files of a host folder or host file, with their paths in the container. Returns null if they are not all text,
    /// or are too many or too large to import.
    /// </summary>
    /// <param name="maxFiles">How many more files can be embedded for this service.</param>
    public IReadOnlyList<File>? ReadVolume(ServiceVolume volume, int maxFiles)
    {
        var paths = volume.IsFile ? [volume.Source] : environment.FilesIn(volume.Source);
        if (paths.Count > maxFiles)
        {
            return null;
        }

        var contents = paths.Select(path => (Path: path, Text: environment.ReadConfigFile(path))).ToList();
        if (contents.Exists(file => file.Text is null) || !TryReserve(contents.Select(file => file.Text!)))
        {
            return null;
        }

        return
        [
            .. contents.Select(file =>
                WithText(
                    new File(
                        RelativePathOf(file.Path),
                        "",
                        "",
                        IsPath: false,
                        volume.IsFile ? volume.Target : volume.Target + file.Path[volume.Source.TrimEnd('/').Length..],
                        environment.ModeOf(file.Path)
                    ),
                    file.Path,
                    file.Text!
                )
            ),
        ];
    }

    /// <summary>Returns a file of a mounted folder as a secret, or null if it is not text or is too large.</summary>
    /// <param name="inside">The path in the folder, such as /tls/site.key.</param>
    public File? ReadSecret(ServiceVolume volume, string inside)
    {
        var path = volume.Source.TrimEnd('/') + inside;
        if (environment.ReadConfigFile(path) is not { } text)
        {
            return null;
        }

        var name = RelativePathOf(path);
        var mount = volume.Target.TrimEnd('/') + inside;
        return new File(
            name,
            "template",
            SecretReference(name.Replace('/', '.'), text),
            IsPath: false,
            mount,
            environment.ModeOf(path)
        );
    }

    /// <summary>
    /// Creates the component file entry for a mounted file that the service writes to. The imported content is used only as the
    /// file's initial content.
    /// </summary>
    /// <param name="isPopulated">Whether the data already exists or will be copied, so that no initial content is needed.</param>
    public File CreateSeedFile(ServiceVolume volume, string name, bool isPopulated)
    {
        var file = new File(name, "text", "", IsPath: false, "", environment.ModeOf(volume.Source)) { IsWritten = true };
        if (isPopulated || environment.ReadConfigFile(volume.Source) is not { } text)
        {
            return file;
        }

        if (!TryReserve([text]))
        {
            _skipped.Add(volume.Source);
            return file;
        }

        return WithText(file, volume.Source, text);
    }

    /// <summary>
    /// Counts more files against the total size limit for embedded files, or returns false if they do not fit. Files with a
    /// private key do not count, because they are stored as secrets.
    /// </summary>
    private bool TryReserve(IEnumerable<string> contents)
    {
        var bytes =
            _bytes
            + contents
                .Where(text => !PrivateKey().IsMatch(text))
                .Sum(text => JsonEncodedText.Encode(text).EncodedUtf8Bytes.Length);
        _bytes = bytes <= MaxBytes ? bytes : _bytes;
        return bytes <= MaxBytes;
    }

    /// <summary>Sets a file's content, with private keys and other secrets replaced by variables.</summary>
    /// <param name="path">The file that the text comes from; empty if it is inline in the compose file.</param>
    /// <param name="source">The variables that an inline text reads.</param>
    private File WithText(File file, string path, string text, TextSource? source = null)
    {
        if (PrivateKey().IsMatch(text) || HasUnrecognisedSecret(path, text))
        {
            return file with
            {
                Key = "template",
                Content = SecretReference((path.Length > 0 ? RelativePathOf(path) : file.RelativePath).Replace('/', '.'), text),
                IsPath = false,
            };
        }

        var open = document.Seal(source ?? TextSource.None, document.ReplaceSecrets(text));
        if (!Compose.ComposeInterpolator.HasVariable(open))
        {
            return file with
            {
                Key = "text",
                Content = path.Length > 0 ? AddExternalFile(path, text) : text,
                IsPath = path.Length > 0,
            };
        }

        document.SecretsIn(open).ToList().ForEach(secret => _secretValues[secret.Key] = secret.Value);
        return file with { Key = "template", Content = Compose.ComposeInterpolator.ForTemplate(open), IsPath = false };
    }

    /// <summary>A text that refers to variables must stay a template.</summary>
    private bool HasUnrecognisedSecret(string path, string text) =>
        !Compose.ComposeInterpolator.HasVariable(text) && SecretFiles.MayHoldSecret(path, document.ReplaceSecrets(text));

    /// <summary>Returns the template expression that references a secret.</summary>
    /// <param name="value">Null if the value is not available to the import.</param>
    private string SecretReference(string name, string? value)
    {
        var key = value is null ? document.KeyForMissingValue(name) : document.KeyOf(name, value);
        if (value is not null)
        {
            _secretValues[key] = value;
        }

        return $"{{{{ var[\"{key}\"] }}}}";
    }

    /// <summary>
    /// Returns the configs and secrets that a service uses. If several entries have the same mount path, the last entry is used.
    /// </summary>
    public IEnumerable<File> ConfigsAndSecretsOf(Service service) =>
        service
            .Keys.Items("configs")
            .Select(item => ImportConfigOrSecret(service, item, _configs, "/"))
            .Concat(service.Keys.Items("secrets").Select(item => ImportConfigOrSecret(service, item, _secrets, "/run/secrets/")))
            .OfType<File>()
            .GroupBy(file => file.Mount, StringComparer.Ordinal)
            .Select(same => same.Last());

    private File? ImportConfigOrSecret(Service service, YamlNode item, ComposeSection all, string folder)
    {
        var own = service.Keys.Wrap(item as YamlMap ?? new YamlMap(item.At, []));
        var (uid, gid) = (own.Number("uid"), own.Number("gid"));
        var file = ImportContent(service, item, own, all, folder);
        if (file is null || (uid ?? gid) is null)
        {
            return file;
        }

        if (file.IsBundle)
        {
            own.Refuse(
                item.At,
                "'uid' and 'gid' cannot be applied to a config that is binary or very large. Remove them, or copy the file into the image"
            );
        }

        // Compose gives the file to root where one of the two is missing.
        return file with
        {
            Uid = uid ?? "0",
            Gid = gid ?? "0",
        };
    }

    private File? ImportContent(Service service, YamlNode item, ComposeSection own, ComposeSection all, string folder)
    {
        var name = own.Text("source") ?? service.Keys.Fill(item);
        var target = own.Text("target") ?? name;
        var mount = target.StartsWith('/') ? target : folder + target;
        var mode = own.Take("mode") is YamlText modeNode ? ComposeUnits.Mode(modeNode, own.Fill(modeNode)) : "0444";
        var definition = all.Child(name);
        var relativePath = RelativePathOf(mount);
        if (all == _configs)
        {
            var file = new File(relativePath, "text", "", IsPath: false, mount, mode);
            string? written = null;
            if (definition.Take("content") is { } content)
            {
                written = InlineContent(definition, content);
            }
            else if (definition.Text("environment") is { } source)
            {
                written = document.PublicValueOf(source);
            }

            var origin = definition.TraceContent(relativePath.Replace('/', '.'));
            if (written is { Length: > 0 })
            {
                return WithText(file, "", written, origin);
            }

            var path = definition.Path("file") ?? "";
            if (environment.ReadConfigFile(path) is { } text && TryReserve([text]))
            {
                return WithText(file, path, text);
            }

            if (path.Length > 0 && environment.ContentOf(path) is { Files: > 0, Obstacle: "" })
            {
                return file with { Content = path, IsBundle = true };
            }

            service.Keys.AddNote(
                item.At,
                name,
                "this entry was not imported because its file is missing or too large. Build an image that contains "
                    + "the file (FROM the image, COPY the file)"
            );
            return null;
        }

        // Store the compose secret as a cluster secret. Each node that needs the secret decrypts it.
        var variable = definition.Text("environment") ?? name;
        var ofNamespace = ComposeInterpolator.Variable(Model.Components.ClusterVariables.Prefix + variable);
        if (
            definition.Peek("environment") is not null
            && environment.NamespaceVariables.Contains(variable)
            && document.PublicValueOf(variable) == ofNamespace
        )
        {
            return new File(relativePath, "template", ComposeInterpolator.ForTemplate(ofNamespace), IsPath: false, mount, mode);
        }

        definition.TraceContent(variable);
        var value = definition.Text("content")
            ?? (definition.Path("file") is { } secret ? environment.ReadConfigFile(secret) : document.Variable(variable));
        if (value?.Trim() == "")
        {
            // A job that lacks a secret writes an empty file.
            service.Keys.AddSource(new TextSource(variable, "", [], [variable]));
        }

        var reference = SecretReference(variable, value);
        if (value is null)
        {
            service.Keys.AddNote(
                item.At,
                name,
                "the file is missing, not text, or too large. Store it in the cluster with 'pryvd var set "
                    + $"{document.Scope}--secret --string {document.KeyForMissingValue(variable)}=@FILE'"
            );
        }

        return new File(relativePath, "template", reference, IsPath: false, mount, mode);
    }

    /// <summary>
    /// Returns content that is written inline in the compose file. If it contains a private key, the whole content is one secret,
    /// so the secrets inside it are not replaced separately.
    /// </summary>
    private static string InlineContent(ComposeSection definition, YamlNode content) =>
        definition.Fill(content) is var expanded && PrivateKey().IsMatch(expanded)
            ? expanded
            : definition.FillWithoutSecrets(content);

    private string AddExternalFile(string path, string text)
    {
        var name = environment.FromComponent(environment.NormalizePath(path));
        _externalFiles[name] = text;
        return name;
    }

    /// <summary>Returns a short, recognizable relative path under which a file is embedded in the component.</summary>
    private string RelativePathOf(string path) =>
        string.Join(
            '/',
            environment
                .NormalizePath(path)
                .Split('/', StringSplitOptions.RemoveEmptyEntries)
                .Where(part => part is not ("." or ".."))
                .Select(part => InvalidCharacters().Replace(part, "-"))
        );

    [GeneratedRegex("[^A-Za-z0-9._-]+", RegexOptions.CultureInvariant)]
    private static partial Regex InvalidCharacters();

    // Matches private keys in PEM files and in Traefik's acme.json.
    [GeneratedRegex(
        @"-----BEGIN [A-Z ]*PRIVATE KEY-----|""(PrivateKey|key)"": ?""[A-Za-z0-9+/=]{64}",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex PrivateKey();

    /// <summary>A configuration file that is mounted into a service's container.</summary>
    /// <param name="RelativePath">The path relative to the folder that holds the service's embedded files.</param>
    /// <param name="Key">The component file key under which the content is written: 'text' or 'template'.</param>
    /// <param name="Content">The file's content, or the path of a file that contains it.</param>
    /// <param name="Mount">The path in the container.</param>
    public sealed record File(string RelativePath, string Key, string Content, bool IsPath, string Mount, string Mode)
    {
        /// <summary>Whether the service writes to the file.</summary>
        public bool IsWritten { get; init; }

        /// <summary>
        /// Whether the file is uploaded as an archive, because it cannot be embedded. The content field then holds the file's
        /// path.
        /// </summary>
        public bool IsBundle { get; init; }

        public string? Uid { get; init; }

        public string? Gid { get; init; }

        public void Write(ComponentFileWriter component) =>
            component.Item(() =>
            {
                component.Add("path", RelativePath);
                if (IsPath)
                {
                    component.Add(Key, [("file", Content)]);
                }
                else
                {
                    component.Add(Key, Content);
                }

                component.Add("mount", Mount.Length > 0 ? Mount : null);
                component.AddUnquoted("mode", Mode);
                component.Add("uid", Uid);
                component.Add("gid", Gid);
                component.AddUnquoted("written", IsWritten ? "true" : null);
            });
    }
}
