using System.IO.Compression;
using System.Security.Cryptography;
using Google.Protobuf;
using Pryv.V1;
using Pryvd.Agent.Images;
using Pryvd.Cli.Formatting;
using Pryvd.Model;

namespace Pryvd.Cli.Client;

/// <summary>
/// Uploads an image from the local container engine to the connected node. Skips layers that the node already stores.
/// </summary>
internal sealed class ImageUpload(Call call, LocalEngine engine)
{
    private const int BarWidth = 30;

    /// <summary>Timeout for the node to read or write a whole image.</summary>
    private static readonly TimeSpan _nodeTimeout = TimeSpan.FromMinutes(15);

    /// <summary>Whether a change cannot be confirmed, so that sending an image would be in vain.</summary>
    public bool NeedsYes { get; init; }

    /// <summary>Uploads the image and returns the description of the artifact under which the cluster stores it.</summary>
    public async Task<ArtifactContent> SendAsync(LocalImage image)
    {
        var content = (await FindAsync(image.Id, [])).Image ?? await SaveAndSendAsync(image);
        content.StopSignal = image.StopSignal;
        content.HealthCheck = image.HealthCheck;
        content.Config = image.Config;
        content.Architecture = image.Architecture;
        return content;
    }

    private Task<FindImageReply> FindAsync(string id, IEnumerable<string> layers)
    {
        var request = new FindImageRequest { ImageId = id, Layers = { layers } };
        return call.Once(options => call.Daemon.Artifacts.FindImageAsync(request, options), _nodeTimeout);
    }

    private async Task<ArtifactContent> SaveAndSendAsync(LocalImage image)
    {
        var folder = Directory.CreateTempSubdirectory("pryvd-image-");
        try
        {
            // Some container engines assign their own image ids, so the image is also looked up by the id in the saved archive.
            var saved = await engine.SaveAsync(image, Path.Combine(folder.FullName, "image.tar"));
            var found = await FindAsync(saved.Id, saved.Layers.Keys);
            return found.Image ?? await SendLayersAsync(image.Name, saved, found.MissingLayers, folder.FullName);
        }
        catch (IOException failure)
        {
            throw CliException.Failed($"The image {image.Name} could not be sent: {failure.Message}");
        }
        finally
        {
            Array.ForEach(folder.GetFiles(), file => file.Delete());
            folder.Delete();
        }
    }

    private async Task<ArtifactContent> SendLayersAsync(string name, SavedImage saved, IList<string> missing, string folder)
    {
        await Question.Confirm(call, yes: !NeedsYes, $"The new image {name} would be deployed.");
        var request = new PutImageRequest { Config = ByteString.CopyFrom(saved.Config) };
        var path = Path.Combine(folder, "layer.gz");
        var total = missing.Sum(digest => saved.Layers[digest].Length);
        var (done, sent) = (0L, 0L);
        foreach (var digest in missing)
        {
            // The progress bar counts uncompressed bytes, because the compressed size of the remaining layers is not known yet.
            var layer = saved.Layers[digest];
            ShowProgress(name, done, total);
            var sha256 = request.Uploads[digest] = await CompressAsync(layer, path);
            var size = new FileInfo(path).Length;
            var upload = new ArtifactUpload(call);
            if (
                await upload.UploadIfMissing(sha256, path, bytes =>
                    ShowProgress(name, done + (1.0 * layer.Length * bytes / size), total)
                )
            )
            {
                sent += size;
            }

            done += layer.Length;
        }

        var content = await call.Once(options => call.Daemon.Artifacts.PutImageAsync(request, options), _nodeTimeout);
        Draw("");
        Report.Note(
            call.Terminal,
            $"{name}: sent {missing.Count} of {saved.Layers.Count} layers, {Quantities.FormatApproximateSize(sent)}."
        );
        return content;
    }

    /// <summary>Writes a layer to a compressed file, and returns the hash of that file.</summary>
    private async Task<string> CompressAsync(FileRange layer, string path)
    {
        await using var content = layer.Open();
        var isCompressed = ImageLayer.CompressionOf(layer) != LayerCompression.None;
        await using (var file = File.Create(path))
        {
            await using Stream target = isCompressed ? file : new GZipStream(file, CompressionLevel.Optimal);
            await content.CopyToAsync(target, call.Stop);
        }

        await using var written = File.OpenRead(path);
        return Convert.ToHexStringLower(await SHA256.HashDataAsync(written, call.Stop));
    }

    private void ShowProgress(string name, double done, long total)
    {
        var share = Math.Min(1, done / Math.Max(1, total));
        var bar = new string('#', (int)(share * BarWidth)).PadRight(BarWidth, '.');
        Draw($"[{bar}] {(int)(share * 100), 3} % {Visible.Sanitize(Clip.To(name, BarWidth))}");
    }

    private void Draw(string line)
    {
        if (call.Terminal.Colours && !call.Output.IsJson)
        {
            call.Terminal.Error.Write($"\r\u001b[K{line}");
        }
    }
}
