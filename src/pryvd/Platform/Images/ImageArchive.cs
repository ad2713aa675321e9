using System.Formats.Tar;
using System.IO.Compression;
using System.Text.Json;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Images;

/// <summary>Reads a file written by 'docker save' or 'podman save', optionally compressed with gzip.</summary>
internal static class ImageArchive
{
    private const string Manifest = "manifest.json";
    private const string JsonSuffix = ".json";
    private const int IdDigits = 64;
    public const int MaxManifestBytes = 1 << 20;
    private const byte GzipMagic = 0x1f;

    /// <summary>
    /// Returns the image id that container engines use: the hash of the image's configuration, as named in the manifest.
    /// </summary>
    /// <exception cref="InvalidDataException">The file is not an image, or contains several.</exception>
    public static string IdOf(string path)
    {
        var name = Path.GetFileName(Image(path, image => image.GetProperty("Config").GetString()) ?? "");
        var digits = name.EndsWith(JsonSuffix, StringComparison.Ordinal) ? name[..^JsonSuffix.Length] : name;
        return digits.Length == IdDigits && digits.All(char.IsAsciiHexDigitLower)
            ? $"sha256:{digits}"
            : throw InvalidImage(path, "the archive's manifest names no configuration");
    }

    /// <summary>Returns the image's configuration.</summary>
    /// <exception cref="InvalidDataException">The file is not an image, or contains several.</exception>
    public static byte[] ConfigOf(string path) =>
        Entry(path, Image(path, image => image.GetProperty("Config").GetString()) ?? "", content =>
        {
            using var copy = new MemoryStream();
            content.CopyTo(copy);
            return copy.ToArray();
        });

    /// <summary>Returns the image's stop signal, or an empty string for the default.</summary>
    /// <exception cref="InvalidDataException">The file is not an image, or contains several.</exception>
    public static string StopSignalOf(string path)
    {
        var config = Image(path, image => image.GetProperty("Config").GetString());
        try
        {
            return Entry(path, config ?? "", content =>
            {
                using var document = JsonDocument.Parse(content);
                return document.RootElement.TryGetProperty("config", out var imageConfig) ? StopSignalOf(imageConfig) : "";
            });
        }
        catch (Exception damage) when (damage is JsonException or InvalidOperationException)
        {
            throw InvalidImage(path, $"the image's configuration cannot be read: {damage.Message}");
        }
    }

    /// <summary>
    /// Returns the stop signal from an image's configuration, such as SIGINT. Empty if the image specifies no signal or an
    /// unsupported signal.
    /// </summary>
    public static string StopSignalOf(JsonElement config) =>
        config.ValueKind == JsonValueKind.Object
        && config.TryGetProperty("StopSignal", out var signal)
        && signal.GetString() is { } signalName
        && PosixSignals.NameOf(PosixSignals.NumberOf(signalName)) is var name
        && SpecRules.IsStopSignal(name)
            ? name
            : "";

    /// <summary>
    /// Returns the names of the layers in the archive, base layer first. If an image contains the same layer twice, Docker stores
    /// the layer only once, and either lists its name twice or adds a link to it.
    /// </summary>
    /// <exception cref="InvalidDataException">The file is not an image, or contains several.</exception>
    public static string[] LayersOf(string path)
    {
        var links = new Dictionary<string, string>(StringComparer.Ordinal);
        var layers = Image(path, image =>
            image.GetProperty("Layers").EnumerateArray().Select(layer => layer.GetString() ?? "").ToArray()
        );
        using var archive = new TarReader(Open(path));
        while (Next(archive, path) is { } entry)
        {
            if (entry.EntryType == TarEntryType.SymbolicLink)
            {
                links[entry.Name] = Path.GetFullPath(entry.LinkName, $"/{Path.GetDirectoryName(entry.Name)}")[1..];
            }
        }

        return [.. layers.Select(layer => links.GetValueOrDefault(layer, layer))];
    }

    /// <summary>Returns the image's HEALTHCHECK as JSON, or an empty string if it has none.</summary>
    /// <exception cref="InvalidDataException">The file is not an image, or contains several.</exception>
    public static string HealthCheckOf(string path)
    {
        try
        {
            using var document = JsonDocument.Parse(ConfigOf(path));
            return HealthCheckOf(document.RootElement);
        }
        catch (JsonException damage)
        {
            throw InvalidImage(path, $"the image's configuration cannot be read: {damage.Message}");
        }
    }

    /// <param name="image">An image's configuration, or an engine's description of it.</param>
    public static string ArchitectureOf(JsonElement image) =>
        image.ValueKind == JsonValueKind.Object
        && (image.TryGetProperty("architecture", out var name) || image.TryGetProperty("Architecture", out name))
            ? name.ToString()
            : "";

    /// <param name="image">An image's configuration, or an engine's description of it. Podman has the check at the top level.</param>
    public static string HealthCheckOf(JsonElement image)
    {
        static JsonElement? Member(JsonElement? parent, string name) =>
            parent is { ValueKind: JsonValueKind.Object } map
            && map.TryGetProperty(name, out var value)
            && value.ValueKind == JsonValueKind.Object
                ? value
                : null;
        var config = Member(image, "config") ?? Member(image, "Config");
        return (Member(config, "Healthcheck") ?? Member(image, "Healthcheck"))?.GetRawText() ?? "";
    }

    /// <summary>Opens the archive, decompressing it if necessary.</summary>
    public static Stream Open(string path)
    {
        var file = File.OpenRead(path);
        var isCompressed = file.ReadByte() == GzipMagic;
        file.Position = 0;
        return isCompressed ? new GZipStream(file, CompressionMode.Decompress) : file;
    }

    private static T Image<T>(string path, Func<JsonElement, T> read) =>
        Entry(path, Manifest, content => ImageIn(content, path, read));

    private static T Entry<T>(string path, string name, Func<Stream, T> read)
    {
        using var archive = new TarReader(Open(path));
        while (Next(archive, path) is { } entry)
        {
            if (entry.Name == name && entry is { DataStream: { } content, Length: <= MaxManifestBytes })
            {
                return read(content);
            }
        }

        throw InvalidImage(path, $"the archive has no {name}");
    }

    private static TarEntry? Next(TarReader archive, string path)
    {
        try
        {
            return archive.GetNextEntry();
        }
        catch (Exception damage) when (damage is InvalidDataException or EndOfStreamException or FormatException)
        {
            throw InvalidImage(path, damage.Message);
        }
    }

    private static T ImageIn<T>(Stream content, string path, Func<JsonElement, T> read)
    {
        try
        {
            using var manifest = JsonDocument.Parse(content);
            if (manifest.RootElement.GetArrayLength() != 1)
            {
                throw InvalidImage(path, $"the archive contains {manifest.RootElement.GetArrayLength()} images; save only one");
            }

            return read(manifest.RootElement[0]);
        }
        catch (Exception damage) when (damage is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            throw InvalidImage(path, $"the archive's manifest cannot be read: {damage.Message}");
        }
    }

    private static InvalidDataException InvalidImage(string path, string reason) =>
        new($"{path} is not a container image: {reason}. Create one with 'docker save -o FILE IMAGE'.");
}
