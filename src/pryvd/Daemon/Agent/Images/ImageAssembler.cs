using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Membership;

namespace Pryvd.Agent.Images;

/// <summary>
/// Assembles an image archive from uploaded layers and from layers that this node already stores. The result is an ordinary
/// artifact, which nodes fetch and load like any other image.
/// </summary>
internal sealed class ImageAssembler(ArtifactStore store)
{
    /// <summary>
    /// Two images can share an upload, which the first one deletes. The second one must then see the layer in the first image.
    /// </summary>
    private readonly AsyncLock _assembling = new();

    /// <summary>Returns the stored artifact of an image, or null.</summary>
    public ArtifactContent? Find(string imageId)
    {
        if (StoredImages().FirstOrDefault(image => image.Id == imageId) is not { } found)
        {
            return null;
        }

        var sha256 = Path.GetFileName(found.Path);
        store.Touch(sha256);
        return new ArtifactContent
        {
            Sha256 = sha256,
            Size = new FileInfo(found.Path).Length,
            ImageId = imageId,
        };
    }

    /// <summary>Returns the layers that no stored image contains.</summary>
    public IReadOnlyList<string> Missing(IEnumerable<string> digests) =>
        [.. digests.Except(StoredImages().SelectMany(image => image.Layers.Keys), StringComparer.Ordinal)];

    /// <param name="config">The image's configuration.</param>
    /// <param name="uploads">
    /// Maps the digest of each uploaded layer to the artifact that contains the layer, which may be compressed.
    /// </param>
    /// <exception cref="InvalidDataException">The configuration or an uploaded layer is invalid.</exception>
    /// <exception cref="ArtifactException">A layer is missing, or there is no space.</exception>
    public async Task<ArtifactContent> AssembleAsync(
        byte[] config,
        IReadOnlyDictionary<string, string> uploads,
        CancellationToken cancel
    )
    {
        using var turn = await _assembling.AcquireAsync();
        var digests = SavedImage.DigestsIn(config);
        var layers = new Dictionary<string, FileRange>(StringComparer.Ordinal);
        var used = new List<string>();
        foreach (var digest in digests.Distinct())
        {
            if (uploads.TryGetValue(digest, out var upload) && ArtifactStore.IsHash(upload) && store.Find(upload) is { } path)
            {
                layers[digest] = await VerifiedUploadAsync(digest, path, cancel);
                used.Add(upload);
            }
        }

        await AddStoredLayersAsync(digests, layers, cancel);
        if (digests.FirstOrDefault(digest => !layers.ContainsKey(digest)) is { } missing)
        {
            throw new ArtifactException(
                $"This node no longer has the layer {missing}. Run the command again to upload the layer."
            );
        }

        var (sha256, size) = await store.ImportAsync(part => WriteAsync(part, config, layers, cancel));
        used.ForEach(store.DeleteUnlessNeeded);
        return new ArtifactContent
        {
            Sha256 = sha256,
            Size = size,
            ImageId = SavedImage.IdOf(config),
        };
    }

    private static async Task<FileRange> VerifiedUploadAsync(string digest, string path, CancellationToken cancel)
    {
        await using var content = File.OpenRead(path);
        return await Task.Run(() => ImageLayer.DigestOf(content), cancel) == digest
            ? new FileRange(path, 0, new FileInfo(path).Length)
            : throw new InvalidDataException($"The uploaded content does not match the layer {digest}.");
    }

    /// <summary>
    /// Adds layers from images that this node already stores. Only undamaged image artifacts are used, because a damaged layer
    /// would be copied into every later version of the image.
    /// </summary>
    private async Task AddStoredLayersAsync(
        IReadOnlyList<string> digests,
        Dictionary<string, FileRange> layers,
        CancellationToken cancel
    )
    {
        foreach (var image in StoredImages())
        {
            var useful = digests.Where(digest => !layers.ContainsKey(digest) && image.Layers.ContainsKey(digest)).ToList();
            if (useful.Count > 0 && await store.VerifyAsync(Path.GetFileName(image.Path), cancel))
            {
                useful.ForEach(digest => layers[digest] = image.Layers[digest]);
            }
        }
    }

    private IEnumerable<SavedImage> StoredImages() => store.Paths().Select(TryRead).OfType<SavedImage>();

    public static SavedImage? TryRead(string path)
    {
        try
        {
            return SavedImage.Read(path);
        }
        catch (Exception failure) when (failure is InvalidDataException or IOException or ArgumentException)
        {
            // The artifact is not an image, or has just been evicted.
            return null;
        }
    }

    /// <summary>Writes an archive that every supported engine can load. Docker before version 23 cannot read zstd.</summary>
    public static async Task WriteAsync(
        string path,
        byte[] config,
        IReadOnlyDictionary<string, FileRange> layers,
        CancellationToken cancel
    )
    {
        var digests = SavedImage.DigestsIn(config);
        new ArtifactSpaceCheck(Path.GetDirectoryName(path)!).Require(layers.Values.Sum(layer => layer.Length));
        var configName = $"{SavedImage.DigitsOf(SavedImage.IdOf(config))}.json";
        var manifest = new JsonArray(
            new JsonObject
            {
                ["Config"] = configName,
                ["RepoTags"] = null,
                ["Layers"] = new JsonArray([.. digests.Select(digest => JsonValue.Create(NameOf(digest)))]),
            }
        );
        await using var file = File.Create(path);
        await using var archive = new TarWriter(file, leaveOpen: true);
        await archive.WriteEntryAsync(Entry("manifest.json", Encoding.UTF8.GetBytes(manifest.ToJsonString())), cancel);
        await archive.WriteEntryAsync(Entry(configName, config), cancel);
        foreach (var digest in digests.Distinct())
        {
            await using var content =
                ImageLayer.CompressionOf(layers[digest]) == LayerCompression.Zstd
                    ? await ToGzipAsync(layers[digest], $"{path}.layer", cancel)
                    : layers[digest].Open();
            await archive.WriteEntryAsync(Entry(NameOf(digest), content), cancel);
        }
    }

    private static async Task<Stream> ToGzipAsync(FileRange layer, string temporary, CancellationToken cancel)
    {
        try
        {
            await using var source = layer.Open();
            await using var content = ImageLayer.Decompress(source);
            await using (var gzip = new GZipStream(File.Create(temporary), CompressionLevel.Fastest))
            {
                await content.CopyToAsync(gzip, cancel);
            }

            return File.OpenRead(temporary);
        }
        finally
        {
            File.Delete(temporary);
        }
    }

    private static string NameOf(string digest) => $"{SavedImage.DigitsOf(digest)}.tar";

    private static GnuTarEntry Entry(string name, byte[] content) => Entry(name, new MemoryStream(content));

    private static GnuTarEntry Entry(string name, Stream content) =>
        new(TarEntryType.RegularFile, name) { DataStream = content, ModificationTime = DateTimeOffset.UnixEpoch };
}
