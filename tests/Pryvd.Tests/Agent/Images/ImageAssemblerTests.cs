using System.Formats.Tar;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Images;

namespace Pryvd.Tests.Agent.Images;

public sealed class ImageAssemblerTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("pryvd-images-").FullName;
    private readonly ArtifactStore _store;
    private readonly ImageAssembler _assembler;

    public ImageAssemblerTests()
    {
        _store = new ArtifactStore(_folder, 1L << 30, _ => false);
        _assembler = new ImageAssembler(_store);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Each_layer_is_sent_once_and_every_image_has_exactly_its_layers()
    {
        var random = new Random(1);
        var layers = Enumerable.Range(0, 8).Select(_ => Bytes(random, random.Next(1, 200_000))).ToArray();
        var sent = new HashSet<string>();
        var images = new HashSet<string>();
        for (var round = 0; round < 12; round++)
        {
            var image = random.GetItems(layers, random.Next(1, 5));
            var missing = _assembler.Missing(image.Select(Digest));
            Assert.Equal(image.Select(Digest).Except(sent), missing);

            var content = await AssembleAsync(image, [.. image.Where(layer => missing.Contains(Digest(layer)))]);

            sent.UnionWith(missing);
            images.Add(content.Sha256);
            var path = _store.Find(content.Sha256)!;
            Assert.Equal(content.ImageId, ImageArchive.IdOf(path));
            Assert.Equal(content, _assembler.Find(content.ImageId));
            Assert.All(image, layer => Assert.Equal(layer, Unpack(SavedImage.Read(path).Layers[Digest(layer)])));
            Assert.Equal(images.Order(), _store.Paths().Select(Path.GetFileName).Order());
        }
    }

    [Fact]
    public async Task Images_that_share_an_upload_can_be_assembled_at_the_same_time()
    {
        var random = new Random(2);
        var (shared, large) = (Bytes(random, 1_000), Bytes(random, 8_000_000));
        var uploads = new Dictionary<string, string>
        {
            [Digest(shared)] = await StoreAsync(shared),
            [Digest(large)] = await StoreAsync(large),
        };

        var images = await Task.WhenAll(
            _assembler.AssembleAsync(Config([shared, large]), uploads, default),
            _assembler.AssembleAsync(Config([shared]), uploads, default)
        );

        Assert.All(images, image => Assert.True(ImageCheck.IsComplete(_store.Find(image.Sha256)!)));
    }

    [Fact]
    public async Task A_zstd_layer_is_stored_with_gzip_and_a_truncated_one_is_refused()
    {
        // This frame has one block, which repeats the byte 7 for 128 KiB.
        byte[] frame = [0x28, 0xb5, 0x2f, 0xfd, 0x00, 0x38, 0x03, 0x00, 0x10, 7];
        var layer = Enumerable.Repeat((byte)7, 256 << 10).ToArray();
        var uploads = new Dictionary<string, string> { [Digest(layer)] = await StoreAsync([.. frame, .. frame]) };

        var content = await _assembler.AssembleAsync(Config([layer]), uploads, default);

        Assert.Equal(layer, Unpack(SavedImage.Read(_store.Find(content.Sha256)!).Layers[Digest(layer)]));
        Assert.Single(Directory.GetFiles(_folder));
        Assert.Throws<InvalidDataException>(() => ImageLayer.DigestOf(new MemoryStream(frame[..^1])));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_check_finds_any_missing_or_replaced_file_of_an_archive(bool isMissing)
    {
        byte[][] layers = ["one"u8.ToArray(), "two"u8.ToArray()];
        var intact = _store.Find((await AssembleAsync(layers, layers)).Sha256)!;
        Assert.Null(ImageCheck.FindDamage(intact));
        for (var victim = 0; victim < layers.Length + 2; victim++)
        {
            var damaged = Damage(intact, victim, isMissing);

            Assert.NotNull(ImageCheck.FindDamage(damaged));
            Assert.False(isMissing && ImageCheck.IsComplete(damaged));
        }
    }

    [Fact]
    public async Task An_upload_that_is_not_the_named_layer_is_refused()
    {
        var uploads = new Dictionary<string, string> { [Digest([1])] = await StoreAsync(Pack([2])) };

        await Assert.ThrowsAsync<InvalidDataException>(() =>
            _assembler.AssembleAsync(
                Config([
                    [1],
                ]),
                uploads,
                default
            )
        );
        Assert.Equal([Digest([1])], _assembler.Missing([Digest([1])]));
    }

    [Fact]
    public async Task A_layer_of_a_damaged_artifact_is_requested_again()
    {
        var shared = Bytes(new Random(2), 10_000);
        var first = await AssembleAsync([shared], [shared]);
        var stored = SavedImage.Read(_store.Find(first.Sha256)!).Layers[Digest(shared)];
        using (var file = File.OpenHandle(stored.Path, access: FileAccess.Write))
        {
            await RandomAccess.WriteAsync(file, new byte[100], stored.Offset + 100);
        }

        await Assert.ThrowsAsync<ArtifactException>(() =>
            AssembleAsync(
                [shared, [1]],
                [
                    [1],
                ]
            )
        );
        Assert.Equal([Digest(shared)], _assembler.Missing([Digest(shared)]));
    }

    [Fact]
    public async Task Artifacts_that_are_not_images_are_ignored()
    {
        var random = new Random(3);
        var image = await File.ReadAllBytesAsync(
            _store.Find(
                (
                    await AssembleAsync(
                        [
                            [1],
                        ],
                        [
                            [1],
                        ]
                    )
                ).Sha256
            )!
        );
        for (var round = 0; round < 40; round++)
        {
            await StoreAsync(round % 2 == 0 ? Bytes(random, round * 100) : image[..random.Next(image.Length)]);
        }

        Assert.Equal([Digest([2])], _assembler.Missing([Digest([1]), Digest([2])]));
    }

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("""{"rootfs":{"diff_ids":["sha256:../../etc"]}}""")]
    [InlineData("""{"rootfs":{"diff_ids":[1]}}""")]
    public Task An_invalid_configuration_is_refused(string config) =>
        Assert.ThrowsAsync<InvalidDataException>(() =>
            _assembler.AssembleAsync(Encoding.UTF8.GetBytes(config), new Dictionary<string, string>(), default)
        );

    private async Task<Pryv.V1.ArtifactContent> AssembleAsync(byte[][] layers, byte[][] uploaded)
    {
        var uploads = new Dictionary<string, string>();
        foreach (var layer in uploaded)
        {
            uploads[Digest(layer)] = await StoreAsync(Pack(layer));
        }

        return await _assembler.AssembleAsync(Config(layers), uploads, default);
    }

    private async Task<string> StoreAsync(byte[] content) =>
        (await _store.ImportAsync(path => File.WriteAllBytesAsync(path, content))).Sha256;

    private static string Damage(string path, int victim, bool isMissing)
    {
        using var reader = new TarReader(File.OpenRead(path));
        using var writer = new TarWriter(File.Create($"{path}.damaged"));
        for (var index = 0; reader.GetNextEntry() is { } entry; index++)
        {
            if (index != victim)
            {
                writer.WriteEntry(entry);
            }
            else if (!isMissing)
            {
                writer.WriteEntry(
                    new GnuTarEntry(TarEntryType.RegularFile, entry.Name) { DataStream = new MemoryStream(Pack([9])) }
                );
            }
        }

        return $"{path}.damaged";
    }

    private static byte[] Config(byte[][] layers) =>
        Encoding.UTF8.GetBytes($$$"""{"rootfs":{"diff_ids":["{{{string.Join("\",\"", layers.Select(Digest))}}}"]}}""");

    private static string Digest(byte[] layer) => $"sha256:{Convert.ToHexStringLower(SHA256.HashData(layer))}";

    private static byte[] Bytes(Random random, int count)
    {
        var bytes = new byte[count];
        random.NextBytes(bytes);
        return bytes;
    }

    private static byte[] Pack(byte[] layer)
    {
        var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest))
        {
            gzip.Write(layer);
        }

        return packed.ToArray();
    }

    private static byte[] Unpack(FileRange layer)
    {
        using var gzip = new GZipStream(layer.Open(), CompressionMode.Decompress);
        using var content = new MemoryStream();
        gzip.CopyTo(content);
        return content.ToArray();
    }
}
