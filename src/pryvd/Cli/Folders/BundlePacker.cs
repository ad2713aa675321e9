using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Folders;

/// <summary>Packs the folders of a project. Of a large folder, it packs only what differs from the deployed bundle.</summary>
/// <param name="deployed">The bundles of the project's current version.</param>
internal sealed class BundlePacker(Call call, string project, IReadOnlyList<BundleSpec> deployed)
{
    /// <summary>A smaller bundle is sent faster than it is compared.</summary>
    private const long MinBaseBytes = 1 << 20;

    /// <summary>Bounds how long a base keeps files that have been deleted or replaced.</summary>
    private const int MaxLayers = 20;

    private const int HeaderBytes = 512;

    private readonly Dictionary<string, BundleIndex?> _indexes = [];

    /// <summary>Packs all files of a folder or a file.</summary>
    /// <param name="source">As the component file names it.</param>
    /// <param name="hidden">The files that are packed without their content.</param>
    public Task<LocalBundle.Packed> PackAsync(string path, string source, IReadOnlyList<string> hidden)
    {
        var name = source.TrimEnd('/').Split('/')[^1];
        try
        {
            var files = LocalFile.Scan(path, LocalFile.HashesOf(call.Terminal, path));
            foreach (var covered in hidden.Where(item => files.GetValueOrDefault(item)?.Bytes > 0))
            {
                files[covered] = files[covered].WithoutContent();
            }

            return PackAsync(path, files, kept: [], hidden, deployed.Where(bundle => bundle.Source == name));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw LocalBundle.Unreadable(path, failure);
        }
    }

    /// <param name="files">The paths to pack.</param>
    /// <param name="kept">The paths that are left out, but not deleted, in ordinal order.</param>
    /// <param name="hidden">The files that are packed without their content.</param>
    /// <param name="similar">The deployed bundles of the same folder.</param>
    public async Task<LocalBundle.Packed> PackAsync(
        string path,
        IReadOnlyDictionary<string, LocalFile> files,
        IReadOnlyList<string> kept,
        IReadOnlyList<string> hidden,
        IEnumerable<BundleSpec> similar
    )
    {
        (BundleLayer Layer, long BaseSize, long Bytes)? best = null;
        foreach (
            var bundle in similar.DistinctBy(bundle => bundle.Sha256).OrderBy(bundle => bundle.Sha256, StringComparer.Ordinal)
        )
        {
            var baseSize = bundle.HasBase ? bundle.BaseSize : bundle.Size;
            if (baseSize < MinBaseBytes || await FindIndexAsync(bundle) is not { } index)
            {
                continue;
            }

            var changed = files
                .Keys.Union(index.Files.Keys)
                .Where(item => Describe(files.GetValueOrDefault(item)) != index.Files.GetValueOrDefault(item))
                .ToList();
            if (changed.Count == 0 && index.Kept.SequenceEqual(kept))
            {
                return LocalBundle.Packed.From(bundle);
            }

            var layer = NextLayer(index.Layer ?? new BundleLayer(bundle.Sha256, 0, []), changed);
            var bytes = layer.Replaced.Sum(item => HeaderBytes + (files.GetValueOrDefault(item)?.Bytes ?? 0));
            var isWorthwhile = layer.Number <= MaxLayers && Math.Max(bytes, baseSize - BytesOf(files)) < baseSize / 2;
            if (isWorthwhile && bytes < (best?.Bytes ?? long.MaxValue))
            {
                best = (layer, baseSize, bytes);
            }
        }

        var included = files.Keys.Intersect(best?.Layer.Replaced ?? files.Keys).ToHashSet(StringComparer.Ordinal);
        var packed = await LocalBundle.PackAsync(path, new LocalBundle.Selection(included, kept, hidden, best?.Layer), call.Stop);
        return packed with { BaseSha256 = best?.Layer.Base ?? "", BaseSize = best?.BaseSize ?? 0 };
    }

    /// <summary>Returns null unless the project's node has unpacked the bundle and still has its archives.</summary>
    public async Task<BundleIndex?> FindIndexAsync(BundleSpec bundle)
    {
        if (_indexes.TryGetValue(bundle.Sha256, out var known))
        {
            return known;
        }

        try
        {
            var request = new CompareFilesRequest { Component = project, Bundle = bundle.Sha256 };
            using var content = new MemoryStream();
            CompareFilesReply page;
            do
            {
                request.BundleOffset = content.Length;
                page = await LiveFolder.SendAsync(call, request);
                page.BundleIndex.WriteTo(content);
            } while (!page.BundleIndex.IsEmpty && content.Length < page.Bytes);
            return _indexes[bundle.Sha256] = BundleIndex.Parse(content.ToArray());
        }
        catch (RpcException) when (!call.Stop.IsCancellationRequested)
        {
            // The node does not answer or is too old. A complete bundle works without it.
            return _indexes[bundle.Sha256] = null;
        }
    }

    private static long BytesOf(IReadOnlyDictionary<string, LocalFile> files) =>
        files.Values.Sum(file => HeaderBytes + file.Bytes);

    private static string? Describe(LocalFile? file) =>
        file is null ? null : BundleIndex.Describe((int)LocalBundle.ModeOf(file.Entry), file.Fingerprint);

    /// <summary>A layer includes the previous one, and the folders above its paths, because it is unpacked first.</summary>
    private static BundleLayer NextLayer(BundleLayer previous, List<string> changed)
    {
        var replaced = new SortedSet<string>(previous.Replaced, StringComparer.Ordinal) { "" };
        foreach (var path in changed)
        {
            for (var above = path; above.Length > 0; above = FileListing.ParentOf(above))
            {
                replaced.Add(above);
            }
        }

        return new BundleLayer(previous.Base, previous.Number + 1, [.. replaced]);
    }
}
