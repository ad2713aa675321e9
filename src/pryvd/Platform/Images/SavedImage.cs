using System.Formats.Tar;
using System.Security.Cryptography;
using System.Text.Json;

namespace Pryvd.Agent.Images;

/// <summary>An uncompressed archive from 'docker save', whose layers can be read one by one.</summary>
/// <param name="Path">Path of the image archive.</param>
/// <param name="Config">The image's configuration, which lists its layers.</param>
/// <param name="Layers">The location of each layer in the archive, by the digest of its uncompressed content.</param>
internal sealed record SavedImage(string Path, byte[] Config, IReadOnlyDictionary<string, FileRange> Layers)
{
    private const string DigestPrefix = "sha256:";
    private const int MaxLayers = 256;

    /// <summary>The id of the image in container engines.</summary>
    public string Id => IdOf(Config);

    public static string IdOf(byte[] config) => DigestPrefix + Convert.ToHexStringLower(SHA256.HashData(config));

    /// <summary>Returns the hexadecimal digits of an image id or a layer digest.</summary>
    public static string DigitsOf(string digest) => digest[DigestPrefix.Length..];

    /// <summary>Returns the digests of the layers that a configuration lists, lowest first.</summary>
    /// <exception cref="InvalidDataException">The data is not the configuration of an image.</exception>
    public static IReadOnlyList<string> DigestsIn(byte[] config)
    {
        try
        {
            using var document = JsonDocument.Parse(config);
            var listed = document.RootElement.GetProperty("rootfs").GetProperty("diff_ids");
            var digests = listed.EnumerateArray().Select(digest => digest.GetString() ?? "").ToList();
            return digests.Count <= MaxLayers && digests.TrueForAll(IsDigest)
                ? digests
                : throw new InvalidDataException($"The image must have at most {MaxLayers} layers, each with a SHA-256 digest.");
        }
        catch (Exception damage) when (damage is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            throw new InvalidDataException($"The configuration of the image cannot be read: {damage.Message}", damage);
        }
    }

    /// <exception cref="InvalidDataException">The file is not an uncompressed archive of one image.</exception>
    public static SavedImage Read(string path)
    {
        var entries = EntriesOf(path);
        var config = ImageArchive.ConfigOf(path);
        var (digests, names) = (DigestsIn(config), ImageArchive.LayersOf(path));
        if (digests.Count != names.Length || !names.All(entries.ContainsKey))
        {
            throw new InvalidDataException($"{path} does not contain all layers of its image.");
        }

        var layers = digests.Zip(names).DistinctBy(layer => layer.First);
        return new SavedImage(path, config, layers.ToDictionary(layer => layer.First, layer => entries[layer.Second]));
    }

    private static bool IsDigest(string text) =>
        text.StartsWith(DigestPrefix, StringComparison.Ordinal)
        && DigitsOf(text).Length == 2 * SHA256.HashSizeInBytes
        && DigitsOf(text).All(char.IsAsciiHexDigitLower);

    private static Dictionary<string, FileRange> EntriesOf(string path)
    {
        var entries = new Dictionary<string, FileRange>(StringComparer.Ordinal);
        using var archive = new TarReader(File.OpenRead(path));
        try
        {
            while (archive.GetNextEntry() is { } entry)
            {
                entries[entry.Name] = new FileRange(path, entry.DataOffset, entry.Length);
            }
        }
        catch (Exception damage)
            when (damage is EndOfStreamException or FormatException or OverflowException or NotSupportedException)
        {
            throw new InvalidDataException($"{path} is not a tar archive: {damage.Message}", damage);
        }

        return entries;
    }
}
