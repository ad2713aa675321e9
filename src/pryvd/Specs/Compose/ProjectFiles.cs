using System.Text.Json;
using System.Text.RegularExpressions;
using Pryvd.Model.Components;
using Pryvd.Model.Fields;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Imports the configuration that a compose project mounts into containers, whether inline or from files next to the compose
/// file. It becomes files of the parts.
/// </summary>
/// <param name="document">The compose file, with its 'configs' and 'secrets'.</param>
/// <param name="around">Provides the files.</param>
internal sealed partial class ProjectFiles(Section document, ComposeSurroundings around)
{
    /// <summary>Maximum total size of the files, which leaves space for the rest of the component.</summary>
    private const int MostBytes = SpecLimits.BytesWithParts / 2;

    private readonly Section _configs = document.Sub("configs");
    private readonly Section _secrets = document.Sub("secrets");
    private readonly Dictionary<string, string> _known = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _texts = new(StringComparer.Ordinal);
    private readonly HashSet<string> _left = new(StringComparer.Ordinal);
    private int _bytes;

    /// <summary>The secrets that the cluster must store, by variable name.</summary>
    public IReadOnlyDictionary<string, string> Secrets => _known;

    /// <summary>The text of the external files, by the path under which the component references them.</summary>
    public IReadOnlyDictionary<string, string> Beside => _texts;

    /// <summary>Whether a volume has no data that the import would miss. A single file is imported if it is text.</summary>
    public bool IsEmpty(ServiceVolume volume) => volume.IsFile
        ? around.IsFile(volume.Source) != true || (around.Configuration(volume.Source) is not null && !_left.Contains(volume.Source))
        : around.FilesIn(volume.Source).Count == 0;

    /// <summary>
    /// Returns the files of a host folder or host file, with their paths in the container. Returns null if they are not all text,
    /// or are too many or too large to import.
    /// </summary>
    /// <param name="most">How many more files the part can have.</param>
    public IReadOnlyList<File>? Of(ServiceVolume volume, int most)
    {
        var paths = volume.IsFile ? [volume.Source] : around.FilesIn(volume.Source);
        var texts = paths.Select(path => (Path: path, Text: around.Configuration(path))).ToList();
        if (paths.Count > most || texts.Exists(file => file.Text is null) || !Fit(texts.Select(file => file.Text!)))
        {
            return null;
        }

        return [.. texts.Select(file => WithText(
            new File(PlaceOf(file.Path), "", "", IsPath: false, volume.IsFile ? volume.Target : volume.Target + file.Path[volume.Source.TrimEnd('/').Length..], around.ModeOf(file.Path)), file.Path, file.Text!))];
    }

    /// <summary>
    /// Creates the entry for a file that the program writes. The imported content is only the file's initial value.
    /// </summary>
    /// <param name="isFilled">Whether the data already exists or will be copied, so that no content is needed.</param>
    public File Begun(ServiceVolume volume, string name, bool isFilled)
    {
        var file = new File(name, "text", "", IsPath: false, "", around.ModeOf(volume.Source)) { IsWritten = true };
        if (isFilled || around.Configuration(volume.Source) is not { } text)
        {
            return file;
        }

        if (!Fit([text]))
        {
            _left.Add(volume.Source);
            return file;
        }

        return WithText(file, volume.Source, text);
    }

    /// <summary>
    /// Reserves space for more files, or returns false if they do not fit. Files with a private key do not count, because they
    /// are stored as secrets.
    /// </summary>
    private bool Fit(IEnumerable<string> texts)
    {
        var bytes = _bytes + texts.Where(text => !PrivateKey().IsMatch(text)).Sum(text => JsonEncodedText.Encode(text).EncodedUtf8Bytes.Length);
        _bytes = bytes <= MostBytes ? bytes : _bytes;
        return bytes <= MostBytes;
    }

    /// <summary>Sets a file's content, with private keys and other secrets replaced by variables.</summary>
    /// <param name="path">The file that the text comes from; empty if it is inline in the compose file.</param>
    private File WithText(File file, string path, string text)
    {
        if (PrivateKey().IsMatch(text))
        {
            return file with { Key = "template", Content = Opened((path.Length > 0 ? PlaceOf(path) : file.Place).Replace('/', '.'), text), IsPath = false };
        }

        var open = document.Within(text);
        if (!Compose.Texts.HasVariable(open))
        {
            return file with { Key = "text", Content = path.Length > 0 ? Named(path, text) : text, IsPath = path.Length > 0 };
        }

        document.SecretsIn(open).ToList().ForEach(secret => _known[secret.Key] = secret.Value);
        return file with { Key = "template", Content = Compose.Texts.ForTemplate(open), IsPath = false };
    }

