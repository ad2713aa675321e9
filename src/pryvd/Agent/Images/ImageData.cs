using System.Formats.Tar;
using System.Globalization;
using System.IO.Compression;
using System.IO.Pipelines;
using Pryvd.Agent.Artifacts;
using Pryvd.Hosting;

namespace Pryvd.Agent.Images;

/// <summary>
/// The image's initial contents of the persistent folders. A new home is populated with them, like a new docker volume. They are
/// extracted once per version and stored in the version's folder as one small archive per layer.
/// </summary>
internal static class ImageData
{
    private const string Ending = ".layer";
    private const byte GzipFirst = 0x1f;
    private const int BufferBytes = 64 << 10;

    /// <summary>Extracts the contents of the target folders from the image.</summary>
    /// <param name="archive">The image, as written by 'docker save'.</param>
    /// <param name="targets">Paths of the folders in the container.</param>
    /// <param name="version">Folder of the version.</param>
    /// <returns>The real path of each target in the image, because engines follow links.</returns>
    /// <exception cref="ArtifactException">The disk is full, or the layers use an unsupported compression.</exception>
    public static Dictionary<string, string> Collect(string archive, IReadOnlyList<string> targets, string version)
    {
        try
        {
            var links = new ImageLinks();
            Collect(archive, targets, version, links.Take);
            var places = targets.ToDictionary(target => target, target => links.Follow(target) is var place and not "/" ? place : target, StringComparer.Ordinal);
            if (places.Any(place => place.Key != place.Value))
            {
                Directory.GetFiles(version, "*" + Ending).ToList().ForEach(File.Delete);
                Collect(archive, [.. places.Values], version, (_, _) => { });
            }

            return places;
        }
        catch (Exception foreign) when (foreign is InvalidDataException or EndOfStreamException or FormatException)
        {
            throw new ArtifactException(
                $"The layers of the image cannot be read, so its data folders cannot be populated with the image's files: {foreign.Message} Save it again with 'docker save', uncompressed or with gzip.", true, foreign);
        }
    }

    /// <summary>Creates a folder in a home and populates it from the image.</summary>
    /// <param name="version">Folder of the version.</param>
    /// <param name="target">Path of the folder in the image.</param>
    /// <param name="folder">Path on this machine. It appears only when complete.</param>
    /// <exception cref="IOException">The folder could not be written.</exception>
    public static void Fill(string version, string target, string folder)
    {
        var unfinished = folder + "~";
        WholeFolder.Delete(unfinished);
        Directory.CreateDirectory(unfinished);
        var filled = new LayeredFolder(unfinished, target);
        foreach (var layer in Directory.GetFiles(version, "*" + Ending).Order(StringComparer.Ordinal))
        {
            Each(layer, filled.Remove);
            Each(layer, filled.Add);
        }

        Directory.Move(unfinished, folder);
    }

    private static void Each(string layer, Action<TarEntry> take)
    {
        using var file = File.OpenRead(layer);
        using var entries = new TarReader(file);
        while (entries.GetNextEntry() is { } entry)
        {
            take(entry);
        }
    }

    private static void Collect(string archive, IReadOnlyList<string> targets, string version, Action<int, TarEntry> seen)
    {
        var layers = ImageArchive.LayersOf(archive);
        using var entries = new TarReader(ImageArchive.Open(archive));
        while (entries.GetNextEntry() is { } entry)
        {
            var places = Enumerable.Range(0, layers.Length).Where(at => layers[at] == entry.Name).ToList();
            if (places.Count > 0 && entry.DataStream is { } content)
            {
                Collect(content, targets, PathOf(version, places[0]), part => places.ForEach(at => seen(at, part)));
                places.Skip(1).Where(_ => File.Exists(PathOf(version, places[0]))).ToList().ForEach(at => File.Copy(PathOf(version, places[0]), PathOf(version, at)));
            }
        }
    }

    private static string PathOf(string version, int layer) => Path.Combine(version, layer.ToString("D4", CultureInfo.InvariantCulture) + Ending);

    private static void Collect(Stream layer, IReadOnlyList<string> targets, string path, Action<TarEntry> seen)
    {
        var room = new SpareRoom(Path.GetDirectoryName(path)!);
        TarWriter? kept = null;
        try
        {
            using var entries = new TarReader(Unpacked(layer), leaveOpen: true);
            while (entries.GetNextEntry() is { } entry)
            {
                seen(entry);
                if (targets.Any(target => LayeredFolder.Concerns(entry, target)))
                {
                    room.Take((int)Math.Min(entry.Length, int.MaxValue));
                    kept ??= new TarWriter(File.Create(path));
                    kept.WriteEntry(entry);
                }
            }
        }
        finally
        {
            kept?.Dispose();
        }
    }

    /// <summary>A compressed archive cannot be rewound, so the layer's magic bytes are inspected in a buffer.</summary>
    private static Stream Unpacked(Stream layer)
    {
        var buffered = PipeReader.Create(layer, new StreamPipeReaderOptions(bufferSize: BufferBytes, leaveOpen: true));
        var first = buffered.ReadAsync().AsTask().GetAwaiter().GetResult().Buffer;
        if (first.FirstSpan is [0x28, 0xb5, 0x2f, 0xfd, ..])
        {
            throw new InvalidDataException("they are compressed with zstd.");
        }

        var isPacked = first.FirstSpan is [GzipFirst, ..];
        buffered.AdvanceTo(first.Start);
        return isPacked ? new GZipStream(buffered.AsStream(), CompressionMode.Decompress) : buffered.AsStream();
    }
}