    /// <summary>Returns the template expression that references a secret.</summary>
    /// <param name="value">Null if the value is not available to the import.</param>
    private string Opened(string name, string? value)
    {
        var key = value is null ? document.Awaited(name) : document.KeyOf(name, value);
        if (value is not null)
        {
            _known[key] = value;
        }

        return $"{{{{ var[\"{key}\"] }}}}";
    }

    /// <summary>
    /// Returns the configs and secrets that a service uses. Several compose files may list them; for the same mount path, the
    /// last one wins.
    /// </summary>
    public IEnumerable<File> Named(Service service) =>
        service.Keys.Items("configs").Select(item => Named(service, item, _configs, "/")).Concat(service.Keys.Items("secrets").Select(item => Named(service, item, _secrets, "/run/secrets/"))).OfType<File>()
            .GroupBy(file => file.Mount, StringComparer.Ordinal).Select(same => same.Last());

    private File? Named(Service service, YamlNode item, Section all, string folder)
    {
        var own = service.Keys.Of(item as YamlMap ?? new YamlMap(item.At, []));
        var name = own.Text("source") ?? service.Keys.Fill(item);
        var target = own.Text("target") ?? name;
        var mount = target.StartsWith('/') ? target : folder + target;
        var mode = own.Take("mode") is YamlText given ? Amounts.Mode(given, own.Fill(given)) : "0444";
        var described = all.Sub(name);
        var place = PlaceOf(mount);
        if (all == _configs)
        {
            var file = new File(place, "text", "", IsPath: false, mount, mode);
            string? written = null;
            if (described.Take("content") is { } content)
            {
                written = Written(described, content);
            }
            else if (described.Text("environment") is { } source)
            {
                written = document.Shown(source);
            }

            if (written is { Length: > 0 })
            {
                return WithText(file, "", written);
            }

            var path = described.Path("file") ?? "";
            if (around.Configuration(path) is { } text && Fit([text]))
            {
                return WithText(file, path, text);
            }

            service.Keys.Note(item.At, name, "was not imported because its file is missing, not text, or too large; build an image that has it (FROM the image, COPY the file)");
            return null;
        }

        // The cluster stores secrets, and each node that needs one decrypts it.
        var variable = described.Text("environment") ?? name;
        var value = described.Text("content") ?? (described.Path("file") is { } secret ? around.Configuration(secret) : document.Variable(variable));
        var opened = Opened(variable, value);
        if (value is null)
        {
            service.Keys.Note(item.At, name, $"is missing, not text, or too large; store it in the cluster with 'pryvd var set {document.Scope}--secret --string {document.Awaited(variable)}=@FILE'");
        }

        return new File(place, "template", opened, IsPath: false, mount, mode);
    }

    /// <summary>
    /// Returns inline content. Content with a private key is treated as one secret, even if it contains other secrets.
    /// </summary>
    private static string Written(Section described, YamlNode content) => described.Fill(content) is var whole && PrivateKey().IsMatch(whole) ? whole : described.Kept(content);

    private string Named(string path, string text)
    {
        var name = around.FromComponent(around.Beside(path));
        _texts[name] = text;
        return name;
    }

    /// <summary>Returns a short, recognizable path within the part's files folder.</summary>
    private string PlaceOf(string path) => string.Join('/', around.Beside(path).Split('/', StringSplitOptions.RemoveEmptyEntries).Where(part => part is not ("." or "..")).Select(part => Foreign().Replace(part, "-")));

    [GeneratedRegex("[^A-Za-z0-9._-]+", RegexOptions.CultureInvariant)]
    private static partial Regex Foreign();

    // Matches keys in PEM files and in Traefik's acme.json.
    [GeneratedRegex(@"-----BEGIN [A-Z ]*PRIVATE KEY-----|""(PrivateKey|key)"": ?""[A-Za-z0-9+/=]{64}", RegexOptions.CultureInvariant)]
    private static partial Regex PrivateKey();

    /// <summary>A file of a part.</summary>
    /// <param name="Place">The path within the part's files folder.</param>
    /// <param name="Key">The key under which the content is written: text or template.</param>
    /// <param name="Content">The content, or the path of a file that has it.</param>
    /// <param name="Mount">The path in the container.</param>
    public sealed record File(string Place, string Key, string Content, bool IsPath, string Mount, string Mode)
    {
        /// <summary>Whether the program writes to the file.</summary>
        public bool IsWritten { get; init; }

        public void Write(ComponentText component) => component.Item(() =>
        {
            component.Add("path", Place);
            if (IsPath)
            {
                component.Add(Key, [("file", Content)]);
            }
            else
            {
                component.Add(Key, Content);
            }

            component.Add("mount", Mount.Length > 0 ? Mount : null);
            component.Amount("mode", Mode);
            component.Amount("written", IsWritten ? "true" : null);
        });
    }
}
